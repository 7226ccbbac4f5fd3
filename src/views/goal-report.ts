/** What the surfaces say about the goal of a run. Users and agents wrote the texts, so each surface escapes them. */

import { counted, keptItems, oneLine, shortened } from '#base/values/text.ts';
import type { ReportingTask } from '#consensus/tasks/findings/collect.ts';
import { bySeverity, type Severity } from '#consensus/tasks/findings/finding.ts';
import { type Concern, concernsOf, concernsOfRun, openConcerns } from '#consensus/tasks/findings/released.ts';
import type { GoalCheck, GoalJson } from '#consensus/tasks/goal/goal.ts';
import { findingName, severityOf } from '#consensus/tasks/goal/severity.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { isInResult } from '#consensus/tasks/task/user-messages.ts';
import { repairedProblems } from './repaired.ts';

type Criteria = GoalJson['criteria'];
type Findings = Omit<GoalCheck, 'criteria'> | null | undefined;

export interface GoalItem {
  /** The id of a criterion, or the task that the text comes from. */
  readonly label?: string;
  readonly text: string;
  /** Only of a criterion. */
  readonly status?: Criteria[number]['status'];
  /** The tester's evidence for a criterion or a defect. */
  readonly evidence?: string;
  readonly severity?: Severity | undefined;
}

export interface GoalSection {
  readonly key:
    | 'repaired'
    | 'serious'
    | 'defects'
    | 'abandoned'
    | 'criteria'
    | 'uncovered'
    | 'assumptions'
    | 'concerns'
    | 'changes';
  /** The heading of the section, in lower case. */
  readonly heading: string;
  readonly items: readonly GoalItem[];
}

type Task = ReportingTask & Pick<TaskJson, 'branch' | 'messages' | 'reason' | 'role' | 'state'>;

const MAX_TITLE_CHARS = 200;

/** The longest list of repaired problems. A longer one would push the remaining problems out of view. */
const MAX_REPAIRED_ITEMS = 10;

/** The goal's title on one short line, or else the start of its text. Undefined if it has neither. */
export function goalTitle(goal: GoalJson | undefined): string | undefined {
  return shortened(oneLine(goal?.title ?? goal?.text ?? ''), MAX_TITLE_CHARS) || undefined;
}

/** Whether a check is completed although it did not pass: more tasks have followed, or a user has accepted the result. */
export function isCompletedUnmet({ result, state }: Pick<TaskJson, 'result' | 'state'>): boolean {
  return state === 'completed' && result?.check?.criteria.some(({ status }) => status !== 'met') === true;
}

/** Such as `goal met: 3 of 3 criteria`. Undefined for a run without criteria. */
export function goalHeadline(goal: GoalJson | undefined): string | undefined {
  if (goal === undefined || goal.criteria.length === 0) return undefined;
  const { acceptedBy, check, criteria, isInRepair, isOutdated, status } = goal;
  const met = `${criteria.filter((one) => one.status === 'met').length} of ${criteria.length} criteria`;
  const defects = check?.defects?.length ?? 0;
  if (isOutdated && status !== 'off') {
    return `goal not checked since a later change${check === null ? '' : `: an earlier result met ${met}`}`;
  }
  if (isInRepair) return `goal in repair: the last check met ${met}, and found ${counted(defects, 'defect')}`;
  const headline = {
    met: `goal met: ${met}${defects === 0 ? '' : `, but with ${counted(defects, 'defect')}`}`,
    unmet: `goal not met: ${met} met`,
    unchecked: `goal not checked${check === null ? '' : `: an earlier result met ${met}`}`,
    accepted: `goal accepted by ${acceptedBy}: ${check === null ? 'not checked' : `${met} met in the last check`}`,
    off: 'goal not checked: the tester is off',
  }[status];
  return goal.lacksSpecification && check !== null ? `${headline}; the specification was not checked` : headline;
}

/** The tasks whose work is part of the result, and whose agents have received a message or an answer from a user. */
export function messagedTasks<One extends Task>(tasks: readonly One[]): readonly One[] {
  return tasks.filter((task) => isInResult(task) && task.messages?.some(({ deliveredAt }) => deliveredAt !== null));
}

/**
 * The sections that are not empty, in the order in which a report starts: what was repaired, the criteria if one is open, the
 * serious problems of all lists, and then the rest.
 */
export function goalSections(goal: GoalJson | undefined, tasks: readonly Task[]): readonly GoalSection[] {
  const lists = goalLists(goal, tasks);
  const leading = lists.filter(
    ({ items, key }) => key === 'repaired' || items.some(({ status = 'met' }) => status !== 'met'),
  );
  const others = lists.filter((list) => !leading.includes(list));
  const isSerious = ({ severity }: GoalItem): boolean => severity === 'high';
  return [
    ...leading,
    ...section(
      'serious',
      `serious problems${earlierSuffix(goal)}`,
      others.flatMap(({ items }) => items.filter(isSerious)),
    ),
    ...others.flatMap(({ heading, items, key }) =>
      section(
        key,
        heading,
        items.filter((item) => !isSerious(item)),
      ),
    ),
  ];
}

/** The end of a heading that says when the latest check was not of the present result. */
function earlierSuffix(goal: GoalJson | undefined): string {
  return goal?.check != null && (goal.status === 'unchecked' || goal.isOutdated)
    ? ', as checked on an earlier result'
    : '';
}

/** One section for each kind of item that the run has, with its serious items first. A run without a goal can have concerns. */
export function goalLists(goal: GoalJson | undefined, tasks: readonly Task[]): readonly GoalSection[] {
  const { assumptions, check, criteria, isInRepair } = goal ?? {};
  const suffix = earlierSuffix(goal);
  const overridden = messagedTasks(tasks).length > 0 ? ' of the plan, which later messages to its tasks override' : '';
  const concerns = openConcerns(tasks, goal).map(({ confirmed, duplicates = [], ...concern }) => ({
    label: `${authorsOf([concern, ...duplicates])}${confirmed ? ', confirmed by the tester' : ''}`,
    text: concern.text,
    severity: severityOf(
      [concern, ...duplicates].map(({ id }) => id),
      check?.severities,
    ),
  }));
  const caught = ranked(repairedProblems(goal, tasks));
  const repaired = keptItems(caught, MAX_REPAIRED_ITEMS, (omitted) => ({
    text: `and ${omitted.length} more`,
  }));
  const leftOut = tasks
    .filter(({ abandoned, role }) => abandoned && role === undefined)
    .map(({ branch, id, reason }) => ({
      label: bareId(id),
      text: branch === null ? reason : `its work is kept on ${branch}, or uncommitted in its worktree; ${reason}`,
    }));
  const changes = tasks
    .filter(({ reason, role, state }) => role === 'planner' && state === 'completed' && reason)
    .map(({ id, reason, result }) => ({
      label: bareId(id),
      text: result?.proposed?.length && result.summary ? `${reason}: ${oneLine(result.summary)}` : reason,
    }));
  return [
    ...section('repaired', `${counted(caught.length, 'problem')} caught and repaired`, repaired),
    ...section(
      'defects',
      isInRepair ? 'defects in repair' : `remaining defects${suffix}`,
      defectItems(check, concernsOfRun(tasks)),
    ),
    ...section('abandoned', 'repairs that are not in the result', leftOut),
    ...uncoveredSection(check),
    ...section('concerns', 'open concerns', ranked(concerns)),
    ...criteriaSection(`criteria${overridden}${suffix}`, criteria),
    ...section('assumptions', `assumptions${overridden}`, assumptions?.map(itemOf)),
    ...section('changes', 'changes to the plan', changes),
  ];
}

/** What one task has reported: its verdicts if it is a check, and its concerns, including resolved ones. */
export function taskSections(task: Task): readonly GoalSection[] {
  const check = task.result?.check;
  const concerns = concernsOf(task).map(({ by, isSuperseded, text }) => ({
    label: isSuperseded ? 'earlier review' : by,
    text,
  }));
  return [
    ...section('defects', 'defects', defectItems(check, [])),
    ...criteriaSection('criteria', check?.criteria),
    ...uncoveredSection(check),
    ...section('concerns', 'concerns', concerns),
  ];
}

const itemOf = (text: string): GoalItem => ({ text });

/** The items with the serious ones first. Those with the same text become one item with all their labels. */
function ranked(items: readonly GoalItem[]): readonly GoalItem[] {
  const byText = new Map<string, GoalItem>();
  for (const item of bySeverity(items)) {
    const first = byText.get(item.text) ?? item;
    byText.set(item.text, first.label === item.label ? first : { ...first, label: `${first.label}, ${item.label}` });
  }
  return [...byText.values()];
}

function defectItems(check: Findings, concerns: readonly Concern[]): readonly GoalItem[] {
  const items = (check?.defects ?? []).map(({ concerns: ids = [], evidence, summary }) => {
    const authors = authorsOf(concerns.filter(({ id }) => ids.includes(id)));
    const severity = severityOf([summary], check?.severities);
    return { text: authors === '' ? summary : `${summary} [also reported by ${authors}]`, evidence, severity };
  });
  return ranked(items);
}

function authorsOf(concerns: readonly Concern[]): string {
  return [...new Set(concerns.map(({ by, task }) => `${task} (${by})`))].join(', ');
}

function criteriaSection(heading: string, criteria: Criteria = []): GoalSection[] {
  return section(
    'criteria',
    heading,
    criteria.map(({ id, ...verdict }) => ({ label: id, ...verdict })),
  );
}

/** The findings that are only reported, except those with the summary of a defect or of an earlier finding. */
function uncoveredSection(check: Findings): GoalSection[] {
  const seen = new Set(check?.defects?.map(({ summary }) => summary));
  const items = (check?.uncovered ?? [])
    .filter((text) => !seen.has(findingName(text)) && seen.add(findingName(text)))
    .map((text) => ({ text, severity: severityOf([text], check?.severities) }));
  return section('uncovered', 'other findings', bySeverity(items));
}

function section(key: GoalSection['key'], heading: string, items: readonly GoalItem[] = []): GoalSection[] {
  return items.length === 0 ? [] : [{ key, heading, items }];
}
