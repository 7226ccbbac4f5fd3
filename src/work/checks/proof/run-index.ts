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

interface Entry {
  readonly name: string;
  readonly status: TestStatus;
  /** The name of its file, if the runner gives that. */
  readonly file: string | undefined;
}

/** Matches what a table or a loop fills into a title. */
const PLACEHOLDER = /\$\{[^}]*\}|\$[\w.]+|%[sdifjopv#]|#\{[^}]*\}/g;

/** The named tests of one run, by every part of a name that may be a declared title. */
export class RunIndex {
  readonly #entries = new Map<string, Entry[]>();
  readonly #failed: readonly string[];

  constructor({ names }: TestResults) {
    this.#failed = names?.failed ?? [];
    for (const [status, list] of Object.entries(names ?? {}) as [TestStatus, readonly string[]][]) {
      for (const name of list) {
        const parts = name.split(SEPARATOR).flatMap((part) => part.split('::'));
        const entry = { name, status, file: fileOf(parts) };
        for (const key of keysOf(name, parts)) {
          if (!this.#entries.has(key)) this.#entries.set(key, []);
          this.#entries.get(key)?.push(entry);
        }
      }
    }
  }

  /** The statuses of the cases of a test. Empty if the run does not name it. */
  statusesOf(test: DeclaredTest): ReadonlySet<TestStatus> {
    return new Set(this.#casesOf(test).map(({ status }) => status));
  }

  /** Whether every named failure is a case of one of `tests`. */
  failsOnlyIn(tests: readonly DeclaredTest[]): boolean {
    const names = new Set(tests.flatMap((test) => this.#casesOf(test).map(({ name }) => name)));
    return this.#failed.every((name) => names.has(name));
  }

  #casesOf({ name, path }: DeclaredTest): readonly Entry[] {
    const title = name.replace(/\\(.)/g, '$1');
    const pattern = title.replace(PLACEHOLDER, '*');
    // Go writes the spaces of a subtest as underscores.
    const exact = [title, title.replaceAll(' ', '_')];
    const keys =
      pattern === title || !hasLiteralTitle({ name })
        ? exact
        : [...this.#entries.keys()].filter((key) => matchesStars(pattern, key));
    const entries = keys.flatMap((key) => this.#entries.get(key) ?? []);
    return entries.filter(({ file }) => (file ?? posix.basename(path)) === posix.basename(path));
  }

  /** Whether the runner reports the file `path` as failed, or the module or Go package that it is. It then has not loaded. */
  hasFailedFile(path: string): boolean {
    const { dir, ext, name: module } = posix.parse(path);
    return this.#failed.some((name) => {
      const last = name.split(SEPARATOR).at(-1) ?? '';
      if (ext === '.go') return !name.includes(SEPARATOR) && (dir === '' || last.endsWith(`/${dir}`));
      return `/${path}`.endsWith(`/${last}`) || (ext === '.py' && last.endsWith(`.${module}`));
    });
  }
}

/** Whether the source has enough of a test's title to tell it from others. It has not if a variable holds it. */
export function hasLiteralTitle({ name }: Pick<DeclaredTest, 'name'>): boolean {
  return /\p{L}{3}/u.test(name.replace(PLACEHOLDER, '')) && !/^(?:await )?[\w.]+\(.*(?:[{(,]|=>)$/.test(name);
}

/** The name of the file in the parts of a runner's name. unittest has the module in front of the class and the method. */
function fileOf(parts: readonly string[]): string | undefined {
  const module = /^(?:\w+\.)*(\w+)\.\w+\.test\w*$/.exec(parts.join(' '))?.[1];
  const paths = [...parts.slice(0, -1), ...(module === undefined ? [] : [`${module}.py`])];
  const path = paths.findLast((part) => !/\s/.test(part) && testFileKind(part) === 'test');
  return path && posix.basename(path);
}

/** The parts of a runner's name, and without parameters, classes and subtests those that are identifiers. */
function keysOf(name: string, parts: readonly string[]): ReadonlySet<string> {
  const identifiers = parts.map((part) => part.split(/[[(]/, 1).join('').trim()).filter((part) => !/\s/.test(part));
  return new Set([...name.split(SEPARATOR), ...identifiers.flatMap((part) => part.split(/[./]/))]);
}
