/**
 * The long form of a run's report: its lists, in the order of all surfaces. Users and agents wrote the texts, so each surface
 * escapes them.
 */

import { counted, listText, oneLine } from '#base/values/text.ts';
import { collectFindings, findingsOfTask } from '#domain/findings/collect.ts';
import { type Finding, isOpenFinding } from '#domain/findings/finding.ts';
import type { GoalJson, PlannedCriterion } from '#domain/goal/goal.ts';
import { bareId } from '#domain/task/task-id.ts';
import { resultMessages } from '#domain/task/user-messages.ts';
import { currentReview } from './approvals.ts';
import { summarizeEvidence } from './evidence-summary.ts';
import { commandText } from './evidence-text.ts';
import {
  byImportance,
  describeOlderRisks,
  type FindingGroup,
  findingGroup,
  findingProvenance,
  findingRating,
  isUrgentFinding,
} from './finding-text.ts';
import { messagedTasks, plainCriteria } from './goal-report.ts';
import { listPlannedItems, type NamedItems, nameItem, withItemNames, withItemNamesIn } from './item-names.ts';
import { describeEvidence, formatCommits, listItemRows } from './item-report.ts';
import { unprovenText } from './proof-text.ts';
import { deriveReport, type Fact, type Report, type ReportContext } from './report-facts.ts';
import { markOf, type ReportedTask, type ReportRow } from './report-row.ts';
import { isCheckedEarlier } from './run-result.ts';

/** A list of a report. It is never empty. */
export interface ReportSection {
  readonly key:
    | FindingGroup
    | 'abandoned'
    | 'assumptions'
    | 'changes'
    | 'criteria'
    | 'evidence'
    | 'instructions'
    | 'issues'
    | 'items'
    | 'open-items'
    | 'closed'
    | 'undivided'
    | 'unchecked'
    | 'unmet';
  /** The heading, in lower case. That of a folded section has the number of its rows. */
  readonly heading: string;
  /** Its rows. The board's API and MCP have them under this name. */
  readonly items: readonly ReportRow[];
  /** Present if only the heading is shown until the user asks for more. */
  readonly isFolded?: true;
}

export type ReportList = Omit<ReportSection, 'key'> & Partial<Pick<ReportSection, 'key'>>;

/** The sections of a report. A surface puts the run's state before them, and its evidence after `problems`. */
export interface LongReport {
  /** The items of a backlog that need the user. They come first, and are never shortened. */
  readonly open: readonly ReportSection[];
  /** The other items. */
  readonly backlog: readonly ReportSection[];
  /** What is not done or still wrong, what changes for existing users, and the serious older faults. */
  readonly problems: readonly ReportSection[];
  readonly unchecked: readonly ReportSection[];
  /** The messages of users. Only a terminal has them, because other places may be public. */
  readonly messages: readonly ReportList[];
  readonly folded: readonly ReportSection[];
}

/** The most notes of second passes that a report shows unfolded. */
const MAX_UNFOLDED_NOTES = 5;

/** The most tasks or items that one row names. More would not fit on its line. */
const MAX_NAMED = 3;

export function writeLongReport(report: Report): LongReport {
  const { closedFindings, facts, goal, tasks } = report;
  const { assumptions = [], isInRepair } = goal ?? {};
  const placed = [...facts.flatMap(placeFact), ...closedFindings.map(placeFinding)];
  const group = (key: PlacedRow['key']) => placed.flatMap((one) => (one.key === key ? one.row : []));
  const withVerdict = (verdict: ReportRow['status']) =>
    plainCriteria(goal)
      .filter((one) => !one.isExempt && one.status === verdict)
      .map(criterionRow);
  const age = isCheckedEarlier(goal) ? ', as checked on an earlier result' : '';
  const overridden = messagedTasks(tasks).length > 0 ? ' (later messages override the plan)' : '';
  const criteriaThat = (words: string) => (count: number) =>
    `${count} ${count === 1 ? 'criterion' : 'criteria'} ${words}`;
  const notes = group('second-pass');
  const [shownNotes, foldedNotes] = notes.length > MAX_UNFOLDED_NOTES ? [[], notes] : [notes, []];
  const rows = listItemRows(report);
  const exempt = plainCriteria(goal).filter(({ isExempt }) => isExempt);
  const long = {
    open: section(
      'open-items',
      'items that need you',
      rows.filter(({ needsUser }) => needsUser),
    ),
    backlog: section(
      'items',
      'items',
      rows.filter(({ needsUser }) => !needsUser),
    ),
    problems: [
      ...section('issues', 'issues on GitHub', group('issues')),
      ...section('unmet', `criteria not met${age}${overridden}`, group('unmet')),
      ...section('defects', `still wrong${isInRepair ? ', while a repair is in progress' : age}`, group('defects')),
      ...section('abandoned', 'repairs that are not in the result', group('abandoned')),
      ...section('behavior', `changes for existing users${age}`, group('behavior')),
      ...section('instructions', 'changed instructions for agents', group('instructions')),
      ...section('undivided', 'items that share a commit', group('undivided')),
      ...section('serious', 'serious older faults', group('serious')),
    ],
    unchecked: section('unchecked', 'not checked', [
      ...countMissingChecks(report),
      ...group('unchecked'),
      ...shownNotes,
    ]),
    messages: listUserMessages(tasks),
    folded: [
      ...fold('unchecked', (count) => `${count} notes on what was not searched`, foldedNotes),
      ...fold('repaired', (count) => `${counted(count, 'finding')} repaired`, group('repaired')),
      ...fold(
        'not-reported-again',
        (count) => `${counted(count, 'finding')} not reported again`,
        group('not-reported-again'),
      ),
      ...fold('minor', (count) => counted(count, 'minor older fault'), group('minor')),
      ...fold('absent', (count) => `${counted(count, 'finding')} refuted`, group('absent')),
      ...fold('duplicate', (count) => counted(count, 'duplicate'), group('duplicate')),
      ...fold('criteria', criteriaThat(`met${age}${overridden}`), withVerdict('met')),
      ...fold('criteria', criteriaThat(`not checked${overridden}`), withVerdict('unchecked')),
      ...fold('criteria', criteriaThat('about work that is not in the result'), exempt.map(criterionRow)),
      ...fold(
        'assumptions',
        (count) => `${counted(count, 'assumption')}${overridden}`,
        assumptions.map((text) => ({ text })),
      ),
      ...fold('changes', (count) => `${counted(count, 'decision')} of the planner`, planChanges(tasks)),
    ],
  };
  return withItemNamesIn(long, goal?.items);
}

/** All sections, with the totals of the evidence, for a surface that shows the evidence of each task elsewhere. */
export function reportSections(
  goal: GoalJson | undefined,
  tasks: readonly ReportedTask[],
  context?: ReportContext,
): readonly ReportSection[] {
  const { backlog, folded, open, problems, unchecked } = writeLongReport(deriveReport(goal, tasks, context));
  const { totals, verified } = summarizeEvidence(tasks);
  const commands = verified.map((one) => `verified ${one.tasks} with ${commandText(one.command)}: ${one.tests}`);
  const evidence = [...commands, ...totals].map((text) => ({ text }));
  return [...open, ...backlog, ...problems, ...section('evidence', 'evidence', evidence), ...unchecked, ...folded];
}

/**
 * The verdicts of a task that is a check, and the findings that a task has raised or answered last, with their state in the run
 * of `runTasks`. A parked check also has all open findings, because the decision on it covers them.
 */
export function taskSections(
  task: ReportedTask,
  runTasks: readonly ReportedTask[] = [],
  items: NamedItems = [],
): readonly ReportSection[] {
  const findings = new Map(findingsOfTask(task).map((one) => [one.id, one]));
  const coversRun = task.role === 'tester' && task.state === 'parked';
  for (const one of collectFindings(runTasks)) {
    if (findings.has(one.id) || one.state.task === bareId(task.id) || (coversRun && isOpenFinding(one)))
      findings.set(one.id, one);
  }
  const sorted = byImportance([...findings.values()]);
  const sections = [
    ...section('criteria', 'criteria', (task.result?.check?.criteria ?? []).map(criterionRow)),
    ...section('defects', 'open findings', sorted.filter(isOpenFinding).map(findingRow)),
    ...section('closed', 'closed findings', sorted.filter((one) => !isOpenFinding(one)).map(findingRow)),
  ];
  return withItemNamesIn(sections, items);
}

/** A list with only its first `limit` rows and the urgent ones. Its heading says if it has lost any. Changes for existing users are release notes, and all stay. */
export function shortenedList({ heading, items: rows, key }: ReportList, limit: number): ReportList {
  const kept = rows.filter(({ isUrgent }, at) => isUrgent || at < limit || key === 'behavior');
  return {
    heading: kept.length < rows.length ? `${heading} (${kept.length} of ${rows.length} shown)` : heading,
    items: kept,
  };
}

/** A row without its details, such as `[defect, low] parser#2: Tabs are lost.` */
export function formatRow(row: ReportRow): string {
  const { commits, label, text } = row;
  const mark = markOf(row)?.label;
  return `${mark === undefined ? '' : `[${mark}] `}${label === undefined ? '' : `${label}: `}${text}${commits ? ` (${formatCommits(commits.list)})` : ''}`;
}

/** The criteria of a plan, with what the planner says about the items that need no task. */
export function describeCriteria(criteria: readonly PlannedCriterion[]): readonly ReportRow[] {
  const items = listPlannedItems(criteria);
  return criteria.map(({ area, id, item, text }) => {
    const { is, of, reason } = item?.outcome ?? {};
    const claim =
      is && ` (${is.replace('-', ' ')}${is === 'duplicate' ? ` of ${of}` : ''}${reason ? `: ${reason}` : ''})`;
    const name = item === undefined ? id : nameItem(id, items);
    return { label: area === undefined ? name : `${name} (${area})`, text: text + withItemNames(claim ?? '', items) };
  });
}

function findingRow(finding: Finding): ReportRow {
  const { about, evidence, id, summary } = finding;
  const unnamed = about?.items?.filter((item) => !summary.includes(item)) ?? [];
  const details = { ...(evidence && { evidence }), provenance: findingProvenance(finding) };
  const rating =
    findingRating(finding) + (finding.isFromRepair && isOpenFinding(finding) ? ', caused by a repair' : '');
  return {
    label: id,
    text: unnamed.length === 0 ? summary : `${unnamed.join(', ')}: ${summary}`,
    rating,
    ...details,
    isUrgent: isUrgentFinding(finding),
  };
}

function criterionRow({ id, outcome, ...verdict }: GoalJson['criteria'][number]): ReportRow {
  const evidence = describeEvidence(verdict);
  return {
    label: id,
    ...verdict,
    evidence,
    ...(outcome?.is === 'open' && { outcome: { state: 'open', text: 'open' } }),
  };
}

/** A row, and its list. The notes of second passes are part of `unchecked`, unless there are so many that they are folded. */
interface PlacedRow {
  readonly key: ReportSection['key'] | 'second-pass';
  readonly row: ReportRow;
}

function placeFinding(finding: Finding): PlacedRow {
  return { key: findingGroup(finding), row: findingRow(finding) };
}

/** The row of a fact. Empty if the long form has the fact in another way. */
function placeFact(fact: Fact): readonly PlacedRow[] {
  const place = (key: PlacedRow['key'], row: ReportRow) => [
    { key, row: { ...row, ...(fact.rank === 'urgent' && key !== 'second-pass' && { isUrgent: true }) } },
  ];
  switch (fact.kind) {
    case 'finding':
      return [placeFinding(fact.finding)];
    case 'hidden-risks':
      return place('serious', { text: describeOlderRisks(fact.count) });
    case 'unmet-criterion':
      return place('unmet', criterionRow(fact.criterion));
    case 'changed-issue':
      return place('issues', { text: fact.text });
    case 'changed-instructions':
      return place('instructions', { label: bareId(fact.task.id), text: fact.files });
    case 'abandoned-repair': {
      const { branch, id, reason } = fact.task;
      const kept = branch === null ? '' : `; its work is kept on ${branch}, or uncommitted in its worktree`;
      return place('abandoned', { label: bareId(id), text: reason + kept });
    }
    case 'shared-commit': {
      const { commit, items, task, whyUndivided: why } = fact;
      // The rows of the items have the commit too.
      if (task === undefined || fact.rank !== 'urgent') return [];
      const ids = items.map(({ id }) => id);
      const names = listText(ids, MAX_NAMED);
      const text = why ? `${names} could not be divided: ${why}` : `${commit.slice(0, 8)} has work on ${names}`;
      return place('undivided', { label: bareId(task.id), text });
    }
    case 'unproven':
      return place('unchecked', { text: unprovenText(fact.items, fact.outcome) });
    case 'untried':
      return place('unchecked', {
        text: 'no agent has tried the finished work: it had neither a second pass nor a tester',
      });
    case 'unchecked-ci':
    case 'changed-files':
      return place('unchecked', { text: fact.text });
    case 'no-second-pass':
      return fact.reason ? place('second-pass', { label: fact.task.id, text: `no second pass: ${fact.reason}` }) : [];
    case 'unsearched':
      return place('second-pass', { label: fact.task.id, text: `not searched: ${fact.text}` });
    // `countMissingChecks` has the first two, the evidence of the task the next two, and the criteria have the last.
    case 'unverified':
    case 'limited-review':
    case 'changed-tests':
    case 'weakened':
    case 'untried-criterion':
      return [];
  }
}

/** One row for each check that tasks have lacked, with their count. It names them unless they are all. */
function countMissingChecks({ facts, work }: Report): readonly ReportRow[] {
  return [...Map.groupBy(facts, nameMissingCheck)].flatMap(([check, some]) => {
    if (check === undefined) return [];
    const ids = some.flatMap((fact) => ('task' in fact && fact.task ? fact.task.id : []));
    const names = ids.length < work.length ? ` (${listText(ids, MAX_NAMED)})` : '';
    return { text: `${counted(ids.length, 'task')} ${check}${names}`, isUrgent: some[0]?.rank === 'urgent' };
  });
}

function nameMissingCheck(fact: Fact): string | undefined {
  if (fact.kind === 'unverified') return 'not verified: no verify command was set';
  if (fact.kind === 'unsearched') return 'had a second pass that left parts unsearched';
  if (fact.kind === 'limited-review') return `had ${fact.limit}`;
  if (fact.kind !== 'no-second-pass') return undefined;
  return currentReview(fact.task) ? 'had no second pass' : 'searched by no one before the merge';
}

function listUserMessages(tasks: readonly ReportedTask[]): readonly ReportList[] {
  const items = resultMessages(tasks).map(({ by, inReplyTo, task, text }) => ({
    label: `${by} to ${task}`,
    text,
    ...(inReplyTo && { evidence: `in reply to ${inReplyTo}` }),
  }));
  return items.length === 0 ? [] : [{ heading: 'messages that override the plan', items }];
}

function planChanges(tasks: readonly ReportedTask[]): readonly ReportRow[] {
  return tasks
    .filter(({ reason, role, state }) => role === 'planner' && state === 'completed' && reason)
    .map(({ id, reason, result }) => ({
      label: bareId(id),
      text: result?.proposed?.length && result.summary ? `${reason}: ${oneLine(result.summary)}` : reason,
    }));
}

function section(key: ReportSection['key'], heading: string, rows: readonly ReportRow[]): ReportSection[] {
  return rows.length === 0 ? [] : [{ key, heading, items: rows }];
}

function fold(
  key: ReportSection['key'],
  heading: (count: number) => string,
  rows: readonly ReportRow[],
): ReportSection[] {
  return section(key, heading(rows.length), rows).map((one) => ({ ...one, isFolded: true }));
}
