/** The goal of a run and the decisions on its check, for a terminal. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { keptItems } from '#base/values/text.ts';
import { type GoalJson, isGoalOpen } from '#consensus/tasks/goal/goal.ts';
import { waitsForPerson } from '#consensus/tasks/task/decision.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { resultMessages } from '#consensus/tasks/task/user-messages.ts';
import { type GoalItem, type GoalSection, goalHeadline, goalSections, goalTitle } from '#views/goal-report.ts';
import { labelledLines } from './evidence.ts';
import { noColours, type TableOptions } from './table.ts';
import { section } from './task-record.ts';
import { wrapLines } from './wrap.ts';

/** `problems`: without what is met or only informs. `first-problems`: also only the first items, and the start of their evidence. */
export type GoalDetail = 'all' | 'problems' | 'first-problems';

const MAX_FIRST_ITEMS = 2;

/** The start of a report, which ends with an empty line. Empty for a run without a goal or concerns. */
export function goalLines(
  goal: GoalJson | undefined,
  tasks: readonly TaskJson[],
  { columns, detail = 'all', paint = noColours }: TableOptions & { readonly detail?: GoalDetail } = {},
): readonly string[] {
  const [title, headline] = [goalTitle(goal), goalHeadline(goal)];
  const isFlawless = goal?.status === 'met' && !goal.check?.defects && !goal.isOutdated;
  const style = isGoalOpen(goal) ? 'red' : isFlawless ? 'green' : 'yellow';
  const sections = goalSections(goal, tasks).map((one) => ({ ...one, items: shownItems(one, detail) }));
  const messages = messageItems(tasks);
  const lines = [
    ...(title === undefined ? [] : [paint('bold', `goal: ${plain(title)}`)]),
    ...(headline === undefined ? [] : [paint(style, plain(headline))]),
    ...sections.flatMap(({ heading, items }) => section(heading, itemLines(items))),
    ...section(
      'messages that override the plan',
      itemLines(detail === 'first-problems' ? briefItems(messages) : messages),
    ),
  ];
  return lines.length === 0 ? [] : wrapLines([...lines.slice(lines[0] === '' ? 1 : 0), ''], columns);
}

/** The messages of users. They are no section of `goalSections`, because a pull request must not quote them. */
function messageItems(tasks: readonly TaskJson[]): readonly GoalItem[] {
  return resultMessages(tasks).map(({ by, inReplyTo, task, text }) => ({
    label: `${by} to ${task}`,
    text,
    ...(inReplyTo && { evidence: `in reply to ${inReplyTo}` }),
  }));
}

function shownItems({ items, key }: GoalSection, detail: GoalDetail): readonly GoalItem[] {
  if (detail === 'all') return items;
  // The heading of this list has its length.
  if (key === 'repaired' && detail === 'first-problems') return items.slice(0, MAX_FIRST_ITEMS);
  const problems = key === 'assumptions' || key === 'changes' ? [] : items.filter(({ status }) => status !== 'met');
  return detail === 'problems' ? problems : briefItems(problems);
}

/** The first items, each with only the first line of its evidence. */
function briefItems(items: readonly GoalItem[]): readonly GoalItem[] {
  const brief = items.map((item) => ({ ...item, evidence: plainLines(item.evidence ?? '')[0] ?? '' }));
  return keptItems<GoalItem>(brief, MAX_FIRST_ITEMS + 1, (omitted) => ({ text: `and ${omitted.length} more` }));
}

/** Criteria have a column for their verdicts. The other items are a list. */
function itemLines(items: readonly GoalItem[]): readonly string[] {
  const lines = items.map(({ evidence = '', label, status = '', text }) => ({
    label: status,
    text: [label === undefined ? text : `${label}: ${text}`, ...plainLines(evidence)].join('\n  '),
  }));
  if (lines.some(({ label }) => label !== '')) return labelledLines(lines);
  return lines.flatMap(({ text }) => plainLines(text).map((line, at) => `${at === 0 ? '-' : ' '} ${line}`.trimEnd()));
}

/** What the decisions on a check do. */
export const CHECK_EFFECTS = {
  approve: 'accept the result as it is',
  answer: 'answer the tester',
  retry: 'check again',
  drop: 'finish without landing',
} as const;

/** The purpose and the arguments of each command for a check that needs review. Empty for any other task. */
export function checkSteps(task: Pick<TaskJson, 'id' | 'reason' | 'role' | 'runId' | 'state'>): [string, string][] {
  if (task.role !== 'tester' || !waitsForPerson(task, 'run')) return [];
  const name = `${task.runId}/${bareId(task.id)}`;
  return [
    [CHECK_EFFECTS.approve, `review approve ${name}`],
    [CHECK_EFFECTS.answer, `task answer ${name} TEXT`],
    ['add a task (then resume the run)', `task add --in ${task.runId} --prompt TEXT`],
    [CHECK_EFFECTS.retry, `review retry ${name}`],
    [CHECK_EFFECTS.drop, `task drop ${name}`],
  ];
}

/** `checkSteps`, as `to PURPOSE: COMMAND`. */
export function checkHints(task: Parameters<typeof checkSteps>[0], command = 'raft-manager'): readonly string[] {
  return checkSteps(task).map(([purpose, args]) => `to ${purpose}: ${command} ${args}`);
}
