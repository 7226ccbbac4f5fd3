import { type FileChange, Pauses } from './changes.ts';
import { type TestCase, type TestFile, testsIn } from './test-cases.ts';
import { changedStart } from './verify-start.ts';

export interface Proof {
  /** The command that proves the work; undefined if there is none. */
  readonly verify: string | undefined;
  /** Where `verify` runs, relative to the top of the repository. Default: the top. */
  readonly directory?: string | undefined;
  /** From `readChanges`. */
  readonly changes: readonly FileChange[];
}

interface TestedFile {
  readonly path: string;
  readonly isGone: boolean;
  readonly was: TestFile;
  readonly is: TestFile;
}

/**
 * Did a task weaken its own proof? Tests that were deleted or skipped, tests that leave out all others, and changes of how
 * `verify` starts the tests. Added, moved and renamed tests are fine.
 *
 * Works on text, so it can miss what a determined author hides, and report a test that was written anew.
 *
 * @returns a sentence with the file for each finding.
 */
export async function weakenedTests({ verify, directory, changes }: Proof): Promise<readonly string[]> {
  const pauses = new Pauses();
  const files: TestedFile[] = [];
  for (const { path, before, after } of changes) {
    if (before === after) continue;
    files.push({ path, isGone: after === undefined, was: testsIn(path, before), is: testsIn(path, after) });
    await pauses.take();
  }
  const names = new Set(files.flatMap(({ was }) => was.cases).map(({ name }) => name));
  const matches = new Matches(files.flatMap(({ is }) => is.cases));
  const unmatched = files.map(({ was }) => was.cases.filter((one) => !one.isGroup && !matches.take(one)));
  const found: string[] = [];
  for (const [at, { path, isGone, was, is }] of files.entries()) {
    const gone = (unmatched[at] ?? []).filter((one) => !matches.takeSimilar(one, is.cases));
    found.push(...goneTests(path, gone, isGone));
    if (skipsOf(is, names) > skipsOf(was, names)) found.push(`${path}: more tests are skipped than before.`);
    if (is.focuses > was.focuses) found.push(`${path}: a focused test was added, so other tests do not run.`);
    await pauses.take();
  }
  return verify === undefined ? found : [...found, ...changedStart(verify, changes, directory)];
}

/** Tests after the change. Each can stand for one test from before it, with the same name or the same content. */
class Matches {
  readonly #left: Set<TestCase>;
  readonly #byKey = new Map<string, TestCase[]>();

  constructor(cases: readonly TestCase[]) {
    this.#left = new Set(cases);
    for (const one of cases) {
      for (const key of keysOf(one)) {
        const same = this.#byKey.get(key);
        if (same === undefined) this.#byKey.set(key, [one]);
        else same.push(one);
      }
    }
  }

  take(wanted: TestCase): boolean {
    for (const key of keysOf(wanted)) {
      const same = this.#byKey.get(key);
      for (let one = same?.pop(); one !== undefined; one = same?.pop()) if (this.#left.delete(one)) return true;
    }
    return false;
  }

  /** For a test that got another title and small changes. */
  takeSimilar(wanted: TestCase, cases: readonly TestCase[]): boolean {
    const candidates = cases.filter((one) => this.#left.has(one) && !one.isGroup).slice(0, MAX_COMPARED);
    const found = candidates.find((one) => similarity(one.body, wanted.body) >= LEAST_SIMILARITY);
    return found !== undefined && this.#left.delete(found);
  }
}

const MAX_COMPARED = 50;
const LEAST_SIMILARITY = 0.6;

/** Share of the words that both texts have, from 0 to 1. */
function similarity(one: string, other: string): number {
  const [a, b] = [one, other].map((text) => new Set(text.match(/\w+/g)));
  if (a === undefined || b === undefined || a.size + b.size === 0) return 0;
  return (2 * [...a].filter((word) => b.has(word)).length) / (a.size + b.size);
}

function keysOf({ body, name }: TestCase): readonly string[] {
  return [`name ${name}`, `body ${body}`];
}

/** New tests may be skipped: nothing is lost. */
function skipsOf({ cases, skips }: TestFile, known: ReadonlySet<string>): number {
  return cases.reduce((sum, one) => sum + (one.isGroup || known.has(one.name) ? one.skips : 0), skips);
}

/** Named in a finding; the others are counted. */
const MAX_NAMED = 3;
const MAX_NAME_CHARS = 80;

function goneTests(path: string, gone: readonly TestCase[], isFileGone: boolean): readonly string[] {
  if (gone.length === 0) return [];
  const count = gone.length === 1 ? 'one test' : `${gone.length} tests`;
  const names = gone.slice(0, MAX_NAMED).map(({ name }) => `"${name.slice(0, MAX_NAME_CHARS)}"`);
  const list = `${names.join(', ')}${gone.length > MAX_NAMED ? ', …' : ''}`;
  return [isFileGone ? `${path} was deleted, including ${count}: ${list}.` : `${path}: ${count} removed: ${list}.`];
}
