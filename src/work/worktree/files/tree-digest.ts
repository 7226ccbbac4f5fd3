/** Tells whether the content of a worktree has changed between two moments. */

import { createHash } from 'node:crypto';
import { Pauses } from '../../git/changes.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { FileState } from './path-scan.ts';

/** Matches an entry of `git status --porcelain=v2`, and captures the commit or the path of a changed, unmerged or new file. */
const ENTRY = /^(?:# branch\.oid (?<commit>.+)|(?:1(?: \S+){7}|u(?: \S+){9}|\?) (?<path>.+))$/s;

/**
 * A hash of the worktree's commit and uncommitted changes. It omits ignored files, and those of `setup` and of hooks.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function digestWorktree(worktree: Pick<Worktree, 'path' | 'record'>): Promise<string> {
  // Git must not run inside a submodule, whose configuration the agent may have written.
  const scope = ['--untracked-files=all', '--ignore-submodules=dirty', '--no-renames'];
  const { stdout } = await gitIn(worktree, ['status', '--porcelain=v2', '--branch', '-z', ...scope]);
  const [digest, pauses] = [createHash('sha256'), new Pauses()];
  for (const entry of stdout.split('\0')) {
    const { commit, path } = ENTRY.exec(entry)?.groups ?? {};
    if (commit !== undefined) digest.update(commit);
    if (path === undefined) continue;
    const file = new FileState(worktree, path);
    if (!file.isPlaceholder) digest.update(`${path}\0${file.hash() ?? file.writeStamp}\0`);
    await pauses.take();
  }
  return digest.digest('hex');
}
