/** Finds out whether a landing has outdated the packages in the user's checkout. */

import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { gitAt } from '#work/git/place.ts';
import { DEPENDENCY_PATHSPECS } from '#work/worktree/setup/manifests.ts';
import type { RunStore } from '../read/run-store.ts';

interface LandedChange {
  readonly repository: string;
  /** The commits before and after the landed changes. */
  readonly from: string;
  readonly to: string;
}

/**
 * A script for the top of a checkout, with each `setup` of the merged tasks. Undefined if they have none, or if no
 * dependency file has changed, so that a worktree would not repeat its setup either.
 */
export async function neededSetup(
  { from, repository, to }: LandedChange,
  store: RunStore,
): Promise<string | undefined> {
  const diff = ['diff-tree', '-r', '--name-only', from, to, '--', ...DEPENDENCY_PATHSPECS];
  if ((await gitAt({ repository }, diff)).stdout === '') return undefined;
  const commands = new Set<string>();
  for (const { id } of (await store.tasks()).filter(({ merged }) => merged)) {
    const { directory, setup } = (await store.spec(id))?.worktree ?? {};
    if (setup !== undefined) commands.add(inDirectory(setup.trim(), directory));
  }
  const script = [...commands].join('\n');
  // The log would truncate it, and part of a script must not be run.
  if (script.length > MAX_OUTPUT_CHARS) return '# too long to show; see `setup` in the task file';
  return script || undefined;
}

function inDirectory(command: string, directory = '.'): string {
  if (directory === '.') return command;
  // A comment or a here-document would swallow the parenthesis.
  return `(cd ${shellWord(`./${directory}`)} && ${command}${/[#\n]/.test(command) ? '\n' : ''})`;
}
