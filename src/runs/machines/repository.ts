/** Checks that two clones can share branches through a remote. */

import { SwarmError } from '#base/errors/errors.ts';
import { gitAt, isInAny, type RunPlace, settingsAt } from '#work/git/place.ts';
import { checkPush, checkRemote, fetchObjects, hasObjects, listRemote } from '#work/git/remote-refs.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';

/** What an invitation says about the repository. */
export interface SharedRemote {
  /** The name of the git remote, which must be the same in all clones. */
  readonly remote: string;
  /** A commit that the remote has. */
  readonly commit: string;
}

async function cloneAt(cwd: string): Promise<RunPlace> {
  const { repository, root } = await checkRepository(cwd);
  return { repository, root, run: 'join' };
}

/**
 * Checks the remote `name`, and describes it for an invitation. The default is `origin`, or the only remote.
 *
 * @throws SwarmError BAD_INPUT unless the remote has a branch and accepts pushes.
 */
export async function describeRemote(cwd: string, name: string | undefined): Promise<SharedRemote> {
  const clone = await cloneAt(cwd);
  const remote = name ?? (await defaultRemote(clone));
  await checkRemote(clone, remote);
  const tips = await branchesOf(clone, remote);
  // Other branches are more often rewritten or deleted.
  const [ref, commit] = tips.find(([one]) => /^refs\/heads\/(main|master)$/.test(one)) ?? tips[0] ?? [];
  if (ref === undefined || commit === undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      `remote ${remote} has no branch that another machine could clone; push one first`,
    );
  }
  await checkPush(clone, 'HEAD', { remote });
  return { remote, commit };
}

/** @throws SwarmError BAD_INPUT unless the clone can push to `remote`, and finds `commit` in its branches. */
export async function checkSameRemote(
  cwd: string,
  { commit, remote }: Pick<SharedRemote, 'remote'> & Partial<SharedRemote>,
): Promise<void> {
  const clone = await cloneAt(cwd);
  await checkRemote(clone, remote);
  const tips = await branchesOf(clone, remote);
  if (
    commit !== undefined &&
    !tips.some(([, tip]) => tip === commit) &&
    !(await isInBranches(clone, tips, { commit, remote }))
  ) {
    const message = `remote ${remote} of this clone lacks commit ${commit.slice(0, 12)}, so it is not the remote of the first machine; compare "git remote get-url ${remote}" on both`;
    throw new SwarmError('BAD_INPUT', message);
  }
  await checkPush(clone, 'HEAD', { remote });
}

type Tips = readonly (readonly [ref: string, commit: string])[];

async function branchesOf(clone: RunPlace, remote: string): Promise<Tips> {
  return [...(await listRemote(clone, 'refs/heads/*', { remote }))].filter(
    ([ref]) => !ref.startsWith('refs/heads/raft/'),
  );
}

function fetchBranches(clone: RunPlace, tips: Tips, remote: string): Promise<void> {
  const refs = tips.map(([ref]) => ref);
  return fetchObjects(clone, refs, { remote });
}

async function isInBranches(clone: RunPlace, tips: Tips, { commit, remote }: SharedRemote): Promise<boolean> {
  await fetchBranches(clone, tips, remote);
  const commits = tips.map(([, tip]) => tip);
  return (await hasObjects(clone, [commit], {})) && isInAny(clone, commit, commits);
}

async function defaultRemote(clone: RunPlace): Promise<string> {
  const names = new Set((await settingsAt(clone)).flatMap(({ name }) => /^remote\.(.+)\.url$/.exec(name)?.[1] ?? []));
  const [first] = names;
  if (names.has('origin')) return 'origin';
  if (first !== undefined && names.size === 1) return first;
  const remedy =
    first === undefined
      ? 'add one with "git remote add origin URL"'
      : `choose one of ${[...names].join(', ')} with --remote`;
  throw new SwarmError('BAD_INPUT', `machines share their branches through a git remote; ${remedy}`);
}

/** Whether `commit`, which the remote has, has a file at `path`. */
export async function hasFileAt(cwd: string, { commit, remote }: SharedRemote, path: string): Promise<boolean> {
  const clone = await cloneAt(cwd);
  if (!(await hasObjects(clone, [commit], {}))) await fetchBranches(clone, await branchesOf(clone, remote), remote);
  return (await gitAt(clone, ['ls-tree', '--full-tree', '--name-only', commit, '--', path])).stdout !== '';
}
