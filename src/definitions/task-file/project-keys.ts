/** The keys of `raft-manager.yaml`: the top level of a task file, without the work. */

import { FILE_KEYS, type Fields, type FileKey, writeKeys } from './fields.ts';
import { quoted } from './problems.ts';

export const PROJECT_FILE_NAME = 'raft-manager.yaml';

/** They describe one run. */
export const PLAN_KEYS = ['goal', 'specification', 'title', 'criteria', 'assumptions'] as const;

export type ProjectKey = Exclude<FileKey, '$schema' | 'tasks' | (typeof PLAN_KEYS)[number]>;
export type ProjectKeys = Fields<ProjectKey>;

export const PROJECT_KEYS = FILE_KEYS.filter(
  (key): key is ProjectKey => !['$schema', 'tasks', ...PLAN_KEYS].includes(key),
);

/** The project's model belongs to the project's executor: another client would reject its name. */
export function keysForExecutor(keys: ProjectKeys, executor: string | undefined): ProjectKeys {
  const { model: _model, ...others } = keys;
  return executor === undefined || (keys.executor ?? executor) === executor ? keys : others;
}

type PullRequestKeys = { readonly [Key in 'pr' | 'prPerItem']?: boolean | undefined };

/** What the first of `layers` that says so says about opening a pull request. `prPerItem` implies `pr`. */
export function wantsPullRequest(...layers: readonly (PullRequestKeys | undefined)[]): boolean | undefined {
  return layers.map((keys) => keys?.pr ?? (keys?.prPerItem || undefined)).find((value) => value !== undefined);
}

/** Lists, for a message, the keys in `names` that are set and not `false`. Empty if there are none. */
export function enabledKeysText(names: readonly ProjectKey[], keys: ProjectKeys): string {
  return Object.entries(writeKeys(names, keys))
    .flatMap(([name, value]) => (value ? quoted(name) : []))
    .join(', ');
}

/** A warning if the tasks with these ids, which have no worktrees, skip checks of the project. */
export function skippedCheckWarnings(keys: ProjectKeys, sharedIds: readonly string[]): readonly string[] {
  const skipped = enabledKeysText(['setup', 'verify', 'review', 'into', 'pr', 'prPerItem'], keys);
  if (skipped === '' || sharedIds.length === 0) return [];
  const subject = sharedIds.length === 1 ? `task ${sharedIds[0]} works` : `${sharedIds.length} tasks work`;
  return [`${subject} in your checkout (\`workspace: shared\`), without ${skipped} of ${PROJECT_FILE_NAME}`];
}
