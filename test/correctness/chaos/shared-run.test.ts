import { chmodSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { firstMissing, stepsOf } from '../../support/cli/page-steps.ts';
import { bare, expectOnlyVerifiedTrees } from '../../support/merge-queue/invariants.ts';
import { installScripts, journal } from '../../support/merge-queue/steps.ts';
import { type Command, eventually, json, MAIN, ok, ROOT } from '../../support/process/harness.ts';
import { openRepositoryProject, type RepositoryProject } from '../../support/runs/repository-project.ts';
import { type Clone, openClones, untilClean, untilTasks } from './clones.ts';
import { changeAddress, crash, partition, rename } from './namespaces.ts';

const STEPS = stepsOf(readFileSync(join(ROOT, 'docs/operations/several-machines.md'), 'utf8'));
const [INVITE, JOIN, RUN, RESUME, RESTART, MOVE_VOTES, MOVE_ADDRESS] = [0, 1, 2, 3, 4, 5, 6];

/** Waits for the file `go-HOST`. `left` and `right` change one line, and both start before either ends. */
const AGENT = `
echo "$TASK_ID" >"$TASK_ID.txt"
echo "call $TASK_ID $(hostname)" >>"$T/journal"
case $TASK_ID in
  left | right)
    touch "$T/started-$TASK_ID"; await started-left; await started-right
    if grep -q '<<<<<<<' base.txt; then echo "fix $TASK_ID" >>"$T/journal"; echo both >base.txt; else echo "$TASK_ID" >base.txt; fi ;;
  unsure) grep -q 'the blue one' "$1" || { echo 'QUESTION: Which one?'; exit; } ;;
  *) await "go-$(hostname)" ;;
esac
echo "Add $TASK_ID"`;

const REVIEWER = `echo "VERDICT $RAFT_REVIEW_ID: "'{"verdict": "approve", "summary": "Fine.", "comments": []}'`;
const TESTER = `
[ -e unsure.txt ] && status=met || status=unmet
printf 'VERDICT %s: {"criteria": [{"id": "c1", "status": "%s", "evidence": "ran ls"}]}' "$RAFT_REVIEW_ID" $status`;

function install(project: RepositoryProject, name: string, text: string): string {
  const library = `T='${project.folder}'\nawait() { until [ -e "$T/$1" ]; do sleep 0.2; done; }`;
  chmodSync(project.write(`bin/${name}`, `#!/bin/sh\n${library}\n${text}\n`), 0o755);
  return `exec: ${join(project.folder, 'bin', name)} {promptFile}`;
}

/** Three clones that have allowed their project file, and have `raft-manager` on their PATH. */
async function openMachines(plan: (project: RepositoryProject) => object) {
  const project = openRepositoryProject();
  const scripts = installScripts(project);
  install(project, 'raft-manager', `exec '${process.execPath}' '${MAIN}' "$@"`);
  const keys = { workspace: 'worktree', into: 'main', agents: 1, executor: install(project, 'agent', AGENT) };
  const checks = { setup: 'test ! -e "$HOME/broken"', verify: scripts.verify };
  const files = {
    'raft-manager.yaml': JSON.stringify({ ...keys, ...checks }),
    'plan.yaml': JSON.stringify(plan(project)),
  };
  project.repository.commit(files);
  project.write('open', '');
  const machines = await openClones(project, scripts);
  await Promise.all(machines.clones.map((clone) => ok(clone, ['trust', 'raft-manager.yaml'])));
  return machines;
}

/** Pastes a block of the manual into a shell. `…` stands for the rest of the invitation. */
function paste(clone: Clone, step: number, invitation = ''): Command {
  const script = STEPS[step]?.script.replace('raft-manager join …', invitation.trim()) ?? 'exit 1';
  return clone.shell(script);
}

/** Starts the run of the manual on the inviting machine, where `--agents` adds workers. */
function startRun(inviter: Clone): Command {
  return inviter.shell(`${STEPS[RUN]?.script.trim()} --agents 2`);
}

/** The output that the manual shows, for machines and members of any name. */
function shownAt(step: number): readonly string[] {
  return (STEPS[step]?.shown ?? []).map((line) => line.replaceAll(/\b(server|laptop)(-[\d.]+)?/g, '…'));
}

/** As `paste`, and compares the result with the manual. Returns the standard output. */
async function follow(clone: Clone, step: number, invitation?: string): Promise<string> {
  const { exitCode, stderr, stdout } = await paste(clone, step, invitation).ended;
  const missing = firstMissing(shownAt(step), stderr + stdout);
  expect({ exitCode, missing }, stderr + stdout).toEqual({ exitCode: 0, missing: undefined });
  return stdout;
}

const show = (clone: Clone) => json<{ run: RunJson; tasks: readonly TaskJson[] }>(clone, ['runs', 'show']);
/** The task and host name of each call of an agent. */
const calls = (project: RepositoryProject) => journal(project, 'call').map((call) => call.split(' '));
const isCompleted = ({ state }: TaskJson): boolean => state === 'completed';

function untilFinished(clone: Clone): Promise<unknown> {
  return eventually('the run to finish', async () => (await clone.run(['runs'])).stdout.includes('finished'));
}

test('the page has no block that this file leaves out', () => {
  expect(STEPS).toHaveLength(MOVE_ADDRESS + 1);
});

test('a run outlives a partition and the machine that started it', async () => {
  const first = ['t1', 't2', 't3', 't4', 't5', 't6'];
  const graph = {
    ...Object.fromEntries(first.map((id) => [id, []])),
    left: first,
    right: first,
    last: ['left', 'right'],
  };
  const ids = Object.keys(graph);
  const tasks = Object.entries(graph).map(([id, dependsOn]) => ({ id, prompt: `write ${id}`, dependsOn }));
  const { clones, project, remote } = await openMachines(() => ({ review: false, tasks }));
  const [a, b, c] = clones;
  const base = a.git('rev-parse', 'HEAD');
  await follow(b, JOIN, await follow(a, INVITE));
  expect(await follow(c, JOIN, await follow(a, INVITE))).toContain('3 machines tolerate the loss of 1');
  const host = startRun(a);
  const killed = host.ended;
  await eventually('six agents to work', () => journal(project, 'call').length === 6);
  const tasksOn = (name: string) => calls(project).flatMap(([id = '', machine]) => (machine === name ? id : []));
  const [onA, onB, onC] = [tasksOn('host-11'), tasksOn('host-12'), tasksOn('host-13')];
  expect([onA.length, onB.length, onC.length]).toEqual([2, 2, 2]);
  expect(await ok(b, ['task', 'logs', `${onA[0]}`])).toContain('the attempt ran on host-11');
  expect((await b.run(['task', 'diff', `${onA[0]}`])).stderr).toContain('they are on host-11');

  // Its agents finish, but cannot deliver.
  const heal = partition(c, [a, b, remote]);
  project.write('go-host-13', '');
  project.write('go-host-12', '');
  await untilTasks(b, [...onB, ...onC], isCompleted);
  heal();
  await eventually('the member to reconnect', async () => (await ok(b, ['status'])).includes('2 agents on host-13'));

  crash(a);
  await killed;
  const healAgain = partition(c, [b]);
  await eventually('the loss of the majority', async () => (await b.run(['status'])).stdout.includes('NO QUORUM'));
  healAgain();
  await untilTasks(b, ids, isCompleted);
  await untilFinished(b);
  expect((await show(b)).run.result?.error).toBe('main was not updated: host-11 lands it when it returns');
  expect(clones.map(({ git }) => git('rev-parse', 'main'))).toEqual([base, base, base]);

  await follow(c, RESUME);
  expect(await ok(b, ['runs'])).toContain('merged into main on host-13');
  await follow(a, RESTART);
  await eventually('the first machine to land', async () => (await show(b)).run.result?.machine === 'host-11');
  const [view, ...others] = await Promise.all(clones.map(show));
  expect(others.map((other) => other.tasks.map(({ commit, id, machine }) => ({ commit, id, machine })))).toEqual(
    others.map(() => view?.tasks.map(({ commit, id, machine }) => ({ commit, id, machine }))),
  );
  expect(view?.run).toMatchObject({ state: 'finished', result: { into: 'main' }, sharing: { standsInFor: 'host-11' } });
  for (const task of view?.tasks ?? []) {
    expect(task).toMatchObject({
      merged: true,
      verified: true,
      failures: 0,
      machine: expect.stringMatching(/-1[23]$/),
    });
  }
  // One commit per task and no other, with both sides of the conflict.
  const landed = c.git('log', '--format=%(trailers:key=Raft-Task,valueonly,separator=)', `${base}..main`).split('\n');
  expect(landed.map(bare).sort()).toEqual(ids.toSorted());
  expect(c.git('diff', '--name-only', base, 'main').split('\n')).toEqual(
    ['base', ...ids].sort().map((id) => `${id}.txt`),
  );
  expect(c.git('show', 'main:base.txt')).toBe('both');
  expectOnlyVerifiedTrees(project, a.git('rev-parse', `${base}^{tree}`));
  expect(journal(project, 'rewound')).toEqual([]);
  for (const id of onB) expect(calls(project).filter(([task]) => task === id)).toHaveLength(1);
  expect([a, b].map(({ git }) => git('rev-parse', 'HEAD'))).toEqual([c.git('rev-parse', 'HEAD'), base]);
  expect(clones.map(({ git }) => git('status', '--porcelain'))).toEqual(['', '', '']);
  expect(await ok(a, ['task', 'diff', 'last'])).toContain('+last');

  await untilClean(clones);
  expect(remote.git('branch', '--format=%(refname:short)').split('\n')).toEqual([
    'main',
    `raft/${view?.run.id}/result`,
  ]);
  expect(await ok(b, ['security', 'status'])).not.toContain('coder-');
  const archives = join(a.cwd, '.git/raft-manager/archive', `${view?.run.id}`);
  expect(readdirSync(archives).sort()).toEqual(onA.toSorted());
  for (const id of onA) expect(readFileSync(join(archives, id, 'superseded.patch'), 'utf8')).toContain(`+${id}`);

  await ok(b, ['land']);
  expect(b.git('rev-parse', 'main')).toBe(c.git('rev-parse', 'main'));

  for (const clone of [b, c]) crash(clone);
  await eventually('the loss of the others', async () => (await a.run(['status'])).stdout.includes('NO QUORUM'));
  const alone = await a.run([
    'run',
    project.write('alone.json', JSON.stringify({ tasks: [{ id: 'x', run: 'touch x' }] })),
  ]);
  expect(alone).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('uses a separate swarm') });
});

/** A foreground run with one waiting task, whose machine is cut off and has been replaced by a member. */
async function cutOffRun() {
  const { clones, project, remote } = await openMachines(() => ({
    review: false,
    tasks: [{ id: 'one', prompt: 'write' }],
  }));
  const [a, b, c] = clones;
  const base = a.git('rev-parse', 'HEAD');
  for (const clone of [b, c]) await follow(clone, JOIN, await follow(a, INVITE));
  const host = a.start(['run', 'plan.yaml', '--remote', 'origin', '--lease', '5s']);
  await eventually('an agent to work', () => journal(project, 'call').length > 0);
  const heal = partition(a, [b, c, remote]);
  await eventually('a stand-in', async () => (await b.run(['runs', 'show'])).stdout.includes('in place of host-11'));
  return {
    ...{ clones, heal, host },
    finishTask: () => [11, 12, 13].map((number) => project.write(`go-host-${number}`, '')),
    landed: () => clones.map(({ git }) => Number(git('rev-list', '--count', `${base}..main`))),
  };
}

test('a host that was cut off lands the run that a member has finished, and prints its report', async () => {
  const { clones, finishTask, heal, host, landed } = await cutOffRun();
  finishTask();
  await untilFinished(clones[1]);
  heal();
  expect(await host.ended).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('merged 1 of 1 tasks into main'),
  });
  expect(landed()).toEqual([1, 0, 0]);
});

test('machines with one host name are told apart, and one that returns under another name lands its run', async () => {
  const { clones, project } = await openMachines(() => ({ review: false, tasks: [{ id: 'one', prompt: 'write' }] }));
  const [a, b, c] = clones;
  for (const clone of clones) rename(clone, 'ubuntu');
  await follow(b, JOIN, await follow(a, INVITE));
  expect(await follow(c, JOIN, await follow(a, INVITE))).toMatch(/on ubuntu\.\d+\n3 machines tolerate the loss of 1/);
  await ok(a, ['run', 'plan.yaml', '--remote', 'origin', '--lease', '5s', '--detach']);
  await eventually('an agent to work', () => journal(project, 'call').length > 0);
  crash(a);
  project.write('go-ubuntu', '');
  await untilFinished(b);
  rename(a, 'ubuntu.hotel.example');
  await ok(a, ['up']);
  await eventually('the first machine to land', async () => (await show(b)).run.result?.machine === 'ubuntu');
  expect(a.git('show', 'main:one.txt')).toBe('one');
  expect(await ok(a, ['runs'])).not.toContain('on ubuntu');
});

test('a host that a user has replaced while it was cut off exits, and lands nothing', async () => {
  const { clones, finishTask, heal, host, landed } = await cutOffRun();
  const [a, b] = clones;
  await ok(b, ['runs', 'resume', '--detach']);
  finishTask();
  await untilFinished(b);
  heal();
  expect(await host.ended).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('resumed on another machine'),
  });
  expect(landed()).toEqual([0, 1, 0]);
  expect((await show(a)).run).toMatchObject({ state: 'finished', sharing: { host: 'host-12' } });
});

test('a laptop that has invited changes its address, gives its votes to the server, and sleeps', async () => {
  const { clones, project } = await openMachines(() => ({ review: false, tasks: [{ id: 'one', prompt: 'write' }] }));
  const [laptop, server] = clones;
  await follow(server, JOIN, await follow(laptop, INVITE));

  changeAddress(laptop, '192.0.2.21');
  const cutOff = /no quorum without the voters on 192\.0\.2\.11 /;
  await eventually('the server to name the laptop', async () => cutOff.test((await server.run(['runs'])).stderr));
  const runLocally = ['run', project.write('local.json', JSON.stringify({ tasks: [{ id: 'x', run: 'touch x' }] }))];
  await ok(laptop, runLocally);
  expect(await ok(laptop, ['runs'])).toMatch(/local-\S+ +finished/);
  expect((await laptop.run(['up'])).stderr).toContain('"raft-manager up --host 192.0.2.21"');
  await follow(laptop, MOVE_ADDRESS);
  await eventually('the server to follow', async () => (await server.run(['status'])).exitCode === 0);

  const host = startRun(laptop);
  await eventually('an agent to work', () => journal(project, 'call').length > 0);
  expect(firstMissing(shownAt(RUN), host.stderr())).toBeUndefined();
  const [, commands = 'exit 1'] = /move the votes to host-12: (.*)/.exec(host.stderr()) ?? [];
  expect(commands.replace(/host-12-1\.\d+/, 'server-1.10')).toBe(STEPS[MOVE_VOTES]?.script);
  expect(firstMissing(shownAt(MOVE_VOTES), (await laptop.shell(commands).ended).stdout)).toBeUndefined();
  const withoutVotes = { exitCode: 0, stderr: expect.stringContaining('separate swarm, because all votes') };
  expect(await laptop.run(runLocally)).toMatchObject(withoutVotes);
  crash(laptop);
  project.write('go-host-12', '');
  await untilTasks(server, ['one'], isCompleted);
});

test('a local run in the swarm of a laptop that has invited outlives a change of its address', async () => {
  const { clones, project } = await openMachines(() => ({ review: false, tasks: [{ id: 'one', prompt: 'write' }] }));
  const [laptop] = clones;
  await follow(laptop, INVITE);
  const host = laptop.start(['run', 'plan.yaml']);
  await eventually('an agent to work', () => journal(project, 'call').length > 0);
  changeAddress(laptop, '192.0.2.21');
  project.write('go-host-11', '');
  expect(await host.ended).toMatchObject({ exitCode: 0, stderr: expect.not.stringContaining('separate swarm') });
  expect(laptop.git('ls-tree', '--name-only', 'main')).toContain('one.txt');
});

test('run --host needs "security init" only until that is done', async () => {
  const { clones } = await openMachines(() => ({ tasks: [{ id: 'one', run: 'touch one.txt' }] }));
  const [a] = clones;
  const args = ['run', 'plan.yaml', '--host', a.address];
  expect((await a.run(args)).stderr).toContain('security init');
  await ok(a, ['security', 'init']);
  await ok(a, args);
  expect(a.git('ls-tree', '--name-only', 'main')).toContain('one.txt');
});

test('members host, review, test, steer, follow up and revert as one machine does', async () => {
  const { clones, project } = await openMachines((opened) => ({
    criteria: ['unsure.txt exists.'],
    review: { executor: install(opened, 'reviewer', REVIEWER) },
    tester: { executor: install(opened, 'tester', TESTER) },
    tasks: ['one', 'two', 'unsure'].map((id) => ({ id, prompt: `write ${id}` })),
  }));
  const [a, b, c] = clones;
  const local = (id: string) =>
    project.write(`${id}.json`, JSON.stringify({ tasks: [{ id, run: `echo >${id}.txt` }] }));
  await ok(a, ['run', local('early')]);
  const invitation = await follow(a, INVITE);
  c.git('rm', '--quiet', 'raft-manager.yaml');
  expect((await paste(c, JOIN, invitation).ended).stderr).toContain(
    'lacks the raft-manager.yaml that remote origin has',
  );
  c.git('reset', '--quiet', '--hard');
  project.write('b.home/broken', '');
  expect(await paste(b, JOIN, invitation).ended).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('the token is still valid'),
  });
  rmSync(join(project.folder, 'b.home/broken'));
  await follow(b, JOIN, invitation);
  expect(await paste(c, JOIN, invitation).ended).toMatchObject({ stderr: expect.stringContaining('UNAUTHORIZED') });
  expect(await ok(b, ['runs'])).toMatch(/early-\S+ +finished/);
  expect((await a.run(['run', local('alone')])).stderr).toContain('members are idle (2 agents on host-12)');

  const interrupted = b.start(['run', 'plan.yaml', '--remote', 'origin']).ended;
  await untilTasks(a, ['unsure'], ({ state }) => state === 'parked');
  await ok(a, ['task', 'tell', 'one', 'keep it short']);
  await ok(a, ['review', 'answer', 'unsure', 'the blue one']);
  await untilTasks(a, ['unsure'], isCompleted);
  await ok(a, ['stop', (await show(a)).run.id]);
  expect((await interrupted).exitCode).not.toBe(0);
  await untilTasks(a, ['one', 'two'], ({ state }) => state === 'queued');
  for (const host of ['host-11', 'host-12']) project.write(`go-${host}`, '');
  await ok(b, ['runs', 'resume']);
  const { run, tasks } = await show(a);
  expect(run).toMatchObject({ state: 'finished', goal: { status: 'met' }, result: { into: 'main' } });
  const reviewed = tasks.filter(({ role }) => role === undefined);
  expect(reviewed).toMatchObject(
    Array(3).fill({ merged: true, failures: 0, evidence: { reviews: [{ verdict: 'approve' }] } }),
  );
  expect(new Set(calls(project).map(([, machine]) => machine))).toEqual(new Set(['host-11', 'host-12']));
  expect(new Set(calls(project).map(String)).size, 'no task has moved to another machine').toBe(3);

  await ok(b, ['task', 'follow-up', `${run.id}/one`, 'add more']);
  await ok(b, ['task', 'revert', `${run.id}/two`]);
  const files = b.git('ls-tree', '--name-only', 'main').split('\n');
  expect(files.filter((file) => file.endsWith('.txt'))).toEqual([
    'base.txt',
    'one-follow-up.txt',
    'one.txt',
    'unsure.txt',
  ]);
  await untilClean([a, b]);
});
