/** Reads from the reflog of a worktree's HEAD what the agent has done with git. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { readRecord } from '../record/record.ts';

const ACTION = 'raft-manager checkpoint';

/** The environment of a git command after which HEAD is known to be right: its reflog entry is a checkpoint. */
export const CHECKPOINT = { GIT_REFLOG_ACTION: ACTION };

/** One entry of the reflog. */
export interface Move {
  readonly from: string;
  readonly to: string;
  readonly message: string;
}

export interface Reflog {
  /** The commit of the latest checkpoint, or else where the worktree began. Undefined if that is unknown. */
  readonly checkpoint: string | undefined;
  /** The entries after the checkpoint, oldest first. */
  readonly moves: readonly Move[];
  /** The commits that were created in this worktree, oldest first. */
  readonly created: readonly string[];
  /** False if the reflog is turned off, or has lost its start. */
  readonly isComplete: boolean;
}

/** Reads the reflog of the worktree's HEAD. Starts no process unless the repository uses reftable. */
export async function readReflog(worktree: Worktree): Promise<Reflog> {
  const entries = await readEntries(worktree);
  const moves = entries.map((entry, at) => ({ ...entry, from: entries[at - 1]?.to ?? entry.to }));
  const created = [...new Set(moves.filter(isCreation).map(({ to }) => to))];
  const last = moves.findLastIndex(({ message }) => message.startsWith(`${ACTION}:`));
  if (last >= 0) return { checkpoint: moves[last]?.to, moves: moves.slice(last + 1), created, isComplete: true };
  const { message: state, starts } = (await readRecord(worktree.record)) ?? {};
  const [first] = moves;
  if (first !== undefined && (starts === undefined || starts.includes(first.to))) {
    return { checkpoint: first.to, moves: moves.slice(1), created, isComplete: true };
  }
  return { checkpoint: state?.commit ?? starts?.[0], moves, created, isComplete: false };
}

async function readEntries(worktree: Worktree): Promise<readonly Omit<Move, 'from'>[]> {
  if (await usesReftable(worktree)) {
    const args = ['log', '--walk-reflogs', '--no-show-signature', '--format=%H %gs', 'HEAD', '--'];
    const { stdout } = await gitIn(worktree, args, { exitCodes: [128] });
    return [...stdout.matchAll(/^(\w+) (.*)$/gm)].map(([, to = '', message = '']) => ({ to, message })).reverse();
  }
  const text = (await readFile(gitFile(worktree, 'logs/HEAD'), 'utf8').catch(ifMissing)) ?? '';
  return text.split('\n').flatMap((line) => {
    const [, to, message = ''] = /^[\da-f]{40,64} ([\da-f]{40,64}) [^\t]*\t?(.*)$/s.exec(line) ?? [];
    return to === undefined || /^0+$/.test(to) ? [] : [{ to, message }];
  });
}

/** Whether a reflog entry is that of `git commit`. */
export function isCommit({ message }: Pick<Move, 'message'>): boolean {
  return message.startsWith('commit');
}

/**
 * Whether a reflog entry created its commit. An unknown command counts as creating, so that its commit is never taken
 * for someone else's.
 */
function isCreation({ from, message, to }: Move): boolean {
  if (from === to) return false;
  if (isCommit({ message })) return true;
  return (
    !isReset({ message }) &&
    !/^checkout|^[^:]*\((?:start|finish|abort|reset)\)|^rebase(?: finished|: (?:checkout|updating))|: fast-forward(?: \(.*\))?$/i.test(
      message,
    )
  );
}

/** Whether HEAD may have moved without the files. */
export function isReset({ message }: Pick<Move, 'message'>): boolean {
  return /^(?:reset|branch)|^$/i.test(message);
}

/** True if the agent has at most added commits since the checkpoint. */
export function hasOnlyCommits({ isComplete, moves }: Reflog): boolean {
  const isPlain = ({ from, message, to }: Move): boolean => from === to || message.startsWith('commit: ');
  return isComplete && moves.every(isPlain);
}

/** Makes HEAD the checkpoint. From then on git keeps the reflog, also if `core.logAllRefUpdates` is off. */
export async function setCheckpoint(worktree: Worktree): Promise<void> {
  await gitIn(worktree, ['update-ref', '--create-reflog', '-m', `${ACTION}: up to date`, 'HEAD', 'HEAD']);
}

/** Runs `move`, and sets a checkpoint if it has moved HEAD, so that this is not taken for the agent's doing. */
export async function withOwnMoves(worktree: Worktree, move: () => Promise<void>): Promise<void> {
  const before = (await readEntries(worktree)).at(-1)?.to;
  await move();
  if ((await readEntries(worktree)).at(-1)?.to !== before) await setCheckpoint(worktree);
}

/** The branch that is checked out; undefined for a detached HEAD. */
export async function currentBranch(worktree: Worktree): Promise<string | undefined> {
  const text = (await usesReftable(worktree))
    ? (await gitIn(worktree, ['symbolic-ref', '--quiet', 'HEAD'], { exitCodes: [1] })).stdout
    : await readFile(gitFile(worktree, 'HEAD'), 'utf8');
  return /^(?:ref: )?refs\/heads\/(.+)/.exec(text)?.[1];
}

/** Checks out the task's branch at `commit`. The index, the files and all other branches stay as they are. */
export async function attach(worktree: TaskWorktree, commit: string): Promise<void> {
  const ref = `refs/heads/${worktree.branch}`;
  const reason = ['-m', `reset: moving to ${worktree.branch}`];
  await gitIn(worktree, ['update-ref', '--no-deref', ...reason, ref, commit]);
  if ((await currentBranch(worktree)) !== worktree.branch)
    await gitIn(worktree, ['symbolic-ref', ...reason, 'HEAD', ref]);
}

/**
 * Whether the repository stores its refs as reftable. See the section on backward compatibility in git's reftable
 * specification.
 */
async function usesReftable(worktree: Worktree): Promise<boolean> {
  return (await readFile(gitFile(worktree, 'HEAD'), 'utf8')).startsWith('ref: refs/heads/.invalid');
}

/** A file in the git directory of this worktree. */
export function gitFile({ path }: Pick<Worktree, 'path'>, name: string): string {
  return join(gitFolderOf(path) ?? path, name);
}

/** The commits that a merge in progress brings. */
export async function mergeHeads(worktree: Worktree): Promise<readonly string[]> {
  return (await readFile(gitFile(worktree, 'MERGE_HEAD'), 'utf8').catch(ifMissing))?.match(/^[\da-f]{40,64}/gm) ?? [];
}
