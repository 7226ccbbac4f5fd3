import { posix } from 'node:path';
import { listText } from '#base/values/text.ts';
import { Pauses } from '../../git/changes.ts';
import { testFileKind } from '../../worktree/files/test-files.ts';
import { finding, quoted } from './finding.ts';
import { constraintOf } from './go-constraints.ts';
import { findReplacedTests } from './replaced-tests.ts';
import { isForeign, scan } from './source-text.ts';
import { type TestCase, testsIn } from './test-cases.ts';
import type { FileChange } from './trees.ts';

interface TestFile {
  readonly path: string;
  readonly isDeleted: boolean;
  /** The properties that decide whether the file's tests run, which a move must keep. Set only for a deleted or new file. */
  readonly role: string | undefined;
  readonly was: readonly TestCase[];
  readonly is: readonly TestCase[];
}

/**
 * Finds new tests that are unconditionally skipped, and focused or replaced tests. Where `isCounted` is false for a file, no test
 * count shows a loss, so its removed and newly skipped tests are reported too. Moved and renamed tests are not.
 */
export async function findWeakenedTests(
  changes: readonly FileChange[],
  isCounted: (path: string) => boolean,
): Promise<readonly string[]> {
  const pauses = new Pauses();
  const files: TestFile[] = [];
  const found: string[] = [];
  for (const change of changes) {
    files.push(testFileOf(change));
    found.push(...findReplacedTests(change));
    await pauses.take();
  }
  const history = new History(files);
  const lost = await matchTests(files, history);
  for (const [at, file] of files.entries()) {
    if (isForeign(file.path)) continue;
    found.push(...disabledTests(file, history), ...focusedTests(file, history));
    if (isCounted(file.path)) continue;
    const removed = lost[at] ?? [];
    found.push(...removedTests(file, removed), ...skippedTests(file, history));
  }
  return found;
}

/** Finds the tests that the changes `added` have brought, and that the `later` changes remove or skip. */
export async function findUndoneTests({
  added,
  later,
}: Readonly<Record<'added' | 'later', readonly FileChange[]>>): Promise<readonly string[]> {
  const originals = new Map(added.map(({ before, path }) => [path, before]));
  const pauses = new Pauses();
  const files: TestFile[] = [];
  for (const change of later) {
    files.push(testFileOf(change));
    await pauses.take();
  }
  const history = new History(files);
  const lost = await matchTests(files, history);
  return files.flatMap((file, at) => {
    if (!originals.has(file.path) || isForeign(file.path)) return [];
    const older = new Matches(testsIn(file.path, originals.get(file.path)).filter(isTest));
    const own = new Set(file.was.filter((one) => isTest(one) && !older.take(one)));
    const removed = (lost[at] ?? []).filter((one) => own.has(one));
    return [...removedTests(file, removed), ...(own.size === 0 ? [] : skippedTests(file, history))];
  });
}

function testFileOf({ after, before, path }: FileChange): TestFile {
  const role = before === undefined || after === undefined ? roleOf(path, before ?? after ?? '') : undefined;
  return { path, role, isDeleted: after === undefined, was: testsIn(path, before), is: testsIn(path, after) };
}

function roleOf(path: string, source: string): string {
  const constraint = path.endsWith('_test.go') ? constraintOf(path, source, scan(source, 'go')).expression : '';
  return JSON.stringify([
    posix.extname(path).replace(/[cm]?[jt]sx?$/, 'js'),
    testFileKind(path),
    isForeign(path),
    constraint,
  ]);
}

/** Returns the tests of each file that have no successor, and tells `history` of those that were renamed. */
async function matchTests(files: readonly TestFile[], history: History): Promise<readonly (readonly TestCase[])[]> {
  const pauses = new Pauses();
  const remaining = new Matches(files.flatMap(({ is }) => is.filter(isTest)));
  const unmatched = files.map(({ was }) => new Set(was.filter((one) => isTest(one) && !remaining.take(one))));
  for (const [at, file] of files.entries()) {
    const tests = unmatched[at];
    if (tests === undefined || tests.size === 0) continue;
    const added = file.isDeleted ? files.filter(({ isDeleted, role }) => !isDeleted && role === file.role) : [];
    const inSameFile = [file, ...added.filter((other) => isMove(file, other))].flatMap(({ is }) => is);
    const inNewFiles = added.flatMap(({ is }) => is);
    for (const one of tests) {
      const successor =
        remaining.takeSimilar(one, inSameFile, areSimilar) ?? remaining.takeSimilar(one, inNewFiles, differInOneWord);
      await pauses.take();
      if (successor === undefined) continue;
      tests.delete(one);
      history.rename(one, successor);
    }
  }
  return unmatched.map((tests) => [...tests]);
}

/**
 * Whether `added` may be `deleted` at a new path. Unrelated tests share much of their text, so the files must also have
 * a test in common, or similar names.
 */
function isMove(deleted: TestFile, added: TestFile): boolean {
  const names = new Set(deleted.was.filter(isTest).map(({ name }) => name));
  if (added.is.some(({ name }) => names.has(name))) return true;
  return similarity(letterPairsOf(deleted.path), letterPairsOf(added.path)) >= LEAST_NAME_SIMILARITY;
}

function letterPairsOf(path: string): ReadonlySet<string> {
  const stem = posix
    .parse(path)
    .name.toLowerCase()
    .replace(/tests?|spec|index|main|[^\p{L}\p{N}]/gu, '');
  return new Set(Array.from(stem, (_, at) => stem.slice(at, at + 2)));
}

function isTest({ kind }: TestCase): boolean {
  return kind === 'test';
}

/** The tests of all changed files before the change. */
class History {
  readonly disabled: Matches;
  readonly focused: Matches;
  /** The most skips that a test of each name had. */
  readonly #skips = new Map<string, number>();
  readonly #deletedHeaders: TestCase[];

  constructor(files: readonly TestFile[]) {
    const cases = files.flatMap(({ was }) => was.slice(1));
    this.disabled = new Matches(cases.filter(({ disabledAt }) => disabledAt !== undefined));
    this.focused = new Matches(cases.filter(({ focusedAt }) => focusedAt !== undefined));
    for (const { name, skips } of cases) this.#skips.set(name, Math.max(skips.length, this.#skips.get(name) ?? 0));
    this.#deletedHeaders = files
      .flatMap(({ was, isDeleted }) => (isDeleted ? was.slice(0, 1) : []))
      .sort(
        (a, b) =>
          Number(a.disabledAt === undefined) - Number(b.disabledAt === undefined) || b.skips.length - a.skips.length,
      );
  }

  /**
   * Records that `earlier` has a new name. A successor that is newly disabled remains a new test, because those are
   * reported even if tests are counted.
   */
  rename(earlier: TestCase, { disabledAt, name }: TestCase): void {
    const isNewlyDisabled = disabledAt !== undefined && earlier.disabledAt === undefined;
    if (!isNewlyDisabled && !this.#skips.has(name)) this.#skips.set(name, earlier.skips.length);
  }

  /** The most skips that an earlier test of this name had. Undefined if no test had this name. */
  skipsOf(name: string): number | undefined {
    return this.#skips.get(name);
  }

  /** The earlier header of a file. A new file with known tests may have been moved, so it gets that of a deleted one. */
  headerOf({ was, is }: TestFile): TestCase | undefined {
    return was[0] ?? (is.some(({ name }) => this.#skips.has(name)) ? this.#deletedHeaders[0] : undefined);
  }
}

function disabledTests(file: TestFile, history: History): readonly string[] {
  const [header, ...cases] = file.is;
  if (header?.disabledAt !== undefined && history.headerOf(file)?.disabledAt === undefined) {
    return [finding({ file: file.path, line: header.disabledAt }, 'all tests of the file are skipped unconditionally')];
  }
  const disabled = cases.filter((one) => one.disabledAt !== undefined && !history.disabled.take(one));
  const added = disabled.filter(({ name }) => history.skipsOf(name) === undefined);
  const line = added[0]?.disabledAt;
  return line === undefined
    ? []
    : [finding({ file: file.path, line }, `${subjectOf(added, 'new ')} skipped unconditionally`)];
}

function focusedTests({ path, is }: TestFile, history: History): readonly string[] {
  const focused = is.slice(1).filter((one) => one.focusedAt !== undefined && !history.focused.take(one));
  const line = focused[0]?.focusedAt;
  return line === undefined
    ? []
    : [finding({ file: path, line }, `${subjectOf(focused)} focused, so other tests do not run`)];
}

function skippedTests(file: TestFile, history: History): readonly string[] {
  const [header, ...cases] = file.is;
  const known = cases.filter(({ name }) => history.skipsOf(name) !== undefined);
  const skipped = known.filter(({ name, skips }) => skips.length > (history.skipsOf(name) ?? 0));
  const line = skipped[0]?.skips[0];
  if (line !== undefined) return [finding({ file: file.path, line }, `${subjectOf(skipped)} now skipped`)];
  const added = header?.skips[history.headerOf(file)?.skips.length ?? 0];
  if (added === undefined || known.length === 0 || header?.disabledAt !== undefined) return [];
  return [finding({ file: file.path, line: added }, 'the tests of the file are now skipped')];
}

function removedTests({ path, isDeleted }: TestFile, removed: readonly TestCase[]): readonly string[] {
  const line = removed[0]?.line;
  if (line === undefined) return [];
  return [finding({ file: path, line }, `${subjectOf(removed)} removed${isDeleted ? ' with the file' : ''}`)];
}

/** The most tests that a finding names; the others are counted. */
const MAX_NAMED = 3;

/** The subject and verb of a sentence: `the tests "a", "b" are`. */
function subjectOf(cases: readonly TestCase[], adjective = ''): string {
  const names = cases.map(({ name }) => quoted(name));
  if (cases.length === 1) return `the ${adjective}test ${names[0]} is`;
  return `the ${adjective}tests ${listText(names, MAX_NAMED)} are`;
}

/** The tests on one side of the change. Each can stand for one test of the other, with the same name or content. */
class Matches {
  readonly #left: Set<TestCase>;
  readonly #byKey = new Map<string, TestCase[]>();

  constructor(cases: readonly TestCase[]) {
    this.#left = new Set(cases);
    for (const one of cases) {
      for (const key of keysOf(one)) this.#byKey.getOrInsert(key, []).push(one);
    }
  }

  take(wanted: TestCase): boolean {
    for (const key of keysOf(wanted)) {
      const same = this.#byKey.get(key);
      for (let one = same?.pop(); one !== undefined; one = same?.pop()) if (this.#left.delete(one)) return true;
    }
    return false;
  }

  /**
   * Removes and returns the first unmatched test in `cases` that resembles `wanted`. This finds a test that got another
   * title and small changes.
   */
  takeSimilar(wanted: TestCase, cases: readonly TestCase[], areAlike: typeof areSimilar): TestCase | undefined {
    const candidates = cases.filter((one) => this.#left.has(one)).slice(0, MAX_COMPARED);
    const found = candidates.find((one) => areAlike(wordsOf(wanted), wordsOf(one)));
    if (found !== undefined) this.#left.delete(found);
    return found;
  }
}

const MAX_COMPARED = 50;
const LEAST_SIMILARITY = 0.6;
const LEAST_NAME_SIMILARITY = 0.7;
/** The fewest words for `differInOneWord`. With fewer words, the one that differs is all that the test is about. */
const LEAST_WORDS = 6;

function wordsOf({ body }: TestCase): ReadonlySet<string> {
  return new Set(body.match(/\w+/g));
}

function areSimilar(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return similarity(a, b) >= LEAST_SIMILARITY;
}

/** Whether two tests differ in at most one word, as after renaming the function under test. */
function differInOneWord(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return a.size >= LEAST_WORDS && a.size === b.size && [...a].filter((word) => !b.has(word)).length <= 1;
}

/** Share of the elements that both sets have, from 0 to 1. */
function similarity(a: ReadonlySet<string>, b: ReadonlySet<string>): number {
  if (a.size + b.size === 0) return 0;
  return (2 * [...a].filter((word) => b.has(word)).length) / (a.size + b.size);
}

function keysOf({ body, name }: TestCase): readonly string[] {
  return [`name ${name}`, `body ${body}`];
}
