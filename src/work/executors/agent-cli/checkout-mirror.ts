/** Shows a client the user's checkout with the files of the run's base that a switch of branches has taken from it. */

import { existsSync, readlinkSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { isWithin, mkdir, symlink, writeFile } from '#base/shell/files.ts';
import { parentsOf } from '#base/values/relative-path.ts';
import { entriesIn, isFile } from '../../sandbox/paths.ts';
import { CLIENT_FILES } from '../../worktree/checkout/instruction-files.ts';
import { RunFiles } from '../../worktree/checkout/run-files.ts';
import type { ScriptPlace } from './checkout-scripts.ts';
import type { ClientCall } from './client.ts';

/** The most lost files that are all copied. Of more, as in a sparse checkout, only those of clients are. */
const MAX_COPIED_FILES = 2_000;

/**
 * Returns `place` if its checkout has lost nothing, and otherwise the same place in a mirror in the call's temporary directory.
 * That has the base's files and those at the absolute paths of `listCopied`, and links to everything else.
 *
 * @throws SwarmError as `RunFiles.open`.
 */
export async function mirrorCheckout(
  { execution: { checkout }, tempDir }: Pick<ClientCall, 'execution' | 'tempDir'>,
  place: ScriptPlace,
  listCopied: (top: string) => Promise<readonly string[]> = async () => [],
): Promise<ScriptPlace> {
  const files =
    checkout && (await RunFiles.open({ base: checkout.base, repository: checkout.worktree.place.repository }));
  const all = files?.listFromBase() ?? [];
  const lost = all.length > MAX_COPIED_FILES ? all.filter((path) => CLIENT_FILES.test(path)) : all;
  if (files?.checkout === undefined || lost.length === 0) return place;
  const [top, mirror] = [place.directories.at(-1) ?? place.cwd, join(tempDir, 'checkout')];
  const copied = (await listCopied(top)).filter(isFile).map((path) => relative(top, path));
  const versions = await files.read([...lost, ...copied]);
  const directories = new Set(['.', ...[...versions.keys()].flatMap(parentsOf)]);
  for (const directory of directories) await mkdir(join(mirror, directory), { recursive: true });
  for (const [path, version] of versions) {
    if (version.kind === 'file' && !directories.has(path))
      await writeFile(join(mirror, path), version.bytes, { mode: version.isExecutable ? 0o700 : 0o600 });
  }
  for (const directory of directories) await linkRest({ directory, mirror, top });
  const inMirror = (path: string): string => join(mirror, relative(top, path));
  return { ...place, cwd: inMirror(place.cwd), directories: place.directories.map(inMirror) };
}

/** Links the entries of a directory of the checkout that the mirror lacks. A link within the checkout stays within the mirror. */
async function linkRest({ directory, mirror, top }: Record<'directory' | 'mirror' | 'top', string>): Promise<void> {
  for (const entry of entriesIn(join(top, directory))) {
    const [original, link] = [join(top, directory, entry.name), join(mirror, directory, entry.name)];
    if (entry.name === '.git' || existsSync(link)) continue;
    const target = entry.isSymbolicLink() ? resolve(top, directory, readlinkSync(original)) : undefined;
    await symlink(target && isWithin(top, target) ? join(mirror, relative(top, target)) : original, link);
  }
}
