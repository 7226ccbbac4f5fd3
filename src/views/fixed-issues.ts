/** Which GitHub issues the work of a run has fixed, and so may close once it has reached its target. */

import { listIssueSources, parseIssueSource } from '#base/values/issue-source.ts';
import { oneLine } from '#base/values/text.ts';
import type { GoalJson } from '#consensus/tasks/goal/goal.ts';
import type { IssueReading } from '#consensus/tasks/goal/issue-reading.ts';
import type { ItemJson } from '#consensus/tasks/goal/item.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';

/** Whether an item is done and in the result, and a tester has shown that unless the run has none. */
export function isFixedItem(
  { delivery = 'landed', evidence, state }: ItemJson,
  goal: Pick<GoalJson, 'status'>,
): boolean {
  return state === 'done' && delivery === 'landed' && (evidence !== undefined || goal.status === 'off');
}

/** Why a completed task has not fixed the issue from which it was imported; undefined if it has. */
export function whyNotFixed({
  merged,
  result,
  revertedBy,
}: Pick<TaskJson, 'merged' | 'result' | 'revertedBy'>): string | undefined {
  if (revertedBy !== undefined) return `its work was reverted by ${revertedBy}`;
  if (!merged) return `it changed nothing${result?.summary ? `: ${oneLine(result.summary)}` : ''}`;
  return isPartialFix({ result }) ? 'it did only a part of its issue' : undefined;
}

/** Whether the coder of an imported issue says that it has done only a part. */
export function isPartialFix({ result }: { readonly result?: TaskJson['result'] | undefined }): boolean {
  return result?.items?.some(({ is }) => is === 'partial') === true;
}

/** The sources of the issues that a run itself has fixed, as items or as imported tasks. */
export function listFixedIssues({ goal }: Pick<RunJson, 'goal'>, tasks: readonly TaskJson[]): readonly string[] {
  const items = goal?.items?.filter((item) => item.run === undefined && isFixedItem(item, goal)) ?? [];
  const imported = tasks.filter((task) => task.state === 'completed' && whyNotFixed(task) === undefined);
  return listIssueSources([...items, ...imported]);
}

/** The `gh` commands that apply `verb` to the issues with these sources: one for each repository. */
export function formatIssueCommands(
  verb: 'close' | 'reopen',
  sources: readonly (string | null | undefined)[],
): readonly string[] {
  const issues = [...new Set(sources)].flatMap((source) => parseIssueSource(source) ?? []);
  return [...new Set(issues.map(({ path }) => path))].map((path) => {
    const numbers = issues.flatMap((issue) => (issue.path === path ? issue.number : []));
    const command = `gh issue ${verb} --repo=${path}`;
    return numbers.length === 1 ? `${command} ${numbers[0]}` : `echo ${numbers.join(' ')} | xargs -n 1 ${command}`;
  });
}

/**
 * One line for each issue that has changed, and one if the issues could not be read. It leaves out those `items` that a
 * follow-up has worked on, because that has read them again.
 */
export function describeReading(
  { changes, error }: IssueReading = { changes: [] },
  items: readonly ItemJson[] = [],
): readonly string[] {
  const continued = items.flatMap(({ id, run, tasks }) => (run !== undefined && tasks.length > 0 ? id : []));
  const failure = error === undefined ? [] : [`the issues could not be read again before the landing: ${error}`];
  return [...changes.flatMap(({ item, text }) => (continued.includes(item) ? [] : text)), ...failure];
}

/** The advice to close the fixed issues that GitHub will not close: those on a local branch, or in a pull request for another branch than the default one. */
export function closingLines(run: RunJson, tasks: readonly TaskJson[]): readonly string[] {
  const { goal, into, result } = run;
  if (result?.pullRequest != null && into !== null && into !== goal?.issues?.defaultBranch) {
    const verb = goal?.issues?.defaultBranch === undefined ? 'may not be' : 'is not';
    const advice = `${into} ${verb} the default branch, so close the fixed issues after the merge`;
    return formatIssueCommands('close', listFixedIssues(run, tasks)).map((command) => `${advice}: ${command}`);
  }
  const items = run.goal?.items?.filter(({ delivery }) => delivery === 'landed') ?? [];
  const part = listFixedIssues(
    run.goal ? { goal: { ...run.goal, items } } : {},
    tasks.filter(({ isLanded }) => isLanded),
  );
  const sources = run.result?.into == null ? part : listFixedIssues(run, tasks);
  return formatIssueCommands('close', sources).map((command) => `to close the fixed issues after a push: ${command}`);
}
