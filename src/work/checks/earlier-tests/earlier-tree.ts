/** Builds the tree that has a task's source and the tests from before the task. */
import { posix } from 'node:path';
import { inTemporaryFolder } from '#base/shell/files.ts';
import { type Entry, isPresent, Objects } from '../../git/objects.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import {
  changesBetween,
  editTree,
  isFile,
  modeOf,
  objectOf,
  readBlob,
  type Version,
  type Change as VersionChange,
} from '../../git/versions.ts';
import { baselineOf, mergeBlobs } from '../../worktree/commit/baseline.ts';
import { isTestFile, testFileKind } from '../../worktree/files/test-files.ts';
import { readRecord } from '../../worktree/record/record.ts';
import { withEarlierModules } from './rust-modules.ts';
import { testPlaces } from './test-places.ts';

/** A path that differs between two trees. `from` and `to` differ for a rename. */
interface Change {
  readonly from: string;
  readonly to: string;
  readonly before: Version;
  readonly after: Version;
}

/** The existing tests that a task has changed or removed. */
export interface TestEdits {
  /** The paths of these tests before the task, sorted. Never empty. */
  readonly files: readonly string[];
  /** The tree or commit that has the earlier versions of the tests. */
  readonly baseline: string;
  readonly commit: string;
  readonly changes: readonly Change[];
  /** Rust sources with their earlier test modules, by path. */
  readonly sources: ReadonlyMap<string, { readonly mode: string; readonly text: string }>;
}

/**
 * Finds the existing tests that a task has changed or removed up to `commit`. Undefined if there are none, as when the
 * task only adds test files or moves them unchanged.
 */
export async function findTestEdits(
  worktree: Worktree,
  { commit, start }: Record<'commit' | 'start', string>,
): Promise<TestEdits | undefined> {
  const hasBase = (await readRecord(worktree.record))?.base !== undefined;
  return findEditsBetween(worktree, { baseline: hasBase ? await baselineOf(worktree, commit) : start, commit });
}

/** Finds the existing tests that were changed or removed between `baseline` and `commit`. Undefined if none were. */
export async function findEditsBetween(
  worktree: Worktree,
  { baseline, commit }: Pick<TestEdits, 'baseline' | 'commit'>,
): Promise<TestEdits | undefined> {
  const objects = new Objects(worktree.place, undefined);
  // Earlier checks have already cached this list, whereas finding renames starts another git process.
  const changedPaths = await objects.changes(baseline, commit);
  if (!changedPaths.some(({ before, path }) => before.length > 0 && testsIn(path) !== 'none')) return undefined;
  const changes = (await objects.changesWithRenames(baseline, commit)).map(({ before: [before], ...after }) => ({
    from: (before ?? after).path,
    to: after.path,
    before: versionOf(before),
    after: versionOf(after),
  }));
  const files = changes.filter(isEditedTest).map(({ from }) => from);
  const sources = new Map<string, { readonly mode: string; readonly text: string }>();
  for (const change of changes) {
    const text = await restoreRustSource(worktree, change);
    if (text === undefined) continue;
    sources.set(change.to, { mode: modeOf(change.after) ?? '100644', text });
    files.push(change.from);
  }
  return files.length === 0 ? undefined : { files: files.sort(), baseline, commit, changes, sources };
}

/**
 * Writes the tree of `commit` without the changes of the commits `undone`, which are among its ancestors, oldest first. It serves
 * as the baseline of their edits. A test file keeps what other commits have changed in it, except on the same or adjacent lines.
 */
export function writeTreeWithout(worktree: Worktree, commit: string, undone: readonly string[]): Promise<string> {
  return inTemporaryFolder(async (folder) => {
    const files = await new Objects(worktree.place, undefined).tree(commit);
    const versions = new Map(files.map((entry) => [entry.path, versionOf(entry)]));
    const entries = new Map<string, Version>();
    const changes: [string, VersionChange][] = [];
    for (const one of undone.toReversed()) changes.push(...(await changesBetween(worktree, `${one}^`, one)));
    for (const [path, { from: theirs, to: base }] of changes) {
      const ours = (entries.has(path) ? entries : versions).get(path);
      const isShared = ours !== base && testsIn(path) !== 'none';
      const merged = isShared && (await mergeBlobs(worktree, { base, ours, theirs }, folder));
      entries.set(path, merged ? `${modeOf(theirs)} ${merged}` : theirs);
    }
    return editTree(worktree, commit, entries);
  });
}

/** The size of the largest file whose text is compared. A larger file counts as edited. */
const MAX_COMPARED_BYTES = 1024 * 1024;

/** The contents of blobs by id, without those over 1 MiB. */
export async function readTexts(
  { place }: Pick<Worktree, 'place'>,
  ids: readonly string[],
): Promise<ReadonlyMap<string | undefined, string>> {
  const texts = new Map<string, string>();
  for await (const [id, text] of new Objects(place, undefined).texts(ids, MAX_COMPARED_BYTES)) texts.set(id, text);
  return texts;
}

/** The edited test files that no longer have all of their earlier lines, in the same order. */
export async function listRewrittenTests(
  worktree: Worktree,
  { changes, files, sources }: TestEdits,
): Promise<readonly string[]> {
  const paths = new Set(files);
  const edited = changes.filter(({ from }) => paths.has(from));
  const kept = edited.filter((change) => isFile(change.before) && isFile(change.after) && keepsKind(change));
  const ids = kept.flatMap(({ after, before }) => [before, after].flatMap((version) => objectOf(version) ?? []));
  const texts = await readTexts(worktree, ids);
  const extended = new Set(
    kept.filter(({ after, before, to }) => {
      const earlier = (sources.get(to)?.text ?? texts.get(objectOf(before)))?.trimEnd().split('\n');
      let found = 0;
      for (const line of texts.get(objectOf(after))?.split('\n') ?? [])
        if (line.trimEnd() === earlier?.[found]?.trimEnd()) found += 1;
      return found === earlier?.length;
    }),
  );
  return edited.flatMap((change) => (extended.has(change) ? [] : change.from));
}

/**
 * Writes the task's tree with the test files of the baseline. Added test files are left out, because they may need the
 * new helpers or define the same symbols as a restored file, unless `commands` or a changed configuration file names them.
 */
export async function writeEarlierTree(worktree: Worktree, edits: TestEdits, commands: string): Promise<string> {
  const { changes, commit, sources } = edits;
  const entries = new Map<string, Version>();
  const tests = changes.filter((change) => !(isMovedUnchanged(change) && testFileKind(change.to) === 'test'));
  const added = tests.filter((change) => isAddedTest(change) && !isMovedUnchanged(change));
  const named = added.length === 0 ? new Set() : await namesIn(worktree, changes, commands);
  for (const { to } of added) if (!named.has(posix.basename(to)) && !isRustModule(to)) entries.set(to, undefined);
  const placesOf = testPlaces(changes);
  for (const change of tests) {
    if (change.before === undefined || !isTestFile(change.from)) continue;
    for (const path of placesOf(change)) entries.set(path, change.before);
  }
  for (const [path, { mode, text }] of sources) {
    const { stdout } = await gitIn(worktree, ['hash-object', '-w', '--no-filters', '--stdin'], { input: text });
    entries.set(path, `${mode} ${stdout.trim()}`);
  }
  return editTree(worktree, commit, entries);
}

/** Writes a commit with the files of `tree`, so that they can be checked out. No ref points to the commit. */
export async function commitTree(worktree: Worktree, tree: string, parent: string): Promise<string> {
  const args = ['commit-tree', '--no-gpg-sign', '-p', parent, '-m', 'Restore the earlier tests', `${tree}^{tree}`];
  const settings = ['user.name=raft-manager', 'user.email=raft-manager@localhost'];
  return (await gitIn(worktree, args, { settings })).stdout.trim();
}

function versionOf(entry: Entry | undefined): Version {
  return entry !== undefined && isPresent(entry) ? `${entry.mode} ${entry.id}` : undefined;
}

/** Which part of a file may be tests. */
function testsIn(path: string): 'all' | 'rust-modules' | 'none' {
  if (isTestFile(path)) return 'all';
  return path.endsWith('.rs') ? 'rust-modules' : 'none';
}

function isEditedTest(change: Change): boolean {
  return change.before !== undefined && testsIn(change.from) === 'all' && !isMovedUnchanged(change);
}

function isAddedTest({ before, from, to }: Change): boolean {
  return (before === undefined || from !== to) && isTestFile(to);
}

function isMovedUnchanged(change: Change): boolean {
  return change.before === change.after && keepsKind(change);
}

/** Whether a file keeps its kind and extension. Renaming `a.test.js` to `a.test.js.off` removes a test. */
function keepsKind({ from, to }: Change): boolean {
  return testFileKind(from) === testFileKind(to) && posix.extname(from) === posix.extname(to);
}

/**
 * Whether `path` is a Rust file below `src`. Such a file is compiled only if a `mod` declaration names it, and must
 * then exist.
 */
function isRustModule(path: string): boolean {
  return path.endsWith('.rs') && path.split('/').includes('src');
}

const CONFIGURATION =
  /\.(?:jsonc?|toml|ya?ml|ini|cfg|xml|gradle|kts|cmake|mk|sh|bazel|\w+proj)$|(?:config|conf|rc)\.[cm]?[jt]s$|(?:^|\/)(?:\.\w+rc|[Mm]akefile|CMakeLists\.txt|[Jj]ustfile|BUILD|meson\.build|Rakefile)$/;
const MAX_CONFIGURATIONS = 50;

/** The words of `commands` and of the configuration files that the task has changed, which may be file names. */
async function namesIn(worktree: Worktree, changes: readonly Change[], commands: string): Promise<ReadonlySet<string>> {
  const files = changes.filter(({ after, to }) => isFile(after) && CONFIGURATION.test(to) && !isTestFile(to));
  const names = new Set<string>();
  const add = (text: string): void => {
    for (const [word] of text.matchAll(/[\p{L}\p{N}_.+@-]+/gu)) names.add(word);
  };
  add(commands);
  for (const { after } of files.slice(0, MAX_CONFIGURATIONS)) add(await readBlob(worktree, objectOf(after)));
  return names;
}

async function restoreRustSource(worktree: Worktree, { after, before, from, to }: Change): Promise<string | undefined> {
  const isSource = testsIn(from) === 'rust-modules' && to.endsWith('.rs');
  if (!isSource || !isFile(before) || !isFile(after) || before === after) return undefined;
  const earlier = await readBlob(worktree, objectOf(before));
  return earlier.includes('test') ? withEarlierModules(earlier, await readBlob(worktree, objectOf(after))) : undefined;
}
