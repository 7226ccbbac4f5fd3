/** The goal of a run and the decisions on its check, for a terminal. */

import { plain } from '#base/shell/plain-text.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import type { RunJson } from '#domain/run/run.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { goalHeadline, goalTitle, reproducedFaults } from '#views/goal-report.ts';
import { writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { detailedSections } from './report-lists.ts';
import { noColours, type TableOptions } from './table.ts';
import { wrapLines } from './wrap.ts';

/** The title of a goal, the verdict on it, and the items that need the user. Empty for a run without a goal. */
export function goalLines(
  run: RunJson,
  tasks: readonly TaskJson[],
  { columns, paint = noColours }: TableOptions = {},
): readonly string[] {
  const { goal } = run;
  const [title, headline] = [goalTitle(goal), goalHeadline(goal, tasks)];
  const standing = goalStanding(goal);
  const isFlawless = standing.is === 'met' && !goal?.isOutdated && reproducedFaults(goal, tasks) === '';
  const style = !standing.mayLand ? 'red' : isFlawless ? 'green' : 'yellow';
  const lines = [
    ...(title === undefined ? [] : [paint('bold', `goal: ${plain(title)}`)]),
    ...(headline === undefined ? [] : [paint(style, plain(headline))]),
  ];
  const open =
    goal?.items === undefined
      ? []
      : detailedSections(writeLongReport(deriveReport(goal, tasks, { run })).open, columns);
  return [...wrapLines(lines, columns), ...open];
}

/** What the decisions on a check do. */
export const CHECK_EFFECTS = {
  approve: 'accept the result as it is',
  answer: 'answer the tester',
  retry: 'check again',
  drop: 'finish without landing',
} as const;

/** The purpose and the arguments of each command for a check that needs review. Empty for any other task. */
export function listCheckCommands(
  task: Pick<TaskJson, 'id' | 'reason' | 'role' | 'runId' | 'state'>,
): [string, string][] {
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

/** `listCheckCommands`, as `to PURPOSE: COMMAND`. */
export function checkHints(task: Parameters<typeof listCheckCommands>[0], command = 'raft-manager'): readonly string[] {
  return listCheckCommands(task).map(([purpose, args]) => `to ${purpose}: ${command} ${args}`);
}
