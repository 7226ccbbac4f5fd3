/** Brings the worktree of a task up to date with the head of the result. */

import { join } from 'node:path';
import { hasExternalCode, SwarmError } from '#base/errors/errors.ts';
import { rm } from '#base/shell/files.ts';
import { gitError } from '#base/shell/git-errors.ts';
import type { Conflict } from '#prompts/feedback.ts';
import { writeCommit } from '../../git/commits.ts';
import { type AbortOptions, gitIn, isMergedInto, resultBranch, type Worktree } from '../../git/place.ts';
import { commitSettings, signingOption } from '../../git/signing.ts';
import { statIn, unmergedPaths } from '../../git/versions.ts';
import {
  type ConflictRecord,
  readConflicts,
  recordMerge,
  recordUnmerged,
  writeConflicts,
} from '../conflicts/conflict-record.ts';
import { mergeEncryptedFiles } from '../conflicts/filtered-conflicts.ts';
import { deferLockConflicts } from '../conflicts/lock-files.ts';
import { isLockFile } from '../conflicts/lock-tools.ts';
import { describeOpen, unresolved } from '../conflicts/resolution.ts';
import { archiveOverwritten } from '../files/archive.ts';
import { settleSubmodules } from '../files/nested-repositories.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { changeRecord, readRecord } from '../record/record.ts';
import { START_TRAILER } from '../record/task-commits.ts';
import { ownStart, taskOf } from '../record/task-start.ts';
import type { Step } from '../steps/step.ts';
import { forkOf } from './lineage.ts';
import { isMergeIntact } from './reconcile.ts';
import { attach, currentBranch, hasOnlyCommits, mergeHeads, readReflog, setCheckpoint } from './reflog.ts';

export interface CatchUpOptions extends AbortOptions {
  /** The head of the result according to the log. */
  readonly head: string;
  /** The task's `WorktreeSpec.base`. */
  readonly base: string;
  /** The task's variables, in which the tools for lock files are looked up. Default: those of this process. */
  readonly environment?: Step['environment'] | undefined;
  /** The sandbox of the tools for lock files. Default: none. */
  readonly confinement?: Step['confinement'];
}

/** The most commits that are named per conflict. A file that many tasks change would otherwise fill the prompt. */
const MAX_NAMED_COMMITS = 20;

/**
 * Merges `head`, and `base` if `head` does not contain it, into a worktree in which everything is committed. Conflicts
 * are recorded and stay for the agent, and the next commit concludes the merge. A merge that is in progress or has open
 * conflicts is left as it is.
 * Conflicts in lock files are deferred to `regenerateLockFiles`, so the merge may be in progress without any conflicts.
 *
 * @throws SwarmError BAD_INPUT when uncommitted changes are in the way, or `reconcile` must run first; as `runGit` does.
 */
export async function catchUpWithHead(
  worktree: TaskWorktree,
  options: CatchUpOptions,
): Promise<{ readonly conflicts: readonly Conflict[] }> {
  const { base, confinement, environment, head, signal } = options;
  const { record } = worktree;
  const open = await readConflicts(worktree);
  if (open !== undefined || (await mergeHeads(worktree)).length > 0) {
    const conflicts = await openConflicts(worktree, { signal });
    if (conflicts.length > 0 || !(await isConcluded(worktree, open))) return { conflicts };
  }
  await checkOnCourse(worktree, open);
  await writeConflicts(worktree, undefined);
  if ((await output(worktree, ['rev-list', '--max-count=1', head, base, '^HEAD', '--'], signal)) === '') {
    // The branch came from another machine, and may build on `base`.
    if ((await readRecord(record))?.starts === undefined) await changeRecord(record, { base });
    return { conflicts: [] };
  }
  await prepareForUpdate(worktree, options);
  await changeRecord(record, { base });
  const combined = await combine(worktree, options);
  await mergeHead(worktree, combined, options).catch(async (error: unknown) => {
    // Git refused before it changed anything. The next `openWorktree` must not discard what was in the way.
    if (hasExternalCode(error) && error.details.exitCode !== undefined) {
      await changeRecord(record, { isMerging: false });
    }
    throw error;
  });
  const [theirs] = await mergeHeads(worktree);
  if (theirs !== undefined) {
    await mergeEncryptedFiles(worktree, signal);
    await deferLockConflicts(worktree, [...(await unmergedPaths(worktree)).keys()], {
      confinement,
      environment,
      signal,
    });
    await recordMerge(worktree, { base: await forkOf(worktree, 'HEAD', theirs), ours: 'HEAD', theirs }, theirs);
  }
  await setCheckpoint(worktree);
  await changeRecord(record, { isMerging: false });
  return { conflicts: theirs === undefined ? [] : await openConflicts(worktree, { signal }) };
}

/** Keeps what a merge or checkout of `head` and `base` would lose. */
async function prepareForUpdate(worktree: TaskWorktree, { base, head }: CatchUpOptions): Promise<void> {
  await archiveOverwritten(worktree, [head, base]);
  await settleSubmodules(worktree);
}

async function isConcluded(worktree: TaskWorktree, record: ConflictRecord | undefined): Promise<boolean> {
  if (record === undefined || (await mergeHeads(worktree)).length > 0) return false;
  return isMergeIntact(worktree, record, await readReflog(worktree));
}

/**
 * Checks that the worktree is on the task's branch, and that the agent has not moved HEAD except by committing. An
 * interrupted round may have left the worktree anywhere, even on a branch of the user.
 */
async function checkOnCourse(worktree: TaskWorktree, concluded: ConflictRecord | undefined): Promise<void> {
  const reflog = await readReflog(worktree);
  const moves = reflog.moves.filter(({ message }) => concluded === undefined || !message.startsWith('commit (merge)'));
  const hasMoved =
    reflog.isComplete && !hasOnlyCommits({ ...reflog, moves }) && reflog.moves.at(-1)?.to !== reflog.checkpoint;
  if (hasMoved || (await currentBranch(worktree)) !== worktree.branch) {
    const message = `cannot merge into ${worktree.path} before its next commit: the agent has moved HEAD`;
    throw new SwarmError('BAD_INPUT', message);
  }
  if (!reflog.isComplete && worktree.isNew) await setCheckpoint(worktree);
}

/**
 * Brings `head` and `base` into the worktree, and stops at conflicts. `combined` is the result of `combine`. Leaves
 * `isMerging` set in the record.
 */
async function mergeHead(worktree: TaskWorktree, combined: string | undefined, options: CatchUpOptions): Promise<void> {
  const { base, head, signal } = options;
  const { place, record } = worktree;
  const tip = await output(worktree, ['rev-parse', 'HEAD'], signal);
  const before = await ownStart({ record, place: { ...place, head } }, tip);
  let start = combined ?? head;
  // Without `combined`, replacing a start that contains `base` would revert the user's commits.
  const isReplaceable = combined !== undefined || !(await isMergedInto(place, base, before));
  const isUnchanged = tip === before && isReplaceable;
  if (!isUnchanged && isReplaceable && !(await isMergedInto(place, before, start))) {
    start = await supersede(worktree, { before, start, signal });
  }
  // The former start applies again if the agent aborts the merge.
  await changeRecord(record, { isMerging: true, starts: [start, before] });
  if (isUnchanged) await gitIn(worktree, ['reset', '--quiet', '--keep', start], { signal });
  else if (
    !(await merge(worktree, {
      commit: start,
      message: `Merge ${resultBranch(place.run)} into ${worktree.branch}`,
      signal,
    }))
  )
    return;
  if (combined === undefined) await merge(worktree, { commit: base, message: mergeSubject(worktree, base), signal });
}

/** The commit that has both `head` and `base`; undefined if they conflict. The worktree ends as it began. */
async function combine(worktree: TaskWorktree, { base, head, signal }: CatchUpOptions): Promise<string | undefined> {
  const { branch, path, place, record } = worktree;
  if (await isMergedInto(place, base, head)) return head;
  if (await isMergedInto(place, head, base)) return base;
  if ((await output(worktree, ['status', '--porcelain', '--untracked-files=no'], signal)) !== '') {
    throw new SwarmError('BAD_INPUT', `cannot merge into ${path}: it has uncommitted changes; commit or discard them`);
  }
  await changeRecord(record, { isMerging: true });
  await gitIn(worktree, ['checkout', '--quiet', '--detach', head], { signal });
  const message = startMessage(worktree, mergeSubject(worktree, base));
  const isClean = await merge(worktree, { commit: base, message, signal });
  const commit = isClean ? await output(worktree, ['rev-parse', 'HEAD'], signal) : undefined;
  await gitIn(worktree, ['checkout', '--quiet', '--force', branch, '--'], { signal });
  return commit;
}

/**
 * Creates a commit with the files of `start` that also descends from `before`. Merging it uses `before` as the merge
 * base, so the copies of restacked commits do not conflict with their originals.
 */
async function supersede(
  worktree: TaskWorktree,
  { before, signal, start }: AbortOptions & { readonly before: string; readonly start: string },
): Promise<string> {
  const message = startMessage(
    worktree,
    `Merge ${before.slice(0, 12)} into ${resultBranch(worktree.place.run)}, which replaces it`,
  );
  const draft = { message: `${message}\n`, parents: [start, before], tree: `${start}^{tree}` };
  return writeCommit(worktree, draft, { settings: await commitSettings(worktree), signal });
}

/** Merges `commit` into the worktree. Returns false if it stopped at conflicts. */
async function merge(
  worktree: TaskWorktree,
  { commit, message, signal }: AbortOptions & { readonly commit: string; readonly message: string },
): Promise<boolean> {
  await removeReplacedFiles(worktree, commit);
  const { identity, isSigned } = await commitSettings(worktree);
  const args = [
    'merge',
    '--quiet',
    '--ff',
    '--no-edit',
    '--no-log',
    signingOption({ isSigned }),
    '-m',
    message,
    commit,
  ];
  const { exitCode, output: said } = await gitIn(worktree, args, {
    // The common ancestor shows what each side has changed.
    settings: ['merge.conflictStyle=diff3'],
    environment: identity,
    exitCodes: [1, 2],
    signal,
  });
  if (exitCode === 0) return true;
  if ((await unmergedPaths(worktree, { signal })).size > 0) return false;
  throw gitError(`git merge failed in ${worktree.path}`, { exitCode, output: said });
}

function mergeSubject({ place }: TaskWorktree, base: string): string {
  return `Merge ${base.slice(0, 12)} into ${resultBranch(place.run)}`;
}

/**
 * The message of a merge commit that a task starts from. Its trailer identifies the start on machines that do not have
 * the worktree's record.
 */
function startMessage({ place, record }: TaskWorktree, subject: string): string {
  return `${subject}\n\n${START_TRAILER}: ${place.run}/${taskOf(record)}`;
}

/** The conflicts that `catchUpWithHead` has left and that are not resolved. None if the agent has aborted the merge. */
export async function openConflicts(
  worktree: TaskWorktree,
  { signal }: AbortOptions = {},
): Promise<readonly Conflict[]> {
  const record = await recordUnmerged(worktree);
  if (record === undefined || !(await isMergeIntact(worktree, record, await readReflog(worktree)))) return [];
  const range = `HEAD...${record.incoming ?? 'MERGE_HEAD'}`;
  const incoming = ['--no-merges', '--full-history', '--right-only', '--cherry-pick', range];
  const log = ['--literal-pathspecs', 'log', '--no-show-signature', '--format=%h %s', `-${MAX_NAMED_COMMITS}`];
  const conflicts: Conflict[] = [];
  for (const { conflict, why } of await unresolved(worktree, record)) {
    const paths = conflict.entries.map(({ path }) => path);
    const [{ path: file, favoured }] = conflict.entries;
    // Exit code 128: there is no MERGE_HEAD, because the conflict is from another command of the agent.
    const { stdout } = await gitIn(worktree, [...log, ...incoming, '--', ...paths, conflict.renamedFrom ?? file], {
      exitCodes: [128],
      signal,
    });
    conflicts.push({
      file,
      theirs: stdout.trim(),
      description: describeOpen({ conflict, why }),
      hasMarkers: why === 'markers' && favoured !== undefined,
      isLockFile: isLockFile(file),
    });
  }
  return conflicts;
}

/**
 * Discards the work in a worktree, for commands that can be repeated. It starts again from `head` merged with `base`, or
 * from `head` if these conflict.
 */
export async function beginAgain(worktree: TaskWorktree, options: CatchUpOptions): Promise<void> {
  const { base, head, signal } = options;
  await prepareForUpdate(worktree, options);
  // The command may have switched to a branch of the user, which must not be reset.
  if ((await currentBranch(worktree)) !== worktree.branch) await attach(worktree, head);
  await gitIn(worktree, ['reset', '--quiet', '--hard', head], { signal });
  const start = (await combine(worktree, options)) ?? head;
  if (start !== head) await gitIn(worktree, ['reset', '--quiet', '--hard', start], { signal });
  await writeConflicts(worktree, undefined);
  await setCheckpoint(worktree);
  await changeRecord(worktree.record, { base, isMerging: false, starts: [start] });
}

async function output(worktree: TaskWorktree, args: readonly string[], signal?: AbortSignal): Promise<string> {
  return (await gitIn(worktree, args, { signal })).stdout.trim();
}

/**
 * Removes the ignored files, including those of `setup`, at the paths that `commit` adds. Archive the agent's first.
 * A merge overwrites such files in current releases of git, but fails in older ones.
 */
async function removeReplacedFiles(worktree: Worktree, commit: string): Promise<void> {
  const diff = ['diff-tree', '-r', '-z', '--name-only', '--no-renames', '--diff-filter=A', 'HEAD', commit];
  const added = (await gitIn(worktree, diff)).stdout.split('\0').slice(0, -1);
  const present = added.filter((path) => statIn(worktree, path)?.isFile());
  if (present.length === 0) return;
  // Exit code 128: a path leads through a symbolic link.
  const asked = { input: present.map((path) => `./${path}`).join('\0'), exitCodes: [1, 128] };
  const ignored = (await gitIn(worktree, ['check-ignore', '-z', '--stdin'], asked)).stdout.split('\0').slice(0, -1);
  for (const path of ignored) await rm(join(worktree.path, path));
}
