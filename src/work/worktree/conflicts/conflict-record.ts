/** Stores the conflicts that git has left in a worktree, because staging a file erases git's own record of them. */

import { readdirSync } from 'node:fs';
import { join, posix } from 'node:path';
import * as z from 'zod';
import { rm, writeFile } from '#base/shell/files.ts';
import { CONFLICT_KINDS } from '#prompts/conflict.ts';
import { filtersOf } from '../../git/attributes.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import {
  GITLINK,
  isFile,
  modeOf,
  objectOf,
  readRawDiff,
  type Sides,
  SYMLINK,
  statIn,
  unmergedPaths,
  versionsInWorktree,
} from '../../git/versions.ts';
import { readStored, writeStored } from '../record/record.ts';
import { hasMarkers, markerSizes, resolvedText } from './conflict-markers.ts';
import { isLockFile } from './lock-tools.ts';

const commitId = z.string().regex(/^[\da-f]{40,64}$/);
const version = z
  .string()
  .regex(/^\d{6} [\da-f]{40,64}$/)
  .optional();
const relativePath = z.string().refine((path) => path.split('/').every((part) => !/^(?:\.{0,2}|\.git)$/i.test(part)));

const entrySchema = z.object({
  path: relativePath,
  base: version,
  ours: version,
  theirs: version,
  /** What git left at `path`. */
  left: version,
  /** Where git put a version for which `path` had no room, such as `file~HEAD`. */
  aside: relativePath.optional(),
  markerSize: z.number().int().positive().optional(),
  /** The blobs that result from taking one side in each conflict. Present only if git left markers. */
  favoured: z.object({ ours: commitId, theirs: commitId }).optional(),
});

const conflictSchema = z.object({
  /** The type of the conflict. `undone` means that the agent has removed a change of theirs that had merged cleanly. */
  kind: z.enum(CONFLICT_KINDS),
  /** One path, or all names of a renamed file. The first one names the conflict. */
  entries: z.tuple([entrySchema], entrySchema),
  /** The former name of a file that one side has renamed and the other deleted. */
  renamedFrom: z.string().optional(),
  /** True once a `KEEP` line has decided the conflict. */
  isDecided: z.boolean().optional(),
});

const recordSchema = z.object({
  /** What caused the conflicts: a `merge` of the work of others, or else a revert or a command of the agent. */
  source: z.enum(['merge', 'other']),
  /** The commit that must become a parent of the task's next commit. */
  incoming: commitId.optional(),
  conflicts: z.array(conflictSchema).readonly(),
  /** The changes of theirs that have merged without a conflict. `theirs` is the merged version. */
  merged: z.array(entrySchema).readonly(),
});

export type ConflictEntry = z.infer<typeof entrySchema>;
export type StoredConflict = z.infer<typeof conflictSchema>;
export type ConflictRecord = z.infer<typeof recordSchema>;

function fileOf({ record }: Worktree): string {
  return join(record, 'conflicts.json');
}

/**
 * Reads the worktree's conflict record; undefined if there is none.
 *
 * @throws SwarmError DATA_FOREIGN when a later release wrote it; DATA_DAMAGED.
 */
export async function readConflicts(worktree: Worktree): Promise<ConflictRecord | undefined> {
  return readStored(fileOf(worktree), recordSchema);
}

/** Replaces the record atomically; undefined deletes it. */
export async function writeConflicts(worktree: Worktree, record: ConflictRecord | undefined): Promise<void> {
  await writeStored(fileOf(worktree), record);
}

export function pathsOf({ entries }: StoredConflict): readonly string[] {
  return entries.flatMap(({ aside, path }) => (aside === undefined ? [path] : [path, aside]));
}

/** The trees or commits that git has merged. */
export type MergeSides = Readonly<Record<'base' | 'ours' | 'theirs', string>>;

/** Records a merge of other work that has just stopped. Conflicts in other paths that are on record stay. */
export async function recordMerge(worktree: Worktree, sides: MergeSides, incoming: string | undefined): Promise<void> {
  const conflicts = await classify(worktree, await unmergedPaths(worktree), sides);
  const paths = new Set(conflicts.flatMap((conflict) => [...pathsOf(conflict), conflict.renamedFrom]));
  const isApart = (path: string): boolean => {
    for (let part = path; part !== '.'; part = posix.dirname(part)) if (paths.has(part)) return false;
    return !isLockFile(path);
  };
  const staged = incoming === undefined ? [] : await readRawDiff(worktree, ['diff-index', '--cached', sides.ours]);
  const merged = [...staged].flatMap(([path, { from, to }]) =>
    isApart(path) ? [{ path, ours: from, theirs: to }] : [],
  );
  const earlier = (await readConflicts(worktree))?.conflicts.filter(
    (one) => !pathsOf(one).some((path) => paths.has(path)),
  );
  await writeConflicts(worktree, { source: 'merge', incoming, conflicts: [...(earlier ?? []), ...conflicts], merged });
}

/** Adds the unmerged paths of the index that are not on record, and returns the record. The agent may have edited them. */
export async function recordUnmerged(worktree: Worktree): Promise<ConflictRecord | undefined> {
  const record = await readConflicts(worktree);
  const known = new Set(record?.conflicts.flatMap(pathsOf));
  const unknown = [...(await unmergedPaths(worktree))].filter(([path]) => !known.has(path));
  if (unknown.length === 0) return record;
  const found = await classify(worktree, new Map(unknown), undefined);
  const conflicts = [...(record?.conflicts ?? []), ...found];
  const extended = { source: 'other' as const, merged: [], ...record, conflicts };
  await writeConflicts(worktree, extended);
  return extended;
}

/** Matches the suffix of a version that git has put aside, as in `file~HEAD`. The suffix is the label of a side. */
const ASIDE = /~(?:HEAD|ours|theirs|[\da-f]{7,64}(?: \(.*\))?|parent of [\da-f]{7,64}.*)(?:_\d+)?$/;

/** Turns unmerged index entries into conflicts. Without `sides`, the files may have changed since git wrote them. */
async function classify(
  worktree: Worktree,
  unmerged: ReadonlyMap<string, Sides>,
  sides: MergeSides | undefined,
): Promise<readonly StoredConflict[]> {
  if (unmerged.size === 0) return [];
  const entries = await readEntries(worktree, unmerged, sides === undefined ? 'assumed' : 'found');
  const isOneSided = [...entries.values()].some((entry) => entry.ours === undefined || entry.theirs === undefined);
  const renamed = async (side: 'ours' | 'theirs'): Promise<Renames> =>
    sides !== undefined && isOneSided ? renames(worktree, sides.base, sides[side]) : new Map();
  const [ours, theirs] = [await renamed('ours'), await renamed('theirs')];
  const twice = renamedTwice(entries, { ours, theirs });
  const grouped = new Set(twice.flatMap(pathsOf));
  const formerNames = new Map([...ours, ...theirs].map(([from, to]) => [to, from]));
  const others = [...entries.values()]
    .filter(({ path }) => !grouped.has(path))
    .map((entry): StoredConflict => {
      const [kind, renamedFrom] = [kindOf(entry), formerNames.get(entry.path)];
      const isRename = renamedFrom !== undefined && (kind === 'delete/modify' || kind === 'location');
      return isRename ? { kind: 'rename/delete', entries: [entry], renamedFrom } : { kind, entries: [entry] };
    });
  return [...twice, ...others];
}

/** The new name of each file that was renamed. */
type Renames = ReadonlyMap<string, string>;

function renamedTwice(
  entries: ReadonlyMap<string, ConflictEntry>,
  { ours, theirs }: Readonly<Record<'ours' | 'theirs', Renames>>,
): readonly StoredConflict[] {
  return [...ours].flatMap(([from, to]): StoredConflict[] => {
    const [own, other, old] = [to, theirs.get(from) ?? '', from].map((path) => entries.get(path));
    if (own === undefined || other === undefined || own === other) return [];
    return [{ kind: 'rename/rename', entries: [own, other, ...(old === undefined ? [] : [old])], renamedFrom: from }];
  });
}

async function readEntries(
  worktree: Worktree,
  unmerged: ReadonlyMap<string, Sides>,
  files: 'found' | 'assumed',
): Promise<Map<string, ConflictEntry>> {
  const entries = new Map<string, ConflictEntry>();
  for (const [name, stages] of unmerged) {
    const path = name.replace(ASIDE, '');
    const isAside = path !== name && statIn(worktree, path) !== undefined;
    const aside = isAside ? name : asideOf(worktree, name, stages);
    const key = isAside ? path : name;
    entries.set(key, { ...entries.get(key), ...stages, path: key, ...(aside !== undefined && { aside }) });
  }
  const paths = [...entries.keys()];
  const [found, sizes] = [await versionsInWorktree(worktree, paths), await markerSizes(worktree, paths)];
  const filters = await filtersOf((args, run) => gitIn(worktree, args, run), paths);
  for (const [path, entry] of entries) {
    const markerSize = sizes.get(path);
    const isMarked = await hasMarkers(worktree, { path, size: markerSize, sides: [entry.ours, entry.theirs] });
    // Where it cannot merge, git leaves our version, or the only one.
    const left = files === 'found' || isMarked ? found.get(path) : (entry.ours ?? entry.theirs);
    // The markers of a Git LFS file are in its pointer, and say nothing about its content.
    const favoured =
      isMarked && filters.get(path) !== 'lfs' ? await favouredBlobs(worktree, { ...entry, markerSize }) : undefined;
    entries.set(path, { ...entry, left, markerSize, favoured });
  }
  return entries;
}

/**
 * Finds where git has put a file that a directory displaced. Before git 2.34, the index has that file under the name of
 * the directory.
 */
function asideOf(worktree: Worktree, path: string, { ours, theirs }: Sides): string | undefined {
  if (!statIn(worktree, path)?.isDirectory() || [ours, theirs].some((side) => modeOf(side) === GITLINK))
    return undefined;
  const siblings = readdirSync(join(worktree.path, posix.dirname(path))).map((name) =>
    posix.join(posix.dirname(path), name),
  );
  return siblings.find((name) => name !== path && name.replace(ASIDE, '') === path);
}

async function favouredBlobs(worktree: Worktree, entry: ConflictEntry): Promise<ConflictEntry['favoured']> {
  const draft = join(worktree.record, 'resolved');
  const store = async (side: 'ours' | 'theirs'): Promise<string> => {
    await writeFile(draft, Buffer.from(await resolvedText(worktree, entry, side), 'latin1'), { mode: 0o600 });
    return (await gitIn(worktree, ['hash-object', '-w', `--path=${entry.path}`, draft])).stdout.trim();
  };
  try {
    return { ours: await store('ours'), theirs: await store('theirs') };
  } finally {
    await rm(draft, { force: true });
  }
}

function kindOf({ aside, base, favoured, ours, theirs }: ConflictEntry): StoredConflict['kind'] {
  if (ours === undefined || theirs === undefined) {
    if (aside !== undefined) return 'file/directory';
    return base === undefined ? 'location' : 'delete/modify';
  }
  if (!isFile(ours) || !isFile(theirs)) {
    if (modeOf(ours) !== modeOf(theirs)) return 'type';
    return modeOf(ours) === SYMLINK ? 'symlink' : 'submodule';
  }
  if (objectOf(ours) === objectOf(theirs)) return 'mode';
  if (favoured === undefined) return 'binary';
  return base === undefined ? 'add/add' : 'text';
}

async function renames(worktree: Worktree, from: string, to: string): Promise<Renames> {
  const args = ['diff-tree', '-r', '-z', '--find-renames', '--diff-filter=R', '--name-status', from, to];
  const { stdout } = await gitIn(worktree, args);
  return new Map([...stdout.matchAll(/R\d+\0([^\0]+)\0([^\0]+)\0/g)].map(([, old = '', name = '']) => [old, name]));
}
