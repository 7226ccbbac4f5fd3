import { resolve } from 'node:path';
import { createVitest, type TestModule } from 'vitest/node';
import { type Mutant, plant } from './mutant.ts';

/** What a test file says about a mutant. */
export type Verdict =
  | { readonly kind: 'killed'; readonly test: string; readonly message: string }
  | { readonly kind: 'survived' }
  /** Neither is certain. */
  | { readonly kind: 'unclear'; readonly why: string };

export interface Target {
  /** Below `test/`. */
  readonly file: string;
  /** Selects the one test whose title contains it. Default: all tests. */
  readonly test?: string | undefined;
}

export interface Planter {
  /** Runs the tests until one fails, with `mutant` planted in the source. */
  run(target: Target, mutant: Mutant | undefined): Promise<Verdict>;
}

/** Only a limit. */
const TEST_TIMEOUT_MS = 200_000;

/** A test runner that stays up, so that each mutant costs only its own file and tests. */
export async function createPlanter(): Promise<Planter> {
  let planted: Mutant | undefined;
  let isLoaded = false;
  const vitest = await createVitest(
    {
      config: false,
      watch: false,
      // A thread that ends closes the descriptors that it has opened, even if their numbers were reused.
      pool: 'forks',
      maxWorkers: 1,
      bail: 1,
      // The cache knows a file only by its content on the disk, which a mutant does not change.
      fsModuleCache: false,
      reporters: [{}],
      include: ['test/**/*.test.ts'],
      setupFiles: ['test/support/setup.ts'],
      testTimeout: TEST_TIMEOUT_MS,
      hookTimeout: TEST_TIMEOUT_MS,
      // With the default of a second, a slow machine would kill mutants.
      expect: { poll: { timeout: 2 * TEST_TIMEOUT_MS } },
      env: { RAFT_MANAGER_NO_SANDBOX: '1' },
    },
    {
      plugins: [
        {
          name: 'plant-mutant',
          enforce: 'pre',
          transform(source, module) {
            if (planted === undefined || module !== pathOf(planted)) return undefined;
            isLoaded = true;
            return plant(planted, source);
          },
        },
      ],
    },
  );
  return {
    async run({ file, test }, mutant) {
      for (const one of [planted, mutant]) if (one !== undefined) vitest.invalidateFile(pathOf(one));
      planted = mutant;
      isLoaded = false;
      vitest.setGlobalTestNamePattern(new RegExp((test ?? '').replace(/[^\w\s]/g, '\\$&')));
      const path = resolve('test', file);
      const { testModules } = await vitest.runTestSpecifications(await vitest.globTestSpecifications([path]));
      // The result has the modules of earlier runs, too.
      const module = testModules.find(({ moduleId }) => moduleId === path);
      const count = [...(module?.children.allTests() ?? [])].filter(({ options }) => options.mode !== 'skip').length;
      const [error] = module?.errors() ?? [];
      if (test !== undefined && count !== 1)
        return unclear(error?.message ?? `${count} tests of ${file} have "${test}" in their title, not one`);
      if (mutant !== undefined && !isLoaded) return unclear(`${file} does not load src/${mutant.file}`);
      return verdictOf(module);
    },
  };
}

function verdictOf(module: TestModule | undefined): Verdict {
  const tests = [...(module?.children.allTests() ?? [])].filter((test) => test.result().state !== 'skipped');
  const failed = tests.find((test) => test.result().state === 'failed');
  const [error] = failed?.result().errors ?? module?.errors() ?? [];
  // A busy machine is slow, too.
  const isLate = error !== undefined && /^(Test|Hook) timed out/.test(error.message);
  if (failed !== undefined && !isLate) return { kind: 'killed', test: failed.fullName, message: error?.message ?? '' };
  if (error !== undefined || tests.length === 0) return unclear(error?.message ?? 'no test has run');
  return { kind: 'survived' };
}

function pathOf({ file }: Mutant): string {
  return resolve('src', file);
}

function unclear(why: string): Verdict {
  return { kind: 'unclear', why };
}
