/** Reads what the agents and commands of `npm run bench night` have recorded. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Project } from '../plan/project.ts';
import type { Backlog, Role } from './backlog.ts';

export const VERIFY_KINDS = ['base', 'batch', 'earlier tests', 'proof', 'other'] as const;

interface Started {
  /** Unix time in ms. */
  readonly at: number;
}

interface TestRun extends Started {
  /** The sources and tests of the checkout, by path. */
  readonly files: Readonly<Record<string, string>>;
  /** Whether the runner was given the names of test files. */
  readonly isNarrow: boolean;
}

interface VerifyRun extends Started {
  readonly kind: (typeof VERIFY_KINDS)[number];
  /** The number of items whose source is changed. */
  readonly items: number;
  /** Whether an earlier run had the same files. */
  readonly isRepeated: boolean;
}

export interface NightRecords {
  readonly calls: readonly (Started & { readonly role: Role })[];
  readonly setups: readonly Started[];
  /** The runs of the whole suite. */
  readonly verifyRuns: readonly VerifyRun[];
  /** The number of processes that ran selected tests. */
  readonly narrowRuns: number;
}

export function readRecords(project: Project, backlog: Backlog): NightRecords {
  const read = <T>(name: string): readonly T[] => {
    const file = join(project.folder, '.cache', name);
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
    return lines.map((line) => JSON.parse(line));
  };
  const runs = read<TestRun>('verified');
  const whole = runs.filter(({ isNarrow }) => !isNarrow);
  const trees = whole.map(({ files }) => JSON.stringify(files));
  const verifyRuns = whole.map(({ at, files }, index) => ({
    ...{ at, ...classify(files, backlog) },
    isRepeated: trees.indexOf(JSON.stringify(files)) < index,
  }));
  return { calls: read('calls'), setups: read('setups'), verifyRuns, narrowRuns: runs.length - whole.length };
}

/** Tells the purpose of a run from its files, so that every build is judged alike. */
function classify(files: TestRun['files'], { tasks }: Backlog): Pick<VerifyRun, 'items' | 'kind'> {
  const items = tasks.flatMap(({ testEdit, items: numbers }) =>
    numbers.map((number) => {
      const changedTests = [
        `test/f${number}-sign.test.js` in files,
        ...(testEdit ? [files[`test/f${number}.test.js`]?.includes('f(2), 2') === true] : []),
      ];
      return { hasSource: files[`src/f${number}.js`]?.includes('Math.abs') === true, changedTests };
    }),
  );
  const built = items.filter(({ hasSource }) => hasSource);
  const hasTestsAhead = items.some(({ changedTests, hasSource }) => !hasSource && changedTests.includes(true));
  if (built.length === 0) return { items: 0, kind: hasTestsAhead ? 'proof' : 'base' };
  if (hasTestsAhead) return { items: built.length, kind: 'other' };
  const hasTestsBehind = built.some(({ changedTests }) => changedTests.includes(false));
  return { items: built.length, kind: hasTestsBehind ? 'earlier tests' : 'batch' };
}
