/** What this clone remembers of the files that `verify` writes and git does not ignore, such as the binaries of `make test`. */

import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { mkdir, writeFile } from '#base/shell/files.ts';
import { gitFolder, type RunPlace, type Worktree } from '../../git/place.ts';
import { newFiles } from './stage.ts';

/** The most paths that are kept. Some tests write files with new names in each run. */
const MAX_PATHS = 10_000;

function outputFile({ repository }: Pick<RunPlace, 'repository'>): string {
  return join(gitFolder(repository), 'raft-manager', 'verify-output');
}

/** Adds the new files of a clean checkout in which `verify` has just passed. Other checks may have written further ones. */
export async function recordVerifyOutput(checkout: Worktree): Promise<void> {
  const [known, written] = [await readVerifyOutput(checkout.place), await newFiles(checkout, undefined)];
  if (written.every((path) => known.has(path))) return;
  const file = outputFile(checkout.place);
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await writeFile(file, [...new Set([...written, ...known])].slice(0, MAX_PATHS).join('\0'), { mode: 0o600 });
}

/** The paths of `recordVerifyOutput`. */
export async function readVerifyOutput(place: Pick<RunPlace, 'repository'>): Promise<ReadonlySet<string>> {
  return new Set((await readFile(outputFile(place), 'utf8').catch(ifMissing))?.split('\0'));
}
