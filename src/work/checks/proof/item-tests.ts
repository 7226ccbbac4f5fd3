/** Reads from git which tests the commits of an item have added or changed, and builds the base with the tests of the result. */

import type { Objects } from '../../git/objects.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { type Change, changesBetween, editTree, isFile, modeOf, objectOf, type Version } from '../../git/versions.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';
import { readTexts } from '../earlier-tests/earlier-tree.ts';
import { withEarlierModules } from '../earlier-tests/rust-modules.ts';
import { mayHaveTests } from '../weakened/test-cases.ts';
import { compareTests, listDeclaredTests, type Versions } from './declared-tests.ts';
import type { DeclaredTest } from './run-index.ts';

/** A test that an item has added or changed. */
export interface ChangedTest extends DeclaredTest {
  readonly isNew: boolean;
  /** Whether `verify` may pass without running it, because its file is new or it may skip itself. */
  readonly isDoubtful: boolean;
  /** Whether it is left out of the run on the older source, as a Rust test that cannot be separated from the new source is. */
  readonly isLeft: boolean;
}

/** What the commits of an item change among the tests. `files` also has fixtures and helpers. */
export interface ItemTests {
  readonly commits: readonly string[];
  readonly files: readonly string[];
  /** The files in which it has changed code that any test may run, such as a hook. */
  readonly shared: readonly string[];
  /** The contents of `files` in the result, without the largest. */
  readonly texts: readonly string[];
  readonly tests: readonly ChangedTest[];
}

/** The tests of items, by their ids. */
export type BacklogTests = ReadonlyMap<string, ItemTests>;

interface ItemCommits {
  readonly commits: readonly string[];
  readonly head: string;
  /** The reader of trees. The items of a backlog share one, so that the files of `head` are listed once. */
  readonly objects: Objects;
}

/** The tests that `commits` have added or changed since their first parents, as far as the commit `head` still has them. */
export async function readItemTests(checkout: Worktree, { commits, head, objects }: ItemCommits): Promise<ItemTests> {
  const changes: (readonly [string, Change])[] = [];
  for (const commit of commits) changes.push(...(await changesBetween(checkout, `${commit}^`, commit)));
  const final = new Map((await objects.tree(head)).map(({ id, path }) => [path, id]));
  const kept = changes.filter(([path, { to }]) => mayHoldTests(path) && to !== undefined && final.has(path));
  const sources = kept.filter(([path]) => mayHaveTests(path));
  const ids = kept.flatMap(([path, { from, to }]) => [objectOf(from), objectOf(to), final.get(path)]);
  const texts = await readTexts(
    checkout,
    ids.flatMap((id) => id ?? []),
  );
  const tests = new Map<string, ChangedTest>();
  const shared: string[] = [];
  for (const [path, { from, to }] of sources) {
    const [before, after] = [texts.get(objectOf(from)), texts.get(objectOf(to))];
    const { added, changed, isShared } = compareTests(path, { after, before });
    const isLeft =
      !isTestFile(path) && compareTests(path, { after, before: carryModules({ after, before }) }).changed.size > 0;
    if (isShared) shared.push(path);
    const remaining = listDeclaredTests(path, texts.get(final.get(path))).filter(({ name }) => changed.has(name));
    for (const { name, skips } of remaining) {
      const key = `${path}\0${name}`;
      const isDoubtful = from === undefined || skips.length > 0;
      if (!tests.has(key)) tests.set(key, { path, name, isNew: added.has(name), isDoubtful, isLeft });
    }
  }
  const files = [
    ...kept.flatMap(([path]) => (isTestFile(path) ? path : [])),
    ...[...tests.values()].map(({ path }) => path),
  ];
  const paths = [...new Set(files)];
  return {
    commits,
    files: paths,
    shared,
    tests: [...tests.values()],
    texts: paths.flatMap((path) => texts.get(final.get(path)) ?? []),
  };
}

/** A source file of Rust as it was `before`, with the test modules that it has `after`. Undefined if that changes nothing. */
function carryModules({ after, before }: Versions): string | undefined {
  return before === undefined || after === undefined ? undefined : withEarlierModules(after, before);
}

/** Rust keeps tests inside the source. */
function mayHoldTests(path: string): boolean {
  return isTestFile(path) || path.endsWith('.rs');
}

/** Writes the tree that has the tests of the commit `head`, and all other files as in `base`. */
export async function writeBaseWithTests(
  checkout: Worktree,
  { base, head }: Readonly<Record<'base' | 'head', string>>,
): Promise<string> {
  const sources = [...(await changesBetween(checkout, base, head))].filter(([path]) => !isTestFile(path));
  const entries = new Map<string, Version>(sources.map(([path, { from }]) => [path, from]));
  const rust = sources.filter(([path, { from, to }]) => path.endsWith('.rs') && isFile(from) && isFile(to));
  const ids = rust.flatMap(([, { from, to }]) => [from, to].flatMap((version) => objectOf(version) ?? []));
  const texts = await readTexts(checkout, ids);
  for (const [path, { from, to }] of rust) {
    const input = carryModules({ after: texts.get(objectOf(to)), before: texts.get(objectOf(from)) });
    if (input === undefined) continue;
    const { stdout } = await gitIn(checkout, ['hash-object', '-w', '--no-filters', '--stdin'], { input });
    entries.set(path, `${modeOf(from)} ${stdout.trim()}`);
  }
  return editTree(checkout, head, entries);
}
