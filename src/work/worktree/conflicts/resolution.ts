/** Decides whether the recorded conflicts of a worktree are resolved, and applies `KEEP` lines. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '#base/protocol/stored-format.ts';
import { rm, writeFile } from '#base/shell/files.ts';
import { quotedPath } from '#prompts/blocks.ts';
import { type ConflictSide, openConflictText, REMOVE_MARKERS } from '#prompts/conflict.ts';
import { HOW_TO_KEEP } from '#prompts/feedback.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import {
  GITLINK,
  hasChange,
  modeOf,
  objectOf,
  readRawDiff,
  SYMLINK,
  setEntries,
  statIn,
  textInWorktree,
  textOf,
  type Version,
  versionsInWorktree,
} from '../../git/versions.ts';
import { hasMarkers, resolvedText } from './conflict-markers.ts';
import {
  type ConflictEntry,
  type ConflictRecord,
  pathsOf,
  readConflicts,
  type StoredConflict,
  writeConflicts,
} from './conflict-record.ts';

export interface OpenConflict {
  readonly conflict: StoredConflict;
  /**
   * Why the conflict is open. `ours`: the markers are gone, and so is their side of every conflict. `aside`: a path
   * such as `file~HEAD` remains.
   */
  readonly why: 'markers' | 'untouched' | 'ours' | 'aside';
}

type Side = 'ours' | 'theirs';

/** The conflicts on record for which the worktree shows no decision. Changes nothing. */
export async function unresolved(worktree: Worktree, record: ConflictRecord): Promise<readonly OpenConflict[]> {
  const conflicts = [...record.conflicts, ...(await undoneChanges(worktree, record))];
  const current = await versionsInWorktree(worktree, conflicts.flatMap(pathsOf));
  const open: OpenConflict[] = [];
  for (const conflict of conflicts) {
    const why = await whyOpen(worktree, { conflict, current, record });
    if (why !== undefined) open.push({ conflict, why });
  }
  return open;
}

interface Judged {
  readonly conflict: StoredConflict;
  readonly current: ReadonlyMap<string, Version>;
  readonly record: ConflictRecord;
}

async function whyOpen(
  worktree: Worktree,
  { conflict, current, record }: Judged,
): Promise<OpenConflict['why'] | undefined> {
  const { entries, isDecided, kind } = conflict;
  const sides = entries.flatMap(({ ours, theirs }) => (kind === 'rename/rename' ? [] : [ours, theirs]));
  for (const { aside, markerSize: size, path } of entries) {
    if (aside !== undefined && statIn(worktree, aside) !== undefined) return 'aside';
    if (kind !== 'undone' && (await hasMarkers(worktree, { path, size, sides }))) return 'markers';
  }
  if (isDecided || entries.some(({ aside }) => aside !== undefined)) return undefined;
  if (entries.every(({ left, path }) => current.get(path) === left)) return 'untouched';
  const [entry] = entries;
  if (record.source !== 'merge' || !['text', 'add/add', 'binary'].includes(kind)) return undefined;
  return (await dropsTheirs(worktree, entry, current.get(entry.path))) ? 'ours' : undefined;
}

/**
 * Whether the file has only our side of each conflict, and lacks their change. `git checkout --ours .` and
 * `git merge -X ours` produce such a version without a look at the file.
 */
async function dropsTheirs(worktree: Worktree, entry: ConflictEntry, current: Version): Promise<boolean> {
  const { base, favoured, ours, path, theirs } = entry;
  if (current === undefined || ![objectOf(ours), favoured?.ours].includes(objectOf(current))) return false;
  const [from, to, text] = [
    await textOf(worktree, path, base),
    await textOf(worktree, path, theirs),
    await textInWorktree(worktree, path),
  ];
  return from === undefined || to === undefined || text === undefined || !hasChange({ from, to, text });
}

async function undoneChanges(
  worktree: Worktree,
  { conflicts, merged }: ConflictRecord,
): Promise<readonly StoredConflict[]> {
  const known = new Set(conflicts.flatMap(pathsOf));
  // Submodules are left out, because a merge that moves a gitlink does not update the submodule's checkout.
  const entries = merged.filter(
    ({ ours, path, theirs }) => !known.has(path) && ![ours, theirs].map(modeOf).includes(GITLINK),
  );
  const current = await versionsInWorktree(
    worktree,
    entries.map(({ path }) => path),
  );
  const undone = entries.filter(
    ({ ours, path, theirs }) => current.get(path) === ours && objectOf(ours) !== objectOf(theirs),
  );
  const sparse = undone.length === 0 ? '' : (await gitIn(worktree, ['ls-files', '-t', '-z'])).stdout;
  const skipped = new Set(sparse.split('\0').filter((line) => line.startsWith('S ')));
  return undone
    .filter(({ path }) => !skipped.has(`S ${path}`))
    .map((entry) => ({ kind: 'undone', entries: [{ ...entry, left: entry.ours }] }));
}

/** Matches a `KEEP` line. Models often wrap the marker or the line in Markdown, and users' comments have a prefix. */
const KEEP_LINE = /^(?:Comment from .+?: )?[\s>#*_`-]{0,8}KEEP (OURS|THEIRS|CURRENT)[*_`]{0,3}:[*_`]{0,3}[ \t]+(.+)$/gm;

/** Parses the `KEEP` lines of `text` into a choice for each way of reading a path. The last line about a path counts. */
function keepLines(text: string): ReadonlyMap<string, Side | 'current'> {
  const choices = new Map<string, Side | 'current'>();
  for (const [, word, rest = ''] of text.matchAll(KEEP_LINE)) {
    const written = rest.trim();
    const plain = written.replace(/^[*`]+|[*`]+\.?$/g, '');
    const choice = word === 'OURS' ? 'ours' : word === 'THEIRS' ? 'theirs' : 'current';
    for (const path of [plain.replace(/^\.\/|\.$/g, ''), plain, written, parseJson(plain)]) {
      if (typeof path === 'string') choices.set(path, choice);
    }
  }
  return choices;
}

/** Applies the `KEEP` lines of `text` to the conflicts on record, and stores the decisions. Other paths are ignored. */
export async function applyDecisions(worktree: Worktree, text: string): Promise<void> {
  const choices = keepLines(text);
  const record = choices.size === 0 ? undefined : await readConflicts(worktree);
  if (record === undefined) return;
  const conflicts: StoredConflict[] = [];
  for (const conflict of [...record.conflicts, ...(await undoneChanges(worktree, record))]) {
    const choice = pathsOf(conflict)
      .map((path) => choices.get(path))
      .find((one) => one !== undefined);
    if (choice !== undefined) await keep(worktree, conflict, choice);
    if (choice !== undefined) conflicts.push({ ...conflict, isDecided: true });
    else if (conflict.kind !== 'undone') conflicts.push(conflict);
  }
  await writeConflicts(worktree, { ...record, conflicts });
}

async function keep(worktree: Worktree, conflict: StoredConflict, choice: Side | 'current'): Promise<void> {
  if (choice !== 'current') {
    for (const entry of conflict.entries) await keepSide(worktree, { conflict, entry }, choice);
  } else if (conflict.kind === 'submodule') {
    // `git add` fails on a conflicting submodule that is not checked out.
    await setEntries(worktree, await versionsInWorktree(worktree, pathsOf(conflict)));
  }
}

async function keepSide(
  worktree: Worktree,
  { conflict, entry }: { readonly conflict: StoredConflict; readonly entry: ConflictEntry },
  side: Side,
): Promise<void> {
  const { aside, favoured, path } = entry;
  const version = entry[side];
  const text = await textInWorktree(worktree, path);
  if (version === undefined || text === undefined || (favoured === undefined && conflict.kind !== 'rename/rename')) {
    if (aside !== undefined) await put(worktree, aside, undefined);
    return put(worktree, path, version);
  }
  const resolved = await resolvedText(worktree, entry, side);
  // The agent's edits of the file stay.
  if (resolved !== text) return writeFile(join(worktree.path, path), Buffer.from(resolved, 'latin1'));
  const current = objectOf((await versionsInWorktree(worktree, [path])).get(path));
  const isUnedited = [objectOf(entry.ours), objectOf(entry.theirs), favoured?.ours, favoured?.theirs].includes(current);
  if (!isUnedited || favoured === undefined) return;
  // No ref has the favoured blob, so git may have pruned it.
  const { exitCode } = await gitIn(worktree, ['cat-file', '-e', favoured[side]], { exitCodes: [1] });
  await put(worktree, path, exitCode === 0 ? `${modeOf(version)} ${favoured[side]}` : version);
}

/** Writes a version to the index and the worktree. A directory at `path` stays unless a file takes its place. */
async function put(worktree: Worktree, path: string, version: Version): Promise<void> {
  const isDirectory = statIn(worktree, path)?.isDirectory() === true;
  const isRepository = isDirectory && existsSync(join(worktree.path, path, '.git'));
  await setEntries(worktree, new Map([[path, version]]));
  if (isRepository) {
    // Check out the chosen commit in the submodule, or staging would record the submodule's current commit.
    const id = modeOf(version) === GITLINK ? objectOf(version) : undefined;
    if (id !== undefined)
      await gitIn(worktree, ['-C', `./${path}`, 'checkout', '--quiet', '--detach', id], { exitCodes: [1, 128] });
  } else if (version !== undefined) await gitIn(worktree, ['checkout-index', '--force', '--index', '--', path]);
  else if (!isDirectory && statIn(worktree, path) !== undefined) await rm(join(worktree.path, path));
}

const MAX_LISTED = 20;

/** Tells the agent what conflicts, and what is still missing. */
export function describeOpen({ conflict, why }: OpenConflict): string {
  const [{ aside, favoured, ours, theirs }, other] = conflict.entries;
  const sides = { ours: sideOf(ours), theirs: sideOf(theirs), theirPath: other?.path };
  return openConflictText({ ...conflict, ...sides, aside, why, wasMarked: favoured !== undefined });
}

function sideOf(version: Version): ConflictSide | undefined {
  if (version === undefined) return undefined;
  const mode = modeOf(version);
  const type = mode === SYMLINK ? 'symbolic link' : mode === GITLINK ? 'submodule' : 'regular file';
  return { mode, object: objectOf(version), type };
}

/** Applies the `KEEP` lines of `output`, and returns what the agent must still resolve. The first line is a summary. */
export async function checkResolutions(worktree: Worktree, output: string): Promise<string | undefined> {
  await applyDecisions(worktree, output);
  const record = await readConflicts(worktree);
  const open = record === undefined ? [] : await unresolved(worktree, record);
  if (open.length === 0) return undefined;
  const shown = open.slice(0, MAX_LISTED).map((one) => ({ ...one, name: quotedPath(one.conflict.entries[0].path) }));
  const what = open.every(({ why }) => why === 'markers') ? 'Conflict markers remain' : 'Conflicts are unresolved';
  const more = open.length > shown.length ? ` and ${open.length - shown.length} more` : '';
  const sides =
    record?.source === 'merge'
      ? 'this task, and "theirs" is the work of others'
      : 'HEAD, and "theirs" is what git was applying';
  return [
    `${what} in ${shown.map(({ name }) => name).join(', ')}${more}.`,
    `"Ours" is ${sides}.`,
    ...shown.map((one) => `${one.name}: ${describeOpen(one)}`),
    HOW_TO_KEEP,
  ].join('\n');
}

/**
 * A message for the agent that names the staged files with a conflict marker that neither HEAD nor `other` has;
 * undefined if there are none. Only files that differ from both commits are searched.
 */
export async function leftMarkers(worktree: Worktree, other: string): Promise<string | undefined> {
  const theirs = await readRawDiff(worktree, ['diff-index', '--cached', other]);
  const marked: string[] = [];
  for (const [path, { from }] of await readRawDiff(worktree, ['diff-index', '--cached', 'HEAD'])) {
    if (theirs.has(path) && (await hasMarkers(worktree, { path, sides: [from, theirs.get(path)?.from] })))
      marked.push(path);
  }
  return marked.length === 0
    ? undefined
    : `Conflict markers remain in ${marked.map(quotedPath).join(', ')}.\n${REMOVE_MARKERS}`;
}
