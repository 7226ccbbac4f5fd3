/**
 * Converts the records of earlier log levels to today's fields, where they leave the state machine or an archive.
 *
 * Stored records never change, because the state hash covers them. Each conversion is chosen by what a record lacks, not by
 * the level of the log: a log keeps its old records after a raise, and an archive has no level. A converted record converts
 * to itself. The findings of a run depend on all its tasks, so `findings/collect.ts` calls `finding-lists.ts` for them.
 */
import type { AccountHold } from '../commands/command.ts';
import type { IssueReading } from '../item/issue-reading.ts';
import type { ItemJson } from '../item/item.ts';
import { shortName } from '../machine/sites.ts';
import type { MergeRequest } from '../queue/queue-record.ts';
import { markParked } from '../task/attempt-outcome.ts';
import type { TaskJson, TaskRecord } from '../task/task.ts';
import {
  causesOfChange,
  namesMerge,
  noteKind,
  parseAnswer,
  parseCause,
  parseFixedOfBase,
  parseNeededItems,
  parseWhyUndivided,
  withCoverage,
  withInstructions,
} from './texts.ts';

/** The task as today's release would have recorded it. */
export function convertTask<Task extends TaskJson>(task: Task): Task {
  // `withAnswer` recognizes an old record by its notes, so it precedes their conversion.
  return withParkedAttempts(
    withCoverages(withInstructionNotes(withNoteKinds(withAnswer(withCause(withItemFacts(task)))))),
  );
}

/** Before the rule `itemFacts`, only a reason said what has cancelled a removal, and only a note why a change is undivided. */
function withItemFacts<Task extends TaskJson>(task: Task): Task {
  const { cancelledBy, merged, notes, reason, state, takesOut } = task;
  if (state === 'cancelled' && takesOut && !cancelledBy && namesMerge(reason)) return { ...task, cancelledBy: 'merge' };
  const whyUndivided = merged && task.whyUndivided === undefined ? parseWhyUndivided(notes) : undefined;
  return whyUndivided === undefined ? task : { ...task, whyUndivided };
}

/** A claimant may also leave out the cause. A worker that has none states null. */
function withCause<Task extends TaskJson>(task: Task): Task {
  const cause = task.state === 'parked' && task.cause === undefined ? parseCause(task) : undefined;
  return cause === undefined ? task : { ...task, cause };
}

/** The last answer matters only after a message, which may have outdated the start of the summary. */
function withAnswer<Task extends TaskJson>(task: Task): Task {
  const { messages, notes, result, state } = task;
  if (state !== 'completed' || messages === undefined || result?.answer !== undefined) return task;
  const answer = notes.some(({ kind }) => kind !== undefined) ? undefined : parseAnswer(task);
  return answer === undefined ? task : { ...task, result: { ...result, answer } };
}

function withNoteKinds<Task extends TaskJson>(task: Task): Task {
  if (task.notes.every(({ kind }) => kind !== undefined)) return task;
  return { ...task, notes: task.notes.map((note) => ({ ...note, kind: noteKind(note) })) };
}

/** If one note has the field, the others are not read, so an agent's note in our words cannot withdraw it. */
function withInstructionNotes<Task extends TaskJson>(task: Task): Task {
  const { notes } = task;
  const isCurrent =
    notes.some((note) => 'instructions' in note) || notes.every((note) => withInstructions(note) === note);
  return isCurrent ? task : { ...task, notes: notes.map(withInstructions) };
}

function withCoverages<Task extends TaskJson>(task: Task): Task {
  const { evidence } = task;
  if (evidence === undefined || evidence.reviews.every((review) => withCoverage(review) === review)) return task;
  return { ...task, evidence: { ...evidence, reviews: evidence.reviews.map(withCoverage) } };
}

/** Old archives have a parked attempt as `failed`. */
function withParkedAttempts<Task extends TaskJson>(task: Task): Task {
  const { history = [] } = task;
  return history.every((attempt) => markParked(attempt) === attempt)
    ? task
    : { ...task, history: history.map(markParked) };
}

/**
 * The commit whose approval is the user's last word. Before the rule `messageWithdrawsApproval`, a record kept
 * `approvedCommit` after a message, and only the times tell which came last.
 */
export function approvedCommitOf({ approvals, approvedCommit, notes }: TaskRecord): string | undefined {
  const approvedAt = approvals?.at(-1)?.at ?? Infinity;
  return notes.some(({ deliveredAt }) => (deliveredAt ?? 0) > approvedAt) ? undefined : approvedCommit;
}

/** The hold with a name that can be shown. Before the rule `shortAccountNames`, it could be a command line with a key. */
export function convertHold<Hold extends AccountHold & { readonly account: string }>(hold: Hold): Hold {
  return { ...hold, account: shortName(hold.account) };
}

/** The request with the `fixedOfBase` of its rejection. */
export function convertRequest(request: MergeRequest): MergeRequest {
  const { rejection } = request;
  if (rejection?.code !== 'BASE_FAILING' || rejection.fixedOfBase !== undefined) return request;
  const fixedOfBase = parseFixedOfBase(rejection.output);
  return fixedOfBase === undefined ? request : { ...request, rejection: { ...rejection, fixedOfBase } };
}

/** The reading with the `causes` of each change. */
export function convertReading(reading: IssueReading): IssueReading {
  return { ...reading, changes: reading.changes.map((change) => ({ ...change, causes: causesOfChange(change) })) };
}

/** An item of an archive with the `cause` that says which items it needs. The log derives that from its tasks. */
export function convertItem(item: ItemJson): ItemJson {
  const items = item.cause === undefined ? parseNeededItems(item.reason ?? '') : [];
  return items.length === 0 ? item : { ...item, cause: { kind: 'needs', items } };
}
