/** Tells the commits of others that an agent has moved to, or merged, from its own. */

import { gitFolderOf, runGit } from '#base/shell/git.ts';
import { gitAt, gitIn, isAncestor, resultTip } from '../../git/place.ts';
import { branchPrefix } from '../../git/refs.ts';
import { emptyTree } from '../../git/versions.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { readRecord } from '../record/record.ts';
import { type LogEntry, readLog } from '../record/task-commits.ts';
import { taskOf } from '../record/task-start.ts';
import { baselineOf } from './baseline.ts';
import { currentBranch, isReset, type Reflog } from './reflog.ts';

export interface Position {
  readonly reflog: Reflog;
  readonly checkpoint: string;
  readonly head: string;
  /** The commits of a merge in progress. */
  readonly merging: readonly string[];
  /** The commit of a merge that raft-manager began. */
  readonly incoming: string | undefined;
}

export interface Lineage {
  /** The tree or commit with the work of others that the task had at the checkpoint. */
  readonly baseline: string;
  /** Commits or trees from which files may have come, and whose differences from `baseline` are not the task's work. */
  readonly visited: readonly { readonly state: string; readonly fork: string }[];
  /** The commits that the task's commit must contain besides the checkpoint's: later results, and branches that it merges. */
  readonly merged: readonly string[];
  /** Copies of the commits of other tasks or of the user. */
  readonly picked: readonly LogEntry[];
  /** The latest commit that has only the task's work on top of `baseline`. */
  readonly lastSound: string;
  /** Whether the task can continue from HEAD. */
  readonly isSound: boolean;
  /** The agent's commits in HEAD since the checkpoint that are no merges or copies, oldest first. */
  readonly own: readonly string[];
}

/** The commits that were made for the task, by id. */
type OwnCommits = ReadonlyMap<string, LogEntry>;

interface History {
  readonly own: readonly LogEntry[];
  /** The commits of others on which the `own` commits build. */
  readonly bases: readonly string[];
  /** The base along first parents; undefined for an orphan branch. */
  readonly first: string | undefined;
}

function historyOf(commits: OwnCommits, commit: string): History {
  const seen = new Set([commit]);
  for (const id of seen) for (const parent of commits.get(id)?.parents ?? []) seen.add(parent);
  let first: string | undefined = commit;
  while (first !== undefined && commits.has(first)) first = commits.get(first)?.parents[0];
  const own = [...seen].flatMap((id) => commits.get(id) ?? []);
  return { own, bases: [...seen].filter((id) => !commits.has(id)), first };
}

interface Context extends Position {
  readonly worktree: TaskWorktree;
  readonly commits: OwnCommits;
  /** The result, the task's starts and its base. */
  readonly results: readonly string[];
  /** The history of the checkpoint. `now` is the history of HEAD. */
  readonly before: History;
  readonly now: History;
}

/**
 * Works out from the reflog and the history which commits are the task's own, and which commits of others the agent has
 * visited, merged or copied since the checkpoint.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function readLineage(worktree: TaskWorktree, position: Position): Promise<Lineage> {
  const { place, record } = worktree;
  const { checkpoint, head, reflog } = position;
  const { base, starts = [] } = (await readRecord(record)) ?? {};
  const results = [(await resultTip(place)) ?? checkpoint, ...starts, ...(base === undefined ? [] : [base])];
  const commits = await readOwnCommits(worktree, position, results);
  const [before, now] = [historyOf(commits, checkpoint), historyOf(commits, head)];
  const context = { ...position, worktree, commits, results, before, now };
  const baseline = await baselineOf(worktree, checkpoint);
  const { hasStray, merged, visited } = await sortBases(context);
  const isOfOther = ({ tasks }: LogEntry): boolean => tasks.some((task) => task !== `${place.run}/${taskOf(record)}`);
  const added = now.own.filter((entry) => !before.own.includes(entry) && entry.parents.length < 2).reverse();
  const picks = reflog.moves.filter(({ message }) => /^(?:cherry-pick|commit \(cherry-pick\)):/.test(message));
  const isPicked = ({ id, tasks }: LogEntry): boolean =>
    tasks.some((task) => task.startsWith(`${place.run}/`)) && picks.some(({ to }) => to === id);
  const replayed = await replayedCommits(context);
  const isCopy = (entry: LogEntry): boolean => (isOfOther(entry) ? isPicked(entry) : replayed.has(entry.id));
  const picked = added.filter(isCopy).reverse();
  const kept = await Promise.all(before.bases.map((id) => now.bases.includes(id) || isAncestor(place, id, head)));
  const bases = before.bases.toSorted().join();
  return {
    baseline,
    visited: visited.filter(({ state }) => state !== baseline),
    merged: await independent(worktree, merged),
    picked,
    lastSound: lastSoundOf(position, (id) => historyOf(commits, id).bases.toSorted().join() === bases),
    isSound: !kept.includes(false) && !hasStray && picked.length === 0,
    own: added.filter((entry) => !isOfOther(entry) && !isCopy(entry)).map(({ id }) => id),
  };
}

/**
 * Finds the copies of the user's commits in HEAD. A second rebase copies the commits that the first one has put under
 * the task's.
 */
async function replayedCommits(context: Context): Promise<ReadonlySet<string>> {
  const { commits, head, reflog, worktree } = context;
  const starts = reflog.moves.filter(({ message }) => /^(?:rebase|pull)[^:]*: checkout /.test(message));
  const copies = new Set<string>();
  for (const onto of new Set(starts.slice(0, -1).map(({ to }) => to))) {
    if (commits.has(onto) || (await roleOf(context, onto)) !== 'upstream') continue;
    const { stdout } = await gitIn(worktree, ['rev-list', '--cherry', `${onto}...${head}`, '--']);
    for (const [, id = ''] of stdout.matchAll(/^=(\w+)$/gm)) copies.add(id);
  }
  return copies;
}

/** Sorts the commits of others at which the worktree has been. `hasStray`: HEAD has one that the task must not bring. */
async function sortBases(
  context: Context,
): Promise<Pick<Lineage, 'merged' | 'visited'> & { readonly hasStray: boolean }> {
  const { before, checkpoint, commits, incoming, merging, now, reflog, worktree } = context;
  const moves = reflog.moves.filter(({ from, to }) => from !== to);
  const resets = new Set(moves.filter(isReset).flatMap(({ from, to }) => [from, to]));
  const histories = [now, ...[...resets].map((id) => historyOf(commits, id))];
  // A commit changes no file, also if it replaces the start. The switch to an orphan branch has no entry.
  const hasMoved = !reflog.isComplete || moves.some(({ message }) => !/^commit(?! \(initial\))/.test(message));
  const forwarded = moves.filter(({ message }) => /^(?:merge|pull).*: Fast-forward/.test(message)).map(({ to }) => to);
  const incomingBases = merging.flatMap((id) => historyOf(commits, id).bases);
  const brought = new Set([...incomingBases, ...now.bases.filter((id) => id !== now.first || forwarded.includes(id))]);
  const ids = [...new Set([...histories.flatMap(({ bases }) => bases), ...brought])];
  const unknown = ids.filter((id) => id !== incoming && !before.bases.includes(id));
  const found = await Promise.all(unknown.map(async (id) => ({ id, role: await roleOf(context, id) })));
  const isMerged = ({ id, role }: (typeof found)[number]): boolean =>
    role === 'result' ? brought.has(id) || id === now.first : role === 'other' && brought.has(id);
  const merged = [...(incoming === undefined ? [] : [incoming]), ...found.filter(isMerged).map(({ id }) => id)];
  const strays = found.filter((one) => !isMerged(one));
  const mayHaveSuppliedFiles = ({ id, role }: (typeof found)[number]): boolean => {
    const isNewToCheckpoint = role !== 'earlier';
    // A merge supplies only what is new. Without one, files come from a commit only if HEAD has moved.
    return brought.has(id) ? isNewToCheckpoint : hasMoved;
  };
  const inherited = strays.filter(mayHaveSuppliedFiles);
  const visited = await Promise.all(
    inherited.map(async ({ id }) => ({ state: id, fork: await forkOf(worktree, id, checkpoint) })),
  );
  return {
    merged,
    visited: [...visited, ...(hasMoved ? await partialStates(context, { histories, merged }) : [])],
    hasStray: strays.some(({ id, role }) => role !== 'earlier' && now.bases.includes(id)),
  };
}

/**
 * Finds `Lineage.lastSound`. The search ends when HEAD first leaves the baseline, because a commit after a soft reset
 * to the start may already have the files of another state.
 */
function lastSoundOf({ checkpoint, reflog }: Position, isOnBaseline: (commit: string) => boolean): string {
  const end = reflog.moves.findIndex(({ to }) => !isOnBaseline(to));
  const sound = reflog.moves.slice(0, end < 0 ? undefined : end);
  return sound.findLast(({ to }) => reflog.created.includes(to))?.to ?? checkpoint;
}

/**
 * Reads the commits that were made for the task: those that the reflog shows as created here, and those that no other
 * branch or tag has.
 */
async function readOwnCommits(
  worktree: TaskWorktree,
  position: Position,
  results: readonly string[],
): Promise<OwnCommits> {
  const { branch, place } = worktree;
  const { checkpoint, head, merging, reflog } = position;
  const tips = new Set([checkpoint, head, ...merging, ...reflog.moves.flatMap(({ from, to }) => [from, to])]);
  const input = [...tips, ...results.map((id) => `^${id}`), ''].join('\n');
  const selection = ['--ignore-missing', '--stdin'];
  // Without a reflog, the commits on a branch that the agent has created must not pass for another's.
  const own = [branch, ...(reflog.isComplete ? [] : [(await currentBranch(worktree)) ?? branch])];
  const others = [
    ...own.map((name) => `--exclude=${name}`),
    '--branches',
    '--tags',
    `--exclude=*/${branch}`,
    '--remotes',
  ];
  const unshared = await gitAt(place, ['rev-list', ...selection, '--not', 'HEAD', ...others, '--'], { input });
  const ids = new Set([...unshared.stdout.split('\n'), ...reflog.created]);
  return new Map(
    (await readLog(place, selection, input)).flatMap((entry) => (ids.has(entry.id) ? [[entry.id, entry]] : [])),
  );
}

/**
 * Classifies a commit that was not made for the task.
 * - `earlier`: the checkpoint has it.
 * - `result`: a later result has it.
 * - `upstream`: it is on the branch of the user or of another task, and this task must not bring it in.
 * - `other`: none of these.
 */
async function roleOf(
  { checkpoint, results, worktree }: Context,
  commit: string,
): Promise<'earlier' | 'result' | 'upstream' | 'other'> {
  const { branch, place } = worktree;
  const isIn = async (tips: readonly string[]): Promise<boolean> =>
    (await gitAt(place, ['rev-list', '--ignore-missing', '-1', commit, '--not', ...tips, '--'])).stdout === '';
  if (await isIn([checkpoint])) return 'earlier';
  if (await isIn(results)) return 'result';
  // The user's checkout may be a linked worktree.
  const asked = { cwd: place.repository, exitCodes: [1, 128] };
  const [head, upstream] = await Promise.all(
    ['HEAD', '@{upstream}'].map((name) =>
      runGit(
        [`--git-dir=${gitFolderOf(place.repository) ?? place.repository}`, 'rev-parse', '--verify', '--quiet', name],
        asked,
      ),
    ),
  );
  const user = `${head?.stdout} ${upstream?.stdout}`.match(/[\da-f]{40,64}/g) ?? [];
  const run = [`--exclude=refs/heads/${branch}`, `--glob=${branchPrefix(place.run)}*`];
  return (await isIn([...user, ...run])) ? 'upstream' : 'other';
}

/** States that have only a part of the baseline: an orphan branch, one of two merged commits, a restacked result. */
async function partialStates(
  { before, checkpoint, worktree }: Context,
  { histories, merged }: { readonly histories: readonly History[]; readonly merged: readonly string[] },
): Promise<Lineage['visited']> {
  const states = new Set<string>();
  for (const { bases, first } of histories) {
    if (before.bases.every((id) => bases.includes(id))) continue;
    if (first === undefined) states.add(await emptyTree(worktree));
    else if ([...before.bases, ...merged].includes(first)) states.add(await forkOf(worktree, first, checkpoint));
  }
  return [...states].map((state) => ({ state, fork: state }));
}

/** The merge base; the empty tree for unrelated histories. */
export async function forkOf(worktree: TaskWorktree, one: string, other: string): Promise<string> {
  return (await gitIn(worktree, ['merge-base', one, other], { exitCodes: [1] })).stdout.trim() || emptyTree(worktree);
}

async function independent(worktree: TaskWorktree, commits: readonly string[]): Promise<readonly string[]> {
  if (commits.length < 2) return commits;
  return (await gitIn(worktree, ['merge-base', '--independent', ...commits])).stdout.trim().split('\n');
}
