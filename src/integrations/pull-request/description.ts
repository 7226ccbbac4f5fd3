/** The description of a pull request, in which the words of users, agents and tests stay text. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_CRITERIA, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { counted, shortened } from '#base/values/text.ts';
import type { GoalJson } from '#consensus/tasks/goal/goal.ts';
import { isFixedItem, isPartialFix, whyNotFixed } from '#consensus/tasks/issue/fixed.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { costText } from '#consensus/tasks/task/usage.ts';
import { summarizeEvidence } from '#views/evidence-summary.ts';
import { commandText, type EvidenceLine, evidenceLines, namesText, REVERTED } from '#views/evidence-text.ts';
import { goalHeadline, goalTitle, messagedTasks } from '#views/goal-report.ts';
import { formatCommits } from '#views/item-report.ts';
import { withoutRemovedWork } from '#views/removed-work.ts';
import { type ReportSection, reportParts } from '#views/report.ts';
import { markOf, type ReportRow } from '#views/report-row.ts';
import type { ReportedRun } from '#views/waiting-items.ts';
import { sumOf } from '#views/whole-cost.ts';
import { keyIn } from '../import/source.ts';
import { markdownCode, markdownText, titleText } from './text.ts';

export interface Work {
  readonly goal?: GoalJson | undefined;
  /** The latest of the runs that have done it. */
  readonly run?: ReportedRun;
  readonly tasks: readonly TaskJson[];
  /** The commands that had to pass. */
  readonly verify: readonly string[];
  /** The notices of the merge queue. */
  readonly notices?: readonly string[] | undefined;
  /** The commits that the work builds on and the base branch lacks. */
  readonly baseCommits?: readonly { readonly id: string; readonly subject: string }[];
  /** The number of commits in the pull request. Absent if that is unknown. */
  readonly commitCount?: number | undefined;
}

/** Delimits the generated part of the description, so that an update preserves text that users added. */
const MARKER = '<!-- raft-manager -->';

/** The start of the generated part, in every release. It distinguishes that part from a marker that a user quotes. */
const OPENING =
  /^\r?\n(?:### (?:Goal|Result|Open concerns|\d+ problems? caught and repaired)\r?\n(?:.*\n)?)?### Tasks/s;

/** GitHub rejects a longer description. It counts Unicode code points. */
const MAX_BODY_CHARS = 65_536;
/** Room in the description that is reserved for the markers, the headings, and the lines that count omissions. */
const FRAME_CHARS = 2_500;
/** Shared by the rows of a section of the goal, so that a few long ones do not displace the others. */
const SECTION_CHARS = 10_000;
/** The length of a finding outside the folded details. */
const MAX_LINE_CHARS = 160;
/** The most commits that GitHub's "Rebase and merge" takes. */
const MAX_REBASED_COMMITS = 100;
/** The most tasks that the description lists unfolded. */
const MAX_UNFOLDED_TASKS = 10;

/**
 * The description, within GitHub's limit. The fixed issues of the repository `path` are closed when it is merged.
 * `before`: the current description, or a template. Its generated part is replaced, or appended if it has none; the rest is kept.
 *
 * @throws SwarmError LIMIT_EXCEEDED if the text that is kept leaves no room.
 */
export function bodyOf(work: Work, path: string, before = ''): string {
  const { above, below } = splitDescription(before);
  const kept = [...above].length + [...below].length;
  const generated = bodyWithin(work, MAX_BODY_CHARS - kept, path);
  if (kept + [...generated].length <= MAX_BODY_CHARS) return `${above}${generated}${below}`;
  const message = `the text that was added to the description has ${kept} characters, which leaves no room for the tasks within GitHub's limit of ${MAX_BODY_CHARS}; shorten it`;
  throw new SwarmError('LIMIT_EXCEEDED', message);
}

/**
 * The generated part of the description, cut to `maxChars`. It closes no issue without `path`. The lists take their room in
 * the order of their importance.
 */
export function bodyWithin(work: Work, maxChars: number, path?: string): string {
  const { baseCommits = [], goal } = work;
  const room = new Room(maxChars - FRAME_CHARS);
  const tasks = work.tasks.filter(({ role, takesOut }) => (role ?? takesOut) === undefined);
  const kept = withoutRemovedWork(goal, tasks).filter(({ revertedBy }) => revertedBy === undefined);
  const { backlog, folded, open: waiting, problems, unchecked } = reportParts(goal, work.tasks, work);
  const brief = ({ heading, items: rows, key }: ReportSection): readonly string[] =>
    headed(heading, room.take(rowLines(rows.map(withoutDetails)), key === 'unmet' || key === 'behavior' ? 0.5 : 0.15));
  const intro = room.take(goalLines(work), 0.5);
  const itemBlocks = [...waiting, ...backlog].flatMap((list) =>
    headed(list.heading, backlogLines(list, { ...work, path, room })),
  );
  const found = problems.flatMap(brief);
  const merged = kept.filter((task) => task.merged);
  const listed = taskLines(merged, path, room);
  const commits = room.take(
    baseCommits.map(({ id, subject }) => `- ${id.slice(0, 12)} ${markdownText(subject)}`),
    0.1,
  );
  const findings = problems.flatMap(({ items: rows }) => rows.filter(({ rating }) => rating !== undefined));
  const usage = sumOf(work.tasks.flatMap((task) => task.usage ?? []));
  const open = [
    ...headed(
      'not included',
      room.take(
        tasks.flatMap((task) =>
          task.revertedBy || kept.includes(task) ? exclusionLines(task, path) : `- ${markdownCode(task.id)}: taken out`,
        ),
        0.25,
      ),
    ),
    ...found,
  ];
  const result = open.length === 0 ? [] : [`${merged.length} of ${counted(tasks.length, 'task')} merged`];
  const blocks = [
    ...(intro.length === 0 ? headed('result', result) : headed('goal', [intro.join('\n\n')])),
    ...itemBlocks,
    ...open,
    ['### Tasks', ...(merged.length > MAX_UNFOLDED_TASKS ? fold(`${merged.length} tasks`, listed) : listed)].join('\n'),
    ...headed('earlier commits that are not from this run', commits),
    ...headed('merging', mergingLines(work)),
    ...headed('evidence', commonEvidence(work, room)),
    ...unchecked.flatMap(brief),
    ...(usage.costMicros === 0 ? [] : [`Cost of the tasks: ${markdownText(costText(usage))}`]),
    ...[{ heading: 'Details of the findings above', items: findings }, ...folded].flatMap(({ heading, items }) =>
      fold(heading, room.take(rowLines(items), 0.4)),
    ),
    ...fold('Evidence per task', room.take(kept.filter(({ state }) => state === 'completed').flatMap(detailsOf), 1)),
  ];
  return [MARKER, blocks.join('\n\n'), MARKER].join('\n');
}

/** The generated part of a description, and the text around it. GitHub's editor changes line endings to CRLF. */
export function splitDescription(body: string): Readonly<Record<'above' | 'below' | 'generated', string>> {
  const parts = body.split(MARKER);
  const opens = parts.map((part, index) => index > 0 && OPENING.test(part));
  const at = opens.findLastIndex((isOpening, index) => isOpening && opens[index + 1] === false);
  if (at < 0) return { above: body.trim() === '' ? '' : `${body}\n\n`, generated: '', below: '' };
  return {
    above: parts.slice(0, at).join(MARKER),
    generated: parts[at] ?? '',
    below: parts.slice(at + 1).join(MARKER),
  };
}

/** The characters that remain for the lists of a description. A line is counted in UTF-16 code units, which is never less. */
class Room {
  #chars: number;

  constructor(chars: number) {
    this.#chars = chars;
  }

  /** The first lines that fit in a `share` (0 to 1) of what remains, and a line that counts the others. */
  take(lines: readonly string[], share: number, more = 'more'): readonly string[] {
    const reserved = this.#chars * (1 - share);
    const taken: string[] = [];
    for (const line of lines) {
      if (this.#chars - line.length - 1 < reserved) break;
      this.#chars -= line.length + 1;
      taken.push(line);
    }
    const omitted = lines.length - taken.length;
    return omitted === 0 ? taken : [...taken, `- … and ${omitted} ${more}; see \`raft-manager runs show\``];
  }
}

function goalLines({ goal, tasks }: Work): readonly string[] {
  return [goalTitle(goal) ?? [], goalHeadline(goal, tasks) ?? []].flat().map((text) => markdownText(text));
}

function mergingLines({ commitCount = 0 }: Work): readonly string[] {
  if (commitCount <= MAX_REBASED_COMMITS) return [];
  const limit = `GitHub's "Rebase and merge" takes at most ${MAX_REBASED_COMMITS}`;
  return [`This has ${commitCount} commits, and ${limit}. To keep them apart, merge it with a merge commit.`];
}

/** A block of lines below a heading; none if there are no lines. */
function headed(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0
    ? []
    : [`### ${heading.replace(/^./, (first) => first.toUpperCase())}\n${lines.join('\n')}`];
}

/** A block of lines that the reader can expand; none if there are no lines. */
function fold(summary: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`<details><summary>${summary}</summary>\n\n${lines.join('\n')}\n\n</details>`];
}

/** A finding as one short line. Other rows are unchanged. */
function withoutDetails(row: ReportRow): ReportRow {
  const { rating, text } = row;
  return rating === undefined ? row : { rating, text: shortened(text, MAX_LINE_CHARS) };
}

function rowLines(rows: readonly ReportRow[]): readonly string[] {
  const limit = Math.ceil(SECTION_CHARS / Math.min(rows.length, MAX_CRITERIA));
  return rows.map((row) => {
    const { evidence, provenance, text } = row;
    const texts = [text, evidence || [], provenance ?? []].flat().map((one) => markdownText(one, limit));
    return `${rowStart(row)}${texts.join('\n  - ')}`;
  });
}

/** The bullet of a row, with its mark and its id. */
function rowStart(row: ReportRow): string {
  const mark = markOf(row)?.label;
  return `- ${mark ? `**${markdownText(mark)}** ` : ''}${row.label ? `${markdownCode(row.label)}: ` : ''}`;
}

/** Why the work of a task is not part of the result. Empty if it is, or if no one waits for a task without changes. */
function exclusionLines(task: TaskJson, path: string | undefined): readonly string[] {
  const { id, merged, reason, revertedBy, source, state, title } = task;
  const issue = issueNumberIn(path, source);
  const name = issue === undefined ? markdownCode(id) : `${markdownText(title)} (#${issue}, ${markdownCode(id)})`;
  if (revertedBy !== undefined) return [`- ${name}: reverted by ${markdownCode(revertedBy)}`];
  if (state === 'completed')
    return merged || issue === undefined ? [] : [`- ${name}: ${markdownText(whyNotFixed(task) ?? '')}`];
  return merged ? [] : [`- ${name}: ${state}${reason && `, ${markdownText(reason)}`}`];
}

/** The number of the issue that `source` names, if it belongs to the repository `path`. */
function issueNumberIn(path: string | undefined, source: string | null | undefined): string | undefined {
  const key = path === undefined ? undefined : keyIn(path, source);
  return key !== undefined && /^\d+$/.test(key) ? key : undefined;
}

/** The rows of a backlog. An issue that stays open is in parentheses, so that no word of its title can close it. */
function backlogLines(
  { items: rows, key }: ReportSection,
  {
    goal,
    path,
    room,
    tasks,
  }: Pick<Work, 'goal' | 'tasks'> & { readonly path: string | undefined; readonly room: Room },
): readonly string[] {
  const limit = key === 'open-items' ? MAX_STATEMENT_CHARS : MAX_LINE_CHARS;
  const entries = rows.map((row): Entry => {
    const { commits, evidence, label, notes = [], text } = row;
    const item = goal?.items?.find(({ id }) => id === label);
    const issue = issueNumberIn(path, item?.source);
    // A merged pull request has closed its issues, and the maintainer may have reopened them since.
    const isMerged = item?.delivery === 'landed' && tasks.some(({ mergedIn }) => mergedIn);
    const closes = issue && item && goal && !isMerged && isFixedItem(item, goal) ? ` Closes #${issue}` : '';
    const head = rowStart(row) + markdownText(text);
    const texts = [evidence || [], notes].flat().map((one) => markdownText(one, limit));
    const isAsking = issue !== undefined && item?.state === 'open';
    const where = isAsking ? `Answer in a comment here that mentions #${issue}, or on that issue.` : [];
    const details = [commits ? formatCommits(commits.list) : [], texts, where].flat().map((one) => `\n  - ${one}`);
    return { closes, line: `${head}${closes || (issue ? ` (#${issue})` : '')}${details.join('')}` };
  });
  return takeEntries(entries, room, 0.6);
}

/** A line of a list, and the words in it that close an issue, if any. */
type Entry = Readonly<Record<'closes' | 'line', string>>;

/** The lines that fit in a `share` of the room. One that is omitted still closes its issue. */
function takeEntries(entries: readonly Entry[], room: Room, share: number): readonly string[] {
  const listed = room.take(
    entries.map(({ line }) => line),
    share,
  );
  const rest = entries.filter(({ closes, line }, at) => closes !== '' && listed[at] !== line);
  return [
    ...listed,
    ...room.take(
      rest.map(({ closes }) => `-${closes}`),
      0.9,
      'more issues, which this pull request does not close',
    ),
  ];
}

/** How the tasks were checked: what they have in common, then the exceptions. */
function commonEvidence({ tasks, verify }: Work, room: Room): readonly string[] {
  const { notes, totals, verified } = summarizeEvidence(tasks);
  // Tasks that an earlier release has merged have no details.
  const detailed = new Set(verified.map(({ command }) => command));
  const common = [
    ...verified.map(
      ({ command, tasks: count, tests }) => `- Verified ${count} with ${markdownCode(commandText(command))}: ${tests}`,
    ),
    ...verify
      .filter((one) => !detailed.has(one))
      .map((one) => `- Passed on the merged result: ${markdownCode(commandText(one))}`),
  ];
  const summary = [...totals.map((text) => `- ${text}`), ...common];
  return [
    ...room.take(summary, 0.25),
    ...room.take(
      notes
        .filter(({ label }) => label !== REVERTED)
        .map((note) => `- ${markdownCode(namesText(note.ids))}: ${lineText(note)}`),
      0.6,
    ),
  ];
}

function taskLines(merged: readonly TaskJson[], path: string | undefined, room: Room): readonly string[] {
  // The text of a message is private.
  const messaged = new Set(messagedTasks(merged).map(({ id }) => id));
  const entries = merged.map((task): Entry => {
    const { id, source, title } = task;
    const name = `${markdownText(title)}${title === id ? '' : ` (${markdownCode(id)})`}`;
    const issue = issueNumberIn(path, source);
    const closes = issue && !isPartialFix(task) ? ` Closes #${issue}` : '';
    const reference = closes || (issue ? ` Part of #${issue}` : '');
    return { closes, line: `- ${name}${messaged.has(id) ? ' (with later instructions from a user)' : ''}${reference}` };
  });
  return takeEntries(entries, room, 0.4);
}

/** One line, so that hundreds of tasks fit. The agent's summary is in the commit. */
function detailsOf(task: TaskJson): readonly string[] {
  const lines = evidenceLines(task)
    .filter(({ label }) => label !== 'done')
    .map((line) => (line.label === 'tree' ? { ...line, text: line.text.slice(0, 12) } : line));
  return lines.length === 0 ? [] : [`- ${markdownCode(task.id)}: ${lines.map(lineText).join(' · ')}`];
}

function lineText({ isCode, label, text }: EvidenceLine): string {
  return `**${label}** ${isCode ? markdownCode(text) : markdownText(text)}`;
}

/** Maximum length of a title, in UTF-16 code units before escaping. GitHub's limit is 256 characters. */
const MAX_TITLE_CHARS = 72;

export function titleOf(tasks: readonly TaskJson[], goal?: Work['goal']): string {
  const title = titleText(goal?.title ?? '', MAX_TITLE_CHARS);
  if (title !== '') return title;
  const [first, ...others] = tasks.filter(({ merged, revertedBy }) => merged && revertedBy === undefined);
  const rest = others.length === 0 ? '' : `, and ${counted(others.length, 'more task')}`;
  const textOf = (text = ''): string => titleText(text, MAX_TITLE_CHARS - rest.length);
  // GitHub rejects a blank title.
  return `${textOf(first?.title) || textOf(first?.id) || 'Work'}${rest}`;
}
