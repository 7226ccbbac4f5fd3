/** One call of a reviewer agent, with a conversation of its own and no access to the swarm. */

import { isAbsolute, join, posix } from 'node:path';
import { DEFAULT_REVIEW_TIMEOUT_MS } from '#base/limits/tasks.ts';
import { commandLineOf } from '#definitions/agents/executor-name.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { microsOf, type Usage, type UsageLimits, usageSince } from '#domain/task/usage.ts';
import { messagesTo } from '#domain/task/user-messages.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { verdictFormat } from '#prompts/passages.ts';
import { isFurtherReview, REVIEW_RULES, type ReviewBrief, reviewMessage } from '#prompts/reviewer.ts';
import { splitWords } from '../../executors/agent-cli/custom/split-words.ts';
import type { RecoveryOptions } from '../../executors/calls/recovery.ts';
import type { TaskHistory } from '../../executors/history.ts';
import type { Worktree } from '../../git/place.ts';
import { enterDirectory } from '../../worktree/files/directory.ts';
import { cargoVariables } from '../../worktree/isolation/cargo.ts';
import type { Confinement } from '../../worktree/isolation/confinement.ts';
import { withReviewCheckout } from '../../worktree/open/review-checkout.ts';
import { consult } from './consultation.ts';
import { type ReviewPlace, type ReviewSubject, requiredLines, writeMaterial } from './material.ts';
import { type InformedAnswer, readToEnd } from './read-to-end.ts';
import { ResumableCall } from './resumable-call.ts';
import { VERDICT_SCHEMA } from './verdict.ts';

/** The settings that all calls of the reviewer in one attempt share. */
export interface CallSetting extends ReviewPlace {
  readonly fence: number;
  readonly signal: AbortSignal;
  readonly swarmBudget: UsageLimits;
  /** The task's sandbox. If it is strict, it also confines the reviewer's program, which could execute the task's files. */
  readonly confinement: Confinement | undefined;
  readonly recovery: RecoveryOptions;
  /** Records the reviewer's steps in the transcript. Absent if no transcript is kept. */
  readonly history?: Pick<TaskHistory, 'record'> | undefined;
  /** The environment of the task's commands in `checkout`. */
  environmentIn(checkout: Worktree): Readonly<Record<string, string>>;
  /** Receives the progress output of the reviewer. */
  onOutput(text: string): void;
}

export interface ReviewCall extends Omit<ReviewSubject, 'id'>, Pick<ReviewBrief, 'findings'> {
  /** What counts against the task's budget so far. */
  readonly spent: Usage;
  /** Why the answer of the previous call was rejected. */
  readonly error: string | undefined;
  /** Receives the total usage of this call so far. */
  onUsage(usage: Usage): Promise<void>;
}

/** The answer of a call, with the id of its verdict marker, and whether a further call would continue it. */
export type ReviewAnswer = InformedAnswer & Pick<ResumableCall, 'id' | 'isKept'>;

/** Lets the reviewer read the change in a disposable checkout, or continue an interrupted review, and returns its answer. */
export function callReviewer(setting: CallSetting, given: ReviewCall): Promise<ReviewAnswer> {
  const { place, signal, spec } = setting;
  const { agent, order, task } = given;
  const owner = bareId(task.id);
  const request = { commit: order.commit, base: spec.base, trusted: filesNamedIn(agent.executor.name, spec), signal };
  return withReviewCheckout(place, { ...request, owner }, async ({ checkout, restored }) => {
    const resumable = await ResumableCall.open(checkout, { agent, owner, subject: reviewTerms(given, spec) });
    // A reviewer only reads, so with the same id it gets the same files again.
    const call = { ...given, id: resumable.id, error: resumable.isKept ? undefined : given.error };
    const cwd = enterDirectory(checkout, spec.directory);
    const material = await writeMaterial(setting, call, cwd);
    const brief = { ...call, ...material, checkout: checkout.path, restored, spec };
    const lines = await requiredLines(place, brief);
    const { execution, executor } = await prepareCall(setting, call, { checkout, cwd, message: reviewMessage(brief) });
    const answer = await readToEnd(executor, execution, { call: resumable, lines });
    await resumable.end(answer);
    // A review is no more complete than the one that it relies on.
    const basis = isFurtherReview(brief) && brief.diff.parts.count > 0 ? task.evidence?.reviews.at(-1) : undefined;
    return { ...answer, coverage: answer.coverage ?? basis?.coverage, id: call.id, isKept: resumable.isKept };
  });
}

/** The change and the requirements that a review is about. It omits what varies between attempts, such as test output. */
function reviewTerms({ order, task }: ReviewCall, { base, directory, verify }: WorktreeSpec): readonly unknown[] {
  const change = [base, order.start, order.commit, order.scope, order.holds, task.evidence?.reviews.at(-1)?.index];
  const goal = [task.goal, task.specification, task.criteria, task.assumptions, ...(task.items ?? [])];
  return [REVIEW_RULES, change, goal, task.prompt, task.run, messagesTo(task), task.baseMessages, directory, verify];
}

/** The repository's files that an executor's command line may name. A task must not be reviewed by a script it has edited. */
export function filesNamedIn(executor: string, { directory = '' }: WorktreeSpec): readonly string[] {
  const words = splitWords(commandLineOf(executor) ?? '');
  return words
    .map((word) => word.replace(/^-[^=]*=/, '').replace(/^\{folder\}\//, ''))
    .filter((word) => !isAbsolute(word))
    .map((word) => posix.join(directory, word));
}

async function prepareCall(
  { confinement, environmentIn, fence, history, onOutput, recovery, signal, swarmBudget }: CallSetting,
  { agent, id, onUsage, spent, task }: ReviewCall & ReviewSubject,
  { checkout, cwd, message }: { readonly checkout: Worktree; readonly cwd: string; readonly message: string },
): Promise<ReturnType<typeof consult>> {
  const environment = environmentIn(checkout);
  const variables = { ...environment, ...(await cargoVariables(checkout, { cwd, environment })), RAFT_REVIEW_ID: id };
  const question = { rules: REVIEW_RULES, message, schema: VERDICT_SCHEMA, textFormat: verdictFormat(id) };
  const caller = {
    userDirectory: join(checkout.place.repository, task.worktree?.directory ?? ''),
    taskId: bareId(task.id),
    title: task.title,
    instanceId: task.agent ?? '',
    fence,
    attempt: task.attempts,
    budget: { ...budgetOf(task), spent },
    spentBeforeRetry: usageSince(spent, task.usage ?? spent),
    swarmBudget,
    onUsage,
    ...(history && { history: transcriptOnly(history) }),
    // The timeout of a command says nothing about how long a model needs.
    timeoutMs: (task.isPrompt === true ? task.timeoutMs : undefined) ?? DEFAULT_REVIEW_TIMEOUT_MS,
    signal,
    onOutput,
  };
  return consult({
    agent,
    base: task.worktree?.base,
    caller,
    checkout,
    confinement,
    cwd,
    question,
    recovery,
    variables,
  });
}

/**
 * A history that records entries, but neither keeps nor offers a conversation. A follow-up task continues the
 * conversation of the task's own agent, which a review must neither read nor replace.
 */
function transcriptOnly(history: Pick<TaskHistory, 'record'>): TaskHistory {
  return { record: (entry) => history.record(entry), keep: () => undefined, earlier: () => undefined };
}

export function budgetOf({ maxCostUsd, maxTokens }: TaskDetail): UsageLimits {
  return { maxTokens, maxCostMicros: maxCostUsd === null ? null : microsOf(maxCostUsd) };
}
