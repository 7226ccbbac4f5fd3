/** Finds work of an agent that is not in its worktree: in the stash, or on a branch that it has left. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { writeFile } from '#base/shell/files.ts';
import { commitOf, gitFolder, gitIn, isAncestor } from '../../git/place.ts';
import { changesBetween, emptyTree, versionsInWorktree } from '../../git/versions.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import type { Refusal } from '../record/refusal.ts';
import { hasOnlyCommits, type Reflog } from './reflog.ts';

interface Leftover {
  readonly commit: string;
  /** The commit on which the work was done. */
  readonly parent: string;
  readonly advice: string;
}

/**
 * A refusal that tells the agent about work that it has left in the stash or on another branch; undefined if there is
 * none. Each commit is reported once, because it may be an abandoned attempt.
 */
export async function leftBehind(worktree: TaskWorktree, reflog: Reflog): Promise<Refusal | undefined> {
  const found = [
    ...(await stashes(worktree, reflog)),
    ...(hasOnlyCommits(reflog) ? [] : await branches(worktree, reflog)),
  ];
  if (found.length === 0) return undefined;
  const file = join(worktree.record, 'left-behind');
  const reported = (await readFile(file, 'utf8').catch(ifMissing)) ?? '';
  const missing: Leftover[] = [];
  for (const one of found) if (!reported.includes(one.commit) && (await isMissing(worktree, one))) missing.push(one);
  if (missing.length === 0) return undefined;
  const onTold = () => writeFile(file, reported + missing.map(({ commit }) => `${commit}\n`).join(''), { mode: 0o600 });
  const refused = [
    `Some of your work is only in the stash or on another branch (commit ${missing.map(({ commit }) => commit.slice(0, 12)).join(', ')}).`,
    ...new Set(missing.map(({ advice }) => advice)),
    'Only what is in the worktree is merged. If you discarded that work on purpose, finish again without it.',
  ].join('\n');
  return { refused, onTold };
}

/** Whether the worktree lacks work of the commit: a path that the commit changes is still as in its parent. */
async function isMissing(worktree: TaskWorktree, { commit, parent }: Leftover): Promise<boolean> {
  const changes = await changesBetween(worktree, parent, commit);
  const current = await versionsInWorktree(worktree, [...changes.keys()]);
  return [...changes].some(([path, { from }]) => current.get(path) === from);
}

/**
 * The stash entries that were made in this worktree. All worktrees share the stash, but an entry names the branch on
 * which it was made.
 */
async function stashes(worktree: TaskWorktree, { checkpoint, created }: Reflog): Promise<readonly Leftover[]> {
  const shared = gitFolder(worktree.place.repository);
  if (!['logs/refs/stash', 'reftable'].some((name) => existsSync(join(shared, name)))) return [];
  const args = ['log', '--walk-reflogs', '--no-show-signature', '--format=%H %P%x00%gs', 'refs/stash', '--'];
  const { stdout } = await gitIn(worktree, args, { exitCodes: [128] });
  const found: Leftover[] = [];
  for (const [, ids = '', branch] of stdout.matchAll(/^(.+)\0(?:WIP on|On) (.+?):/gm)) {
    const [commit = '', parent = '', , untracked] = ids.split(' ');
    // Git 2.25 names only the last component of the branch.
    const isShortName = branch === posix.basename(worktree.branch) && parent === checkpoint;
    if (branch !== worktree.branch && !isShortName && !created.includes(parent)) continue;
    const advice = `You left changes in the stash. Restore them with "git stash apply ${commit.slice(0, 12)}".`;
    found.push({ commit, parent, advice });
    if (untracked !== undefined) found.push({ commit: untracked, parent: await emptyTree(worktree), advice });
  }
  return found;
}

async function branches(worktree: TaskWorktree, { checkpoint, created, moves }: Reflog): Promise<readonly Leftover[]> {
  const head = (await gitIn(worktree, ['rev-parse', '--verify', '--quiet', 'HEAD'], { exitCodes: [1] })).stdout.trim();
  const left = moves.filter(({ from, message, to }) => from !== to && message.startsWith('checkout: '));
  const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
  const found: Leftover[] = [];
  for (const commit of new Set([...left.map(({ from }) => from), tip ?? ''])) {
    if (!created.includes(commit) || checkpoint === undefined || (await isAncestor(worktree.place, commit, head)))
      continue;
    // The work builds on the first ancestor that was not created in this worktree.
    const history = (await gitIn(worktree, ['rev-list', '--first-parent', `-${created.length + 1}`, commit, '--']))
      .stdout;
    const parent = history.split('\n').find((id) => id !== '' && !created.includes(id));
    const advice = `You switched away from your commit ${commit.slice(0, 12)}. Bring it back with "git merge ${commit.slice(0, 12)}".`;
    if (parent !== undefined) found.push({ commit, parent, advice });
  }
  return found;
}
