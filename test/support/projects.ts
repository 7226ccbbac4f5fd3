import { readdirSync, readFileSync } from 'node:fs';

/** The projects of `vitest.config.ts`. Each test file is in one of them, and a script of package.json runs each. */
export type ProjectName =
  | 'unit'
  | 'git'
  | 'isolated'
  | 'architecture'
  | 'process'
  | 'stories'
  | 'seeds'
  | 'board'
  | 'client'
  | 'install'
  | 'etcd'
  | 'filters'
  | 'forge'
  | 'sandbox'
  | 'conformance'
  | 'mutants'
  | 'faults'
  | 'chaos'
  | 'attacks';

/** The only tests of `npm test` that start a swarm of processes: CLI, MCP, API, board, Claude Code hook and goal. */
export const SURFACE_STORIES = [
  'test/e2e/runs/cli.test.ts',
  'test/e2e/runs/mcp.test.ts',
  'test/e2e/runs/api-contract.test.ts',
  'test/e2e/runs/board.test.ts',
  'test/e2e/cli/hook.test.ts',
  'test/e2e/runs/goal-check.test.ts',
];

/** Need /proc, a process that hides its environment there, or the `script` of util-linux. */
export const LINUX_ONLY = [
  'test/e2e/cli/confirm.test.ts',
  'test/e2e/cli/init-terminal.test.ts',
  'test/e2e/cli/plan-terminal.test.ts',
  'test/e2e/runs/mcp-worker.test.ts',
  'test/e2e/runs/project-file.test.ts',
  'test/e2e/runs/daemons.test.ts',
  'test/unit/shell/marked-processes.test.ts',
  'test/unit/worktree/steps/daemons.test.ts',
  'test/security/trust/task-environment.test.ts',
  'test/security/trust/task-leftovers.test.ts',
];

/** `npm test` runs these with a part of their cases, and `npm run test:faults` again with all. */
export const THOROUGH = ['test/unit/storage/crash-points.test.ts', 'test/unit/storage/every-byte.test.ts'];

/** Only the mutant runner starts it, with a bug planted. */
export const MUTANT_TARGET = 'test/correctness/mutants/simulator.test.ts';

/** The first match counts. */
const BY_PATH: readonly (readonly [RegExp, ProjectName])[] = [
  [/^test\/unit\/architecture\.test\.ts$/, 'architecture'],
  [/^test\/security\/attacks\/swarm\.test\.ts$/, 'attacks'],
  [/^test\/e2e\/browser\//, 'board'],
  [/^test\/correctness\/(chaos|repositories)\//, 'chaos'],
  [/^test\/correctness\/conformance\//, 'conformance'],
  [/^test\/e2e\/agent-clients\//, 'client'],
  [/^test\/e2e\/install\//, 'install'],
  [/^test\/e2e\/etcd\//, 'etcd'],
  [/^test\/e2e\/filters\//, 'filters'],
  [/^test\/e2e\/forge\//, 'forge'],
  [/^test\/e2e\/sandbox\//, 'sandbox'],
  [/^test\/correctness\/faults\//, 'faults'],
  [/^test\/correctness\/mutants\/mutants\.test\.ts$/, 'mutants'],
  [/^test\/correctness\/simulation\/seeds\//, 'seeds'],
  // These use the built package, but start no swarm.
  [/^test\/e2e\/cli\/(consumer-types|init-terminal|release-checks)\.test\.ts$/, 'process'],
  [/^test\/e2e\//, 'stories'],
  [/^test\/security\/trust\/(state-processes|task-environment|task-leftovers|task-secrets)\.test\.ts$/, 'stories'],
];

/** Tests that replace modules or clocks, or compare objects that others change, cannot share modules with others. */
const NEEDS_ISOLATION = /\bvi\.(mock|spyOn|useFakeTimers)\(|\bfreezeClock\(|message-codec/;

/** The directories whose tests start git thousands of times. */
const STARTS_GIT = /^test\/unit\/(git|worktree|checks|merge-queue|attempt|runs|integrations|api)\//;

/** `path` is relative to the repository; `text` is the content of that file. */
export function projectOf(path: string, text: string): ProjectName {
  if (SURFACE_STORIES.includes(path)) return 'process';
  const [, project] = BY_PATH.find(([pattern]) => pattern.test(path)) ?? [];
  if (project !== undefined) return project;
  if (NEEDS_ISOLATION.test(text)) return 'isolated';
  return STARTS_GIT.test(path) ? 'git' : 'unit';
}

/** The test files that run on this system, with their project. */
export function testFiles(): readonly { readonly path: string; readonly project: ProjectName }[] {
  return readdirSync('test', { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name}`)
    .filter((path) => path.endsWith('.test.ts') && path !== MUTANT_TARGET)
    .filter((path) => process.platform === 'linux' || !LINUX_ONLY.includes(path))
    .map((path) => ({ path, project: projectOf(path, readFileSync(path, 'utf8')) }));
}
