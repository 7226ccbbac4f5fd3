/** The call of a model that writes a text for the maintainer: the rows of a closing message, or the answers to a template. It has no tools. */

import { invariant } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { budgetedUsage, limitsOfRun, type RunJson } from '#domain/run/run.ts';
import { exhaustion, limitsLeft, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { verdictFormat } from '#prompts/passages.ts';
import { loadRosterAgents } from '#swarm/data-dir/node-agents.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { withoutTools } from '#work/attempt/reviewer/agent.ts';
import { chooseAgent } from '#work/attempt/reviewer/choice.ts';
import { consult } from '#work/attempt/reviewer/consultation.ts';
import { newCallId } from '#work/attempt/reviewer/resumable-call.ts';
import { markedValues } from '#work/attempt/reviewer/verdict.ts';
import type { HardBudget } from '#work/executors/calls/hard-budget.ts';
import type { JsonSchema } from '#work/executors/port.ts';
import { sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { enterDirectory } from '#work/worktree/files/directory.ts';
import { withReviewCheckout } from '#work/worktree/open/review-checkout.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import type { RunContext } from '../record/context.ts';
import type { RunSettings } from '../record/settings.ts';
import { plannerConfinement } from './planner-sandbox.ts';

export interface WriterRequest {
  readonly question: { readonly message: string; readonly rules: readonly string[]; readonly schema: JsonSchema };
  readonly run: RunJson;
  /** The tester or coder whose executor, model and restrictions apply. */
  readonly task: TaskSpec;
  readonly signal: AbortSignal;
}

/** The parsed `answer`, or why there is none. It has neither if the run has no model to ask. */
export interface WriterAnswer {
  readonly answer?: unknown;
  readonly failure?: string;
  readonly usage?: Usage;
}

/** The time limit of the call with its outages, because finished work waits for it. */
export const WRITER_TIMEOUT_MS = 3 * 60_000;

/** Makes the call in a checkout of the base, so that no file of an agent configures the client. @throws SwarmError if it cannot start. */
export async function callWriter(
  { question, run, signal, task }: WriterRequest,
  { context, settings }: { readonly context: RunContext; readonly settings: RunSettings },
): Promise<WriterAnswer> {
  const [{ environment }, { isEmbedded, roster, worktrees }] = [context, settings];
  invariant(worktrees !== undefined && task.worktree !== undefined, 'only a run in worktrees has a writer');
  // A function knows only tasks.
  if (isEmbedded && task.role?.executor === undefined) return {};
  const { base, directory } = task.worktree;
  const { repository, root } = worktrees;
  const coders = (await loadRosterAgents(roster)).map(({ own }) => own);
  const node = roster.nodes.find((one) => executorOf(roster, one) !== 'command') ?? {};
  const worker = { executor: executorOf(roster, node), model: task.model ?? roster.model };
  const chosen = await chooseAgent(
    { ...task.role, name: 'tester' },
    { ...worker, coders, directory, environment, repository },
  );
  const definition = { ...withoutTools(chosen.definition, chosen.executor.name), name: 'writer' };
  const strict = [definition, ...coders].some((one) => sandboxModeOf(task, one) === 'strict');
  const defaults = { ...task, ...(strict && { sandbox: 'strict' as const }) };
  const confinement = await plannerConfinement({ defaults, tasks: [] }, { ...context, definition, repository });
  const limited = AbortSignal.any([signal, AbortSignal.timeout(WRITER_TIMEOUT_MS)]);
  const place = { repository, root, run: run.id };
  return withReviewCheckout(place, { base, commit: base, signal, trusted: [] }, async ({ checkout }) => {
    const id = newCallId();
    const limits = { budget: { spent: NO_USAGE }, swarmBudget: {}, signal: limited, timeoutMs: WRITER_TIMEOUT_MS };
    const { execution, executor } = consult({
      ...{ agent: { ...chosen, definition }, base, checkout, confinement, cwd: enterDirectory(checkout, directory) },
      question: { ...question, textFormat: verdictFormat(id) },
      caller: { ...limits, taskId: 'summary', title: 'Summary', instanceId: '', attempt: 1, fence: 0 },
      variables: { ...taskEnvironment(task, environment, checkout), RAFT_REVIEW_ID: id, TASK_ID: 'summary' },
      recovery: {
        hardBudget: hardBudgetOf(run),
        limitMs: WRITER_TIMEOUT_MS,
        show: () => undefined,
        stallMs: task.stallMs,
      },
    });
    const { outcome, output, reason = outcome, structured, usage } = await executor.execute(execution);
    if (outcome !== 'completed') return { failure: reason, ...present({ usage }) };
    const answer = structured ?? markedValues(output, id).at(-1);
    return {
      ...present({ answer, usage }),
      ...(answer === undefined && { failure: 'it did not answer in the required format' }),
    };
  });
}

/** The hard budget of the call; undefined if the run has none. It is constant, because nothing else spends it meanwhile. */
function hardBudgetOf(run: RunJson): HardBudget | undefined {
  const [limits, used] = [limitsOfRun(run), budgetedUsage(run)];
  if (!limits.hardBudget) return undefined;
  const costMicros = limitsLeft(limits, used).maxCostMicros ?? undefined;
  const isExhausted = exhaustion(used, limits) !== undefined;
  return { changes: new EventTarget(), left: () => ({ costMicros, isExhausted }) };
}
