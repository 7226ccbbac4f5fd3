/** Chooses and checks the directories in which new tasks work. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { realPathOf } from '#base/shell/files.ts';
import { workingTreesAround } from '#base/state/state-layout.ts';
import { asData } from '#base/values/text.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isDirectoryPath } from '#domain/task/directory.ts';
import { pathFrom } from '#swarm/data-dir/discovery.ts';
import { resultTip } from '#work/git/place.ts';
import { checkDirectory } from '#work/worktree/files/directory.ts';

const REMEDY = 'To work at the top of the repository, start there, or add "directory: /" to the task file';

/**
 * `path` relative to the top of its checkout; undefined for the top itself, and outside a checkout.
 *
 * @throws SwarmError BAD_INPUT if the log cannot store that name.
 */
export function directoryOf(path: string): string | undefined {
  const real = realPathOf(path);
  const [tree] = workingTreesAround(real);
  if (tree === undefined || tree.top === real) return undefined;
  const directory = pathFrom(tree.top, real);
  if (isDirectoryPath(directory)) return directory;
  throw new SwarmError('BAD_INPUT', `tasks cannot work in ${asData(directory)}; start in another directory`);
}

/**
 * Checks that the worktrees of the tasks will have their directories, and returns warnings. A directory may be missing if
 * only tasks with dependencies work in it, because those may create it.
 *
 * @throws SwarmError BAD_INPUT with the cause.
 */
export async function checkDirectories(repository: string, tasks: readonly TaskSpec[]): Promise<readonly string[]> {
  const warnings: string[] = [];
  const checked = new Set<string>();
  for (const { dependsOn, id, worktree } of tasks.toSorted((a, b) => a.dependsOn.length - b.dependsOn.length)) {
    if (worktree?.directory === undefined || checked.has(worktree.directory)) continue;
    const { base, directory, run } = worktree;
    checked.add(directory);
    if (existsSync(join(repository, directory, '.worktreeinclude'))) {
      warnings.push(`${directory}/.worktreeinclude is not read; move its patterns to the top of the repository`);
    }
    const errorAt = (commit: string) => checkDirectory({ repository }, { commit, directory });
    const error = await errorAt(base);
    if (error === undefined) continue;
    const tip = await resultTip({ repository, run });
    if (tip !== undefined && (await errorAt(tip)) === undefined) continue;
    if (!error.isAbsent || dependsOn.length === 0) {
      throw new SwarmError('BAD_INPUT', `task ${id} cannot work in ${directory}: ${error.cause}. ${REMEDY}`);
    }
    warnings.push(`task ${id} will fail unless one of its dependencies creates ${directory}`);
  }
  return warnings;
}
