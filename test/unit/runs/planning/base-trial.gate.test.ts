import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { UNATTENDED } from '#runs/host/detach.ts';
import { executeRun } from '#runs/host/lifecycle.ts';
import { startPlanTrial, tryPlan } from '#runs/host/plan-trial.ts';
import { followTrial } from '#runs/planning/base-trial.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import { repeatOpenTrial, settleRun, withOpenTrial } from '#runs/planning/open-trial.ts';
import { withCommands } from '#runs/planning/plan-file.ts';
import { type PlanOptions, planRun } from '#runs/prepare/plan.ts';
import { verifyOnce } from '#runs/result/verify-commit.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { eventually } from '../../../support/process/harness.ts';
import { HostedProject } from '../../../support/runs/hosted-project.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { writeAllowed } from '../../../support/runs/project-file.ts';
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
const WITH_BUILD = WITH_CI['package.json'].replace('"lint"', '"build":"x","lint"');

async function planned(files: Record<string, string>, request: GoalRequest = {}) {
  const bench = new PlanningBench({ ...NODE, ...files });
  write(bench.out, { 'bin/npm': NPM });
  chmodSync(join(bench.out, 'bin/npm'), 0o755);
  const context = bench.context({ environment: { ...process.env, PATH: `${bench.out}/bin:${process.env.PATH}` } });
  const answer = { tasks: [{ id: 'a', prompt: 'Do it.' }] };
  const plan = await draftPlan({ ...bench.request([answer]), ...request }, context);
  const runOf = (text: string, options: Partial<PlanOptions> = {}) =>
    planRun({ name: 'plan.yaml', text }, { ...BOOTSTRAP_DEFAULTS, ...options }, context);
  const start = async (text = plan.text) => startPlanTrial(await runOf(text), { location: 'here' }, context);
  const calls = () => (bench.read('calls') ?? '').split('\n').slice(0, -1);
  return { bench, calls, context, plan, runOf, start };
}

test.each([
  { why: 'passing commands stay', files: {}, calls: ['ci', 'test'], kind: 'passed' },
  {
    why: 'the build comes before tests that need it',
    files: NEEDS_BUILD,
    calls: ['ci', 'test', 'ci', 'run build', 'test'],
    kind: 'passed',
    commands: ['npm run build && npm test'],
  },
  {
    why: 'two remedies are combined',
    files: { ...NEEDS_BUILD, peers: 'ERESOLVE' },
    calls: ['ci', 'ci --legacy-peer-deps', 'test', 'ci --legacy-peer-deps', 'run build', 'test'],
    kind: 'passed',
    commands: ['npm ci --legacy-peer-deps', 'npm run build && npm test'],
  },
  {
    why: 'a lock file that lacks its peers is installed without them',
    files: { peers: 'EUSAGE' },
    calls: ['ci', 'ci --legacy-peer-deps', 'test'],
    kind: 'passed',
    commands: ['npm ci --legacy-peer-deps'],
  },
  { why: 'peers are not ignored after another error', files: { peers: 'E404' }, calls: ['ci'], kind: 'failed' },
  {
    why: 'the checks of CI that pass are added',
    files: WITH_CI,
    calls: ['ci', 'test', 'run lint', 'run types'],
    kind: 'passed',
    commands: ['npm test && npm run lint && npm run types'],
  },
  ...Object.entries({ fails: 'false', 'changes a file': 'echo >>build.sh' }).map(([why, script]) => ({
    why: `a check of CI that ${why} is not`,
    files: { ...WITH_CI, 'types.sh': script },
    calls: ['ci', 'test', 'run lint', 'run types'],
    kind: 'passed',
    commands: ['npm test && npm run lint'],
  })),
  {
    why: 'a check of CI sees the files that a candidate has built',
    files: { ...WITH_CI, ...NEEDS_BUILD, 'package.json': WITH_BUILD, 'types.sh': 'test -e dist' },
    calls: ['ci', 'test', 'ci', 'run build', 'test', 'run lint', 'run types'],
    kind: 'passed',
    commands: ['npm run build && npm test && npm run lint && npm run types'],
  },
  {
    why: 'the setup that passes is kept although the tests fail',
    files: { peers: 'EUSAGE', 'test.sh': 'false' },
    calls: ['ci', 'ci --legacy-peer-deps', 'test', 'ci --legacy-peer-deps', 'run build', 'test'],
    kind: 'failed',
    commands: ['npm ci --legacy-peer-deps'],
  },
  {
    why: 'a flag gains no check of CI',
    files: WITH_CI,
    request: { verify: 'npm test' },
    calls: ['ci', 'test'],
    kind: 'passed',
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
    kind: 'passed',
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
    kind: 'passed',
  },
])('$why', async ({ calls: expected, commands = [], edit = (text: string) => text, files, kind, request }) => {
  const { bench, calls, plan, start } = await planned(files, request);
  const before = bench.state();
  const trial = await start(edit(plan.text));
  const verdict = await trial.ended.finally(trial.stop);
  expect([verdict.kind, calls()]).toEqual([kind, expected.map((call) => `npm ${call}`)]);
  expect(verdict.choices.map(({ value }) => value)).toEqual(commands);
  expect(bench.state()).toEqual(before);
});

const OWN_FILE = 'workspace: worktree\nexecutor: "exec: true"\nverify: npm test\ntasks: [{ id: a, prompt: a }]';

test.each([
  { why: 'a plan', changeable: ['setup', 'verify'] },
  { why: 'a plan without its comment', edit: (text: string) => text.replace(/^# Detected.*\n/m, ''), changeable: [] },
  { why: 'a plan whose run has a flag', options: { verify: 'npm test' }, changeable: ['setup'] },
  { why: "the user's own file", edit: () => OWN_FILE },
  { why: "a model's tasks", edit: () => OWN_FILE, options: { areCommandsGuessed: true }, changeable: ['verify'] },
  {
    why: "a model's tasks with a command that is not the detected one",
    edit: () => OWN_FILE,
    options: { areCommandsGuessed: true, verify: 'true' },
  },
] as const)('the commands that a trial may change in $why', async ({ changeable, edit = String, options }) => {
  const { plan, runOf } = await planned(WITH_CI);
  const { untried } = await runOf(edit(plan.text), options);
  expect(untried?.choices.map(({ what }) => what)).toEqual(changeable);
});

test('a project file keeps the checks of CI out of a trial, and its verify keeps the commands as they are', async () => {
  const { bench, plan, runOf } = await planned(WITH_CI);
  await writeAllowed(bench.repository.top, 'agents: 1\n');
  expect((await runOf(plan.text)).untried.choices.map(({ ci }) => ci)).toEqual([undefined, undefined]);
  await writeAllowed(bench.repository.top, 'verify: npm test\n');
  expect((await runOf(plan.text)).untried.choices).toEqual([]);
});

test('the run of a plan without a verify says so on every surface', async () => {
  const { bench, plan, runOf } = await planned({ 'package.json': '{}' });
  await runOf(plan.text, { verify: 'true' });
  expect(bench.warnings.join()).not.toContain('no test has run');
  await runOf(plan.text);
  expect(bench.warnings.join()).toContain('no test has run');
});

test('a host that cannot take the lock of its run stops the trial', async () => {
  const { bench, context, plan, runOf } = await planned({}, { setup: 'exec sleep 600' });
  const { run, trial } = await tryPlan(await runOf(plan.text), { location: 'here', maxWaitMs: 0 }, context);
  onTestFinished(trial.stop);
  const stop = vi.fn(trial.stop);
  write(bench.out, { file: '' });
  const broken = { ...context, project: { ...context.project, state: join(bench.out, 'file/state') } };
  await expect(executeRun(run, UNATTENDED, { trial: { ...trial, stop } }, broken)).rejects.toThrow();
  expect(stop).toHaveBeenCalled();
});

test('a caller that cannot wait for a slow setup gets a run on trial, and one that gives up leaves nothing', async () => {
  const { bench, context, plan, runOf } = await planned({}, { setup: 'exec sleep 600' });
  const [run, before] = [await runOf(plan.text), bench.state()];
  const tried = await tryPlan(run, { location: 'here', maxWaitMs: 0 }, context);
  await tried.trial.stop();
  expect(tried.run.settings.trial).toMatchObject({ provisional: [] });
  const abort = new AbortController();
  const options = { location: 'here', onProgress: () => abort.abort(), signal: abort.signal } as const;
  await expect(tryPlan(run, options, context)).rejects.toMatchObject({ code: 'STOPPED' });
  expect(bench.state()).toEqual(before);
});

test('commands that have passed are not tried again, and their plan says why they were chosen', async () => {
  const { calls, plan, start } = await planned(NEEDS_BUILD);
  const verdict = await (await start()).ended;
  const text = withCommands(plan.text, { before: plan.choices, after: verdict.choices });
  expect(text).toContain('# verify: script "build", then script "test" in package.json\nverify: npm run build && npm');
  const earlier = calls().length;
  expect(await (await start(text)).ended).toEqual({ kind: 'passed', choices: [] });
  expect(await (await start()).ended).toEqual(verdict);
  expect(calls().slice(earlier)).toEqual(['npm ci', 'npm test']);
});

test('the files of verify that an agent would commit are named', async () => {
  const { bench, start } = await planned({ 'test.sh': 'touch dist a.out' }, { setup: 'touch lock' });
  await (await start()).ended;
  expect(bench.warnings).toEqual([expect.stringMatching(/^verify creates files that git does not ignore: a\.out\. /)]);
});

test('a failure names the ignored file, and is gone after its remedy', async () => {
  const { bench, start } = await planned({ 'test.sh': 'test -e .env' });
  write(bench.repository.top, { '.env': 'A=1' });
  expect((await (await start()).ended).failure.reason).toMatch(/ignored \.env.*\.worktreeinclude/);
  write(bench.repository.top, { '.worktreeinclude': '.env' });
  expect(await (await start()).ended).toEqual({ kind: 'passed', choices: [] });
});

test.each([
  { why: 'the first commands', files: {}, commands: [] },
  { why: 'all checks of CI', files: WITH_CI, commands: ['npm test && npm run lint && npm run types'] },
  { why: 'the first setup that passes', files: { peers: 'EUSAGE' }, commands: ['npm ci --legacy-peer-deps'] },
])('while the tests run, the verdict has $why', async ({ commands, files }) => {
  const { start } = await planned({ ...files, 'test.sh': 'exec sleep 600' });
  const trial = await start();
  const { choices, kind } = await trial.current();
  expect([kind, choices.map(({ value }) => value)]).toEqual(['open', commands]);
  await trial.stop();
  expect(await trial.ended).toBeUndefined();
});

test('a pass is reused once, and only for its commit and commands', async () => {
  const { bench, calls, context, plan, runOf, start } = await planned({});
  await (await start()).ended;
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

test.each([
  { why: 'its setup fails this time', isStandIn: false },
  { why: 'this machine lacks its plan', isStandIn: true },
])('a run whose trial is repeated keeps its commands if $why', async ({ isStandIn }) => {
  const { bench, context, plan, runOf, start } = await planned({ ...WITH_CI, peers: 'EUSAGE', 'test.sh': 'sleep 600' });
  const first = await start();
  const open = await first.current().finally(first.stop);
  const started = await runOf(withCommands(plan.text, { before: plan.choices, after: open.choices }));
  const run = withOpenTrial({ ...started, ...(isStandIn && { tasks: [] }) }, plan.choices, open);
  write(bench.out, { 'bin/npm': '#!/bin/sh\necho "npm error code ENOTFOUND"; exit 1' });
  const again = repeatOpenTrial(run, { ...context, onPhase: () => undefined }, context);
  const { settings } = (await settleRun(run, await again.ended.finally(again.stop), context)).run;
  expect([settings.trial, settings.defaults.setup, settings.defaults.verify]).toEqual([
    undefined,
    'npm ci --legacy-peer-deps',
    'npm test && npm run lint && npm run types',
  ]);
});

/** Starts a run of the tasks `a` and `b` on trial. The tests of its base end after `go`, and each run of them is listed. */
async function onTrial(files: Record<string, string>, { provisional = 'npm test' } = {}) {
  const { bench, context, plan } = await planned({ ...files, 'test.sh': `sh "$OUT/gate.sh"; ${files['test.sh']}` });
  const { out, repository } = bench;
  vi.stubEnv('PATH', context.environment.PATH);
  write(out, {
    'gate.sh': `echo "tests of" $(find . -name '?.txt' | sort) >>${out}/runs; until [ -e ${out}/go ]; do sleep 0.1; done
printf 'TAP version 13\\nok 1 sums\\n1..1\\n'`,
  });
  const project = await HostedProject.open(repository);
  onTestFinished(() => write(out, { go: '' }));
  const tasks = ['a', 'b'].map((id) => ({ id, prompt: id }));
  const keys = { workspace: 'worktree', env: { OUT: out }, setup: 'npm ci', verify: provisional, goal: 'Shop', tasks };
  const path = project.writePlan({ ...keys, title: 'Shop' });
  const detected = plan.choices.filter(({ what }) => what !== 'client');
  const choices = detected.filter(({ what }) => what === 'verify').map((one) => ({ ...one, value: provisional }));
  const told: string[] = [];
  const holding = project.hold('b');
  const { otherwise } = project;
  project.otherwise = (assignment) => {
    told.push(`${assignment.taskId}: ${assignment.worktree.verify}`);
    return otherwise(assignment);
  };
  const { id: runId, report } = await project.host(
    withOpenTrial(await project.plan(path), detected, { kind: 'open', choices }),
  );
  const finishB = await holding;
  const queue = async () => (await project.services.run(runId)).record.queue;
  await eventually('a to wait in the queue', async () => (await queue()).waiting.includes('a'));
  write(out, { go: '' });
  const runs = () => bench.read('runs').trimEnd().split('\n');
  return { finishB, project, queue, report, runs, told, written: () => readFileSync(path, 'utf8') };
}

test('a run uses the tests of its trial, and an agent whose commands stay is not interrupted', async () => {
  const provisional = 'npm test && npm run lint && npm run types';
  const { finishB, project, queue, report, runs } = await onTrial({ ...WITH_CI, 'test.sh': 'true' }, { provisional });
  await eventually('a to be merged', async () => (await queue()).waiting.length === 0);
  finishB();
  const { run, tasks } = await report;
  expect([run.state, project.calls]).toEqual(['finished', ['a', 'b']]);
  expect(runs()).toEqual(['tests of', 'tests of ./a.txt', 'tests of ./a.txt ./b.txt']);
  expect(tasks[0].evidence.verification).toMatchObject({ command: provisional, parentTests: { passed: 1 } });
});

test.each([
  { why: 'a second candidate', files: NEEDS_BUILD, verify: 'npm run build && npm test' },
  {
    why: 'the loss of a check of CI',
    files: { ...WITH_CI, 'test.sh': 'true', 'types.sh': 'false' },
    provisional: 'npm test && npm run lint && npm run types',
    verify: 'npm test && npm run lint',
    uncheckedCi: expect.stringContaining('"npm run types"'),
  },
])('$why reaches submitted work, a working agent, the plan and the report', async (row) => {
  const { files, uncheckedCi, verify } = row;
  const { report, told, written } = await onTrial(files, row);
  const { run, tasks } = await report;
  expect(tasks.map(({ evidence }) => evidence.verification.command)).toEqual([verify, verify]);
  expect(told.slice(1)).toEqual([`b: ${verify}`]);
  expect(written()).toContain(verify);
  expect([JSON.parse(run.settings).defaults.verify, run.goal.uncheckedCi]).toEqual([verify, uncheckedCi]);
});

test('a base that fails after the start is reported as by any run, which confirms the failure once', async () => {
  const { finishB, queue, report, runs } = await onTrial({ ...WITH_CI, 'test.sh': 'false' });
  await eventually('the failure', async () => (await queue()).baseFailure !== null);
  expect(runs().filter((line) => line === 'tests of')).toHaveLength(2);
  finishB();
  expect((await report).tasks).toMatchObject([{ code: 'BASE_FAILING' }, { code: 'BASE_FAILING' }]);
});

test('a trial that throws stops its run, and a resumed run repeats it', async () => {
  const { bench, context, plan } = await planned({});
  vi.stubEnv('PATH', context.environment.PATH);
  const project = await HostedProject.open(bench.repository);
  const path = project.writePlan({ workspace: 'worktree', verify: 'npm test', tasks: [{ id: 'a', prompt: 'a' }] });
  const { promise, reject } = Promise.withResolvers<never>();
  const trial = followTrial(() => promise, { ...context, onPhase: () => undefined });
  const run = withOpenTrial(await project.plan(path), plan.choices, { kind: 'open', choices: [] });
  const { report } = await project.host(run, { trial });
  reject(new Error('no space left'));
  await expect(report).rejects.toThrow('no space left');
  expect((await project.resume()).run.state).toBe('finished');
});
