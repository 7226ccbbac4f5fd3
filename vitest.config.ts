import { readFileSync, realpathSync } from 'node:fs';
import { availableParallelism, homedir, tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { CostReporter } from './test/support/cost-reporter.ts';
import { removeSettings } from './test/support/environment.ts';
import { type ProjectName, testFiles } from './test/support/projects.ts';
import { IS_SAMPLE } from './test/support/seed.ts';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

/** Real processes start slowly on two cores. No test depends on these limits. */
const timeouts = { testTimeout: 300_000, hookTimeout: 120_000, expect: { poll: { timeout: 120_000 } } };

removeSettings(process.env);

// The temporary folder of macOS is behind a link, and programs tell the path without it.
process.env.TMPDIR = realpathSync(tmpdir());

// Results must not depend on whether the machine has a sandbox, except in the projects that require one.
process.env.RAFT_MANAGER_NO_SANDBOX = '1';
const withSandbox: Options = { env: { RAFT_MANAGER_NO_SANDBOX: '' } };

// No run of a test keeps the machine awake.
process.env.PATH = `${resolve('test/fixtures/inhibitors')}:${process.env.PATH}`;

// Node parses these certificates at every start, which can double its duration. Only installations need them.
const { NODE_EXTRA_CA_CERTS } = process.env;
delete process.env.NODE_EXTRA_CA_CERTS;
const certificates = NODE_EXTRA_CA_CERTS === undefined ? {} : { NODE_EXTRA_CA_CERTS };

/** npm finds its registry and cache in the user's home directory, which the global setup replaces. */
const withRegistry: Options = { env: { ...certificates, HOME: homedir() } };

const all = testFiles(IS_SAMPLE ? 'gate' : 'full');
const filesOf = (name: string): string[] => all.filter(({ project }) => project === name).map(({ path }) => path);

/** These take a part of their cases in their own project, and all of them in `faults`. */
const thorough = all
  .map(({ path }) => path)
  .filter(
    (path) =>
      path.startsWith('test/unit/consensus/storage/') && readFileSync(path, 'utf8').includes('RAFT_MANAGER_THOROUGH'),
  );

const projects: Record<ProjectName, Options> = {
  isolated: {},
  // Loads the code once for many files.
  unit: { isolate: false },
  smoke: { isolate: false },
  slow: { isolate: false },
  'slow-isolated': {},
  stories: {
    isolate: false,
    // Half of their time they wait for elections and leases.
    maxWorkers: 2 * availableParallelism(),
    // After the others, because processes without a free core elect slowly.
    sequence: { groupOrder: 1 },
  },
  seeds: {},
  // These three need the real clients, Chromium and etcd, which `.ci/run` installs.
  client: withSandbox,
  board: {},
  etcd: { fileParallelism: false },
  // Needs gh, git-crypt, git-lfs, pip and Bun, which `.ci/run` installs.
  filters: {},
  // Needs gh and git 2.38. Most of their time they wait for polls and elections.
  forge: { testTimeout: 600_000 },
  // Needs bubblewrap, socat and ripgrep, which `.ci/run` installs.
  sandbox: withSandbox,
  // Needs the public files in the directory CONFORMANCE_DATA.
  conformance: {},
  // Needs the npm registry and Claude Code. An installation from git compiles the package.
  install: { ...withRegistry, testTimeout: 600_000 },
  // Each test has a process of its own.
  mutants: { maxConcurrency: availableParallelism() },
  chaos: { fileParallelism: false, sequence: { groupOrder: 2 } },
  faults: {
    include: [...filesOf('faults'), ...(IS_SAMPLE ? [] : thorough)],
    env: { RAFT_MANAGER_THOROUGH: '1' },
    fileParallelism: false,
    sequence: { groupOrder: 3 },
  },
  attacks: { fileParallelism: false, sequence: { groupOrder: 4 }, testTimeout: 600_000 },
};

export default defineConfig({
  test: {
    globalSetup: ['test/support/environment.ts', 'test/support/temporary-directory.ts'],
    reporters: ['default', new CostReporter()],
    // One more than cores, as some tests wait for processes and leases.
    maxWorkers: availableParallelism() + 1,
    projects: Object.entries(projects).map(([name, options]) => ({
      test: {
        name,
        include: filesOf(name),
        runner: 'test/support/runner.ts',
        setupFiles: ['test/support/setup.ts'],
        ...timeouts,
        ...options,
      },
    })),
  },
});
