/** Reads from git which tests the commits of an item have added or changed, and builds the base with the tests of the result. */

import type { Objects } from '../../git/objects.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { type Change, changesBetween, editTree, isFile, modeOf, objectOf, type Version } from '../../git/versions.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';
import { readTexts } from '../earlier-tests/earlier-tree.ts';
import { withEarlierModules } from '../earlier-tests/rust-modules.ts';
import { mayHaveTests, type TestCase, testsIn } from '../weakened/test-cases.ts';
import type { ChangedTest, ItemTests } from './judge-proof.ts';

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
    const declared = (id: string | undefined) => listDeclaredTests(path, texts.get(id));
    const before = declared(objectOf(from));
    const [names, unchanged] = [new Set(before.map(({ name }) => name)), new Set(before.map(contentOf))];
    const changed = new Set(
      declared(objectOf(to)).flatMap((test) => (unchanged.has(contentOf(test)) ? [] : test.name)),
    );
    const [old, own] = [texts.get(objectOf(from)), texts.get(objectOf(to))];
    const carried = new Set(listDeclaredTests(path, carriedText(path, [old, own])).map(contentOf));
    const isLeft = declared(objectOf(to)).some((test) => changed.has(test.name) && !carried.has(contentOf(test)));
    if (isTestFile(path) && old !== undefined && sharedCodeOf(path, old) !== sharedCodeOf(path, own)) shared.push(path);
    for (const { name, skips } of declared(final.get(path)).filter((test) => changed.has(test.name))) {
      const key = `${path}\0${name}`;
      const isDoubtful = from === undefined || skips.length > 0;
      if (!tests.has(key)) tests.set(key, { path, name, isNew: !names.has(name), isDoubtful, isLeft });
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

/** The text that `writeBaseWithTests` gives a changed file. Of a source file, it takes only the test modules of Rust. */
function carriedText(path: string, [before, after]: readonly (string | undefined)[]): string | undefined {
  if (isTestFile(path)) return after;
  return before === undefined || after === undefined ? undefined : withEarlierModules(after, before);
}

/** The tests of a file. A call within a test that looks like a declaration, such as of a helper `test`, is a part of that test. */
function listDeclaredTests(path: string, source: string | undefined): readonly TestCase[] {
  const lines = source?.split('\n') ?? [];
  const tests: TestCase[] = [];
  /** The index of the first line after the latest test that is no subtest. */
  let end = 0;
  for (const test of testsIn(path, source).filter(({ kind }) => kind === 'test')) {
    const [outer, declaration] = [tests.at(-1), lines[test.line - 1]];
    const isNested = test.line <= end;
    if (outer !== undefined && isNested && !/^\s*(?:await )?t\./.test(declaration ?? '')) {
      tests[tests.length - 1] = { ...outer, body: `${outer.body} ${test.name} ${test.body}` };
      continue;
    }
    tests.push(test);
    if (!isNested) end = findEnd(lines, test);
  }
  return tests;
}

/** The index of the first line after a test, which is not indented further than its declaration. */
function findEnd(lines: readonly string[], { line }: TestCase): number {
  const indentOf = (at: number): number => lines[at]?.search(/\S/) ?? -1;
  let end = line;
  while (end < lines.length && (indentOf(end) === -1 || indentOf(end) > indentOf(line - 1))) end += 1;
  return end;
}

/** Matches a line that changes no other test: an import, a comment, an annotation, the start of a suite, or only brackets. */
const INERT_LINE = /^\s*(?:(?:import|from|use|describe|class)\b|\/[/*]|[*#@]|\W*$)|\brequire\(/;

/** The lines of a file that any of its tests may use, such as tables, hooks and helpers. */
function sharedCodeOf(path: string, source = ''): string {
  const lines = source.split('\n');
  const outside = [...lines];
  for (const test of listDeclaredTests(path, source)) outside.fill('', test.line - 1, findEnd(lines, test));
  return outside.filter((line) => !INERT_LINE.test(line)).join('\n');
}

/** Rust keeps tests inside the source. */
function mayHoldTests(path: string): boolean {
  return isTestFile(path) || path.endsWith('.rs');
}

/** A test without the closing brackets of its suite, which move when another test is added after it. */
function contentOf({ body, name }: TestCase): string {
  let end = body.length;
  while (end > 0 && ' ;)]}'.includes(body.charAt(end - 1))) end -= 1;
  return `${name}\0${body.slice(0, end)}`;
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
    const [source, tests] = [texts.get(objectOf(from)), texts.get(objectOf(to))];
    const input = source === undefined || tests === undefined ? undefined : withEarlierModules(tests, source);
    if (input === undefined) continue;
    const { stdout } = await gitIn(checkout, ['hash-object', '-w', '--no-filters', '--stdin'], { input });
    entries.set(path, `${modeOf(from)} ${stdout.trim()}`);
  }
  return editTree(checkout, head, entries);
}
