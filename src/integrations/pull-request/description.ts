/** The description of a pull request, in which the words of users, agents and tests stay text. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_CRITERIA } from '#base/limits/tasks.ts';
import { counted, shortened } from '#base/values/text.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { hasState } from '#domain/item/item-state.ts';
import { namesChangedFiles } from '#domain/queue/queue-record.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { costText, type Usage } from '#domain/task/usage.ts';
import type { GitFacts } from '#views/closing/git-facts.ts';
import type { DescribedPull } from '#views/closing/item-message.ts';
import { goalHeadline, goalTitle } from '#views/goal-report.ts';
import type { Markup } from '#views/markup.ts';
import { type ReportSection, writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { markOf, type ReportRow } from '#views/report-row.ts';
import {
  type ClosingRow,
  listEvidenceRows,
  listExclusionRows,
  listMergedTaskRows,
  listTaskEvidenceRows,
} from '#views/task-rows.ts';
import type { ReportedRun } from '#views/waiting-items.ts';
import { sumOf } from '#views/whole-cost.ts';
import { findTryRecord, formatTryRecord, listRecordedTries } from '../issues/try-record.ts';
import { describeBacklog } from './backlog-description.ts';
import { foldedBlock, headedBlock, markdownIn, Room } from './blocks.ts';
import { listProposedTries } from './proposed-tries.ts';
import { markdownCode, markdownText, titleText } from './text.ts';

export interface Work {
  readonly goal?: GoalJson | undefined;
  /** The latest of the runs that have done it. */
  readonly run?: ReportedRun;
  readonly tasks: readonly TaskJson[];
  /** The commands that had to pass. */
  readonly verify: readonly string[];
  /** Set if it was done in the `strict` sandbox. */
  readonly isStrict?: boolean;
  /** The notices of the merge queue. */
  readonly notices?: readonly string[] | undefined;
  /** The commits that the work builds on and the base branch lacks. */
  readonly baseCommits?: readonly { readonly id: string; readonly subject: string }[];
  /** The number of commits in the pull request. Absent if that is unknown. */
  readonly commitCount?: number | undefined;
  readonly git?: GitFacts;
  /** The numbers of the earlier pull requests that were closed unmerged, by the ids of their items. */
  readonly rejectedPulls?: ReadonlyMap<string, readonly number[]>;
  /** What the planner has used before each of the runs. */
  readonly planning?: readonly Usage[];
  /** The pull request whose items alone are to be described. */
  readonly pull?: DescribedPull | undefined;
  /** The tries of its runs at issues, oldest first, and those of other runs that it reverts. */
  readonly tries?: readonly IssueTry[];
}

/** Delimits the generated part of the description, so that an update preserves text that users added. */
const MARKER = '<!-- raft-manager -->';

/** Follows `MARKER` if the generated part is a closing message, which has no fixed heading. */
const MESSAGE_MARKER = '<!-- closing message -->';

/** Tells a clone that lacks the run that the work was done in the `strict` sandbox, so that it must not be run outside. */
export const STRICT_MARKER = '<!-- raft-manager sandbox: strict -->';

/** The start of the generated part, in every release. It distinguishes that part from a marker that a user quotes. */
const OPENING =
  /^\r?\n(?:<!-- closing message -->|(?:### (?:Goal|Result|Open concerns|\d+ problems? caught and repaired)\r?\n(?:.*\n)?)?### Tasks)/s;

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
  const generated = bodyWithin(work, MAX_BODY_CHARS - kept, path, recordOf(work, path, before));
  if (kept + [...generated].length <= MAX_BODY_CHARS) return `${above}${generated}${below}`;
  const message = `the text that was added to the description has ${kept} characters, which leaves no room for the tasks within GitHub's limit of ${MAX_BODY_CHARS}; shorten it`;
  throw new SwarmError('LIMIT_EXCEEDED', message);
}

/** The record of the tries of `work`. It keeps those of `before` at other issues, and later additions to its own fixes. */
function recordOf(work: Work, path: string, before: string): string {
  const record = findTryRecord(before);
  const earlier = record ? listRecordedTries(record, { path, createdAt: 0, pullRequest: '' }) : [];
  const known = new Set(work.tries?.map(({ source }) => source));
  const kept = earlier.filter(({ isUnreadable, source }) => !isUnreadable && !known.has(source));
  const proposed = listProposedTries(work).map((own) => earlier.find((one) => addsTo(one, own)) ?? own);
  return formatTryRecord([...kept, ...proposed], path);
}

/** Whether `later` has added to a fix that still stands. */
function addsTo(later: IssueTry, { outcome, pendingRevert, source, startedAt }: IssueTry): boolean {
  const isLaterFix = later.source === source && later.startedAt > startedAt && later.outcome === 'fixed';
  return isLaterFix && outcome === 'fixed' && pendingRevert === undefined;
}

/** The generated part of the description, cut to `maxChars`. It closes no issue without `path`, and ends with `record`. */
export function bodyWithin(work: Work, maxChars: number, path?: string, record = ''): string {
  const page = { room: new Room(maxChars - FRAME_CHARS - record.length), markup: markdownIn(path) };
  const { goal } = work;
  const blocks = goal?.items === undefined ? taskBlocks(work, page) : backlogBlocks({ ...work, goal }, page);
  const strict = work.isStrict ? [STRICT_MARKER] : [];
  return [MARKER, [...blocks, ...strict, ...(record ? [record] : [])].join('\n\n'), MARKER].join('\n');
}

type Page = { readonly markup: Markup; readonly room: Room };

/** The closing message of a backlog. */
function backlogBlocks(work: Work & { readonly goal: GoalJson }, { markup, room }: Page): readonly string[] {
  const { git, goal, notices = [], pull, run, tasks } = work;
  const usage = sumOf([...tasks.flatMap((task) => task.usage ?? []), ...(work.planning ?? [])]);
  const backlog = { git, goal, pull, run, tasks, usage };
  const earlier = headedBlock('earlier attempts', room.list(listRejections(work, markup), 0.1));
  if (pull !== undefined) {
    const { folded, message } = describeBacklog(backlog, { markup, room });
    return [MESSAGE_MARKER, ...message, ...earlier, ...folded];
  }
  const merged = tasks.filter((task) => task.merged && task.revertedBy === undefined && !task.takesOut);
  const taskRows = listTaskBullets(merged, markup);
  const listed = room.takeClosing(
    taskRows.filter(({ closes }) => closes),
    0.2,
  );
  const warnings = [
    ...headedBlock('earlier commits that are not from this run', listBaseCommits(work, { markup, room })),
    ...headedBlock('merging', [
      ...mergingLines(work),
      ...room.list(notices.filter(namesChangedFiles).map(markup.text), 0.1),
    ]),
  ];
  const {
    folded,
    message: [first, ...rest],
  } = describeBacklog(backlog, { markup, room });
  return [
    `${MESSAGE_MARKER}\n${first}`,
    ...warnings,
    ...rest,
    ...earlier,
    ...headedBlock('other issues', listed),
    ...folded,
  ];
}

/** For each issue that the pull request does again, a line that links those that were rejected. */
function listRejections({ goal, pull, rejectedPulls }: Work, markup: Markup): readonly string[] {
  const items = goal?.items?.filter((item) => pull?.items.includes(item.id) ?? hasState(item, 'done')) ?? [];
  return items.flatMap(({ id, source }) => {
    const [issue, numbers = []] = [markup.issue(source), rejectedPulls?.get(id)];
    const links = numbers.map((number) => `#${number}`).join(', ');
    return issue === undefined || links === '' ? [] : `An earlier change for ${issue} was rejected in ${links}.`;
  });
}

function listTaskBullets(merged: readonly TaskJson[], markup: Markup): readonly ClosingRow[] {
  return listMergedTaskRows(merged, markup).map((row) => ({ ...row, text: `- ${row.text}` }));
}

function listBaseCommits({ baseCommits = [] }: Work, { markup, room }: Page): readonly string[] {
  return room.list(
    baseCommits.map(({ id, subject }) => `${id.slice(0, 12)} ${markup.text(subject)}`),
    0.1,
  );
}

/** The report of a run without items. Its lists take their room in the order of their importance. */
function taskBlocks(work: Work, { markup, room }: Page): readonly string[] {
  const { goal } = work;
  const tasks = work.tasks.filter(({ role }) => role === undefined);
  const kept = tasks.filter(({ revertedBy }) => revertedBy === undefined);
  const { folded, problems, unchecked } = writeLongReport(deriveReport(goal, work.tasks, { ...work, isPublic: true }));
  const brief = ({ heading, items: rows, key }: ReportSection): readonly string[] =>
    headedBlock(
      heading,
      room.take(rowLines(rows.map(withoutDetails)), key === 'unmet' || key === 'behavior' ? 0.5 : 0.15),
    );
  const intro = room.take(goalLines(work), 0.5);
  const found = problems.flatMap(brief);
  const merged = kept.filter((task) => task.merged);
  const listed = room.takeClosing(listTaskBullets(merged, markup), 0.4);
  const commits = listBaseCommits(work, { markup, room });
  const findings = problems.flatMap(({ items: rows }) => rows.filter(({ rating }) => rating !== undefined));
  const usage = sumOf(work.tasks.flatMap((task) => task.usage ?? []));
  const excluded = tasks.flatMap((task) => listExclusionRows(task, markup));
  const open = [...headedBlock('not included', room.list(excluded, 0.25)), ...found];
  const { common, exceptions } = listEvidenceRows(work, markup);
  const details = kept.flatMap((task) => (task.state === 'completed' ? listTaskEvidenceRows(task, markup) : []));
  const result = open.length === 0 ? [] : [`${merged.length} of ${counted(tasks.length, 'task')} merged`];
  return [
    ...(intro.length === 0 ? headedBlock('result', result) : headedBlock('goal', [intro.join('\n\n')])),
    ...open,
    [
      '### Tasks',
      ...(merged.length > MAX_UNFOLDED_TASKS ? foldedBlock(`${merged.length} tasks`, listed) : listed),
    ].join('\n'),
    ...headedBlock('earlier commits that are not from this run', commits),
    ...headedBlock('merging', mergingLines(work)),
    ...headedBlock('evidence', [...room.list(common, 0.25), ...room.list(exceptions, 0.6)]),
    ...unchecked.flatMap(brief),
    ...(usage.costMicros === 0 ? [] : [`Cost of the tasks: ${markdownText(costText(usage))}`]),
    ...[{ heading: 'Details of the findings above', items: findings }, ...folded].flatMap(({ heading, items }) =>
      foldedBlock(heading, room.take(rowLines(items), 0.4)),
    ),
    ...foldedBlock('Evidence per task', room.list(details, 1)),
  ];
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

function goalLines({ goal, tasks }: Work): readonly string[] {
  return [goalTitle(goal) ?? [], goalHeadline(goal, tasks) ?? []].flat().map((text) => markdownText(text));
}

function mergingLines({ commitCount = 0 }: Work): readonly string[] {
  if (commitCount <= MAX_REBASED_COMMITS) return [];
  const limit = `GitHub's "Rebase and merge" takes at most ${MAX_REBASED_COMMITS}`;
  return [`This has ${commitCount} commits, and ${limit}. To keep them apart, merge it with a merge commit.`];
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
