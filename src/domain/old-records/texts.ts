/**
 * Recovers the facts that old records have only as sentences. The patterns are the wording of stored data, so they do not
 * follow a change of today's wording.
 */
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { listWords } from '#base/values/text.ts';
import type { ProposedTask } from '../goal/goal.ts';
import type { IssueCause, IssueChange } from '../item/issue-reading.ts';
import { type FailureCause, LIMIT_KINDS } from '../task/cause.ts';
import { grantableCommands } from '../task/denial.ts';
import { REVIEW_COVERAGES, type Review } from '../task/evidence.ts';
import type { Note, NoteKind } from '../task/note.ts';
import type { TaskJson } from '../task/task.ts';

const UNENFORCED_BUDGET =
  /(cannot enforce the (\w+) budget.*); (remove the budget with "raft-manager swarm budget --none(?: --run (\S+))?".*)/;

const UNDIVIDED = 'The task lands as one commit instead of one for each item: ';

const INSTRUCTIONS =
  /^The work (?:changes these instructions for agents: (.*)|no longer changes instructions for agents\.)$/s;

const CAUSE_CLAUSES: readonly (readonly [IssueCause, string])[] = [
  ['duplicate', 'was closed as duplicate'],
  ['rejected', 'was in a pull request that was closed unmerged'],
];

const COVERAGE_MARKS = { partial: '(partial review) ', unknown: '(may be a partial review) ' } as const;

/** The cause that the reason of a task names. */
export function parseCause(task: TaskJson): FailureCause | undefined {
  if (task.code === 'PERMISSION_DENIED') return parseDenial(task);
  const [, problem = '', name, remedy = '', runId] = UNENFORCED_BUDGET.exec(task.reason) ?? [];
  const kind = LIMIT_KINDS.find((one) => one === name);
  return kind && { kind: 'unenforced-budget', problem, remedy, limit: { kind, ...present({ runId }) } };
}

/**
 * Parses the cause from the reason of a denial: `PROBLEM; WORDS…; REMEDY`, where WORDS is the start of the agent's
 * report. A reason with the whole report is shown as it is, and needs no cause.
 */
function parseDenial(task: TaskJson): FailureCause | undefined {
  const { reason, result, ungrantable } = task;
  const problem = grantableCommands(task).length === 0 ? ungrantable?.at(-1)?.cause : undefined;
  // A task that was parked for a denied edit may also have denied commands.
  if (problem !== undefined && reason.endsWith(problem)) return { kind: 'ungrantable', problem };
  const label = ['blocked', 'question'].find((one) => one === result?.status) ?? 'the agent made no changes';
  const words = `; ${label}: ${plain(result?.summary ?? '')}`.replaceAll(/ {2,}/g, ' ');
  const cut = reason.lastIndexOf('…; ');
  const start = [...reason.matchAll(/; /g)].find(
    ({ index }) => index < cut && words.startsWith(reason.slice(index, cut)),
  );
  return start && { kind: 'denied', problem: reason.slice(0, start.index), remedy: reason.slice(cut + '…; '.length) };
}

/** The agent's last answer: the output of its task, unless that starts with text that is not in the summary. */
export function parseAnswer({ output, result }: TaskJson): string | undefined {
  const [opening] = output.trim().split('\n', 1);
  return opening && result?.summary.includes(opening) ? output : undefined;
}

/** The stored kind of a note, or else the kind that its text shows. */
export function noteKind({ isAnswer, kind, text }: Pick<Note, 'isAnswer' | 'kind' | 'text'>): NoteKind {
  if (kind !== undefined) return kind;
  if (isAnswer) return text.startsWith('I have allowed these commands for this ') ? 'grant' : 'message';
  return /^(?:question|blocked): /.test(text) ? 'stop' : 'remark';
}

/** The review with a `coverage` in place of the mark at the start of its summary. */
export function withCoverage(review: Review): Review {
  const coverage = REVIEW_COVERAGES.find((one) => review.summary.startsWith(COVERAGE_MARKS[one]));
  return coverage === undefined
    ? review
    : { coverage, ...review, summary: review.summary.slice(COVERAGE_MARKS[coverage].length) };
}

/** The stored items of a proposed task, or else the words of its text that may be their ids. */
export function itemsOfProposal({ items, prompt, title }: ProposedTask): readonly string[] {
  return items ?? listWords(`${title} ${prompt}`);
}

/** The number of fixed failures of the base, from the last line of the output of a rejection. */
export function parseFixedOfBase(output: string): number | undefined {
  const count = /\[lines with failures of the base that are gone: (\d+)\]\n$/.exec(output)?.[1];
  return count === undefined ? undefined : Number(count);
}

/** The reason in the latest note which says that a change was not divided. The merge queue may write other lines before it. */
export function parseWhyUndivided(notes: readonly Note[]): string | undefined {
  const lines = notes.flatMap(({ text }) => text.split('\n'));
  return lines.findLast((line) => line.startsWith(UNDIVIDED))?.slice(UNDIVIDED.length);
}

/** The note with the `instructions` that its text names, if it is about them. */
export function withInstructions(note: Note): Note {
  const match = note.isAnswer ? null : INSTRUCTIONS.exec(note.text);
  return match === null ? note : { ...note, instructions: match[1] ?? '' };
}

/** Whether the reason of a cancelled removal says that the maintainer has merged the work. */
export function namesMerge(reason: string): boolean {
  return reason === 'the pull request with that work was merged';
}

/** The stored causes of a change to an issue, or else those that its text names. */
export function causesOfChange({ causes, text }: IssueChange): readonly IssueCause[] {
  return causes ?? CAUSE_CLAUSES.flatMap(([cause, clause]) => (text.includes(clause) ? cause : []));
}

/** The ids of the items that the reason of an item names as needed and taken out. */
export function parseNeededItems(reason: string): readonly string[] {
  return /^It needs (\S+(?:, \S+)*), which was taken out\./.exec(reason)?.[1]?.split(', ') ?? [];
}
