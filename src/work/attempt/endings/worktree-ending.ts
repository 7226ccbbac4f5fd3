/** Compares the result that an agent reports with the work in its worktree. */

import { isDeepStrictEqual } from 'node:util';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import type { TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import {
  concernsIn,
  isStop,
  joinedConcerns,
  readFinalMessage,
  unclosedStop,
} from '#definitions/agents/final-message.ts';
import type { Rejection, RequestedWork } from '#domain/commands/queue-command.ts';
import { joinClaims } from '#domain/item/item.ts';
import { CI_SOURCE } from '#domain/run/follow.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { UNDECLARED_CHANGES_TEXT, unverifiedNoChangeText } from '#prompts/feedback.ts';
import { wordsOf } from '#views/cause-text.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { claimsIn, readClaims } from '../../executors/results/item-answer.ts';
import { isMergedInto } from '../../git/place.ts';
import type { IssueScope } from '../../worktree/commit/closing-keywords.ts';
import { saysPartOf } from '../../worktree/commit/closing-keywords.ts';
import { proposedMessage } from '../../worktree/commit/commit-message.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import { changeRecord, readRecord } from '../../worktree/record/record.ts';

type Reported = Pick<ExecutionResult, 'output' | 'result'>;
type Feedback = Record<'message' | 'reason', string>;

/** How much of the agent's words a reason quotes before it names the failure. */
const MAX_WORDS_CHARS = 250;

/** The result that an agent has reported in a round. Claimants and functions report it only in their output. */
export function resultIn({ output, result }: Reported): AgentResult | undefined {
  return result ?? readFinalMessage(output).result ?? unclosedStop(output);
}

/** The parts of a result that add up over the rounds of an agent, which need not repeat them. */
export type Remarks = Pick<AgentResult, 'concerns' | 'items'>;

/** The remarks of the earlier rounds together with those of `round`. */
export function joinRemarks(earlier: Remarks, round: Reported): Remarks {
  const concerns = joinedConcerns(earlier.concerns, round.result?.concerns, concernsIn(round.output));
  return present({ concerns, items: joinClaims(earlier.items, claimsIn(round)) });
}

/** The result of a round with `remarks` attached. These need a result, so a message without one counts as done. */
export function resultWith(round: Reported, remarks: Remarks): AgentResult | undefined {
  if ((remarks.concerns ?? remarks.items) === undefined) return resultIn(round);
  return { status: 'done', summary: '', ...(resultIn(round) ?? noChangeIn(round.output)), ...remarks };
}

/** Adds the remarks of a round to those of the earlier ones in this worktree, and returns them all. */
export async function recordRemarks({ record }: TaskWorktree, round: Reported): Promise<Remarks> {
  const { concerns, items = [] } = (await readRecord(record)) ?? {};
  const before = present({ concerns, items: readClaims(items) });
  const remarks = joinRemarks(before, round);
  if (!isDeepStrictEqual(remarks, before)) await changeRecord(record, remarks);
  return remarks;
}

/**
 * Finds a "NO CHANGES" marker on any line of `output`, because a program may print its statistics after the marker. Use
 * it for an agent that changed nothing and ended without a result.
 */
export function noChangeIn(output: string): AgentResult | undefined {
  const reason = /^[^\w\n]{0,8}NO CHANGES\W{0,8}:\W{0,8}(\w.*)/m.exec(output)?.[1];
  return reason === undefined ? undefined : { status: 'no-change', summary: shortened(reason, MAX_NOTE_CHARS) };
}

/**
 * The result that describes a task's commit. After feedback, an agent need not repeat why it changed tests, and "no
 * change" refers to that round only.
 */
export function resultOfCommit(
  latest: AgentResult | undefined,
  earlier: AgentResult | undefined,
): AgentResult | undefined {
  if (latest === undefined) return earlier;
  const summary = latest.status === 'done' ? latest.summary || earlier?.summary : earlier?.summary;
  const testsNote = latest.testChanges ?? earlier?.testChanges;
  return { ...latest, status: 'done', summary: summary ?? latest.summary, ...present({ testChanges: testsNote }) };
}

/** Whether the worktree may have partial work, which only its agent can declare done. */
export async function isUnfinished(worktree: TaskWorktree): Promise<boolean> {
  return (await readRecord(worktree.record))?.isUnfinished === true;
}

/**
 * Records whether the agent stands behind the changes in its worktree, if there are any, and returns that. With "no
 * change" it does so only for changes that it has delivered before. Call this before committing them.
 */
export async function recordResult(worktree: TaskWorktree, result: AgentResult | undefined): Promise<boolean> {
  const { isRevising, isUnfinished: before = false, message } = (await readRecord(worktree.record)) ?? {};
  const isUndelivered = before || message?.commit === undefined;
  const after = isStop(result) || (result?.status === 'no-change' && isUndelivered);
  if (after !== before || isRevising)
    await changeRecord(worktree.record, { isUnfinished: after, isRevising: undefined });
  return !after;
}

/** The feedback for an agent that reports "no change" and leaves changes that it never reported as done. */
export const UNDECLARED_CHANGES: Feedback = {
  reason: 'the agent reported that no change is needed, but left changes in its worktree',
  message: UNDECLARED_CHANGES_TEXT,
};

/** The request that verifies a task without changes: on the head, together with the task's base if the head lacks that. */
export async function emptyRequest({ place }: TaskWorktree, { base }: WorktreeSpec): Promise<RequestedWork> {
  const head = place.head ?? base;
  return (await isMergedInto(place, base, head))
    ? { commit: head, start: head }
    : { commit: base, start: base, onto: base };
}

/** Whether an agent's "no change" goes through the queue: to be verified, or because the base alone may repair a check of CI. */
export function needsEmptyRequest(
  { prompt, source }: Readonly<Record<'prompt' | 'source', string | undefined>>,
  spec: WorktreeSpec,
): boolean {
  return prompt !== undefined && (spec.verify !== undefined || source === CI_SOURCE);
}

/** The feedback for an agent whose "no change" has not passed `verify`. */
export function unverifiedNoChange({ output, reason }: Rejection, result: AgentResult | undefined): Feedback {
  return {
    reason: `${shortened(wordsOf(present({ result })), MAX_WORDS_CHARS).replace(/\.$/, '')}; but ${reason}`,
    message: unverifiedNoChangeText({ output, reason }),
  };
}

/** The round with the claim `partial`, if the commit message that it proposes for an imported issue says "Part of" that issue. */
export function withPartialFix(
  round: Reported & Pick<ExecutionResult, 'commitMessage'>,
  task: IssueScope & { readonly id: TaskId },
): Reported {
  if (!saysPartOf(proposedMessage(round.output, round.commitMessage) ?? '', task)) return round;
  const items = [{ id: bareId(task.id), is: 'partial' }] as const;
  return { ...round, result: { status: 'done', summary: '', ...round.result, items } };
}
