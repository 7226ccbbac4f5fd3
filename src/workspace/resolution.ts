import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing } from '../protocol/errors.ts';
import { gitFolderOf } from '../shell/git.ts';
import { gitIn, type Worktree } from './place.ts';
import { changesSince, type StagedChange } from './stage.ts';
import type { TaskWorktree } from './worktree.ts';

/** What the agent is told when its commits would not get to the task's branch. */
export async function whereElse(worktree: TaskWorktree): Promise<string | undefined> {
  const folder = gitFolderOf(worktree.path) ?? '';
  if (['rebase-merge', 'rebase-apply'].some((name) => existsSync(join(folder, name)))) {
    return 'A rebase is in progress. Finish it with "git rebase --continue", or abort it with "git rebase --abort".';
  }
  const { stdout } = await gitIn(worktree, ['symbolic-ref', '--quiet', 'HEAD'], { exitCodes: [1] });
  const branch = stdout.trim().replace(/^refs\/heads\//, '');
  if (branch === worktree.branch) return undefined;
  const at = branch === '' ? 'a detached HEAD' : `branch ${branch}`;
  return `This worktree is on ${at}, but the work must be on ${worktree.branch}. Run "git switch ${worktree.branch}" and merge any commits that you made elsewhere.`;
}

/** Not `=======`, which also underlines headings. */
const MARKER = /^(?:<{7}|\|{7}|>{7}) .*$/gm;

/** Documentation and tests may contain such lines. */
async function markersIn(worktree: Worktree, commit: string, path: string): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['cat-file', 'blob', `${commit}:${path}`], { exitCodes: [128] });
  return stdout.match(MARKER) ?? [];
}

/** Of the files that differ from both sides of a merge, those with a conflict marker that neither side has. */
export async function leftMarkers(
  worktree: Worktree,
  staged: readonly StagedChange[],
  other: string,
): Promise<string | undefined> {
  const theirs = new Set((await changesSince(worktree, other)).map(({ path }) => path));
  const marked: string[] = [];
  for (const { path } of staged) {
    if (!theirs.has(path)) continue;
    const text = await readFile(join(worktree.path, path), 'utf8').catch(ifMissing);
    const markers = text?.match(MARKER) ?? [];
    if (markers.length === 0) continue;
    const known = new Set([...(await markersIn(worktree, 'HEAD', path)), ...(await markersIn(worktree, other, path))]);
    if (markers.some((marker) => !known.has(marker))) marked.push(path);
  }
  if (marked.length === 0) return undefined;
  return `Conflict markers remain in ${marked.join(', ')}. Resolve each conflict and remove the lines that start with <<<<<<<, |||||||, ======= and >>>>>>>.`;
}
