/** The description of a backlog or of some of its items: a message, with a table and the smaller notes. */

import { MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import { counted, shortened } from '#base/values/text.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { isFixedItem } from '#domain/item/fixed.ts';
import type { TestProof } from '#domain/item/item.ts';
import { hasState, itemState } from '#domain/item/item-state.ts';
import { type DescribedPull, writeItemMessage } from '#views/closing/item-message.ts';
import { type MessageContext, writeClosingMessage } from '#views/closing/message.ts';
import type { IssueRow } from '#views/closing/table.ts';
import type { Markup } from '#views/markup.ts';
import { deriveReport } from '#views/report-facts.ts';
import type { ReportedTask } from '#views/report-row.ts';
import type { ClosingRow } from '#views/task-rows.ts';
import type { ReportedRun } from '#views/waiting-items.ts';
import { isWithoutItem } from '#work/worktree/record/task-commits.ts';
import { foldedBlock, headedBlock, type Room } from './blocks.ts';
import { markdownProse } from './text.ts';

const TABLE_HEAD = ['| issue | commit | change | note |', '|---|---|---|---|'];
/** The note of a done item in the folded table, where a reviewer looks up one issue. */
const PROOF_NOTES: Readonly<Record<TestProof['outcome'], string>> = {
  'fail-without': 'tests fail without it',
  'pass-without': 'tests pass without it',
  'not-run': 'tests did not run',
  absent: 'no tests',
  inconclusive: 'unknown whether tests fail without it',
};
const MAX_CHANGE_CHARS = 160;
/** The longest subject in a title, for which GitHub allows 256 characters. */
const MAX_SUBJECT_CHARS = 200;

interface Backlog extends Pick<MessageContext, 'git' | 'usage'> {
  readonly goal: GoalJson;
  readonly tasks: readonly ReportedTask[];
  readonly run?: ReportedRun | undefined;
  readonly pull?: DescribedPull | undefined;
}

/** The blocks of the message, and those that are folded below it. The table takes its room first, because it closes the issues. */
export function describeBacklog(
  { git, goal, pull, run, tasks, usage }: Backlog,
  { markup: given, room }: { readonly markup: Markup; readonly room: Room },
): Readonly<Record<'folded' | 'message', readonly string[]>> {
  const markup = { ...given, text: (words: string) => markdownProse(words, MAX_STATEMENT_CHARS) };
  const report = deriveReport(goal, tasks, { run, isPublic: true });
  const { firstLines, lastLists, lists, notes, otherCommits, table } = pull
    ? writeItemMessage(report, { git, pull }, markup)
    : writeClosingMessage(report, { pulls: run?.pulls, git, usage, isOnPullRequest: true }, markup);
  // A merged pull request has closed its issues, and the maintainer may have reopened them since.
  const wasMerged = tasks.some(({ mergedIn }) => mergedIn);
  const rows = [
    ...table.map((row) => toTableRow(pull ? row : withProofNote(row), { goal, markup, wasMerged })),
    ...otherCommits.map(({ id, subject }) => ({
      closes: undefined,
      text: `|  | ${id} | ${markdownProse(subject, MAX_CHANGE_CHARS, 'cell')} |  |`,
    })),
  ];
  const first = room.take(firstLines, 0.2).join('\n\n');
  const listed = room.takeClosing(rows, 0.5);
  const blocks = [...lists, ...lastLists].flatMap(({ heading, items }) => {
    const texts = items.map(({ notes: commands = [], text }) => [text, ...commands].join('\n  - '));
    return heading === '' ? texts : headedBlock(heading, room.list(texts, 0.5));
  });
  const [lines, smaller] = [[...TABLE_HEAD, ...listed], foldedBlock('Smaller notes', room.list(notes, 0.5))];
  if (pull === undefined)
    return { message: [first, ...blocks], folded: [...foldedBlock('Issues and commits', lines), ...smaller] };
  return { message: [first, rows.length === 0 ? '' : lines.join('\n'), ...blocks].filter(Boolean), folded: smaller };
}

/** The subjects of the commits of a pull request, or the first of an item and a count if they are too long for a title. */
export function itemTitleOf({ messages }: DescribedPull): string {
  // Groundwork has no number of an issue, so it comes last.
  const sorted = [...messages.values()].sort((one, other) => Number(isWithoutItem(one)) - Number(isWithoutItem(other)));
  const subjects = sorted.map((message) => plain(message.split('\n', 1).join('')).trim() || 'Work');
  const [first = 'Work', ...others] = subjects;
  if (others.length > 0 && subjects.join('; ').length <= MAX_SUBJECT_CHARS) return subjects.join('; ');
  const subject = shortened(first, MAX_SUBJECT_CHARS);
  return others.length === 0 ? subject : `${subject}, and ${counted(others.length, 'more commit')}`;
}

function withProofNote(row: IssueRow): IssueRow {
  const { item } = row;
  return hasState(item, 'done') && item.tests ? { ...row, reason: PROOF_NOTES[item.tests.outcome] } : row;
}

function toTableRow(
  { change, commits, item, name, outcome, reason }: IssueRow,
  { goal, markup, wasMerged }: { readonly goal: GoalJson; readonly markup: Markup; readonly wasMerged: boolean },
): ClosingRow {
  const isClosed = isFixedItem(item, goal) && !(wasMerged && itemState(item).delivery === 'landed');
  const closes = isClosed ? markup.issue(item.source) : undefined;
  const cell = (text: string, limit: number): string => markdownProse(text, limit, 'cell');
  const cells = [
    closes === undefined ? (markup.issue(item.source) ?? markup.text(name)) : `Closes ${closes}`,
    commits,
    cell(change, MAX_CHANGE_CHARS),
    `${outcome && `${markup.strong(cell(outcome, MAX_CHANGE_CHARS))} `}${cell(reason, MAX_STATEMENT_CHARS)}`,
  ];
  return { closes, text: `| ${cells.join(' | ')} |` };
}
