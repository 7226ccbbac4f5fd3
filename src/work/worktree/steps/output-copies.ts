/** Copies of saved output and of pictures in an agent's working directory, the one place that every client and sandbox lets it read. */

import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ifMissing, orElse } from '#base/errors/errors.ts';
import { mkdirSync, rm, rmSync, writeFileSync } from '#base/shell/files.ts';
import { relocateOutput } from '#base/state/saved-output.ts';
import { pictureFolder } from '#base/state/state-layout.ts';
import type { Worktree } from '../../git/place.ts';
import { OUTPUT_FOLDER } from '../files/dependency-folders.ts';
import { hasDirectory } from '../files/directory.ts';

/**
 * Copies the files that `message` refers to below `cwd`, and returns it with the paths of the copies. They get no
 * `.gitignore`, because a client may refuse to read ignored files.
 */
export function withOutputCopies(message: string, { cwd }: { readonly cwd: string }): string {
  return relocateOutput(message, (saved) => copyInto(cwd, saved));
}

/** The name of the file with the picture of an upload. */
export function pictureName({ extension, id }: Record<'extension' | 'id', string>): string {
  return `picture-${id}.${extension}`;
}

/** The path of a picture's copy, relative to the agent's working directory. */
export function pictureCopyPath(name: string): string {
  return join(OUTPUT_FOLDER, name);
}

/** Copies the pictures that `text` names from the `state` directory below `cwd`. Only the clone that has planned them has them. */
export function copyPictures(text: string, { cwd, state }: Record<'cwd' | 'state', string>): void {
  for (const name of new Set(text.match(/\bpicture-[0-9a-f-]{36}\.[a-z]{3,4}\b/g)))
    orElse(() => copyInto(cwd, join(pictureFolder(state), name)), ifMissing);
}

/** Copies a file, and returns the path of the copy relative to `cwd`. */
function copyInto(cwd: string, file: string): string {
  const [content, copy] = [readFileSync(file), join(OUTPUT_FOLDER, basename(file))];
  mkdirSync(join(cwd, OUTPUT_FOLDER), { recursive: true });
  // The agent may have replaced an earlier copy with a link.
  rmSync(join(cwd, copy), { force: true });
  writeFileSync(join(cwd, copy), content, { flag: 'wx' });
  return copy;
}

/** Removes the copies of an agent that has worked in `directory`, relative to the top of the worktree. */
export async function removeOutputCopies(worktree: Pick<Worktree, 'path'>, directory = ''): Promise<void> {
  const folder = join(directory, OUTPUT_FOLDER);
  if (hasDirectory(worktree, folder)) await rm(join(worktree.path, folder), { force: true, recursive: true });
}
