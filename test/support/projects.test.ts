import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import config from '../../vitest.config.ts';
import { LINUX_ONLY, MUTANT_TARGET, projectOf, SURFACE_STORIES, THOROUGH } from './projects.ts';

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: Record<string, string> };
const projects = (config.test?.projects ?? []) as readonly { test: { name: string; include: string[] } }[];
const testScripts = Object.keys(scripts).filter((name) => name.startsWith('test') && projectsOf(name).length > 0);

function projectsOf(script: string): readonly string[] {
  return [...(scripts[script] ?? '').matchAll(/--project (\S+)/g)].map(([, name = '']) => name);
}

function scriptsOf(path: string): readonly string[] {
  const names = projects.filter((one) => one.test.include.includes(path)).map((one) => one.test.name);
  return names.flatMap((name) => testScripts.filter((script) => projectsOf(script).includes(name)));
}

describe('the scripts of package.json', () => {
  test('run every test file once', () => {
    const others = [MUTANT_TARGET, ...THOROUGH, ...(process.platform === 'linux' ? [] : LINUX_ONLY)];
    const wrong = ['test', 'src', 'bench', 'examples', 'scripts']
      .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => `${folder}/${name}`))
      .filter((path) => /\.(test|spec)\.[cm]?[jt]sx?$/.test(path) && !others.includes(path))
      // The demo runs the tests of its sample project.
      .filter((path) => !path.startsWith('examples/demo/'))
      .map((path) => ({ path, scripts: scriptsOf(path) }))
      .filter((file) => file.scripts.length !== 1);
    expect(wrong).toEqual([]);
  });

  test.each([
    { path: 'test/support/projects.test.ts', script: 'test' },
    { path: 'test/e2e/runs/cli.test.ts', script: 'test' },
    { path: 'test/correctness/simulation/seeds/nodes.test.ts', script: 'test:seeds' },
    { path: 'test/e2e/cli/backup.test.ts', script: 'test:stories' },
    { path: 'test/e2e/browser/page.test.ts', script: 'test:board' },
    { path: 'test/e2e/agent-clients/executor.test.ts', script: 'test:client' },
    { path: 'test/e2e/install/package.test.ts', script: 'test:install' },
    { path: 'test/e2e/etcd/refusals.test.ts', script: 'test:etcd' },
    { path: 'test/e2e/filters/lfs.test.ts', script: 'test:filters' },
    { path: 'test/correctness/conformance/quorum.test.ts', script: 'test:conformance' },
    { path: 'test/correctness/mutants/mutants.test.ts', script: 'test:mutants' },
    { path: 'test/correctness/faults/wal.test.ts', script: 'test:faults' },
    { path: 'test/correctness/chaos/mixed.test.ts', script: 'test:chaos' },
    { path: 'test/security/attacks/swarm.test.ts', script: 'test:attacks' },
  ])('run $path in $script', ({ path, script }) => {
    expect(scriptsOf(path)).toEqual([script]);
  });

  test.each(THOROUGH)('run a part of %s in npm test', (path) => {
    expect(scriptsOf(path)).toContain('test');
  });

  test('all run in CI, and only those with optional input under a condition', () => {
    const calls = [...readFileSync('.ci/run', 'utf8').matchAll(/^( *)run_(?:tests|suite) (\S+) \d+\b/gm)];
    expect(new Set(calls.map(([, , name]) => name))).toEqual(new Set([...testScripts, 'test:old-git']));
    const conditional = calls.filter(([, indent]) => indent !== '').map(([, , name]) => name);
    expect(conditional).toEqual(['test:conformance', 'test:old-git']);
  });
});

test('only mutants, chaos, faults and random repositories are sampled', () => {
  const samples = /\b(IS_SAMPLE|TEST_SAMPLE|env\.CI)\b|\b(sample|everyNth)\b[^;]*\/seed\.ts'/;
  const allowed = /^correctness\/(mutants|chaos|faults|repositories)\/|^support\/(seed|setup|projects)\./;
  const sampled = readdirSync('test', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !allowed.test(path))
    .filter((path) => samples.test(readFileSync(`test/${path}`, 'utf8')));
  expect(sampled).toEqual([]);
});

test('the lists of test files name only files that exist', () => {
  expect([...SURFACE_STORIES, ...LINUX_ONLY, ...THOROUGH, MUTANT_TARGET].filter((path) => !existsSync(path))).toEqual(
    [],
  );
});

// In two parts, so that this file is not isolated itself.
const FAKES_TIME = ['vi', 'useFakeTimers()'].join('.');

test.each([
  { why: 'shares modules by default', path: 'test/unit/new/a.test.ts', text: '', project: 'unit' },
  { why: 'is isolated if it replaces clocks', path: 'test/unit/new/a.test.ts', text: FAKES_TIME, project: 'isolated' },
  {
    why: 'that needs a client stays out of npm test',
    path: 'test/e2e/agent-clients/a.test.ts',
    text: FAKES_TIME,
    project: 'client',
  },
  { why: 'of etcd needs no server outside e2e/', path: 'test/unit/etcd/a.test.ts', text: '', project: 'unit' },
  { why: 'of processes stays out of npm test', path: 'test/e2e/cli/a.test.ts', text: '', project: 'stories' },
  { why: 'that starts git gets a small worker', path: 'test/unit/worktree/a.test.ts', text: '', project: 'git' },
])('a new test file $why', ({ path, project, text }) => {
  expect(projectOf(path, text)).toBe(project);
});
