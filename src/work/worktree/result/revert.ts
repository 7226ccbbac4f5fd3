/** Finds the commits that added work to a result, and reverts them in a worktree. */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { gitError } from '#base/shell/git-errors.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { withoutMergeDrivers } from '../../git/merge-drivers.ts';
import { type AbortOptions, gitIn, isAncestor, type RunPlace, type Worktree } from '../../git/place.ts';
import { FALLBACK_IDENTITY } from '../../git/signing.ts';
import { TreeMerger } from '../../git/tree-merger.ts';
import { asSubject } from '../commit/commit-message.ts';
import { joinNeighbours } from '../conflicts/neighbours.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import type { LoggedCommit, MergedCommit } from '../record/task-commits.ts';
import { findAddition, findCopy, readMessages } from '../record/task-commits.ts';
import { fetchCommits } from './result-branch.ts';

/** The longest subject that a revert quotes, which leaves room for the quotes and the prefix in its own subject. */
const MAX_QUOTED_CHARS = 180;

/** A commit of a merged task, as the log has it. */
export interface CommitToRevert extends Omit<MergedCommit, 'history'> {
  readonly worktree: WorktreeSpec;
}

/**
 * Finds the commits that have added `merged`, which is oldest first, to the result. Returns them newest first, with the
 * `subject` for their revert.
 *
 * @throws SwarmError WRONG_STATE if the repository no longer has a commit, or if one also brought commits of the user.
 */
export async function findCommitsToRevert(
  place: RunPlace,
  merged: readonly CommitToRevert[],
): Promise<{ readonly commits: readonly string[]; readonly subject: string }> {
  const found: LoggedCommit[] = [];
  for (const one of merged) found.unshift(await findRevertible(place, one));
  return { commits: found.map(({ id }) => id), subject: await revertSubject(place, found) };
}

async function findRevertible(place: RunPlace, { worktree, ...merged }: CommitToRevert): Promise<LoggedCommit> {
  const { commit, taskId } = merged;
  const { base, history, remote } = worktree;
  await fetchCommits(place, [commit], { remote }).catch(ifSwarmError);
  const found = await findAddition(place, { ...merged, history });
  if (found === undefined) {
    const message = `cannot revert ${taskId}: ${place.repository} no longer has the commit that merged it; add a task that undoes its changes`;
    throw new SwarmError('WRONG_STATE', message);
  }
  const [first = found.id, second] = found.parents;
  if (second !== undefined && (await isAncestor(place, base, found.id)) && !(await isAncestor(place, base, first))) {
    const message = `cannot revert ${taskId}: its commit ${found.id.slice(0, 12)} also merged your commit ${base.slice(0, 12)}; add a task that undoes its changes`;
    throw new SwarmError('WRONG_STATE', message);
  }
  return found;
}

type RevertOptions = AbortOptions & { readonly remote?: string | undefined };

interface RevertOutcome {
  /** The commit message of the revert. */
  readonly message: string;
  /** Files with conflicts, which are left in the worktree and the index. */
  readonly conflicts: readonly string[];
  /** The earlier commits that are not reverted yet, because a later one has conflicts. */
  readonly remaining: readonly string[];
}

/** Consecutive commits, newest first. They are reverted in one step, so that the agent gets all their conflicts at once. */
type Sequence = readonly [LoggedCommit, ...LoggedCommit[]];

/**
 * Applies the inverse of `commits`, which are newest first, to the files and the index of a clean worktree, without
 * committing. If the history was rewritten, it reverts the copies that the worktree has. Merge drivers are off, so that none
 * hides a conflict. What `joinNeighbours` resolves, such as tests that items have added one after another, is none.
 *
 * @throws SwarmError BAD_INPUT if a commit is missing or git cannot apply it.
 */
export async function revertCommits(
  worktree: TaskWorktree,
  commits: readonly string[],
  options: RevertOptions,
): Promise<RevertOutcome> {
  const sequences = await readSequences(worktree, commits, options);
  const message = await revertMessage(worktree.place, sequences.flat());
  const tree = await undoSequences(worktree, sequences, { ...options, start: 'HEAD' });
  if (tree !== undefined) {
    await gitIn(worktree, ['update-index', '-q', '--refresh'], { exitCodes: [1] });
    await gitIn(worktree, ['read-tree', '-m', '-u', 'HEAD', tree], { signal: options.signal });
    return { message, conflicts: [], remaining: [] };
  }
  for (const [at, sequence] of sequences.entries()) {
    const conflicts = await revertSequence(worktree, sequence, options.signal);
    if (conflicts.length > 0)
      return { message, conflicts, remaining: sequences.slice(at + 1).flatMap((rest) => rest.map(({ id }) => id)) };
  }
  return { message, conflicts: [], remaining: [] };
}

/** Returns the files with conflicts. */
async function revertSequence(
  worktree: TaskWorktree,
  sequence: Sequence,
  signal: AbortSignal | undefined,
): Promise<readonly string[]> {
  const [{ id, parents }] = sequence;
  const squash = ['commit-tree', '--no-gpg-sign', '-m', 'Squash', '-p', parentOf(sequence) ?? id, `${id}^{tree}`];
  const change =
    sequence.length === 1 ? id : (await gitIn(worktree, squash, { environment: FALLBACK_IDENTITY })).stdout.trim();
  const mainline = parents.length > 1 ? ['--mainline', '1'] : [];
  const { exitCode, output } = await gitIn(worktree, ['revert', '--no-commit', ...mainline, change], {
    settings: ['merge.conflictStyle=diff3', 'rerere.enabled=false', ...(await withoutMergeDrivers(worktree))],
    exitCodes: [1, 128],
    signal,
  });
  const conflicts = await unmergedFiles(worktree, signal);
  // With conflicts REVERT_HEAD stays, so that `commitTask` rejects remaining markers.
  if (conflicts.length === 0) await gitIn(worktree, ['revert', '--quit'], { signal });
  if (exitCode !== 0 && conflicts.length === 0) {
    throw gitError(`git revert failed in ${worktree.path}`, { exitCode, output });
  }
  return conflicts;
}

/**
 * The tree and the commit message that `revertCommits` would produce on `start`; undefined if the revert conflicts there.
 * The worktree is not changed.
 *
 * @throws SwarmError BAD_INPUT if a commit is missing.
 */
export async function previewRevert(
  worktree: TaskWorktree,
  commits: readonly string[],
  options: RevertOptions & { readonly start: string },
): Promise<{ readonly tree: string; readonly message: string } | undefined> {
  const sequences = await readSequences(worktree, commits, options);
  const tree = await undoSequences(worktree, sequences, options);
  return tree === undefined ? undefined : { tree, message: await revertMessage(worktree.place, sequences.flat()) };
}

/** The tree of the revision `start` without the changes of `sequences`; undefined if one conflicts. */
async function undoSequences(
  worktree: TaskWorktree,
  sequences: readonly Sequence[],
  { signal, start }: AbortOptions & { readonly start: string },
): Promise<string | undefined> {
  const changes = sequences.map((sequence) => ({ id: sequence[0].id, parent: parentOf(sequence) }));
  return (await undoInTurn(worktree, changes, { signal, start }))?.at(-1);
}

/**
 * The trees that the revision `start` has after each of `changes` is undone, which lead from `parent` to `id`. Undefined if one
 * conflicts. Only creates objects.
 */
export async function undoInTurn(
  checkout: Worktree,
  changes: readonly { readonly id: string; readonly parent: string | undefined }[],
  { signal, start }: AbortOptions & { readonly start: string },
): Promise<readonly string[] | undefined> {
  const merger = new TreeMerger(checkout, signal, await withoutMergeDrivers(checkout));
  try {
    let [{ tree } = { tree: '' }] = await merger.list('--max-count=1', start);
    const trees: string[] = [];
    for (const { id, parent } of changes) {
      const [before] = parent === undefined ? [] : await merger.list('--max-count=1', parent);
      const merged = before && (await joinNeighbours(merger, await merger.apply({ id: tree, tree }, id, before)));
      if (merged === undefined || 'conflicts' in merged) return undefined;
      tree = merged.tree;
      trees.push(tree);
    }
    return trees;
  } finally {
    await merger.close();
  }
}

async function readSequences(
  worktree: TaskWorktree,
  commits: readonly string[],
  { remote, signal }: RevertOptions,
): Promise<readonly Sequence[]> {
  await fetchCommits(worktree.place, commits, { remote, signal });
  const sequences: [LoggedCommit, ...LoggedCommit[]][] = [];
  for (const commit of commits) {
    const [copy, last] = [
      await findCurrentCopy(worktree.place, commit, `refs/heads/${worktree.branch}`),
      sequences.at(-1),
    ];
    if (last?.at(-1)?.parents.join() === copy.id) last.push(copy);
    else sequences.push([copy]);
  }
  return sequences;
}

function parentOf(sequence: Sequence): string | undefined {
  return sequence.at(-1)?.parents[0];
}

/** The message for the revert of `reverted`, which are newest first. */
export async function revertMessage(place: RunPlace, reverted: readonly LoggedCommit[]): Promise<string> {
  const lines = reverted.map(({ id }) => `This reverts commit ${id}.`);
  return `${await revertSubject(place, reverted)}\n\n${lines.join('\n')}`;
}

async function unmergedFiles(worktree: TaskWorktree, signal: AbortSignal | undefined): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['diff', '--name-only', '--diff-filter=U', '-z'], { signal });
  return stdout.split('\0').filter((name) => name !== '');
}

/** The copy of `commit` that `tip` contains, or else `commit` itself. @throws SwarmError BAD_INPUT if it is missing. */
export async function findCurrentCopy(place: RunPlace, commit: string, tip: string): Promise<LoggedCommit> {
  const [original] = await readMessages(place, ['--max-count=1', commit]);
  if (original === undefined) throw new SwarmError('BAD_INPUT', `commit ${commit} is not in ${place.repository}`);
  return findCopy(place, original, tip);
}

/** Quotes the oldest of the `reverted` commits, or the commit of the task that it merges. */
async function revertSubject(place: RunPlace, reverted: readonly LoggedCommit[]): Promise<string> {
  const { id = '', message = '', parents = [] } = reverted.at(-1) ?? {};
  const [merged] =
    parents.length > 1 && message.startsWith('Merge task ') ? await readMessages(place, ['-1', `${id}^2`]) : [];
  const subject = asSubject((merged?.message ?? message).split('\n', 1).join(), MAX_QUOTED_CHARS);
  return `Revert "${subject}"${reverted.length > 1 ? ` and ${reverted.length - 1} more` : ''}`;
}

/** The subject that a `revertSubject` quotes. The log has it only as the title of the revert's task. */
export function revertedSubject(title: string): string {
  return title.replace(/^Revert "(.*)"( and \d+ more)?$/, '$1$2');
}
