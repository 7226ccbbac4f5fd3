/** The lists of a run's report, in the order of all surfaces. Users and agents wrote the texts, so each surface escapes them. */

import { counted, oneLine } from '#base/values/text.ts';
import { collectFindings, findingsOfTask } from '#domain/findings/collect.ts';
import { type Finding, isOpenFinding } from '#domain/findings/finding.ts';
import type { GoalJson, PlannedCriterion } from '#domain/goal/goal.ts';
import { namesChangedFiles } from '#domain/queue/queue-record.ts';
import { bareId } from '#domain/task/task-id.ts';
import { isInResult, resultMessages } from '#domain/task/user-messages.ts';
import { summarizeEvidence, uncheckedWork } from './evidence-summary.ts';
import { commandText } from './evidence-text.ts';
import {
  byImportance,
  describeOlderRisks,
  type FindingGroup,
  findingGroup,
  findingProvenance,
  findingRating,
  isOlderRisk,
  isUrgentFinding,
} from './finding-text.ts';
import { describeReading } from './fixed-issues.ts';
import { messagedTasks, plainCriteria } from './goal-report.ts';
import { readInstructionNote } from './instruction-note.ts';
import { describeEvidence, formatCommits, listItemRows, listSharedCommitRows } from './item-report.ts';
import { listUnprovenLines } from './proof-text.ts';
import { listResultFindings, withoutRemovedWork } from './removed-work.ts';
import { markOf, type ReportedTask, type ReportRow } from './report-row.ts';
import { isCheckedEarlier } from './run-result.ts';
import { findItemWait, type ReportedRun } from './waiting-items.ts';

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
export interface ReportParts {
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

interface ReportContext {
  /** Without it, no item waits for more budget, and none is marked as landed. */
  readonly run?: ReportedRun | undefined;
  /** The notices of the merge queue, for a surface that does not show them elsewhere. */
  readonly notices?: readonly string[] | undefined;
  /** Present if anyone may read the report. It then only counts the older faults of security. */
  readonly isPublic?: true;
}

export function reportParts(
  goal: GoalJson | undefined,
  tasks: readonly ReportedTask[],
  { isPublic, notices = [], run }: ReportContext = {},
): ReportParts {
  const { assumptions = [], isInRepair, items = [] } = goal ?? {};
  const all = byImportance(listResultFindings(goal, tasks));
  const findings = all.filter((one) => !(isPublic && isOlderRisk(one)));
  const hidden = describeOlderRisks(all.filter((one) => !findings.includes(one) && isOpenFinding(one)).length);
  const kept = withoutRemovedWork(goal, tasks);
  const group = (key: FindingGroup) => findings.filter((one) => findingGroup(one) === key).map(findingRow);
  const withVerdict = (...verdicts: readonly ReportRow['status'][]) =>
    plainCriteria(goal)
      .filter((one) => !one.isExempt && verdicts.includes(one.status))
      .map(criterionRow);
  const age = isCheckedEarlier(goal) ? ', as checked on an earlier result' : '';
  const overridden = messagedTasks(tasks).length > 0 ? ' (later messages override the plan)' : '';
  const criteriaThat = (words: string) => (count: number) =>
    `${count} ${count === 1 ? 'criterion' : 'criteria'} ${words}`;
  const gaps = listGaps(goal, kept, notices);
  const notes = secondPassNotes(kept);
  const [shownNotes, foldedNotes] = notes.length > MAX_UNFOLDED_NOTES ? [[], notes] : [notes, []];
  const runId = tasks[0]?.runId ?? 'RUN';
  const waits = new Map(items.map((item) => [item, findItemWait(item, { run, runId: item.run ?? runId, tasks })]));
  const rows = listItemRows(items, {
    findings,
    runId,
    waits,
    marksLanded: run !== undefined && run.result?.into == null,
  });
  const exempt = plainCriteria(goal).filter(({ isExempt }) => isExempt);
  return {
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
      ...section(
        'issues',
        'issues on GitHub',
        describeReading(goal?.issues, items).map((text) => ({ text, isUrgent: true })),
      ),
      ...section('unmet', `criteria not met${age}${overridden}`, withVerdict('unmet', 'blocked')),
      ...section('defects', `still wrong${isInRepair ? ', while a repair is in progress' : age}`, group('defects')),
      ...section('abandoned', 'repairs that are not in the result', abandonedRepairs(tasks)),
      ...section('behavior', `changes for existing users${age}`, group('behavior')),
      ...section('instructions', 'changed instructions for agents', changedInstructions(kept)),
      ...section('undivided', 'items that share a commit', listSharedCommitRows(items, kept)),
      ...section('serious', 'serious older faults', [...group('serious'), ...hidden.map((text) => ({ text }))]),
    ],
    unchecked: section('unchecked', 'not checked', [...gaps, ...shownNotes]),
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
}

/** All sections, with the totals of the evidence, for a surface that shows the evidence of each task elsewhere. */
export function reportSections(
  goal: GoalJson | undefined,
  tasks: readonly ReportedTask[],
  context?: ReportContext,
): readonly ReportSection[] {
  const { backlog, folded, open, problems, unchecked } = reportParts(goal, tasks, context);
  const { totals, verified } = summarizeEvidence(tasks);
  const commands = verified.map((one) => `verified ${one.tasks} with ${commandText(one.command)}: ${one.tests}`);
  const evidence = [...commands, ...totals].map((text) => ({ text }));
  return [...open, ...backlog, ...problems, ...section('evidence', 'evidence', evidence), ...unchecked, ...folded];
}

/**
 * The verdicts of a task that is a check, and the findings that a task has raised or answered last, with their state in the run
 * of `runTasks`. A parked check also has all open findings, because the decision on it covers them.
 */
export function taskSections(task: ReportedTask, runTasks: readonly ReportedTask[] = []): readonly ReportSection[] {
  const findings = new Map(findingsOfTask(task).map((one) => [one.id, one]));
  const coversRun = task.role === 'tester' && task.state === 'parked';
  for (const one of collectFindings(runTasks)) {
    if (findings.has(one.id) || one.state.task === bareId(task.id) || (coversRun && isOpenFinding(one)))
      findings.set(one.id, one);
  }
  const sorted = byImportance([...findings.values()]);
  return [
    ...section('criteria', 'criteria', (task.result?.check?.criteria ?? []).map(criterionRow)),
    ...section('defects', 'open findings', sorted.filter(isOpenFinding).map(findingRow)),
    ...section('closed', 'closed findings', sorted.filter((one) => !isOpenFinding(one)).map(findingRow)),
  ];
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

/** A criterion of a plan, with what the planner says about an item that needs no task. */
export function describeCriterion({ area, id, item, text }: PlannedCriterion): ReportRow {
  const { is, of, reason } = item?.outcome ?? {};
  const claim =
    is && ` (${is.replace('-', ' ')}${is === 'duplicate' ? ` of ${of}` : ''}${reason ? `: ${reason}` : ''})`;
  return { label: area === undefined ? id : `${id} (${area})`, text: text + (claim ?? '') };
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

function listGaps(
  goal: GoalJson | undefined,
  kept: readonly ReportedTask[],
  notices: readonly string[],
): readonly ReportRow[] {
  const { items = [], uncheckedCi = [] } = goal ?? {};
  const texts = [uncheckedWork(kept), listUnprovenLines(items), uncheckedCi, notices.filter(namesChangedFiles)];
  return texts.flat().map((text) => ({ text, isUrgent: true }));
}

/** What each second pass has not searched, or why there was none. */
function secondPassNotes(tasks: readonly ReportedTask[]): readonly ReportRow[] {
  return tasks.filter(isInResult).flatMap(({ id: label, secondPass: pass }) => {
    if (pass?.state === 'not-done') return { label, text: `no second pass: ${pass.reason}` };
    return pass?.state === 'done' && pass.notSearched ? { label, text: `not searched: ${pass.notSearched}` } : [];
  });
}

function listUserMessages(tasks: readonly ReportedTask[]): readonly ReportList[] {
  const items = resultMessages(tasks).map(({ by, inReplyTo, task, text }) => ({
    label: `${by} to ${task}`,
    text,
    ...(inReplyTo && { evidence: `in reply to ${inReplyTo}` }),
  }));
  return items.length === 0 ? [] : [{ heading: 'messages that override the plan', items }];
}

function changedInstructions(tasks: readonly ReportedTask[]): readonly ReportRow[] {
  return tasks.filter(isInResult).flatMap(({ id, notes }) => {
    const text = readInstructionNote(notes);
    return text === undefined ? [] : { label: bareId(id), text, isUrgent: true };
  });
}

function abandonedRepairs(tasks: readonly ReportedTask[]): readonly ReportRow[] {
  return tasks
    .filter(({ abandoned, role }) => abandoned && role === undefined)
    .map(({ branch, id, reason }) => ({
      label: bareId(id),
      text: branch === null ? reason : `${reason}; its work is kept on ${branch}, or uncommitted in its worktree`,
    }));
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
