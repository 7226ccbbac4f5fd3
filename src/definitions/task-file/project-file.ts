/** Parses `raft-manager.yaml`. */
import { TOP_DIRECTORY } from '#domain/task/directory.ts';
import { pickFields, WORKTREE_KEYS } from './fields.ts';
import { describe, refuse } from './problems.ts';
import { PLAN_KEYS, PROJECT_KEYS, type ProjectKeys } from './project-keys.ts';
import { readMap } from './read-task.ts';
import { type Rules, yamlInput } from './task-file.ts';

export interface ProjectContent {
  /** Including the `workspace` and `directory` that its other keys imply, and without an empty `verify`. */
  readonly keys: ProjectKeys;
  /** The keys that the file itself has, without the implied ones. An empty `verify` is the choice to run no tests. */
  readonly writtenKeys: ProjectKeys;
  /** Warnings about text that is valid, but probably not read as intended, in the same form as for a task file. */
  readonly warnings: readonly string[];
}

/**
 * Undefined if the text has `tasks`, and so is a task file. `name` is used in messages.
 *
 * @throws SwarmError BAD_INPUT with one line for each problem: `name:line:column: problem; remedy`.
 */
export function parseProjectFile(name: string, text: string, rules?: Rules): ProjectContent | undefined {
  const input = yamlInput(name, text, rules);
  const { cuts = [], root } = input;
  if (root?.kind === 'map' && root.entries.has('tasks')) return undefined;
  const problems = [...(input.problems ?? [])];
  const accepted = { what: 'the project file', keys: [...PROJECT_KEYS, '$schema', ...PLAN_KEYS] } as const;
  const entries = new Map(root?.kind === 'map' ? root.entries : []);
  const verify = entries.get('verify')?.value;
  const isUntested = verify?.kind === 'scalar' && verify.text === '' && entries.delete('verify');
  const rest = root?.kind === 'map' ? { ...root, entries } : root;
  const map = rest === undefined || rest.kind === 'empty' ? undefined : readMap(rest, accepted, problems);
  for (const { key, keyAt } of PLAN_KEYS.flatMap((planKey) => map?.entries.get(planKey) ?? []))
    problems.push({ at: keyAt, message: `\`${key}\` describes one run; move it to a task file` });
  refuse(input, problems);
  const keys = pickFields(PROJECT_KEYS, map?.fields ?? {});
  const writtenKeys = isUntested ? { ...keys, verify: '' } : keys;
  return { keys: withImpliedKeys(keys), writtenKeys, warnings: describe(input, cuts).lines };
}

/** Checks apply only in worktrees, and commands must check the same files wherever a run starts. */
function withImpliedKeys(keys: ProjectKeys): ProjectKeys {
  const needsWorktrees = Object.values(pickFields(WORKTREE_KEYS, keys)).some((value) => value !== false);
  return {
    ...(needsWorktrees && { workspace: 'worktree' }),
    ...((keys.setup ?? keys.verify) !== undefined && { directory: TOP_DIRECTORY }),
    ...keys,
  };
}
