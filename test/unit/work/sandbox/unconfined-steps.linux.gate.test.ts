/** What users are told about `setup` and `verify`, and what stops, on machines with and without a sandbox. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { runSettings } from '#surfaces/cli/plan/run-overview.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { tasksOfOtherMachine } from '#work/attempt/worker/fitness.ts';
import { GitWorkspace } from '#work/merge-queue/git-workspace.ts';
import { NO_SANDBOX } from '#work/sandbox/availability.ts';
import { lacksFileSandbox, whyUnfitForRemoteTask } from '#work/sandbox/unconfined-steps.ts';
import { SharedQueue } from '../../../support/domain/shared-queue.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { WorktreeSwarm } from '../attempt/worktree-swarm.ts';

type Sandbox = 'working' | 'broken' | 'disabled';

/** A repository on a machine whose `bwrap` only exits, as a working or a broken one does. */
function openMachine(sandbox: Sandbox) {
  const bench = new PlanningBench({ Makefile: 'test:\n\ttrue\n' });
  writeFileSync(join(bench.out, 'bwrap'), `#!/bin/sh\nexit ${sandbox === 'working' ? 0 : 1}\n`, { mode: 0o755 });
  const PATH = `${bench.out}:${process.env.PATH}`;
  const environment = { ...process.env, PATH, [NO_SANDBOX]: sandbox === 'disabled' ? '1' : '' };
  return { bench, environment, context: bench.context({ environment }) };
}

test.each<{ why: string; request?: GoalRequest; stops: boolean }>([
  { why: 'a detected verify', stops: true },
  { why: 'only a setup', request: { setup: 'make', verify: '' }, stops: true },
  { why: 'neither command', request: { setup: '', verify: '' }, stops: false },
  { why: '--sandbox off', request: { sandbox: 'off' }, stops: false },
])('the night of a program without a sandbox, with $why', async ({ request, stops }) => {
  const { bench, context } = openMachine('broken');
  const goal = bench.request([{ tasks: [{ id: 'a', prompt: 'Do it.' }] }]);
  const planned = draftPlan({ ...goal, willRun: true, ...request }, context);
  const outcome = await planned.then(() => 'planned', String);
  expect(outcome).toMatch(stops ? /setup and verify would run.*--sandbox off/s : /^planned$/);
  expect(bench.read('prompt-1') === undefined).toBe(stops);
});

test.each<{ sandbox: Sandbox; keys: string; overview: RegExp; warnings: number }>([
  {
    sandbox: 'working',
    keys: 'sandboxPaths: [~/.a, .git]',
    overview:
      /^verify cannot write to .*\(auto\); "exec:" agents will run with your rights; additional paths: ~\/.a and .git$/,
    warnings: 0,
  },
  { sandbox: 'broken', keys: '', overview: /^verify and agents will run with your rights; not available/, warnings: 1 },
  { sandbox: 'broken', keys: 'sandbox: off', overview: /^verify and agents will run with your rights$/, warnings: 0 },
  { sandbox: 'disabled', keys: '', overview: /^verify and agents will run with your rights; .*unset it$/, warnings: 0 },
])('the overview and warnings of "$keys" with a $sandbox sandbox', async ({ keys, overview, sandbox, warnings }) => {
  const { bench, context, environment } = openMachine(sandbox);
  const text = `workspace: worktree\nverify: make\n${keys}\ntasks: [{id: a, prompt: p}]`;
  const run = await planRun({ name: 'p', text }, { ...BOOTSTRAP_DEFAULTS, executor: 'exec: true' }, context);
  expect(new Map(await runSettings(run, environment)).get('sandbox')).toMatch(overview);
  expect(bench.warnings.filter((one) => one.includes('setup and verify would run'))).toHaveLength(warnings);
});

test.each([
  { workspace: 'worktree', overview: /^"run" tasks cannot write to .*\(auto\)$/ },
  { workspace: 'shared', overview: /^"run" tasks will run with your rights$/ },
])('the overview of a script in the workspace $workspace', async ({ overview, workspace }) => {
  const { context, environment } = openMachine('working');
  const text = `workspace: ${workspace}\ntasks: [{id: a, run: make}]`;
  const run = await planRun({ name: 'p', text }, BOOTSTRAP_DEFAULTS, context);
  expect(new Map(await runSettings(run, environment)).get('sandbox')).toMatch(overview);
});

test.each<{ why: string; worker: string; sandbox: Sandbox; keys?: object; isUnfit: boolean }>([
  { why: 'a member without a sandbox', worker: 'member', sandbox: 'broken', isUnfit: true },
  { why: 'a member with the name of the host', worker: 'namesake', sandbox: 'broken', isUnfit: true },
  { why: 'a member with one', worker: 'member', sandbox: 'working', isUnfit: false },
  { why: 'a member whose user has disabled it', worker: 'member', sandbox: 'disabled', isUnfit: false },
  { why: 'a run that needs none', worker: 'member', sandbox: 'broken', keys: { sandbox: 'off' }, isUnfit: false },
  { why: 'the starting machine, whose user was told', worker: 'host', sandbox: 'broken', isUnfit: false },
])('in a shared run: $why', ({ isUnfit, keys, sandbox, worker }) => {
  const log = new SharedQueue(['host', 'member']);
  log.register('namesake', { machine: 'host', isJoined: true });
  log.add('a', {}, { ...keys });
  const tasks = tasksOfOtherMachine({ instanceId: worker, machine: log.machine }, 'r');
  expect(lacksFileSandbox(tasks, openMachine(sandbox).environment)).toBe(isUnfit);
});

test.each<{ why: string; sandbox?: Sandbox; keys?: object; isUnfit: boolean }>([
  { why: 'no sandbox', isUnfit: true },
  { why: 'a sandbox', sandbox: 'working', isUnfit: false },
  { why: 'a disabled sandbox', sandbox: 'disabled', isUnfit: false },
  { why: '--sandbox off', keys: { sandbox: 'off' }, isUnfit: false },
  { why: 'no remote', keys: { worktree: { verify: 'make' } }, isUnfit: false },
  { why: 'a run, which has its own rule', keys: { runId: 'r' }, isUnfit: false },
])('task add --remote, with $why', ({ isUnfit, keys, sandbox = 'broken' }) => {
  const task = { worktree: { remote: 'origin', verify: 'make' }, ...keys };
  expect(whyUnfitForRemoteTask(task, openMachine(sandbox).environment) !== undefined).toBe(isUnfit);
});

test('a member without a sandbox neither starts nor verifies a task of task add --remote', async () => {
  const { PATH } = openMachine('broken').environment;
  const environment = { PATH, [NO_SANDBOX]: '' };
  const swarm = new WorktreeSwarm({ environment, machines: 'several', verify: 'true' });
  const { a } = await swarm.work({ a: () => 'done' }, { a: { retries: 0 } });
  expect([a?.reason, swarm.calls]).toEqual([expect.stringContaining('has no sandbox'), []]);
  const queue = new GitWorkspace({ environment } as never);
  expect(queue.whyUnable({ worktree: { remote: 'origin', verify: 'true' } } as never)).toContain('has no sandbox');
});
