/**
 * Brings files that an agent may have inherited from one commit to the state of another, and keeps the agent's edits.
 *
 * A three-way merge with the inherited commit as its base does that, and is harmless for a file that did not come from
 * there: both sides then have the same changes. It would only conflict where the agent edited such a file near these
 * changes, or undo a deliberate revert. The base therefore gets the target's version of each file that already has them.
 */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inTemporaryFolder, writeFile } from '#base/shell/files.ts';
import { gitError } from '#base/shell/git-errors.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { MERGE_FILE_EXIT_CODES } from '../../git/temporary-index.ts';
import {
  changesBetween,
  distance,
  editTree,
  hasChange,
  isFile,
  statIn,
  textOf,
  unmergedPaths,
  type Version,
} from '../../git/versions.ts';
import type { MergeSides } from '../conflicts/conflict-record.ts';

export interface Transfer {
  /** The state from which files may have come. */
  readonly from: string;
  /** The state whose changes they must have. */
  readonly to: string;
  /** The common ancestor of the two. */
  readonly fork: string;
  /** The task's work before it could inherit anything. */
  readonly lastSound: string;
  /**
   * How the task relates to `to`.
   * - `restore`: `lastSound` builds on `to`.
   * - `merge`: `to` is new to the task.
   * - `resolved-merge`: likewise, but git has shown its conflicts to the agent.
   */
  readonly kind: 'restore' | 'merge' | 'resolved-merge';
  /** Paths that still have the markers of an earlier merge of `to`. */
  readonly marked?: ReadonlySet<string>;
}

export interface Plan {
  readonly sides: MergeSides;
  /** Paths that lack changes of the target although others have theirs, so the agent may have removed them on purpose. */
  readonly doubtful: readonly string[];
}

interface File {
  readonly path: string;
  readonly from: Version;
  readonly to: Version;
  readonly staged: Version;
  readonly sound: Version;
  readonly fork: Version;
}

/** The merge that does the transfer for the staged files; undefined if they need none. */
export async function planTransfer(worktree: Worktree, transfer: Transfer): Promise<Plan | undefined> {
  await trackAgain(worktree, transfer);
  const ours = (await gitIn(worktree, ['write-tree'])).stdout.trim();
  const files = await readFiles(worktree, transfer, ours);
  const changed = files.filter(({ fork, to }) => to !== fork);
  const hasTarget = changed.some(
    ({ sound, staged, to }) => staged === to && (transfer.kind === 'restore' || sound !== to),
  );
  const kept = new Map<string, Version>();
  for (const file of files) {
    const isMerged = file.staged === file.to || transfer.marked?.has(file.path);
    if (isMerged || (await isUpToDate(worktree, file, { ...transfer, hasTarget }))) kept.set(file.path, file.to);
  }
  if (kept.size === files.length) return undefined;
  const lacking = changed.filter(
    ({ fork, from, path, staged }) => !kept.has(path) && (staged === from || from === fork),
  );
  const base = await editTree(worktree, transfer.from, kept);
  return { sides: { base, ours, theirs: transfer.to }, doubtful: hasTarget ? lacking.map(({ path }) => path) : [] };
}

/**
 * Adds the target's new files to the index again. A mixed reset leaves them untracked, and staging skips those that are
 * ignored.
 */
async function trackAgain(worktree: Worktree, { from, to }: Transfer): Promise<void> {
  const added = [...(await changesBetween(worktree, from, to))].filter(([path, change]) => {
    return change.from === undefined && statIn(worktree, path)?.isDirectory() === false;
  });
  if (added.length === 0) return;
  const input = added.map(([path]) => `${path}\0`).join('');
  await gitIn(worktree, ['update-index', '--add', '--replace', '-z', '--stdin'], { input });
}

async function readFiles(
  worktree: Worktree,
  { fork, from, lastSound, to }: Transfer,
  staged: string,
): Promise<readonly File[]> {
  const [target, ...others] = await Promise.all(
    [to, staged, lastSound, fork].map((tree) => changesBetween(worktree, from, tree)),
  );
  return [...(target ?? [])].map(([path, change]) => {
    const [own, sound, common] = others.map((changes) => (changes.has(path) ? changes.get(path)?.to : change.from));
    return { path, ...change, staged: own, sound, fork: common };
  });
}

/** What is known beyond the file itself. `hasTarget` is true if other files show that the worktree had the target's changes. */
type Evidence = Pick<Transfer, 'kind'> & { readonly hasTarget: boolean };

/** Whether the staged version has the target's changes, or the agent has decided against them. */
async function isUpToDate(worktree: Worktree, file: File, evidence: Evidence): Promise<boolean> {
  const { hasTarget, kind } = evidence;
  const { path, sound, staged } = file;
  if (staged === sound && kind === 'restore') return true;
  if (staged === file.from) return false;
  const versions = [file.from, file.to, staged, sound];
  const [from, to, text, own] = await Promise.all(versions.map((version) => textOf(worktree, path, version)));
  const areFiles = isFile(staged) && isFile(file.to);
  if (areFiles && from !== undefined && to !== undefined && text !== undefined && own !== undefined) {
    return from !== to && isTextUpToDate(worktree, { from, to, text, own }, evidence);
  }
  if (kind === 'restore') return hasTarget;
  return staged !== sound && (kind === 'resolved-merge' || (hasTarget && sound === file.from));
}

/** Decides `isUpToDate` for a text file. `text` is the staged content, and `own` the content in `lastSound`. */
async function isTextUpToDate(
  worktree: Worktree,
  { from, own, text, to }: Readonly<Record<'from' | 'to' | 'text' | 'own', string>>,
  { hasTarget, kind }: Evidence,
): Promise<boolean> {
  if ((await mergeTexts(worktree, { base: from, ours: text, theirs: to })).isClean) return false;
  if (kind === 'restore') {
    const lead = distance(from, text) - distance(to, text);
    return lead > 0 || (lead === 0 && hasTarget);
  }
  if (hasChange({ from, to, text })) return true;
  if (text === own) return false;
  const redone = await mergeTexts(worktree, { base: from, ours: own, theirs: to });
  if (redone.isClean) return hasTarget || kind === 'resolved-merge';
  // After `git merge -X ours` the file has our side of each conflict, which the agent has never seen.
  return kind === 'resolved-merge' && text !== redone.favoured;
}

/** Merges three versions of a text. `favoured` is the merged text, with our side of each conflict. */
async function mergeTexts(
  worktree: Worktree,
  texts: MergeSides,
): Promise<{ readonly isClean: boolean; readonly favoured: string }> {
  return inTemporaryFolder(async (folder) => {
    const names = ['ours', 'base', 'theirs'] as const;
    for (const name of names) await writeFile(join(folder, name), Buffer.from(texts[name], 'latin1'), { mode: 0o600 });
    const files = names.map((name) => join(folder, name));
    const { exitCode } = await gitIn(worktree, ['merge-file', '--quiet', '--stdout', ...files], {
      exitCodes: MERGE_FILE_EXIT_CODES,
    });
    await gitIn(worktree, ['merge-file', '--quiet', '--ours', ...files]);
    return { isClean: exitCode === 0, favoured: await readFile(join(folder, 'ours'), 'latin1') };
  });
}

/**
 * Merges into the index, which must have `ours`, and into the files. HEAD stays. False if it stopped at conflicts.
 *
 * @throws SwarmError BAD_INPUT if untracked files are in the way; as `runGit` does.
 */
export async function mergeInto(worktree: Worktree, { base, ours, theirs }: MergeSides): Promise<boolean> {
  const { exitCode, output } = await gitIn(worktree, ['merge-recursive', base, '--', ours, theirs], {
    settings: ['merge.conflictStyle=diff3', 'merge.directoryRenames=false'],
    environment: { [`GITHEAD_${ours}`]: 'ours', [`GITHEAD_${theirs}`]: 'theirs' },
    exitCodes: [1],
  });
  if (exitCode === 0) return true;
  if ((await unmergedPaths(worktree)).size > 0) return false;
  throw gitError(`git merge failed in ${worktree.path}`, { exitCode, output });
}
