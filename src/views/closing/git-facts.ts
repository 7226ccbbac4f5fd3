/** What a closing message takes from git, because the log of a run does not have it. */

import { listMergedCommits } from '#domain/item/division.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { hasState } from '#domain/item/item-state.ts';
import { listItemsElsewhere } from '#domain/item/later-outcomes.ts';
import type { ReportedTask } from '../report-row.ts';

export interface GitFacts {
  /** The commits of the result, by the ids that the log has. It lacks those that the clone lacks. */
  readonly commits: ReadonlyMap<string, CommitFacts>;
  /** The scripts of the project that lint, build or check types, by whether `verify` runs them. */
  readonly scripts: Readonly<Record<'run' | 'unrun', readonly string[]>>;
}

export interface CommitFacts {
  readonly subject: string;
  /** The number of commits for which it stands. With `history: merge`, those are the task's own and their merge. */
  readonly count: number;
  /** The descriptions of its breaking changes, by the marks of Conventional Commits. */
  readonly breaking: readonly string[];
  readonly testChanges: readonly TestChange[];
}

/** A change to a line of an existing test. The lines are whole, so that the outgoing filter can recognize a secret in them. */
export type TestChange = Readonly<{ file: string } & (LineChange | { kind: 'rewritten' })>;

export type LineChange = Readonly<
  | { kind: 'replaced'; before: string; after: string }
  /** `from` and `to` name two lists of cases, such as `valid` and `invalid`. */
  | { kind: 'moved'; before: string; from: string; to: string }
  | { kind: 'removed'; before: string }
>;

export const NO_GIT_FACTS: GitFacts = { commits: new Map(), scripts: { run: [], unrun: [] } };

/** The commits that `tasks` have left in the history, whether or not they serve an item, and those of later runs for `items`. */
export function listResultCommits(items: readonly ItemJson[], tasks: readonly ReportedTask[]): readonly string[] {
  const own = tasks
    .filter(({ merged }) => merged)
    .flatMap((task) =>
      listMergedCommits({ ...task, ...(task.parts && { parts: task.parts.filter((one) => !one.isRemoved) }) }),
    );
  const later = listItemsElsewhere(items, tasks)
    .filter((item) => hasState(item, 'done', 'duplicate'))
    .flatMap(({ commits = [], needs = [] }) => [...commits, ...needs].map(({ commit }) => commit));
  return [...new Set([...own, ...later])];
}
