/** Finds the tests that a source file declares among those that a runner has named. */

import { posix } from 'node:path';
import { matchesStars } from '#base/values/wildcard.ts';
import { testFileKind } from '../../worktree/files/test-files.ts';
import { SEPARATOR, type TestResults, type TestStatus } from '../test-results/results.ts';

/** A test as its source declares it. */
export interface DeclaredTest {
  readonly path: string;
  readonly name: string;
}

/** One result of a run: a test, a row of its table, a subtest, or a file that has failed as a whole. */
export interface RunCase {
  readonly name: string;
  readonly status: TestStatus;
  /** The name of its file, if the runner gives that. */
  readonly file: string | undefined;
}

/** Matches what a table or a loop fills into a title, and the escapes that runners print in different ways. */
const PLACEHOLDER = /\$\{[^}]*\}|\$[\w.]+|%[sdifjopv#$%]|#\{[^}]*\}| ?\\(?:u\{\w+\}|u\w{4}|x\w\w|[nrt0]) ?/g;

/** The named tests of one run, by every part of a name that may be a declared title. */
export class RunIndex {
  readonly failures: readonly RunCase[];
  /** Whether the run names every test that has passed, so that a test without a case did not. */
  readonly hasAllNames: boolean;
  readonly #cases = new Map<string, RunCase[]>();
  /** The letters and digits of each name, on a line each. */
  readonly #letters: string;

  constructor({ counts, isNamed, names }: TestResults) {
    this.hasAllNames = isNamed && counts.packages === undefined;
    const all = (Object.entries(names ?? {}) as [TestStatus, readonly string[]][]).flatMap(([status, list]) =>
      list.map((name) => this.#add(name, status)),
    );
    this.failures = all.filter(({ status }) => status === 'failed');
    this.#letters = all.map(({ name }) => lettersOf(name)).join('\n');
  }

  #add(printed: string, status: TestStatus): RunCase {
    const name = printed.replaceAll(/\s+/g, ' ').trim();
    const parts = name.split(SEPARATOR).flatMap((part) => part.split('::'));
    const one = { name, status, file: fileOf(parts) };
    for (const key of keysOf(name, parts)) this.#cases.getOrInsert(key, []).push(one);
    return one;
  }

  /** The cases of a test. Empty if the run does not name it, or if a variable holds its title. */
  casesOf({ name, path }: DeclaredTest): readonly RunCase[] {
    // A title may contain the separator, so it may be several parts of a name.
    const [first = [], ...others] = name
      .replaceAll(/\s+/g, ' ')
      .trim()
      .split(SEPARATOR)
      .map((part) => this.#withPart(part, hasLiteralTitle({ name })));
    const cases = others.reduce((common, more) => common.intersection(more), new Set(first));
    return [...cases].filter(({ file }) => (file ?? posix.basename(path)) === posix.basename(path));
  }

  #withPart(part: string, mayFill: boolean): ReadonlySet<RunCase> {
    const [title, pattern] = [unescaped(part), unescaped(part.replace(PLACEHOLDER, '*'))];
    // Go writes the spaces of a subtest as underscores.
    const keys =
      pattern === title || !mayFill
        ? [title, title.replaceAll(' ', '_')]
        : [...this.#cases.keys()].filter((key) => matchesStars(pattern, key));
    return new Set(keys.flatMap((key) => this.#cases.get(key) ?? []));
  }

  /** Whether a name contains the longest literal part of the test's title. The test may then have run under that name. */
  resembles({ name }: DeclaredTest): boolean {
    const [longest = ''] = name
      .split(PLACEHOLDER)
      .map(lettersOf)
      .sort((a, b) => b.length - a.length);
    return this.#letters.includes(longest);
  }

  /** The failures of the file `path` as a whole, or of the Python module that it is. */
  failuresOfFile(path: string): readonly RunCase[] {
    const { ext, name: module } = posix.parse(path);
    return this.failures.filter(({ name }) => {
      const last = name.split(SEPARATOR).at(-1) ?? '';
      return `/${path}`.endsWith(`/${last}`) || (ext === '.py' && last.endsWith(`.${module}`));
    });
  }
}

/** Whether the source has enough of a test's title to tell it from others. It has not if a variable holds it. */
export function hasLiteralTitle({ name }: Pick<DeclaredTest, 'name'>): boolean {
  return (
    /\p{L}{3}/u.test(name.replace(PLACEHOLDER, '')) && !/^(?:await )?[\w.]+\((?:['"`]|(?:.*(?:[{(,]|=>))?$)/.test(name)
  );
}

function unescaped(title: string): string {
  return title.replace(/\\(.)/g, '$1');
}

function lettersOf(text: string): string {
  return text.replaceAll(/[^\p{L}\p{N}]/gu, '');
}

/**
 * The name of the file in the parts of a runner's name. unittest has the module in front of the class and the method. cargo names
 * only the root of a crate, whose tests may be in other files.
 */
function fileOf(parts: readonly string[]): string | undefined {
  const module = /^(?:\w+\.)*(\w+)\.\w+\.test\w*$/.exec(parts.join(' '))?.[1];
  const paths = [...parts.slice(0, -1), ...(module === undefined ? [] : [`${module}.py`])];
  const path = paths.findLast((part) => !/\s|\.rs$/.test(part) && testFileKind(part) === 'test');
  return path && posix.basename(path);
}

/** The parts of a runner's name, and without parameters, classes, subtests and cargo's remarks those that are identifiers. */
function keysOf(name: string, parts: readonly string[]): ReadonlySet<string> {
  const identifiers = parts
    .map((part) =>
      part
        .split(/[[(]| - should panic$/, 1)
        .join('')
        .trim(),
    )
    .filter((part) => !/\s/.test(part));
  return new Set([...name.split(SEPARATOR), ...identifiers.flatMap((part) => part.split(/[./]/))]);
}
