/**
 * The setup store keeps an original of the output of `setup`, in which no command runs, and gives each checkout a copy.
 * It needs no lock: directories have unique names and change hands by renaming, and files count only while they have
 * their stamps.
 */

import { randomUUID } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { settleStamps } from '#base/shell/file-stamps.ts';
import { mkdir, rename, rm, utimesSync } from '#base/shell/files.ts';
import type { Millis } from '#base/values/ids.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { hasDirectory } from '../files/directory.ts';
import { removeInBackground } from '../files/remove-all.ts';
import { readStored, writeStored } from '../record/record.ts';
import { replaceFile } from '../shared-state/store.ts';
import { compareStamps, copyTrees, discardTree, isPresent, moveTrees, type Stamps, stampTrees } from './file-trees.ts';
import { HUSKY_PATH, settingsFile } from './husky.ts';
import type { Output } from './output.ts';
import { type Marks, marksOf, replaceMarks } from './own-paths.ts';
import { createEntryDirectory, entryDirectory, ifStoreFails, pathsIn } from './store-directory.ts';

/**
 * How long an entry is valid. It must expire because the default run never ends, and version ranges and the user's
 * settings are not among the inputs.
 */
const MAX_AGE_MS: Millis = 24 * 60 * 60_000;
/** Output is stored only if the disk has room for this many copies. */
const MIN_FREE_COPIES = 4;

const entrySchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('stored'),
    id: z.string(),
    roots: z.array(z.string()).readonly(),
    bytes: z.number(),
    /** See `Output.marked`. */
    marked: z.array(z.string()).readonly().default([]),
    gitSetting: z.string().optional(),
    /** True if the command may have read tracked files that its `setupInputs` lack. */
    readsMore: z.boolean().default(true),
  }),
  // The output is under a narrower key, which has the commit, the run or the path of a checkout.
  z.object({ kind: z.enum(['commit-bound', 'run-bound', 'path-bound']) }),
  // The last run has stored nothing, so checkouts do not wait for each other.
  z.object({ kind: z.literal('failed') }),
  z.object({ kind: z.literal('declined'), reason: z.string() }),
]);
const datedEntrySchema = z.object({ entry: entrySchema, writtenAt: z.number() });
/** The manifest of one copy of the output: its origin, the checkout whose path it has, and the stamps of its files. */
const manifestSchema = z.object({
  key: z.string().regex(/^\w+$/),
  id: z.string(),
  marks: z.array(z.string()).readonly().default([]),
  stamps: z.array(z.tuple([z.string(), z.string()])),
});

export type Entry = z.infer<typeof entrySchema>;

/** What is known of the files of one copy. */
interface Copy {
  readonly marks: Marks;
  readonly stamps: Stamps;
}

export interface StoredOutput extends Omit<Extract<Entry, { kind: 'stored' }>, 'kind'> {
  readonly key: string;
}

/** Reads the store's entry for `key`; undefined if it is missing, expired or unreadable. */
export async function readEntry(worktree: Worktree, key: string): Promise<Entry | undefined> {
  const stored = await readStored(join(entryDirectory(worktree, key), 'entry.json'), datedEntrySchema).catch(
    ifStoreFails,
  );
  return stored !== undefined && Date.now() - stored.writtenAt < MAX_AGE_MS ? stored.entry : undefined;
}

/** Replaces an entry, or deletes it, together with its files and those that a killed process has left. */
export async function writeEntry(worktree: Worktree, key: string, entry: Entry | undefined): Promise<void> {
  const directory = await createEntryDirectory(worktree, key);
  await writeStored(join(directory, 'entry.json'), entry && { entry, writtenAt: Date.now() });
  const kept = entry?.kind === 'stored' ? entry.id : undefined;
  for (const name of readdirSync(directory)) {
    if (name.startsWith('output-') && name !== kept) await discardTree(join(directory, name));
  }
}

/** Copies the output of a `setup` that has just passed into the store. */
export async function saveOutput(
  worktree: Worktree,
  key: string,
  output: Output & Pick<StoredOutput, 'readsMore'>,
  signal: AbortSignal,
): Promise<void> {
  const { bytes, gitSetting, marked, readsMore, roots } = output;
  await requireRoom(await createEntryDirectory(worktree, key), bytes);
  const entry = { kind: 'stored', id: `output-${randomUUID()}`, roots, bytes, gitSetting, marked, readsMore } as const;
  const [stored, marks] = [{ ...entry, key }, marksOf(worktree)];
  const original = copyDirectory(worktree, stored, 'original');
  try {
    await copyTrees(roots, { from: worktree.path, to: filesOf(original) }, signal);
    const stamps = await stampTrees(filesOf(original), roots);
    if (stamps.size !== output.stamps.size || !(await isUnchanged(worktree.path, output))) {
      throw new SwarmError('BAD_INPUT', 'its output changed while it was copied');
    }
    await settleStamps(original);
    await writeManifest(original, stored, { marks, stamps });
    await writeManifest(worktree.record, stored, { marks, stamps: output.stamps });
    await writeEntry(worktree, key, entry);
  } catch (error) {
    await discardTree(dirname(original));
    throw error;
  }
}

async function requireRoom(directory: string, bytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(directory);
  if (bavail * bsize < MIN_FREE_COPIES * bytes) throw new SwarmError('DISK_FULL', 'disk space is short');
}

/**
 * Puts a copy of the output into the checkout, unchanged except for the checkout's path. If it returns false or throws,
 * it has added no file there.
 */
export async function restoreOutput(worktree: Worktree, stored: StoredOutput, signal: AbortSignal): Promise<boolean> {
  const { gitSetting, key, marked, roots } = stored;
  if (gitSetting !== undefined && isPresent(settingsFile(worktree))) return false;
  const hooks = gitSetting === undefined ? [] : roots.filter((root) => HUSKY_PATH.test(root));
  // The user's copy of the hooks gives way, as it would to the command.
  if (hooks.length > 0) await gitIn(worktree, ['--literal-pathspecs', 'clean', '-qffdx', '--', ...hooks], { signal });
  const isFree = (root: string) => hasDirectory(worktree, dirname(root)) && !isPresent(join(worktree.path, root));
  if (!roots.every(isFree)) return false;
  const draft = copyDirectory(worktree, stored, `draft-${randomUUID()}`);
  try {
    utimesSync(entryDirectory(worktree, key), new Date(), new Date());
    let copy = await takeSetAside(worktree, roots, draft).catch(ifStoreFails);
    if (copy === undefined) {
      await discardTree(draft);
      copy = await copyOriginal(roots, draft, signal);
    }
    const marks = marksOf(worktree);
    if (marked.length > 0 && copy.marks.join() !== marks.join()) {
      await replaceMarks(
        marked.map((path) => join(filesOf(draft), path)),
        { from: copy.marks, to: marks },
      );
      await settleStamps(draft);
      copy = { marks, stamps: await stampTrees(filesOf(draft), roots) };
    }
    await writeManifest(worktree.record, stored, copy);
    await moveTrees(roots, { from: filesOf(draft), to: worktree.path });
    if (gitSetting !== undefined) replaceFile(settingsFile(worktree), gitSetting);
    return true;
  } catch (error) {
    for (const root of roots) await rm(join(worktree.path, root), { force: true, recursive: true });
    throw error;
  } finally {
    await rm(draft, { force: true, recursive: true }).catch(ifStoreFails);
  }
}

/**
 * Moves the output of `setup` out of a checkout that is about to be cleaned and that no process uses, so that
 * `restoreOutput` need not copy it. What cannot be moved stays.
 */
export async function setAsideOutput(worktree: Worktree): Promise<void> {
  const setAside = async (): Promise<void> => {
    const manifest = await readStored(manifestFile(worktree.record), manifestSchema);
    if (manifest === undefined) return;
    await rm(manifestFile(worktree.record));
    const entry = await readEntry(worktree, manifest.key);
    if (entry?.kind !== 'stored' || entry.id !== manifest.id) return;
    if (!entry.roots.every((root) => hasDirectory(worktree, root))) return;
    const draft = copyDirectory(worktree, manifest, `draft-${randomUUID()}`);
    try {
      await mkdir(draft);
      await writeStored(manifestFile(draft), manifest);
      await moveTrees(entry.roots, { from: worktree.path, to: filesOf(draft) });
      await rename(draft, copyDirectory(worktree, manifest, `${asidePrefix(worktree)}${randomUUID()}`));
    } finally {
      await discardTree(draft);
    }
  };
  await setAside().catch(ifStoreFails);
}

/** Sets aside a new copy of the stored output that a task's worktree began with, unless tasks have `limit` copies. */
export async function prepareOutput(worktree: Worktree, limit: number, signal: AbortSignal): Promise<void> {
  const manifest = await readStored(manifestFile(worktree.record), manifestSchema);
  const entry = manifest && (await readEntry(worktree, manifest.key));
  if (manifest === undefined || entry?.kind !== 'stored' || listSetAside(worktree).length >= limit) return;
  const stored = { ...entry, key: manifest.key };
  await requireRoom(worktree.path, limit * stored.bytes);
  const draft = copyDirectory(worktree, stored, `draft-${randomUUID()}`);
  try {
    await writeManifest(draft, stored, await copyOriginal(stored.roots, draft, signal));
    await rename(draft, copyDirectory(worktree, stored, `${asidePrefix(worktree)}${randomUUID()}`));
  } catch (error) {
    await removeInBackground([draft], 0);
    throw error;
  }
}

/** Deletes in the background all but the newest `keep` copies that are set aside for tasks. Returns how many stay. */
export async function trimSetAside(worktree: Worktree, keep: number): Promise<number> {
  const timeOf = (copy: string): number => statSync(copy, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const copies = listSetAside(worktree).sort((one, other) => timeOf(other) - timeOf(one));
  for (const copy of copies.slice(keep)) {
    const trash = join(dirname(copy), `draft-${randomUUID()}`);
    await rename(copy, trash).then(() => removeInBackground([trash], 0), ifStoreFails);
  }
  return Math.min(copies.length, keep);
}

/** The copies that are set aside for this kind of worktree (see `asidePrefix`), in all entries of the store. */
function listSetAside(worktree: Worktree): string[] {
  const named = (prefix: string) => (parent: string) =>
    pathsIn(parent).filter((path) => basename(path).startsWith(prefix));
  return pathsIn(entryDirectory(worktree, ''))
    .flatMap(named('output-'))
    .flatMap(named(asidePrefix(worktree)));
}

/** Moves a used copy to `draft`, and deletes what was added to it, such as caches. Undefined unless the rest is intact. */
async function takeSetAside(worktree: Worktree, roots: readonly string[], draft: string): Promise<Copy | undefined> {
  for (const copy of pathsIn(dirname(draft)).filter((path) => basename(path).startsWith(asidePrefix(worktree)))) {
    const isTaken = await rename(copy, draft).then(() => true, ifStoreFails);
    if (!isTaken) continue;
    const { marks, stamps: before } = await readCopy(draft);
    const { added, changed } = compareStamps({ before, after: await stampTrees(filesOf(draft), roots) });
    if (changed.length > 0 || before.size === 0) return undefined;
    for (const path of added) await rm(join(filesOf(draft), path), { recursive: true });
    return { marks, stamps: before };
  }
  return undefined;
}

async function copyOriginal(roots: readonly string[], draft: string, signal: AbortSignal): Promise<Copy> {
  const original = join(dirname(draft), 'original');
  await mkdir(draft);
  await copyTrees([basename(filesOf(original))], { from: original, to: draft }, signal);
  // The original is checked after the copy, so that a change during the copy counts.
  const { marks, stamps } = await readCopy(original);
  if (!(await isUnchanged(filesOf(original), { roots, stamps }))) {
    throw new SwarmError('DATA_DAMAGED', 'its stored output was changed');
  }
  await settleStamps(draft);
  return { marks, stamps: await stampTrees(filesOf(draft), roots) };
}

async function isUnchanged(top: string, { roots, stamps }: Pick<Output, 'roots' | 'stamps'>): Promise<boolean> {
  const { added, changed } = compareStamps({ before: stamps, after: await stampTrees(top, roots) });
  return added.length + changed.length === 0;
}

/**
 * Whether the worktree is a merge or review checkout, whose path is used again. No other task gets the path of a task's
 * worktree, and no id of a task ends with `+`.
 */
export function hasRecurringPath({ record }: Worktree): boolean {
  return record.endsWith('+');
}

/**
 * The name prefix of the copies that are set aside for this worktree. Tasks pass copies to each other, but none of
 * theirs reaches a checkout in which `verify` runs.
 */
function asidePrefix(worktree: Worktree): string {
  return hasRecurringPath(worktree) ? basename(worktree.record) : 'task-';
}

function copyDirectory(worktree: Worktree, { id, key }: Pick<StoredOutput, 'id' | 'key'>, name: string): string {
  return join(entryDirectory(worktree, key), id, name);
}

function filesOf(copy: string): string {
  return join(copy, 'files');
}

function manifestFile(directory: string): string {
  return join(directory, 'output.json');
}

async function readCopy(directory: string): Promise<Copy> {
  const { marks = [], stamps } = (await readStored(manifestFile(directory), manifestSchema)) ?? {};
  return { marks, stamps: new Map(stamps) };
}

function writeManifest(directory: string, { id, key }: StoredOutput, { marks, stamps }: Copy): Promise<void> {
  return writeStored(manifestFile(directory), { key, id, marks, stamps: [...stamps] });
}
