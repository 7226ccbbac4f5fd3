import { realpathSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { LINUX_ONLY, type ProjectName, THOROUGH, testFiles } from './test/support/projects.ts';
import { IS_SAMPLE } from './test/support/seed.ts';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

/** Real processes start slowly on two cores. No test depends on these limits. */
const timeouts = { testTimeout: 300_000, hookTimeout: 120_000, expect: { poll: { timeout: 120_000 } } };

if (process.platform !== 'linux')
  console.warn(`These test files need Linux and are left out: ${LINUX_ONLY.join(', ')}`);

// The temporary folder of macOS is behind a link, and programs tell the path without it.
process.env.TMPDIR = realpathSync(tmpdir());

/** Started first in their project, so that no processor is idle while the last slow file runs. */
const SLOW =
  /\/(search|steering|rotation|salvage|wal|goal-to-landed|permissions|tutorial|demo|e2e\/runs\/(land.*|revert)|e2e\/cli\/(mcp|older-release|run|backup|cli|quorum|service))\.test\.ts$/;

/** Keeps the files of a project together, because a worker is reused only if the next file is in its project. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const rankOf = ({ moduleId }: TestSpecification): number => (SLOW.test(moduleId) ? 0 : 1);
    return sorted.sort((a, b) => a.project.name.localeCompare(b.project.name) || rankOf(a) - rankOf(b));
  }
}

/** Each source file is transformed once for all projects and runs, until it changes. */
const experimental = { fsModuleCache: true };

// Results must not depend on whether the machine has a sandbox, except in the projects that require one.
process.env.RAFT_MANAGER_NO_SANDBOX = '1';
const withSandbox: Options = { env: { RAFT_MANAGER_NO_SANDBOX: '' } };

// Node parses these certificates at every start, which can double its duration. Only installations need them.
const { NODE_EXTRA_CA_CERTS } = process.env;
delete process.env.NODE_EXTRA_CA_CERTS;
const withRegistry: Options = NODE_EXTRA_CA_CERTS === undefined ? {} : { env: { NODE_EXTRA_CA_CERTS } };

const all = testFiles();
const filesOf = (name: string): string[] => all.filter(({ project }) => project === name).map(({ path }) => path);

const projects: Record<ProjectName, Options> = {
  isolated: {},
  // Loads the code once for many files.
  unit: { isolate: false },
  // Has its own workers: a fork copies the page tables, and costs several times as much after tests with large buffers.
  git: { isolate: false },
  architecture: {},
  process: { isolate: false },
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
    include: [...filesOf('faults'), ...(IS_SAMPLE ? [] : THOROUGH)],
    env: { RAFT_MANAGER_THOROUGH: '1' },
    fileParallelism: false,
    sequence: { groupOrder: 3 },
  },
  attacks: { fileParallelism: false, sequence: { groupOrder: 4 }, testTimeout: 600_000 },
};

export default defineConfig({
  test: {
    sequence: { sequencer: SlowFirst },
    // One more than cores, as some tests wait for processes and leases.
    maxWorkers: availableParallelism() + 1,
    projects: Object.entries(projects).map(([name, options]) => ({
      test: {
        name,
        include: filesOf(name),
        runner: 'test/support/runner.ts',
        setupFiles: ['test/support/setup.ts'],
        experimental,
        ...timeouts,
        ...options,
      },
    })),
  },
});
