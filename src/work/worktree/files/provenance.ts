/**
 * Records who wrote each untracked file of a worktree. Tracked files are the checkout's, and their changes the agent's.
 *
 * Only one writer works in a worktree at a time. Any other than the agent is stored before it starts, so the files that
 * appear until its turn is finished are its own, also after a crash. What git ignores plays no part. The exception is a
 * hook of the agent's client, whose files `HookWatch` finds.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { rm } from '#base/shell/files.ts';
import { Pauses } from '../../git/changes.ts';
import { excludeFile, type Worktree } from '../../git/place.ts';
import { readStored, writeStored } from '../record/record.ts';
import { grantWorktreeAccess } from './access.ts';
import { isDependencyPath } from './dependency-folders.ts';
import { FileState, listFiles, scanFiles } from './path-scan.ts';
import { readStatus, undoChanges } from './setup-changes.ts';

export type Writer = 'checkout' | 'include' | 'setup' | 'verify' | 'sandbox' | 'hook' | 'agent';

type Folder = Pick<Worktree, 'path' | 'record'>;

const entrySchema = z.object({
  writer: z.enum(['include', 'setup', 'verify', 'agent']),
  /** `FileState.stamp` and `hash` as the writer left the file. Absent for the agent's files, and once it has edited one. */
  stamp: z.string().optional(),
  hash: z.string().optional(),
  /**
   * `FileState.writeStamp` of a file that a hook of the client wrote. Its `writer` is `setup`, so it is archived
   * instead of committed.
   */
  hookStamp: z.string().optional(),
});

const storedSchema = z.object({
  files: z.array(z.tuple([z.string(), entrySchema])),
  /** Present while `setup` runs: the paths that `git status` listed before. */
  beforeSetup: z.array(z.string()).readonly().optional(),
});

type Entry = z.infer<typeof entrySchema>;

interface Provenance {
  readonly files: ReadonlyMap<string, Entry>;
  readonly beforeSetup?: readonly string[] | undefined;
}

export interface Attribution {
  readonly writer: Writer;
  /** True if the agent has changed a file that still belongs to its writer, and so is not committed. */
  readonly isEdited: boolean;
}

export function provenanceFile(record: string): string {
  return join(record, 'paths.json');
}

/** Starts the record of a worktree that was just checked out. Its untracked files are copies from the user's checkout. */
export async function startProvenance(worktree: Folder): Promise<void> {
  const { untracked } = await scanFiles(worktree);
  await save(worktree, { files: await entriesOf(untracked, (path) => written(worktree, path, 'include')) });
}

/**
 * Runs `setup`, records the files that it creates, and undoes its changes to tracked files. The caller must hold the
 * worktree's lock.
 *
 * @throws SwarmError DATA_DAMAGED; as `runGit` does.
 */
export async function asSetup<T>(worktree: Folder, run: () => Promise<T>): Promise<T> {
  await grantWorktreeAccess(worktree);
  const known = await finishSetup(worktree, await load(worktree));
  const [{ untracked }, status] = await Promise.all([scanFiles(worktree), readStatus(worktree)]);
  // The agent may have staged files of other writers.
  const paths = [...new Set([...known.files.keys(), ...untracked])];
  const files = await entriesOf(paths, (path) => updated(known.files.get(path), new FileState(worktree, path)));
  const started = { files, beforeSetup: status.map(({ path }) => path) };
  await save(worktree, started);
  try {
    return await run();
  } finally {
    // Tests may rely on the modes that `setup` has set.
    const restoreModes = await grantWorktreeAccess(worktree);
    await finishSetup(worktree, started).finally(restoreModes);
  }
}

/** The entry of a file after the agent's turn; undefined if it needs none. */
function updated(entry: Entry | undefined, file: FileState): Entry | undefined {
  const { isEdited, writer } = attribute(entry, file);
  if (writer === 'sandbox' || (entry !== undefined && !file.exists)) return undefined;
  if (entry === undefined || writer === 'agent') return { writer: 'agent' };
  return isEdited ? { writer: entry.writer } : entry;
}

/** Finishes the record of a `setup` that was killed, and removes the placeholders of a killed sandbox. */
export async function recoverProvenance(worktree: Folder): Promise<void> {
  if (!existsSync(provenanceFile(worktree.record))) await migrate(worktree);
  await finishSetup(worktree, await load(worktree));
  for (const path of await writtenBy(worktree, 'sandbox')) await rm(join(worktree.path, path), { force: true });
}

/**
 * Creates the record for a worktree of an earlier release. Those releases excluded whole directories of `setup`, so the
 * agent may have written any file in them.
 */
async function migrate(worktree: Folder): Promise<void> {
  const list = async (...more: readonly string[]): Promise<readonly string[]> =>
    (await listFiles(worktree, { excludes: ['--exclude-standard', ...more] })).map(({ path }) => path);
  const visible = new Set(await list(`--exclude-from=${excludeFile(worktree.record)}`));
  const excluded = (await list()).filter((path) => !visible.has(path) && !isDependencyPath(path));
  await save(worktree, { files: new Map(excluded.map((path) => [path, { writer: 'setup' }])) });
}

async function finishSetup(worktree: Folder, known: Provenance): Promise<Provenance> {
  if (known.beforeSetup === undefined) return known;
  await undoChanges(worktree, known.beforeSetup);
  const { untracked } = await scanFiles(worktree);
  const left = await entriesOf(untracked, (path) => {
    const entry = known.files.get(path);
    const isKept = entry !== undefined && [undefined, new FileState(worktree, path).stamp].includes(entry.stamp);
    return isKept ? entry : written(worktree, path, entry?.writer === 'include' ? 'include' : 'setup');
  });
  const finished = { files: new Map([...known.files, ...left]) };
  await save(worktree, finished);
  return finished;
}

/** Returns a function that says who wrote a file which the task's start does not track. Changes nothing. */
export async function readAttribution(worktree: Folder): Promise<(path: string) => Attribution> {
  const { beforeSetup, files } = await load(worktree);
  return (path) => {
    const entry = files.get(path);
    if (beforeSetup === undefined) return attribute(entry, new FileState(worktree, path));
    const writer = entry?.writer ?? 'setup';
    return { writer, isEdited: entry !== undefined && writer !== 'agent' && entry.stamp === undefined };
  };
}

/**
 * Decides who a file belongs to, from its entry and its current state. A text file that the agent has changed is the
 * agent's work, even if `setup` created it, unless it is a copy of the user's. A binary file of `setup`, such as a
 * database, changes as a side effect.
 */
function attribute(entry: Entry | undefined, file: FileState): Attribution {
  const { hash, hookStamp, stamp, writer } = entry ?? { writer: 'agent' };
  if (hookStamp !== undefined) return { writer: hookStamp === file.writeStamp ? 'hook' : 'agent', isEdited: false };
  if (writer === 'agent') return { writer: file.isPlaceholder ? 'sandbox' : writer, isEdited: false };
  if (stamp === undefined) return { writer, isEdited: true };
  if (stamp === file.stamp || (hash !== undefined && hash === file.hash())) return { writer, isEdited: false };
  return writer !== 'include' && file.isText() ? { writer: 'agent', isEdited: false } : { writer, isEdited: true };
}

/**
 * The untracked files and links that the agent or a hook wrote or changed, whether git ignores them or not. Has no
 * other repositories, and nothing from dependency and cache directories. Changes nothing.
 *
 * Files with the skip-worktree bit count too: git hides their changes, and clearing the bit could commit local credentials.
 */
export async function uncommittedWork(worktree: Folder): Promise<readonly string[]> {
  const { skipped, untracked } = await scanFiles(worktree);
  const found = await select(
    worktree,
    untracked,
    ({ isEdited, writer }) => isEdited || ['agent', 'hook'].includes(writer),
  );
  const existing = await entriesOf(skipped, (path) => new FileState(worktree, path).exists || undefined);
  return [...found.filter((path) => !path.endsWith('/')), ...existing.keys()];
}

/** The files of one writer. The path of another repository ends with `/`. Changes nothing. */
export async function writtenBy(worktree: Folder, writer: Writer): Promise<readonly string[]> {
  const { tracked, untracked } = await scanFiles(worktree);
  return writer === 'checkout' ? tracked : select(worktree, untracked, (found) => found.writer === writer);
}

async function select(
  worktree: Folder,
  untracked: readonly string[],
  matches: (found: Attribution) => boolean,
): Promise<readonly string[]> {
  const attributionOf = await readAttribution(worktree);
  return [...(await entriesOf(untracked, (path) => matches(attributionOf(path)) || undefined)).keys()];
}

/** Records that a clean checkout produces these files too, so they are not the agent's until it changes them again. */
export async function markGenerated(worktree: Folder, paths: readonly string[]): Promise<void> {
  if (paths.length === 0) return;
  const known = await load(worktree);
  const own = paths.filter((path) => known.files.get(path)?.writer !== 'include');
  const generated = await entriesOf(own, (path) => written(worktree, path, 'verify'));
  await save(worktree, { ...known, files: new Map([...known.files, ...generated]) });
}

/** The files that are on record as those of a hook, even if they have changed since. */
export async function readHookFiles(worktree: Folder): Promise<ReadonlySet<string>> {
  return new Set([...(await load(worktree)).files].flatMap(([path, { hookStamp }]) => (hookStamp ? path : [])));
}

/**
 * Records who wrote files that would otherwise count as the agent's, and returns those that are now a hook's. A file that is
 * on record as the agent's stays so.
 */
export async function markWriters(
  worktree: Folder,
  { agent, hook }: Readonly<Record<'agent' | 'hook', readonly string[]>>,
): Promise<readonly string[]> {
  if (agent.length + hook.length === 0) return [];
  const known = await load(worktree);
  const ofHooks = new Set(hook);
  const marked = await entriesOf([...agent, ...hook], (path): Entry | undefined => {
    const [entry, file] = [known.files.get(path), new FileState(worktree, path)];
    if (!file.exists || entry?.writer === 'agent' || !['agent', 'hook'].includes(attribute(entry, file).writer))
      return undefined;
    return ofHooks.has(path) ? { writer: 'setup', hookStamp: file.writeStamp } : { writer: 'agent' };
  });
  await save(worktree, { ...known, files: new Map([...known.files, ...marked]) });
  return hook.filter((path) => marked.has(path));
}

function written(worktree: Folder, path: string, writer: Entry['writer']): Entry {
  const file = new FileState(worktree, path);
  return { writer, stamp: file.stamp, hash: file.hash() };
}

/**
 * Maps each path to its description, and leaves out the undefined ones. `describe` reads files synchronously, which is
 * several times faster, so the loop pauses for the Raft node in this process.
 */
async function entriesOf<T>(
  paths: readonly string[],
  describe: (path: string) => T | undefined,
): Promise<ReadonlyMap<string, T>> {
  const entries = new Map<string, T>();
  const pauses = new Pauses();
  for (const path of paths) {
    const entry = describe(path);
    if (entry !== undefined) entries.set(path, entry);
    await pauses.take();
  }
  return entries;
}

async function load({ path: folder, record }: Folder): Promise<Provenance> {
  const remedy = `remove the files that setup created in ${folder}, then delete it`;
  const stored = await readStored(provenanceFile(record), storedSchema, remedy);
  return { files: new Map(stored?.files), beforeSetup: stored?.beforeSetup };
}

/** Replaces the provenance file atomically. The holder of the merge queue writes it too, while the task waits. */
async function save({ record }: Folder, { beforeSetup, files }: Provenance): Promise<void> {
  await writeStored(provenanceFile(record), { beforeSetup, files: [...files] });
}
