/** The conversation with a planner, until it gives a valid answer. */

import { invariant, SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { momentOf } from '#base/time/local-time.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { withoutMiddle } from '#base/values/text.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import { addUsage, exhaustion, limitsLeft, NO_USAGE, type Usage, type UsageLimits } from '#domain/task/usage.ts';
import { rejectionMessage } from '#prompts/feedback.ts';
import { causeText } from '#views/cause-text.ts';
import { type ConsultedAgent, consult } from '#work/attempt/reviewer/consultation.ts';
import { ResumableCall } from '#work/attempt/reviewer/resumable-call.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { FAILED } from '#work/executors/results/failures.ts';
import type { Worktree } from '#work/git/place.ts';
import type { Confinement } from '#work/worktree/isolation/confinement.ts';
import { PLANNING_OWNER, planningMark } from '#work/worktree/planning-checkout.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import type { PlanningEvent } from './goal-plan.ts';

/** How many invalid answers end the conversation: the first answer, and two corrections. */
const MAX_INVALID_ANSWERS = 3;

/** How much of the planner's own words an error message quotes. */
const MAX_QUOTED_CHARS = 1_000;

const BUDGET_REMEDY = 'raise --budget-usd or --budget-tokens, or the key in the project file that sets it';

/** What a planner is asked for. */
export interface PlannerRequest {
  /** The word for the answer in messages. */
  readonly noun: 'plan' | 'proposal';
  readonly rules: readonly string[];
  readonly schema: NonNullable<Execution['answerSchema']>;
  readonly textFormat?: string;
}

/** A planner's answer after validation. `said` is the message of a planner that gave no answer. */
export type CheckedAnswer<Plan> =
  | { readonly plan: Plan }
  | { readonly questions: readonly string[] }
  | { readonly noPlanReason: string }
  /** Our own message on why there can be no plan. `idle` are the items if none of them needs a task. */
  | { readonly refusal: string; readonly idle?: readonly PlannedCriterion[] }
  | { readonly errors: readonly string[]; readonly said?: string };

/** The limits that stop a planner, and what was used of them before its conversation. */
export interface PlannerBudget {
  readonly limits: UsageLimits;
  readonly used: Usage;
}

export interface PlannerCall<Plan> extends PlannerRequest {
  readonly agent: ConsultedAgent;
  readonly budget?: PlannerBudget | undefined;
  readonly checkout: Worktree;
  readonly cwd: string;
  readonly environment: Environment;
  /** Further variables of `environment` that the planner gets. */
  readonly envFrom?: readonly string[];
  readonly message: string;
  /** What must be the same for an interrupted conversation to continue. Default: `message`. */
  readonly subject?: string;
  /** The time limit for all calls together. */
  readonly timeoutMs: Millis;
  /** The key `stall` of the plan. */
  readonly stallMs?: Millis | undefined;
  readonly signal: AbortSignal;
  readonly confinement: Confinement | undefined;
  /** Reads an answer, or says what is wrong with it. */
  accept(result: ExecutionResult): CheckedAnswer<Plan>;
  /** Asks the user the questions that `accept` has returned, and returns the next message. */
  ask?(questions: readonly string[]): Promise<string>;
  /** Called before the planning fails because none of the `items` needs a task. */
  onIdle?(items: readonly PlannedCriterion[]): Promise<void>;
  onEvent(event: PlanningEvent): void;
  /** Receives the usage of all calls when the conversation ends, also by an error or an interrupt. */
  onSpent(usage: Usage): void;
}

/**
 * Asks for a plan, and returns the errors of an invalid one to the planner. Continues the same request if a limit, an
 * outage or a crash has interrupted it.
 *
 * @throws SwarmError PLANNING_FAILED with `details.usage` if there is any, and `details.errors` for an invalid plan; the
 *   reason of `signal`.
 */
export async function askPlanner<Plan>(
  conversation: PlannerCall<Plan>,
): Promise<{ readonly plan: Plan; readonly usage: Usage | undefined }> {
  const { agent, checkout, message, rules, signal } = conversation;
  const subject = [checkout.place.head, rules, conversation.subject ?? message];
  const resumable = await ResumableCall.open(checkout, { agent, owner: PLANNING_OWNER, subject });
  const spent: Spending = { earlier: resumable.inherited?.spent };
  try {
    return { plan: await converse(conversation, resumable, spent), usage: spent.usage };
  } finally {
    if (spent.usage !== undefined) conversation.onSpent(spent.usage);
    if (signal.aborted) await resumable.forget();
  }
}

/** The usage of a conversation: `earlier` before it was continued, and `usage` since. */
interface Spending {
  readonly earlier: Usage | undefined;
  usage?: Usage | undefined;
}

/** Calls the planner until its answer is valid, and keeps the usage of all calls in `spent`. */
async function converse<Plan>(
  conversation: PlannerCall<Plan>,
  resumable: ResumableCall,
  spent: Spending,
): Promise<Plan> {
  const { accept, budget, noun, onEvent, signal, timeoutMs } = conversation;
  let state: CallState = { attempt: 1, message: conversation.message, timeoutMs, usage: undefined };
  let said = '';
  let rejections = 0;
  let history = conversation.message;
  // A later request would lack the user's replies, so it must not continue a conversation that has them.
  const progress = () =>
    history === conversation.message ? { spent: totalOf(spent.earlier, spent.usage) } : undefined;
  const checkBudget = (): void => {
    const reached = budget && exhaustion(addUsage(budget.used, spent.usage ?? NO_USAGE), budget.limits);
    if (reached === undefined) return;
    const message = `planning this goal has exhausted the budget: ${reached}; ${BUDGET_REMEDY}${resumeAdvice(resumable)}`;
    throw new SwarmError('PLANNING_FAILED', message, present({ usage: spent.usage }));
  };
  for (;;) {
    checkBudget();
    const { execution, executor } = prepareCall(conversation, { ...state, earlier: spent.earlier });
    const result = await executor.execute(resumable.attach(execution, progress));
    const usage = totalOf(state.usage, result.usage);
    spent.usage = usage;
    await resumable.end(result);
    signal.throwIfAborted();
    if (result.outcome !== 'completed') {
      checkBudget();
      const message = failureOf(result, conversation) + resumeAdvice(resumable);
      throw new SwarmError('PLANNING_FAILED', message, present({ usage }));
    }
    const checked = accept(result);
    if ('plan' in checked) return checked.plan;
    if ('refusal' in checked || 'noPlanReason' in checked)
      throw new SwarmError('PLANNING_FAILED', await endWithoutPlan(checked, conversation), present({ usage }));
    const remainingMs = Math.max(1, state.timeoutMs - result.durationMs);
    state = { ...state, attempt: state.attempt + 1, timeoutMs: remainingMs, usage };
    if ('questions' in checked) {
      invariant(conversation.ask !== undefined, 'questions are accepted only if someone can answer');
      const followUp = await conversation.ask(checked.questions);
      history = `${history}\n\n${followUp}`;
      state = { ...state, followUp, message: history };
      continue;
    }
    rejections += 1;
    const errors = checked.errors.map(plain);
    // Of consecutive replies without a plan, the first is quoted: it has the reason, and later ones refer to it.
    said = checked.said === undefined ? '' : said || checked.said.trim();
    if (rejections === MAX_INVALID_ANSWERS) {
      const message = `the planner gave no valid ${noun} in ${MAX_INVALID_ANSWERS} attempts: ${errors.join('; ')}${quote('It said', said)}`;
      throw new SwarmError('PLANNING_FAILED', message, { errors, ...present({ usage }) });
    }
    onEvent({ type: 'rejected', errors });
    const followUp = rejectionMessage(noun, errors);
    state = { ...state, followUp, message: `${history}\n\n${followUp}` };
  }
}

/** Reports the items of an answer that has no task for any, and returns why there is no plan. */
async function endWithoutPlan(
  answer: Extract<CheckedAnswer<never>, { refusal: string } | { noPlanReason: string }>,
  { noun, onIdle }: Pick<PlannerCall<never>, 'noun' | 'onIdle'>,
): Promise<string> {
  if ('noPlanReason' in answer) return `the planner wrote no ${noun}${quote('It said', answer.noPlanReason)}`;
  if (answer.idle !== undefined) await onIdle?.(answer.idle);
  return answer.refusal;
}

/** The sum of two usages; undefined if neither was reported. */
export function totalOf(one: Usage | undefined, other: Usage | undefined): Usage | undefined {
  return one && other ? addUsage(one, other) : (one ?? other);
}

interface CallState {
  readonly attempt: number;
  /** The reply to the previous answer. */
  readonly followUp?: string;
  /** The message with which an executor starts again if it cannot continue its conversation. */
  readonly message: string;
  readonly timeoutMs: Millis;
  readonly usage: Usage | undefined;
}

function prepareCall(
  { budget, envFrom = [], environment, ...call }: PlannerCall<unknown>,
  { attempt, earlier, followUp, message, timeoutMs, usage: spent = NO_USAGE }: CallState & Pick<Spending, 'earlier'>,
): ReturnType<typeof consult> {
  const { checkout, onEvent, signal, stallMs } = call;
  const env = { ...planningMark(checkout.place), RAFT_PLAN_ATTEMPT: String(attempt) };
  const onOutput = (text: string): void => onEvent({ type: 'output', text });
  const left = budget && limitsLeft(budget.limits, budget.used);
  return consult({
    ...call,
    question: { ...call, message },
    base: checkout.place.head,
    variables: taskEnvironment({ env, envFrom }, environment, checkout),
    caller: {
      ...{ taskId: 'plan', title: 'Plan', instanceId: '', fence: 0, budget: { ...left, spent }, swarmBudget: {} },
      ...{ attempt, onOutput, signal, timeoutMs, ...present({ followUp, spentBeforeRetry: earlier }) },
    },
    // There is no run yet that could be resumed, and a user waits for the plan. So an outage counts against the time limit.
    recovery: { limitMs: call.timeoutMs, show: (reason) => reason !== undefined && onOutput(`${reason}\n`), stallMs },
  });
}

function failureOf(result: ExecutionResult, { agent, noun, timeoutMs }: PlannerCall<unknown>): string {
  const { code, hold, outcome, output, reason = outcome } = result;
  if (outcome === 'timed-out') {
    const advice = noun === 'plan' ? '; raise --planner-timeout, narrow the goal, or plan one part at a time' : '';
    return `the planner did not finish within ${Math.ceil(timeoutMs / 1000)} s${advice}`;
  }
  if (result.cause?.kind === 'unenforced-budget')
    return `the planner ${plain(result.cause.problem)}; use another model, or a budget in tokens instead of dollars`;
  // `result.reason` is the last choice: it may advise retrying a task or restarting a swarm, and planning has neither.
  const cause = plain(result.cause === undefined ? (hold?.reason ?? reason) : causeText(result.cause));
  const until = hold === undefined || code !== 'USAGE_LIMIT' ? 'later' : `after ${momentOf(hold.until)}`;
  const wait = hold?.code === 'USAGE_LIMIT' ? `try again ${until}` : undefined;
  const own = code === FAILED.BILLING.code ? 'add credit' : wait;
  const remedy = own === undefined ? '' : `; ${own}, or use another executor`;
  // The output of a client is only its progress.
  const printed = isPlainProgram(agent.executor.name) ? output.trim() : '';
  return `the planner failed: ${cause}${remedy}${quote('It printed', printed)}`;
}

function resumeAdvice({ isKept }: ResumableCall): string {
  return isKept ? '. The same request on this commit continues where the planner stopped' : '';
}

function quote(label: string, text: string): string {
  return text === '' ? '' : `. ${label}: "${plain(withoutMiddle(text, MAX_QUOTED_CHARS))}"`;
}
