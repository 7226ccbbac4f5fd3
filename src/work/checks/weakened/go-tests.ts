/** Finds Go tests that still exist, but are left out of builds that had them. */
import { posix } from 'node:path';
import { Pauses } from '../../git/changes.ts';
import { finding } from './finding.ts';
import { type Constraint, constraintOf, isNarrower } from './go-constraints.ts';
import { scan } from './source-text.ts';
import type { FileChange } from './trees.ts';

interface GoTest {
  readonly path: string;
  readonly constraint: Constraint;
  readonly name: string;
  /** The directory and the name. */
  readonly id: string;
  /** The source from the test's name to the next declaration of a test. */
  readonly body: string;
}

/** The declaration of a test: a function, a method of a suite, or a container of Ginkgo. */
const DECLARATION =
  /^func[ \t]+(?:\([^()\n]*\)[ \t]*)?(?!TestMain\b)(?:Test|Fuzz|Example)\w*|^var _ = [\w.]{0,40}Describe\w*\(.*/gm;

/**
 * Finds existing tests whose file has a narrower build constraint, or a path that Go ignores or builds conditionally. Files
 * for which `isCounted` is true are left to the test counts.
 */
export async function findExcludedGoTests(
  changes: readonly FileChange[],
  isCounted: (path: string) => boolean,
): Promise<readonly string[]> {
  const pauses = new Pauses();
  const files: { was: readonly GoTest[]; is: readonly GoTest[] }[] = [];
  for (const { path, before, after } of changes) {
    if (!path.endsWith('_test.go') || isCounted(path)) continue;
    files.push({ was: testsOf(path, before), is: testsOf(path, after) });
    await pauses.take();
  }
  const was = files.flatMap((file) => file.was);
  const successorsOf = successors(
    was,
    files.flatMap((file) => file.is),
  );
  const verdicts = new Map<string, boolean>();
  const found = new Set<string>();
  for (const test of was) {
    const next = successorsOf(test);
    const [first] = next.values();
    if (first === undefined) continue;
    const expressions = [...next.keys()];
    const key = [test.constraint.expression, ...expressions].join('\n');
    const isExcluded = verdicts.getOrInsertComputed(key, () => isNarrower(test.constraint.expression, expressions));
    if (isExcluded) found.add(describe(test, first));
    await pauses.take();
  }
  return [...found];
}

function describe(test: GoTest, { constraint, path }: GoTest): string {
  const subject =
    path === test.path ? 'the file has existing tests, and now' : `tests of ${test.path} moved here, and the file`;
  return finding({ file: path, line: constraint.line }, `${subject} ${constraint.description}`);
}

function testsOf(path: string, source: string | undefined): readonly GoTest[] {
  if (source === undefined) return [];
  const text = scan(source, 'go');
  const constraint = constraintOf(path, source, text);
  const declarations = [...text.code.matchAll(DECLARATION)];
  return declarations.map(({ 0: { length }, index }, at) => {
    const name = source.slice(index, index + length);
    const body = source.slice(index + length, declarations[at + 1]?.index).replace(/\s+/g, ' ');
    return { path, constraint, name, id: `${posix.dirname(path)}/${name}`, body: body.trim() };
  });
}

/** The versions of a test, one for each distinct build expression, by that expression. */
type Versions = ReadonlyMap<string, GoTest>;

/**
 * Returns a function from an earlier test to what it has become: the tests of that name in its package, which may be one for
 * each platform; otherwise new tests with its name or body, or in its file. A removed test may have none.
 */
function successors(was: readonly GoTest[], is: readonly GoTest[]): (test: GoTest) => Versions {
  const existing = new Set(was.map(({ id }) => id));
  const keysOf = ({ body, id, name, path }: GoTest) => [`id ${id}`, `name ${name}`, `body ${body}`, `path ${path}`];
  const index = new Map<string, Map<string, GoTest>>();
  for (const test of is) {
    for (const key of keysOf(test).slice(0, existing.has(test.id) ? 1 : undefined)) {
      index.getOrInsert(key, new Map()).set(test.constraint.expression, test);
    }
  }
  return (test) => keysOf(test).flatMap((key) => index.get(key) ?? [])[0] ?? new Map();
}
