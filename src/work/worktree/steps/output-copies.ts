/** Copies of saved output in an agent's working directory, the one place that every client and sandbox lets it read. */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { mkdirSync, rm, rmSync, writeFileSync } from '#base/shell/files.ts';
import { relocateOutput } from '#base/state/saved-output.ts';
import type { Worktree } from '../../git/place.ts';
import { OUTPUT_FOLDER } from '../files/dependency-folders.ts';
import { hasDirectory } from '../files/directory.ts';

/**
 * Copies the files that `message` refers to below `cwd`, and returns it with the paths of the copies. They get no
 * `.gitignore`, because a client may refuse to read ignored files.
 */
export function withOutputCopies(message: string, { cwd }: { readonly cwd: string }): string {
  return relocateOutput(message, (saved) => {
    const [content, copy] = [readFileSync(saved), join(OUTPUT_FOLDER, basename(saved))];
    mkdirSync(join(cwd, OUTPUT_FOLDER), { recursive: true });
    // The agent may have replaced an earlier copy with a link.
    rmSync(join(cwd, copy), { force: true });
    writeFileSync(join(cwd, copy), content, { flag: 'wx' });
    return copy;
  });
}

/** Removes the copies of an agent that has worked in `directory`, relative to the top of the worktree. */
export async function removeOutputCopies(worktree: Pick<Worktree, 'path'>, directory = ''): Promise<void> {
  const folder = join(directory, OUTPUT_FOLDER);
  if (hasDirectory(worktree, folder)) await rm(join(worktree.path, folder), { force: true, recursive: true });
}
