import { invariant } from '#base/errors/errors.ts';
import { type Commit, hasSignature, listCommits, writeCommit } from '../../git/commits.ts';
import { gitIn } from '../../git/place.ts';
import { type CommitSettings, commitSettings } from '../../git/signing.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { changeRecord, readRecord } from '../record/record.ts';
import { setCheckpoint } from './reflog.ts';

/** The commits that `revisions` select along first parents, oldest first. */
export function readCommits(worktree: TaskWorktree, revisions: readonly string[]): Promise<readonly Commit[]> {
  return readAllCommits(worktree, ['--first-parent', ...revisions]);
}

/** The commits that `revisions` select, each after its parents. */
export function readAllCommits(worktree: TaskWorktree, revisions: readonly string[]): Promise<readonly Commit[]> {
  return listCommits(worktree, ['--topo-order', '--reverse', ...revisions]);
}

/**
 * The commits of `range` that no other branch or tag contains, oldest first. Only these may be rewritten: an agent can
 * reset its branch to the user's commits.
 */
export function ownCommits(worktree: TaskWorktree, range: readonly string[]): Promise<readonly Commit[]> {
  const { branch } = worktree;
  const others = [`--exclude=${branch}`, '--branches', '--tags', `--exclude=*/${branch}`, '--remotes'];
  return readCommits(worktree, [...range, '--not', ...others]);
}

/**
 * Adds the trailers of the task's own `commits` to those in its record, and returns all. They outlast the commits, which may
 * be undone before the task has one with its final message.
 */
export async function noteTrailers(worktree: TaskWorktree, commits: readonly Commit[]): Promise<readonly string[]> {
  const state = (await readRecord(worktree.record))?.message;
  const known = state?.trailers ?? [];
  const trailers = [...new Set([...known, ...commits.flatMap((commit) => commit.trailers)])];
  if (trailers.length > known.length) await changeRecord(worktree.record, { message: { ...state, trailers } });
  return trailers;
}

interface RewriteOptions {
  readonly settings: CommitSettings;
  /** The message that a commit must have. */
  messageOf(commit: Commit): string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Corrects the messages and missing signatures of `commits`, which end at the tip of the task's branch. Trees and
 * authors stay the same, and no hooks run. Returns the new tip; undefined if `commits` is empty.
 */
export async function rewriteCommits(
  worktree: TaskWorktree,
  commits: readonly Commit[],
  { messageOf, settings, signal }: RewriteOptions,
): Promise<string | undefined> {
  let tip = commits[0]?.parents[0];
  for (const commit of commits) {
    const [parent, ...merged] = commit.parents;
    const message = messageOf(commit);
    const isUnchanged = parent === tip && message === commit.message;
    if (isUnchanged && (!settings.isSigned || (await hasSignature(worktree, commit.id, signal)))) {
      tip = commit.id;
      continue;
    }
    const parents = [...(tip === undefined ? [] : [tip]), ...merged];
    tip = await writeCommit(worktree, { ...commit, message, parents }, { settings, signal });
  }
  const before = commits.at(-1)?.id;
  if (tip !== undefined && before !== undefined && tip !== before) {
    await gitIn(worktree, ['update-ref', `refs/heads/${worktree.branch}`, tip, before], { signal });
  }
  return tip;
}

/**
 * Replaces the commits `from` and their descendants with one commit that has the files, message and author of the tip. It
 * descends from all that they have merged. `commits` are in the order of `readAllCommits` and end at the tip of the task's
 * branch. No hooks run. Returns the new tip.
 */
export async function squashCommits(
  worktree: TaskWorktree,
  commits: readonly Commit[],
  { from, signal }: { readonly from: readonly Commit[]; readonly signal: AbortSignal | undefined },
): Promise<string> {
  const tip = commits.at(-1);
  invariant(tip !== undefined, 'there are commits to squash');
  const dropped = new Set(from.map(({ id }) => id));
  for (const { id, parents } of commits) if (parents.some((parent) => dropped.has(parent))) dropped.add(id);
  const parentsOf = new Map(commits.map(({ id, parents }) => [id, parents]));
  let first: string | undefined = tip.id;
  while (first !== undefined && dropped.has(first)) first = parentsOf.get(first)?.[0];
  const merged = [...dropped].flatMap((id) => parentsOf.get(id) ?? []).filter((id) => !dropped.has(id));
  const candidates = [...new Set([first ?? [], merged].flat())];
  const [settings, { stdout: independent }] = await Promise.all([
    commitSettings(worktree),
    gitIn(worktree, ['merge-base', '--independent', ...candidates], { signal }),
  ]);
  const kept = candidates.filter((id) => independent.includes(id));
  const squashed = await writeCommit(worktree, { ...tip, parents: kept }, { settings, signal });
  await gitIn(worktree, ['update-ref', `refs/heads/${worktree.branch}`, squashed, tip.id], { signal });
  await setCheckpoint(worktree);
  const { message } = (await readRecord(worktree.record)) ?? {};
  if (message?.commit === tip.id) await changeRecord(worktree.record, { message: { ...message, commit: squashed } });
  return squashed;
}
