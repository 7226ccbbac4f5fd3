/** What an agent is told about the plan around its task. */

import { withoutMarkers } from '#base/values/markers.ts';
import { present } from '#base/values/present.ts';
import { shortened, withoutMiddle } from '#base/values/text.ts';
import { collectFindings, findingsOfTask } from '../findings/collect.ts';
import { bySeverity, type Finding, isDamage, isOpenFinding, needsRepair, readFindingIds } from '../findings/finding.ts';
import { mayLeaveTests } from '../goal/due-tests.ts';
import { hasItems, hasTester, LANDING_SOURCE, type PlannedCriterion } from '../goal/goal.ts';
import { toGoalJson } from '../goal/status.ts';
import { unresolvedTasks } from '../goal/unresolved-review.ts';
import { readFollowUp } from '../item/collect.ts';
import { listUnlandedCommits, type WorkCommit } from '../item/folds.ts';
import { type ItemJson, needsNoWork } from '../item/item.ts';
import { listRelatedItems } from '../item/related.ts';
import type { PlanContext, ResultMessage, TaskItem } from '../task/planned.ts';
import { isRevert, markReverted } from '../task/reverts.ts';
import { isPrompt, type TaskRecord } from '../task/task.ts';
import { bareId, qualifiedId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { resultMessages } from '../task/user-messages.ts';
import type { TaskMachine } from './machine.ts';

/** The most dependencies, other tasks or defects that an agent is told about. */
const MAX_LISTED_TASKS = 50;

/** The longest summary of one dependency, in UTF-16 code units. Its concerns together get as much again. */
const MAX_SUMMARY_CHARS = 4_000;
/** The most text of one kind, in UTF-16 code units: summaries, concerns, criteria, assumptions, titles or messages. */
const MAX_TOTAL_CHARS = 24_000;
/** The least length allotted to each of several texts that share a limit. Texts that do not fit are left out. */
const MIN_SHARE_CHARS = 200;

/** What a task's agent is told about the plan; empty for a shell command. Omits the output of shell dependencies. */
export function planContextOf(task: TaskRecord, machine: TaskMachine): PlanContext {
  const [{ runId, spec }, { runs, tasks }] = [task, machine];
  if (spec.prompt === undefined) return {};
  const completed = spec.dependsOn
    .flatMap((id) => tasks.get(id) ?? [])
    .filter(({ phase }) => phase.state === 'completed')
    .slice(0, MAX_LISTED_TASKS);
  const limit = Math.min(MAX_SUMMARY_CHARS, Math.floor(MAX_TOTAL_CHARS / completed.length));
  const dependencies = completed.map((record) => {
    const { id, last, spec: theirs } = record;
    const open = findingsOfTask(toJson(record)).filter(isOpenFinding);
    const concerns = within(
      limit,
      open.map(({ kind, summary: text }) => (kind === 'unclassified' ? text : `[${kind}] ${text}`)),
    );
    const summary = last?.result?.summary || (isPrompt(theirs) ? last?.output : undefined) || '';
    return {
      id: bareId(id),
      title: theirs.title,
      summary: withoutMiddle(withoutMarkers(summary), limit),
      ...present({ concerns }),
    };
  });
  const goal = runId === undefined ? undefined : runs.get(runId)?.plan.goal;
  const baseMessages = baseMessagesOf(task, machine);
  const items = listRunItems(task, machine);
  const repair = task.replannedFor && repairFor(task, machine);
  const quotedItems = items && listQuotedItems(task, { items, repair });
  const damage = hasTester(goal) ? [] : findingsOfTask(toJson(task)).filter(isDamage);
  return present({
    baseMessages: baseMessages.length === 0 ? undefined : baseMessages,
    goal: spec.goal,
    specification: goal?.specification,
    criteria: within(
      MAX_TOTAL_CHARS,
      goal?.criteria.filter((one) => !one.item && concernsTask(one, task, machine)).map(textOf),
    ),
    items: listTaskItems(task, machine, items),
    quotedItems,
    assumptions: within(MAX_TOTAL_CHARS, goal?.assumptions),
    otherTasks:
      (spec.goal ?? goal) === undefined
        ? undefined
        : within(MAX_TOTAL_CHARS, titlesBeside(task, { items, machine, quotedItems })),
    dependencies: dependencies.length === 0 ? undefined : dependencies,
    unresolvedReviews: task.replannedFor && unresolvedReviewsFor(task, machine),
    repair,
    unjudgedDamage: damage.length === 0 ? undefined : damage.map(({ summary }) => summary),
    mayLeaveTests: mayLeaveTests(task, goal, [...tasks.values()]) || undefined,
    amendable: items && listAmendable(task, { items, machine }),
  });
}

/** The first commit of each item for a repair, and for a removal those that its items share with others. */
function listAmendable(
  { replannedFor, runId = '', spec }: TaskRecord,
  { items, machine }: { readonly items: readonly ItemJson[]; readonly machine: TaskMachine },
): PlanContext['amendable'] {
  const { commitPerItem, takesOut } = spec.worktree ?? {};
  if (!commitPerItem || spec.role !== undefined || (replannedFor ?? takesOut) === undefined) return undefined;
  const all = listUnlandedCommits({ items, tasks: markReverted(machine.tasksOfRun(runId).map(toJson)) });
  const found = all.flatMap(({ commit, items: ids }, at) => {
    const isSame = (other: WorkCommit): boolean => other.items.join() === ids.join();
    const kept = items.filter(({ id }) => ids.includes(id) && !takesOut?.includes(id));
    if (kept.length === 0 || (takesOut && kept.length === ids.length) || all.findIndex(isSame) < at) return [];
    const amended = all.findLast((other) => isSame(other) && other.amended)?.amended;
    const named = kept.map(({ id, source, title }) => ({ id, title, ...present({ source }) }));
    return { commit, items: named, ...present({ amended }) };
  });
  return found.length === 0 ? undefined : found;
}

/** What a task of the planner repairs: the defects that its prompt names by id, or all if no task of its proposal names one. */
function repairFor(task: TaskRecord, machine: TaskMachine): PlanContext['repair'] {
  const { replannedFor, runId = '', spec, submittedIndex } = task;
  if (spec.role !== undefined || spec.worktree === undefined) return undefined;
  const tasks = machine.tasksOfRun(runId);
  const earlier = tasks.filter((other) => other.submittedIndex < submittedIndex);
  const open = bySeverity(collectFindings(earlier.map(toJson)).filter(needsRepair));
  const namedBy = (other: TaskRecord): readonly Finding[] => {
    const ids = new Set(readFindingIds(other.spec.prompt ?? ''));
    return open.filter(({ id }) => ids.has(id));
  };
  // A task that was rewritten after a failure may have been a repair.
  if (replannedFor === 'task' && namedBy(task).length === 0) return undefined;
  const isDivided = tasks.some((other) => other.submittedIndex === submittedIndex && namedBy(other).length > 0);
  return { base: spec.worktree.base, defects: (isDivided ? namedBy(task) : open).slice(0, MAX_LISTED_TASKS) };
}

function unresolvedReviewsFor(
  { runId = '', submittedIndex }: TaskRecord,
  machine: TaskMachine,
): PlanContext['unresolvedReviews'] {
  const tasks = [...machine.taskIdsOfRun(runId)].flatMap((id) => machine.tasks.get(id) ?? []);
  const unresolvedReviews = unresolvedTasks(tasks, submittedIndex).flatMap(({ id, unresolvedReview }) =>
    unresolvedReview === undefined
      ? []
      : { task: bareId(id), prompt: unresolvedReview.prompt, comments: unresolvedReview.comments },
  );
  return unresolvedReviews.length === 0 ? undefined : unresolvedReviews;
}

/**
 * The messages to the tasks on which a task builds: those in the result of its run, or without a run, its dependencies. With
 * `upTo`, only tasks that had ended by that log index count. If the messages are too long together, each is shortened.
 */
export function baseMessagesOf(task: TaskRecord, machine: TaskMachine, upTo = Infinity): readonly ResultMessage[] {
  const others = (task.runId === undefined ? allDependencies(task, machine) : machine.tasksOfRun(task.runId))
    .filter(({ notes, spec }) => notes.some(({ isAnswer }) => isAnswer) || isRevert(spec))
    .map(toJson)
    .filter(({ finishedIndex }) => (finishedIndex ?? Infinity) <= upTo);
  const messages = resultMessages(others, toJson(task)).slice(-MAX_TOTAL_CHARS / MIN_SHARE_CHARS);
  const texts = messages.flatMap(({ inReplyTo, text }) => [inReplyTo ?? [], text].flat());
  if (texts.join('').length <= MAX_TOTAL_CHARS) return messages;
  const share = (text: string): string => withoutMiddle(text, Math.floor(MAX_TOTAL_CHARS / texts.length));
  return messages.map((one) => ({
    ...one,
    ...(one.inReplyTo && { inReplyTo: share(one.inReplyTo) }),
    text: share(one.text),
  }));
}

function allDependencies({ spec }: TaskRecord, { tasks }: TaskMachine): readonly TaskRecord[] {
  const ids = new Set(spec.dependsOn);
  // Grows during the loop.
  for (const id of ids) for (const other of tasks.get(id)?.spec.dependsOn ?? []) ids.add(other);
  return [...ids].flatMap((id) => tasks.get(id) ?? []);
}

/** Whether a task checks, repairs or lands the result as a whole, and so receives all criteria. */
function concernsResult({ replannedFor, spec }: TaskRecord): boolean {
  return (replannedFor ?? spec.role) !== undefined || spec.source === LANDING_SOURCE;
}

/** The items of a task's run. Undefined for a shell command, and if the goal is no backlog. */
function listRunItems({ runId = '', spec }: TaskRecord, machine: TaskMachine): readonly ItemJson[] | undefined {
  const goal = machine.runs.get(runId)?.plan.goal;
  if (spec.prompt === undefined || goal === undefined || !hasItems(goal)) return undefined;
  return toGoalJson(goal, machine.tasksOfRun(runId), undefined).items ?? [];
}

/** The ids of the items that a task does, and of those that its prompt, its defects or a user's messages name. */
function listQuotedItems(
  { id, notes, spec }: TaskRecord,
  { items, repair }: { readonly items: readonly ItemJson[]; readonly repair: PlanContext['repair'] },
): readonly string[] {
  const own = items.filter(({ tasks }) => tasks.includes(bareId(id))).map((item) => item.id);
  const messages = notes.filter(({ isAnswer }) => isAnswer).map(textOf);
  const defects = repair?.defects.flatMap(({ about, summary }) => [summary, ...(about?.items ?? [])]) ?? [];
  return listRelatedItems(items, { own, texts: [spec.title, spec.prompt ?? '', ...messages, ...defects] });
}

/** The items that concern a task. Undefined for a shell command, and if the goal of its run is no backlog. */
export function listTaskItems(
  task: TaskRecord,
  machine: TaskMachine,
  items = listRunItems(task, machine),
): readonly TaskItem[] | undefined {
  if (items === undefined) return undefined;
  const others = machine.tasksOfRun(task.runId ?? '').filter(({ id }) => id !== task.id);
  return items
    .filter((item) => concernsResult(task) || item.tasks.includes(bareId(task.id)))
    .map((item) => {
      const { id, of, source, state, title } = item;
      return {
        id,
        title,
        ...present({ source, followUp: readFollowUp(item, others) }),
        ...(needsNoWork(state) && present({ state, of })),
      };
    });
}

/** Whether a task receives the criterion. */
function concernsTask({ coveredBy = [] }: PlannedCriterion, task: TaskRecord, { tasks }: TaskMachine): boolean {
  const { id, runId = '' } = task;
  if (concernsResult(task)) return true;
  const covering = coveredBy.map((one) => qualifiedId(runId, one)).filter((one) => tasks.has(one));
  return covering.length === 0 || covering.includes(id);
}

/**
 * The titles of the other tasks of the run that do work, except those whose summaries the task receives. The tasks that only do
 * items which it is not told about share one entry, unless they wait for it.
 */
function titlesBeside(
  { id, runId, spec }: TaskRecord,
  {
    items = [],
    machine,
    quotedItems = [],
  }: {
    readonly items: readonly ItemJson[] | undefined;
    readonly machine: TaskMachine;
    readonly quotedItems: readonly string[] | undefined;
  },
): readonly string[] {
  const known = new Set([id, ...spec.dependsOn]);
  const withItems = new Set(items.flatMap(({ tasks }) => tasks));
  const related = new Set(items.flatMap((item) => (quotedItems.includes(item.id) ? item.tasks : [])));
  const titles = new Map<string, string>();
  for (const otherId of runId === undefined ? [] : machine.taskIdsOfRun(runId)) {
    if (titles.size === MAX_LISTED_TASKS) break;
    const other = known.has(otherId) ? undefined : machine.tasks.get(otherId);
    if (other === undefined || other.spec.role !== undefined || other.phase.state === 'cancelled') continue;
    const isUnrelated =
      withItems.has(bareId(otherId)) && !related.has(bareId(otherId)) && !other.spec.dependsOn.includes(id);
    titles.set(isUnrelated ? '' : otherId, isUnrelated ? 'The work on the other items' : other.spec.title);
  }
  return [...titles.values()];
}

const textOf = ({ text }: { readonly text: string }): string => text;

/** The first texts, each with an equal share of `limit`; undefined if there are none. */
function within(limit: number, texts: readonly string[] = []): readonly string[] | undefined {
  const first = texts.slice(0, limit / MIN_SHARE_CHARS);
  return first.length === 0 ? undefined : first.map((text) => shortened(text, Math.floor(limit / first.length)));
}
