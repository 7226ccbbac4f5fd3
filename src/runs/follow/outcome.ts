/** What a task of a repair run means for the items that it was sent. Pure. */

import { hasEnded, type RunState } from '#domain/run/run.ts';
import { isSettled, type TaskJson } from '#domain/task/task.ts';
import type { Reply } from '#integrations/forge.ts';
import type { TranscriptEntry } from '#swarm/data-dir/transcript-file.ts';
import type { RoundItem } from '../record/follow-journal.ts';
import { type AgentAnswer, answersIn } from './prompt.ts';

export const UNDELIVERED_TEXT = 'A change is ready, but it could not be added to the pull request.';

/** The reply for one item. `isFinal` means that no decision of the user can change it. */
export interface RoundOutcome extends Reply {
  readonly isFinal: boolean;
}

export interface RepairResult {
  readonly task: TaskJson | undefined;
  /**
   * The transcript of all attempts of the task, oldest first. An agent may not repeat its answers after a failed check
   * or a review.
   */
  readonly transcript: readonly TranscriptEntry[];
  /** Whether the pull request has all that the run has merged. */
  readonly isDelivered: boolean;
  readonly runState: RunState;
  /** Whether the task has continued an item that the tester has not confirmed, so that its work was taken out again. */
  readonly isTakenOut?: boolean;
}

/**
 * The outcome of an item according to its repair task. Undefined while the task can still progress by itself. A check
 * or a conflict is judged by the next reading instead.
 */
export function outcomeOf({ number, revision }: RoundItem, repaired: RepairResult): RoundOutcome | undefined {
  const { isDelivered, runState, task } = repaired;
  const undecided = (why: string): RoundOutcome => ({ revision, outcome: 'needs-decision', text: why, isFinal: true });
  if (task?.state !== 'completed' || (task.merged && !isDelivered)) {
    if (hasEnded(runState) || task?.state === 'cancelled') return undecided('The work on this comment was cancelled.');
    const isWaiting =
      task !== undefined && (task.state === 'completed' ? runState === 'needs-review' : isSettled(task.state));
    return isWaiting ? { ...undecided(whyStopped(task)), isFinal: false } : undefined;
  }
  const { kind, text } = answerTo(number, task, repaired);
  const commit = task.merged ? task.commit : null;
  if (kind === 'decide') return undecided(text);
  if (kind === 'answered') return { revision, outcome: 'answered', text, isFinal: true };
  if (commit === null) return undecided('The agent reported a change, but made none.');
  return { revision, outcome: 'addressed', commit, text, isFinal: true };
}

/**
 * The agent's answer to the comment with this number. Without an answer, nothing shows that the commit addresses the
 * comment, so it is left to the user.
 */
function answerTo(number: number | undefined, task: TaskJson, { isTakenOut, transcript }: RepairResult): AgentAnswer {
  if (isTakenOut)
    return { kind: 'decide', text: 'The change did not pass the check of its item, and was taken out again.' };
  const messages = [...transcript.flatMap(wordsIn), task.result?.summary ?? '', task.output];
  const changes = task.merged ? ` Its changes for this review are in ${task.commit}.` : ' It changed nothing.';
  const missing = { kind: 'decide', text: `The agent did not answer this comment.${changes}` } as const;
  return answersIn(messages).get(number ?? 0) ?? missing;
}

/** The texts of a transcript entry that may contain answers. A structured result is the input of a tool call. */
function wordsIn(entry: TranscriptEntry): readonly string[] {
  if (entry.type === 'text' || entry.type === 'output') return [entry.text];
  const { summary } = Object(entry.type === 'tool-call' ? entry.input : undefined);
  return typeof summary === 'string' ? [summary] : [];
}

/**
 * Explains to reviewers why a task has delivered no change. The reason of a task may have paths and output of this
 * machine, so only the agent's own words are published.
 */
function whyStopped({ code, result, state }: TaskJson): string {
  if (state === 'completed') return UNDELIVERED_TEXT;
  if ((code === 'QUESTION' || code === 'BLOCKED') && result?.summary) return result.summary;
  if (code === 'NEEDS_APPROVAL') return 'A change is ready, but it is held for approval.';
  return 'The agent did not produce a change that passes the checks.';
}
