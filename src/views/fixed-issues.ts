/** What a report says about the GitHub issues of a run: how they have changed, and how to close them. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import type { IssueReading } from '#domain/item/issue-reading.ts';
import { findIssueRecord, type PastTry } from '#domain/item/issue-record.ts';
import { listIssueTries } from '#domain/item/issue-try.ts';
import type { ItemJson } from '#domain/item/item.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { nameItem } from './item-names.ts';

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
  const lines = changes.flatMap(({ item, text }) => {
    const source = items.find(({ id }) => id === item)?.source ?? item;
    return continued.includes(item) ? [] : text.replace(source, nameItem(item, items));
  });
  return [...lines, ...failure];
}

/** The advice to close the fixed issues that GitHub will not close: those on a local branch, or in a pull request for another branch than the default one. */
export function closingLines(run: RunJson, tasks: readonly TaskJson[]): readonly string[] {
  const { goal, into, result } = run;
  const tries = new Map(listIssueTries(run, tasks).map((issueTry) => [issueTry.source, [issueTry]]));
  const fixed = [...tries.keys()]
    .flatMap((source) => findIssueRecord(source, { tries }).history)
    .filter(({ fate }) => fate === 'delivered' || fate === 'in-review');
  const commands = (some: readonly PastTry[]): readonly string[] =>
    formatIssueCommands(
      'close',
      some.map(({ source }) => source),
    );
  if (result?.pullRequest == null || into === null || into === goal?.issues?.defaultBranch) {
    const landed = fixed.filter(({ landedOn }) => landedOn !== undefined);
    return commands(landed).map((command) => `to close the fixed issues after a push: ${command}`);
  }
  const verb = goal?.issues?.defaultBranch === undefined ? 'may not be' : 'is not';
  const advice = `${into} ${verb} the default branch, so close the fixed issues after the merge`;
  return commands(fixed).map((command) => `${advice}: ${command}`);
}
