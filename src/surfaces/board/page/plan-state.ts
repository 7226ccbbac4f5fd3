/** The goal that is being planned. Planning continues while its dialog is closed, and questions and plans survive a reload. */
import { effect, signal } from '@preact/signals';
import type { DraftedPlan, FailingBase, PlanMessage, PlanQuestions, PlanRequest } from '../plan-wire.ts';
import type { PlanProblem } from '../wire.ts';
import { messageOf, RequestError, request, stream } from './requests.ts';
import { dialog, notice, showRun } from './state.ts';

export interface Draft {
  readonly goal: string;
  /** Empty for the defaults of the server. */
  readonly executor: string;
  readonly planner: string;
  readonly model: string;
  /** The budget in US dollars, as typed. If empty, the budget of the plan or the project file applies, if any. */
  readonly budget: string;
  readonly isBudgetSoft: boolean;
  /** What the planner waits for, with the answers as typed. */
  readonly asked: (PlanQuestions & { readonly answers: readonly string[] }) | null;
  /** The latest valid plan. */
  readonly plan: DraftedPlan | null;
  /** Its task file, with the user's edits. */
  readonly text: string;
  /** The change that the user is describing. */
  readonly revision: string;
  /** Why the plan was not started. The next start ignores the failure, unless the plan has changed. */
  readonly baseFailure: FailingBase['baseFailure'] | null;
}

const NO_PLAN = { asked: null, plan: null, text: '', revision: '', baseFailure: null };
const EMPTY: Draft = { goal: '', executor: '', planner: '', model: '', budget: '', isBudgetSoft: false, ...NO_PLAN };
const STORED = 'plan';

export const planDraft = signal<Draft>({ ...EMPTY, ...JSON.parse(sessionStorage.getItem(STORED) ?? '{}') });
if (planDraft.value.asked !== null) dialog.value = { kind: 'plan' };
effect(() => {
  const json = JSON.stringify(planDraft.value);
  try {
    sessionStorage.setItem(STORED, json);
  } catch {
    // The quota is exceeded. An older plan must not come back after a reload.
    sessionStorage.removeItem(STORED);
  }
});

/** The request in flight. Only the planner can be cancelled. */
export const planActivity = signal<{ readonly text: string; cancel?(): void } | undefined>(undefined);
export const planError = signal<string | undefined>(undefined);
/** The problems that `planError` reports, if it is about the task file. */
export const planProblems = signal<readonly PlanProblem[]>([]);
/** Whether the latest request failed because no client was found. */
export const lacksClient = signal(false);

export function changeDraft(changed: Partial<Draft>): void {
  planDraft.value = { ...planDraft.value, ...('text' in changed && { baseFailure: null }), ...changed };
}

/** Returns to the goal. */
export function discardPlan(): void {
  if (planActivity.value !== undefined) return;
  planError.value = undefined;
  planProblems.value = [];
  const { asked } = planDraft.value;
  // If this fails, the planner stops at its time limit.
  if (asked !== null) void request(`/api/plans/${asked.id}/cancel`, { body: {} }).catch(messageOf);
  changeDraft(NO_PLAN);
}

/** Asks the planner for a plan, answers it, or asks for a revision. A failure leaves the current plan unchanged. */
export function draftPlan(): Promise<void> {
  const aborter = new AbortController();
  const cancel = (): void => aborter.abort(new RequestError('STOPPED', 'Planning was cancelled.'));
  const { asked } = planDraft.value;
  const path = asked === null ? '/api/plans' : `/api/plans/${asked.id}/answers`;
  const body = asked === null ? requestOf(planDraft.value) : { answers: asked.answers };
  return perform({ text: 'Starting the planner…', cancel }, async () => {
    for await (const batch of stream<PlanMessage>(path, aborter.signal, body)) {
      changeDraft({ asked: null });
      for (const message of batch) {
        if (message.type === 'failed') throw planningError(message);
        if (message.type !== 'progress') return receive(message);
        planActivity.value = { text: message.text, cancel };
      }
    }
    throw new RequestError('UNREACHABLE', 'the board server stopped before the plan was ready');
  });
}

function planningError({
  code,
  error,
  missingClient,
  problems,
}: Extract<PlanMessage, { type: 'failed' }>): RequestError {
  lacksClient.value = missingClient !== undefined;
  return new RequestError(
    code,
    lacksClient.value ? `${missingClient}, or enter one in "Client" under "Options"` : error,
    problems,
  );
}

function requestOf({ goal, plan, revision, text, ...draft }: Draft): PlanRequest {
  if (plan !== null) return { plan: { origin: plan.origin, text }, revision };
  const options = (['executor', 'planner', 'model'] as const).map((key) => [key, draft[key].trim()]);
  return { goal, ask: true, ...Object.fromEntries(options.filter(([, value]) => value !== '')) };
}

function receive(message: Extract<PlanMessage, { type: 'plan' | 'questions' }>): void {
  if (message.type === 'plan') changeDraft({ plan: message.plan, text: message.plan.text, revision: '' });
  else changeDraft({ asked: { ...message, answers: message.questions.map(() => '') } });
  const news = message.type === 'plan' ? 'The plan is ready' : 'The planner has questions';
  if (dialog.value?.kind !== 'plan') notice.value = { text: `${news} in "Plan a goal".`, kind: 'success' };
}

export function checkPlan(plan: DraftedPlan): Promise<void> {
  return perform({ text: 'Checking the task file…' }, async () => changeDraft({ plan: await withEdits(plan) }));
}

function withEdits({ origin }: DraftedPlan): Promise<DraftedPlan> {
  return request<DraftedPlan>('/api/plan-checks', { body: { origin, text: planDraft.value.text } });
}

/**
 * Tries the base, starts a detached run of the edited task file, and displays it. `onStarted` is called before the plan is
 * cleared.
 */
export function startPlan(plan: DraftedPlan, onStarted: () => void): Promise<void> {
  return perform({ text: 'Trying the checks, and starting the run…' }, async () => {
    const budget = budgetOf(planDraft.value);
    const { executor, text } = planDraft.value.text === plan.text ? plan : await withEdits(plan);
    const isAttended = planDraft.value.baseFailure === null;
    const body = { text, isAttended, plannedBase: plan.base, ...budget, ...(executor !== null && { executor }) };
    const started = await request<{ id: string; warnings: string[] } | FailingBase>('/api/runs', { body });
    if ('baseFailure' in started) return holdPlan(started);
    const { id, warnings } = started;
    onStarted();
    changeDraft({ goal: '', ...NO_PLAN });
    showRun(id);
    notice.value =
      warnings.length === 0 ? undefined : { text: [`Started: ${id}`, ...warnings].join('\n'), kind: 'warning' };
  });
}

function holdPlan(failure: FailingBase): void {
  changeDraft(failure);
  if (dialog.value?.kind !== 'plan')
    notice.value = { text: 'The run has not started, because its base fails; see "Plan a goal".', kind: 'warning' };
}

/** @throws RequestError */
function budgetOf({ budget, isBudgetSoft }: Draft): { readonly budgetUsd?: number; readonly hardBudget?: false } {
  if (budget.trim() === '') return {};
  const budgetUsd = Number(budget);
  if (Number.isFinite(budgetUsd) && budgetUsd > 0) return { budgetUsd, ...(isBudgetSoft && { hardBudget: false }) };
  throw new RequestError('BAD_INPUT', 'The budget must be a positive number, such as 5 or 0.50.');
}

/** Does nothing while another request is in flight. */
async function perform(activity: NonNullable<typeof planActivity.value>, send: () => Promise<void>): Promise<void> {
  if (planActivity.value !== undefined) return;
  planActivity.value = activity;
  lacksClient.value = false;
  planError.value = undefined;
  planProblems.value = [];
  try {
    await send();
  } catch (error) {
    planError.value = messageOf(error);
    if (error instanceof RequestError) planProblems.value = error.problems;
    if (dialog.value?.kind !== 'plan') notice.value = { text: `Request failed: ${planError.value}`, kind: 'error' };
  } finally {
    planActivity.value = undefined;
  }
}
