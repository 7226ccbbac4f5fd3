/** Puts a worktree back on the task's branch and start, whatever the agent has done with git. */

import { existsSync } from 'node:fs';
import { rm, writeFile } from '#base/shell/files.ts';
import { isGitRefusal } from '#base/shell/git-errors.ts';
import { asData } from '#base/values/text.ts';
import { quotedPath } from '#prompts/blocks.ts';
import { commitOf, gitIn, isAncestor } from '../../git/place.ts';
import { commitSettings } from '../../git/signing.ts';
import { emptyTree, readRawDiff, unmergedPaths } from '../../git/versions.ts';
import { widenCheckout } from '../checkout/sparse-checkout.ts';
import {
  type ConflictRecord,
  pathsOf,
  readConflicts,
  recordMerge,
  recordUnmerged,
  writeConflicts,
} from '../conflicts/conflict-record.ts';
import { mergeEncryptedFiles } from '../conflicts/filtered-conflicts.ts';
import { deferLockConflicts } from '../conflicts/lock-files.ts';
import { checkResolutions, unresolved } from '../conflicts/resolution.ts';
import type { Confinement } from '../isolation/confinement.ts';
import { removeStaleLocks, type TaskWorktree } from '../open/worktree.ts';
import { changeRecord, readRecord } from '../record/record.ts';
import type { Refusal } from '../record/refusal.ts';
import type { LogEntry } from '../record/task-commits.ts';
import { listCommitsOf } from '../record/task-commits.ts';
import { combinedMessage } from './commit-message.ts';
import { mergeInto, planTransfer, type Transfer } from './inherited.ts';
import { leftBehind } from './left-behind.ts';
import { forkOf, type Lineage, type Position, readLineage } from './lineage.ts';
import { noteTrailers, readCommits } from './own-commits.ts';
import {
  attach,
  currentBranch,
  gitFile,
  hasOnlyCommits,
  isReset,
  mergeHeads,
  type Reflog,
  readReflog,
  setCheckpoint,
} from './reflog.ts';
import { stageWork } from './stage.ts';

export interface ReconcileOptions {
  /** The agent's final message, which may have `KEEP` lines. */
  readonly output: string;
  /** The task's variables, in which the tools for lock files are looked up. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** The sandbox of the tools for lock files. */
  readonly confinement: Confinement | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Receives what was corrected, if files or a branch of the user are concerned. Written for both agent and user. */
  readonly onCorrected?: ((text: string) => Promise<void>) | undefined;
}

const MAX_LISTED = 20;

/**
 * Corrects the git state that the agent has left. Afterwards the task's branch is checked out and builds on the task's
 * start, the files differ from that start only by the task's work, and all conflicts are resolved. No other branch
 * moves. Repeatable after a crash. It starts two processes if the agent has only edited and committed.
 *
 * @returns what the agent must do first. The first line is a summary.
 * @throws SwarmError DATA_DAMAGED; as `runGit` does.
 */
export async function reconcile(
  worktree: TaskWorktree,
  options: ReconcileOptions,
): Promise<Refusal | string | undefined> {
  if (isRebasing(worktree)) {
    return 'A rebase is in progress. Finish it with "git rebase --continue", or abort it with "git rebase --abort".';
  }
  // The agent has exited, and may have been killed during a commit.
  await removeStaleLocks(worktree.place, worktree.path, worktree.branch);
  await widenCheckout(worktree);
  const [record, reflog, merging] = [
    await recordUnmerged(worktree),
    await readReflog(worktree),
    await mergeHeads(worktree),
  ];
  const isIntact = record === undefined || (await isMergeIntact(worktree, record, reflog));
  const refused =
    (await leftBehind(worktree, reflog)) ?? (isIntact ? await checkResolutions(worktree, options.output) : undefined);
  if (refused !== undefined) return refused;
  const isPlain = isIntact && (await isOnCourse(worktree, reflog)) && merging.every((id) => id === record?.incoming);
  if (isPlain) return undefined;
  const head = await bornHead(worktree);
  const position = { reflog, head, merging, checkpoint: reflog.checkpoint ?? head, incoming: record?.incoming };
  try {
    const doubt = await new Rebuild(worktree, position, { ...options, isIntact }).run();
    return (await checkResolutions(worktree, options.output)) ?? doubt;
  } catch (error) {
    if (!isGitRefusal(error)) throw error;
    return `Your changes cannot be put on top of the task's start.\n${asData(error.message)}`;
  }
}

function isRebasing(worktree: TaskWorktree): boolean {
  return ['rebase-merge', 'rebase-apply'].some((name) => existsSync(gitFile(worktree, name)));
}

/** Whether the files differ from the task's start only by the task's work, even without `reconcile`. Changes nothing. */
export async function hasOnlyOwnWork(worktree: TaskWorktree, head: string): Promise<boolean> {
  const [reflog, merging] = [await readReflog(worktree), await mergeHeads(worktree)];
  const incoming = (await readConflicts(worktree))?.incoming;
  if (isRebasing(worktree) || merging.some((id) => id !== incoming)) return false;
  if (await isOnCourse(worktree, reflog)) return true;
  const checkpoint = reflog.checkpoint ?? head;
  const { isSound, visited } = await readLineage(worktree, { checkpoint, head, incoming, merging, reflog });
  return isSound && visited.length === 0;
}

/** True if the task's branch is checked out, and the agent has at most added commits to it. */
async function isOnCourse(worktree: TaskWorktree, reflog: Reflog): Promise<boolean> {
  if (!hasOnlyCommits(reflog) || (await currentBranch(worktree)) !== worktree.branch) return false;
  // The branch can be moved or deleted without an entry in this reflog.
  return (
    (await commitOf(worktree.place, `refs/heads/${worktree.branch}`)) === (reflog.moves.at(-1)?.to ?? reflog.checkpoint)
  );
}

/**
 * Whether the recorded merge is still in progress or was committed. False if the agent has aborted or reset it: what
 * git left in the files may then be gone.
 */
export async function isMergeIntact(
  worktree: TaskWorktree,
  { incoming }: ConflictRecord,
  { moves }: Reflog,
): Promise<boolean> {
  if (incoming === undefined) return true;
  if (moves.some((move) => !move.message.startsWith('commit') && (move.from !== move.to || isReset(move))))
    return false;
  if ((await mergeHeads(worktree)).includes(incoming)) return true;
  return isAncestor(worktree.place, incoming, `refs/heads/${worktree.branch}`);
}

/**
 * Returns the commit of HEAD. An orphan or deleted branch first gets a detached root commit, so that the reflog shows
 * that the files may be gone.
 */
async function bornHead(worktree: TaskWorktree): Promise<string> {
  const { exitCode, stdout } = await gitIn(worktree, ['rev-parse', '--verify', '--quiet', 'HEAD'], { exitCodes: [1] });
  if (exitCode === 0) return stdout.trim();
  const args = ['commit-tree', '--no-gpg-sign', await emptyTree(worktree)];
  const { identity } = await commitSettings(worktree);
  const root = (await gitIn(worktree, args, { environment: identity, input: '' })).stdout.trim();
  await gitIn(worktree, ['update-ref', '--no-deref', '-m', 'reset: moving to an orphan branch', 'HEAD', root]);
  return root;
}

class Rebuild {
  readonly #worktree: TaskWorktree;
  readonly #position: Position;
  readonly #options: ReconcileOptions & { readonly isIntact: boolean };
  readonly #doubtful = new Set<string>();
  readonly #corrections = new Set<string>();

  constructor(worktree: TaskWorktree, position: Position, options: ReconcileOptions & { readonly isIntact: boolean }) {
    this.#worktree = worktree;
    this.#position = position;
    this.#options = options;
  }

  /** Puts the agent's work back on the task's branch, and records any conflicts. Returns what the agent must check. */
  async run(): Promise<string | undefined> {
    const worktree = this.#worktree;
    const { checkpoint, head } = this.#position;
    const lineage = await readLineage(worktree, { ...this.#position, reflog: await readReflog(worktree) });
    const parent = lineage.isSound ? head : checkpoint;
    if (!lineage.isSound) await this.#keepMessages(lineage);
    await this.#noteBranch();
    await attach(worktree, parent);
    const error = await stageWork(worktree, this.#options.signal);
    if (error !== undefined) return `Git could not stage them: ${asData(error)}`;
    for (const pick of lineage.picked) await this.#unpick(pick);
    const merged = (await this.#restore(lineage)) ? await this.#merge(lineage) : [];
    await this.#setMergeHeads(merged, parent);
    await setCheckpoint(worktree);
    if (this.#corrections.size > 0) await this.#options.onCorrected?.([...this.#corrections].join(' '));
    if (this.#doubtful.size === 0) return undefined;
    const paths = [...this.#doubtful].slice(0, MAX_LISTED).map(quotedPath).join(', ');
    return `Changes of others were missing after your git commands, and are restored in ${paths}${this.#doubtful.size > MAX_LISTED ? ' and more' : ''}.\nIf the task requires deleting or reverting them, do so again. Otherwise change nothing. Do not run git reset, merge, rebase or checkout.`;
  }

  /** Undoes changes that came from commits on which the task does not build. Returns false if stopped by conflicts. */
  async #restore({ baseline, lastSound, visited }: Lineage): Promise<boolean> {
    for (const { fork, state } of visited) {
      const correction = `The worktree had files of ${state.slice(0, 12)}, on which the task does not build. The task's changes were moved back to its start, ${baseline.slice(0, 12)}. If the task needs changes of that commit, apply them as edits, for example with "git merge --squash".`;
      const transfer = { from: state, to: baseline, fork, lastSound, kind: 'restore' } as const;
      if (!(await this.#transfer(transfer, correction))) return false;
    }
    return true;
  }

  /**
   * Merges the `merged` commits again where their changes are missing. Returns the commits whose changes the worktree
   * now has, except for conflicts.
   */
  async #merge({ lastSound, merged }: Lineage): Promise<readonly string[]> {
    const { checkpoint, incoming, merging, reflog } = this.#position;
    const isShown = (commit: string): boolean =>
      merging.includes(commit) ||
      reflog.moves.some(({ message }) => /^commit \(merge\)|^[^:]*\(continue\)/.test(message)) ||
      (commit === incoming && reflog.moves.every(({ message }) => message.startsWith('commit')));
    const record = this.#options.isIntact ? undefined : await readConflicts(this.#worktree);
    const open = record === undefined ? [] : await unresolved(this.#worktree, record);
    const marked = new Set(open.flatMap(({ conflict, why }) => (why === 'markers' ? pathsOf(conflict) : [])));
    for (const [at, commit] of merged.entries()) {
      if (commit === incoming && this.#options.isIntact) continue;
      const fork = await forkOf(this.#worktree, commit, checkpoint);
      const kind = isShown(commit) ? 'resolved-merge' : 'merge';
      const correction = `The worktree lacked changes of ${commit.slice(0, 12)} after the agent's git commands, so that commit was merged again.`;
      if (!(await this.#transfer({ from: fork, to: commit, fork, lastSound, kind, marked }, correction)))
        return merged.slice(0, at + 1);
    }
    return merged;
  }

  /**
   * Merges the changes from `transfer.from` to `transfer.to` into the worktree, and records the message `correction` if
   * files change. Returns false if it stopped at conflicts.
   */
  async #transfer(transfer: Transfer, correction: string): Promise<boolean> {
    const worktree = this.#worktree;
    const plan = await planTransfer(worktree, transfer);
    if (plan === undefined) return true;
    if (await mergeInto(worktree, plan.sides)) {
      const changed = await readRawDiff(worktree, ['diff-index', '--cached', plan.sides.ours]);
      for (const path of plan.doubtful) if (changed.has(path)) this.#doubtful.add(path);
      if (changed.size > 0) this.#corrections.add(correction);
      return true;
    }
    this.#corrections.add(correction);
    await mergeEncryptedFiles(worktree, this.#options.signal);
    const incoming = transfer.kind === 'restore' ? undefined : transfer.to;
    if (incoming !== undefined) {
      await writeFile(gitFile(worktree, 'MERGE_HEAD'), `${incoming}\n`);
      await deferLockConflicts(worktree, [...(await unmergedPaths(worktree)).keys()], this.#options);
    }
    await recordMerge(worktree, plan.sides, incoming);
    return (await unmergedPaths(worktree)).size === 0;
  }

  /** Takes the changes of another task out again, unless the agent has edited the same lines or the start has them too. */
  async #unpick({ id, parents: [parent], part, tasks: [task = ''] }: LogEntry): Promise<void> {
    const worktree = this.#worktree;
    const known = await listCommitsOf(worktree.place, task, [this.#position.checkpoint]);
    if (parent === undefined || known.some((entry) => entry.part.number === part.number)) return;
    const ours = (await gitIn(worktree, ['write-tree'])).stdout.trim();
    if (await mergeInto(worktree, { base: id, ours, theirs: parent })) {
      this.#corrections.add(
        `The commit that was cherry-picked from task ${task} was taken out, because that task merges its own work. If this task needs it first, use "git cherry-pick --no-commit".`,
      );
    } else await gitIn(worktree, ['read-tree', '--reset', '-u', ours]);
  }

  /** Writes MERGE_HEAD, so that the next commit has as further parents the `merged` commits that `parent` lacks. */
  async #setMergeHeads(merged: readonly string[], parent: string): Promise<void> {
    const worktree = this.#worktree;
    const heads: string[] = [];
    for (const commit of merged) if (!(await isAncestor(worktree.place, commit, parent))) heads.push(`${commit}\n`);
    const file = gitFile(worktree, 'MERGE_HEAD');
    await (heads.length === 0 ? rm(file, { force: true }) : writeFile(file, heads.join('')));
    const record = await readConflicts(worktree);
    if (record?.incoming === undefined || merged.includes(record.incoming)) return;
    await writeConflicts(worktree, { ...record, incoming: undefined });
  }

  /** Stores the combined message and the trailers of the agent's commits that are left out, because they still describe the work. */
  async #keepMessages({ own }: Lineage): Promise<void> {
    const worktree = this.#worktree;
    if (own.length === 0) return;
    const [start] = await readCommits(worktree, ['-1', this.#position.checkpoint]);
    const commits = await readCommits(worktree, ['--no-walk=unsorted', ...own.toReversed()]);
    const written = commits.filter(({ message }) => message !== start?.message);
    await noteTrailers(worktree, written);
    const state = (await readRecord(worktree.record))?.message ?? {};
    const accepted = state.accepted ?? combinedMessage(written.map(({ message }) => message));
    await changeRecord(worktree.record, { message: { ...state, accepted } });
  }

  async #noteBranch(): Promise<void> {
    const { head, reflog } = this.#position;
    const branch = await currentBranch(this.#worktree);
    if (branch === undefined || branch === this.#worktree.branch || !reflog.created.includes(head)) return;
    this.#corrections.add(
      `The agent committed on branch ${quotedPath(branch)}. The task continues on ${this.#worktree.branch}.`,
    );
  }
}
