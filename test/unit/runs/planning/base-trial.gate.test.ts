import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startBaseTrial } from '#runs/planning/base-trial.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import { withCommands } from '#runs/planning/plan-file.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { verifyOnce } from '#runs/result/verify-commit.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { eventually } from '../../../support/process/harness.ts';
import { HostedProject } from '../../../support/runs/hosted-project.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { write } from '../../../support/worktree/repository.ts';

/** Stands in for npm, which needs a second for each call. It runs `SCRIPT.sh`, and fails as npm does for the file `peers`. */
const NPM = `#!/bin/sh
echo "npm $*" >> "$(dirname "$0")/../calls"
case "$*" in
  ci) if [ -e peers ]; then echo "npm error code $(cat peers)"; exit 1; fi ;;
  test) sh test.sh ;;
  run*) sh "$2.sh" ;;
esac`;

const NODE = {
  'package.json': JSON.stringify({ scripts: { test: 'sh test.sh', build: 'sh build.sh' }, dependencies: { a: '1' } }),
  'package-lock.json': '{}',
  '.gitignore': 'dist\n.env\n',
  'build.sh': 'touch dist',
  'test.sh': 'true',
};
const NEEDS_BUILD = { 'test.sh': 'test -e dist' };
const WITH_CI = {
  'package.json': JSON.stringify({ scripts: { test: 'sh test.sh', lint: 'x', types: 'x' }, dependencies: { a: '1' } }),
  '.github/workflows/ci.yml': 'on: push\njobs: { a: { steps: [{ run: npm run lint }, { run: npm run types }] } }',
  'lint.sh': 'true',
  'types.sh': 'true',
};

async function planned(files: Record<string, string>, request: GoalRequest = {}) {
  const bench = new PlanningBench({ ...NODE, ...files });
  write(bench.out, { 'bin/npm': NPM });
  chmodSync(join(bench.out, 'bin/npm'), 0o755);
  const context = bench.context({ environment: { ...process.env, PATH: `${bench.out}/bin:${process.env.PATH}` } });
  const answer = { tasks: [{ id: 'a', prompt: 'Do it.' }] };
  const plan = await draftPlan({ ...bench.request([answer]), ...request }, context);
  const runOf = (text: string) => planRun({ name: 'plan.yaml', text }, BOOTSTRAP_DEFAULTS, context);
  const start = async (text = plan.text) =>
    startBaseTrial(await runOf(text), { choices: plan.choices, onPhase: () => undefined }, context);
  const calls = () => (bench.read('calls') ?? '').split('\n').slice(0, -1);
  return { bench, calls, context, plan, runOf, start };
}

test.each([
  { why: 'passing commands stay', files: {}, calls: ['ci', 'test'], kind: 'usable' },
  {
    why: 'the build comes before tests that need it',
    files: NEEDS_BUILD,
    calls: ['ci', 'test', 'ci', 'run build', 'test'],
    kind: 'replaced',
    commands: ['npm run build && npm test'],
  },
  {
    why: 'two remedies are combined',
    files: { ...NEEDS_BUILD, peers: 'ERESOLVE' },
    calls: ['ci', 'ci --legacy-peer-deps', 'test', 'ci --legacy-peer-deps', 'run build', 'test'],
    kind: 'replaced',
    commands: ['npm ci --legacy-peer-deps', 'npm run build && npm test'],
  },
  {
    why: 'a lock file that lacks its peers is installed without them',
    files: { peers: 'EUSAGE' },
    calls: ['ci', 'ci --legacy-peer-deps', 'test'],
    kind: 'replaced',
    commands: ['npm ci --legacy-peer-deps'],
  },
  { why: 'peers are not ignored after another error', files: { peers: 'E404' }, calls: ['ci'], kind: 'failed' },
  {
    why: 'the checks of CI that pass are added',
    files: WITH_CI,
    calls: ['ci', 'test', 'ci', 'test', 'run lint', 'run types'],
    kind: 'replaced',
    commands: ['npm test && npm run lint && npm run types'],
  },
  ...Object.entries({ fails: 'false', 'changes a file': 'echo >>build.sh' }).map(([why, script]) => ({
    why: `a check of CI that ${why} is not`,
    files: { ...WITH_CI, 'types.sh': script },
    calls: [
      ...['ci', 'test', 'ci', 'test', 'run lint', 'run types'],
      ...['ci', 'run lint', 'ci', 'run types', 'ci', 'test', 'run lint'],
    ],
    kind: 'replaced',
    commands: ['npm test && npm run lint'],
  })),
  {
    why: 'a flag gains no check of CI',
    files: WITH_CI,
    request: { verify: 'npm test' },
    calls: ['ci', 'test'],
    kind: 'usable',
  },
  {
    why: 'a candidate that fails too is not taken',
    files: { 'test.sh': 'false' },
    calls: ['ci', 'test', 'ci', 'run build', 'test'],
    kind: 'failed',
  },
  {
    why: 'a flag is not replaced, even if it equals the detected command',
    files: NEEDS_BUILD,
    request: { verify: 'npm test' },
    calls: ['ci', 'test'],
    kind: 'failed',
  },
  {
    why: 'an edited command is not replaced',
    files: NEEDS_BUILD,
    edit: (text: string) => text.replace('verify: npm test', 'verify: npm test && true'),
    calls: ['ci', 'test'],
    kind: 'failed',
  },
  {
    why: "a detected command is replaced beside the user's",
    files: NEEDS_BUILD,
    request: { setup: 'true' },
    calls: ['test', 'run build', 'test'],
    kind: 'replaced',
    commands: ['npm run build && npm test'],
  },
  {
    why: 'setup is tried without a verify',
    files: { peers: 'E404' },
    request: { verify: '' },
    calls: ['ci'],
    kind: 'failed',
  },
  {
    why: 'the variables of the plan apply',
    files: { 'test.sh': 'test "$SHOP" = open' },
    edit: (text: string) => `env: {SHOP: open}\n${text}`,
    calls: ['ci', 'test'],
    kind: 'usable',
  },
])('$why', async ({ calls: expected, commands, edit = (text: string) => text, files, kind, request }) => {
  const { bench, calls, plan, start } = await planned(files, request);
  const before = bench.state();
  const verdict = await (await start(edit(plan.text))).finish({});
  expect([verdict.kind, calls()]).toEqual([kind, expected.map((call) => `npm ${call}`)]);
  expect(verdict.choices?.map(({ value }) => value)).toEqual(commands);
  expect(bench.state()).toEqual(before);
});

test('commands that have passed are not tried again, and their plan says why they were chosen', async () => {
  const { calls, plan, start } = await planned(NEEDS_BUILD);
  const verdict = await (await start()).finish({});
  const text = withCommands(plan.text, { before: plan.choices, after: verdict.choices });
  expect(text).toContain('# verify: script "build", then script "test" in package.json\nverify: npm run build && npm');
  const earlier = calls().length;
  expect(await (await start(text)).finish({})).toEqual({ kind: 'usable' });
  expect(await (await start()).finish({})).toEqual(verdict);
  expect(calls().slice(earlier)).toEqual(['npm ci', 'npm test']);
});

test('the files of verify that an agent would commit are named', async () => {
  const { bench, start } = await planned({ 'test.sh': 'touch dist a.out' }, { setup: 'touch lock' });
  await (await start()).finish({});
  expect(bench.warnings).toEqual([expect.stringMatching(/^verify creates files that git does not ignore: a\.out\. /)]);
});

test('a failure names the ignored file, and is gone after its remedy', async () => {
  const { bench, start } = await planned({ 'test.sh': 'test -e .env' });
  write(bench.repository.top, { '.env': 'A=1' });
  expect((await (await start()).finish({})).failure.reason).toMatch(/ignored \.env.*\.worktreeinclude/);
  write(bench.repository.top, { '.worktreeinclude': '.env' });
  expect(await (await start()).finish({})).toEqual({ kind: 'usable' });
});

test.each([
  { why: 'the first commands', files: { 'test.sh': 'exec sleep 600' }, last: 'npm test', kind: 'unfinished' },
  {
    why: 'a candidate',
    files: { ...NEEDS_BUILD, 'build.sh': 'exec sleep 600' },
    last: 'npm run build',
    kind: 'failed',
  },
])('the wait ends $why, and removes the checkout', async ({ files, kind, last }) => {
  const { bench, calls, start } = await planned(files);
  const trial = await start();
  await eventually(last, () => calls().at(-1) === last);
  expect(await trial.finish({ limitMs: 1 })).toMatchObject({ kind });
  expect(existsSync(bench.repository.place.root)).toBe(false);
});

test('a pass is reused once, and only for its commit and commands', async () => {
  const { bench, calls, context, plan, runOf, start } = await planned({});
  await (await start()).finish({});
  const { base, tasks } = await runOf(plan.text);
  const [task] = tasks;
  const runsOf = async (commit: string, changes = {}) => {
    const earlier = calls().length;
    const { environment, project } = context;
    const { signal } = new AbortController();
    const check = { place: bench.repository.place, environment, stateDir: project.state, signal, onOutput: () => 0 };
    expect(await verifyOnce(commit, { ...check, task: { ...task, ...changes } })).toMatchObject({ kind: 'passed' });
    return calls()
      .slice(earlier)
      .filter((call) => call === 'npm test').length;
  };
  const other = bench.repository.commit({ more: '' });
  const runs = [await runsOf(other), await runsOf(base, { env: { A: '1' } }), await runsOf(base), await runsOf(base)];
  expect(runs).toEqual([1, 1, 0, 1]);
});

test('a run compares its tests with those of the trial, and does not verify its base again', async () => {
  const bench = new PlanningBench(NODE);
  const { out, repository } = bench;
  const project = await HostedProject.open(repository);
  const verify = `find a.txt 2>/dev/null | grep -c . >> ${out}/runs || true; printf 'TAP version 13\\nok 1 sums\\n1..1\\n'`;
  const run = await project.plan(
    project.writePlan({ workspace: 'worktree', verify, tasks: [{ id: 'a', prompt: 'A' }] }),
  );
  const verdict = await startBaseTrial(run, { choices: [], onPhase: () => undefined }, project.context).finish({});
  expect(verdict).toEqual({ kind: 'usable' });
  const { tasks } = await (await project.host(run)).report;
  expect(bench.read('runs')).toBe('0\n1\n');
  expect(JSON.stringify(tasks[0].evidence)).toMatch(/"parentTests":\{"passed":1/);
});
