/** How the host of a run has its goal checked, also after a resumption. */
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { decideTask } from '#runs/act/decide.ts';
import { hasSucceeded } from '#runs/host/report.ts';
import type { Assignment, Work } from '#surfaces/api/work.ts';
import { FAILS, HostedProject, task } from '../../../support/runs/hosted-project.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

const pathIn = ({ worktree }: Assignment, name: string): string => join(worktree?.path ?? '/nonexistent', name);

const DEFECTS = [{ kind: 'defect', summary: 'No default.', evidence: 'ran it' }];

/** The answer of a tester who gives the only criterion this status. */
function verdict({ prompt = '' }: Assignment, status: string, more: object = {}): string {
  const [, marker] = /starts with `(VERDICT [^`]+)`/.exec(prompt) ?? [];
  return `${marker} ${JSON.stringify({ criteria: [{ id: 'c1', status, evidence: 'ran ls' }], ...more })}`;
}

const TESTER: Work = (assignment) =>
  verdict(assignment, existsSync(pathIn(assignment, 'connect.txt')) ? 'met' : 'unmet');

/** A plan whose task `library` leaves its criterion unmet. The planner adds `connect`, which meets it. */
async function openGoal() {
  const repository = TestRepository.withFiles({ 'base.txt': '1\n2\n3\n' });
  const project = await HostedProject.open(repository);
  project.work.set('check', TESTER).set('check-2', TESTER);
  project.work.set('replan', () =>
    JSON.stringify({ tasks: [{ id: 'connect', title: 'Connect', prompt: 'Connect.' }] }),
  );
  const goal = { workspace: 'worktree', into: 'main', criteria: ['connect.txt exists.'], tasks: [task('library')] };
  return {
    project,
    repository,
    writePlan: (keys: object = {}) => project.writePlan({ ...goal, ...keys }),
    filesOnMain: () => repository.git('ls-tree', '--name-only', 'main').split('\n'),
    async decide(decision: Parameters<typeof decideTask>[1]) {
      await decideTask(await project.services.task('check'), decision, 'ann');
      await project.idle();
      return (await project.services.run('plan')).record;
    },
  };
}

test('an unmet criterion becomes a task, and nothing lands before the second check', async () => {
  const { filesOnMain, project, writePlan } = await openGoal();
  let beforeVerdict: readonly string[] = [];
  project.work.set('check-2', (assignment) => {
    beforeVerdict = filesOnMain();
    return TESTER(assignment);
  });
  const { run } = await project.run(writePlan());
  expect(run.goal).toMatchObject({ status: 'met', rounds: 1, criteria: [{ evidence: 'ran ls' }] });
  expect(project.calls).toEqual(['library', 'check', 'replan', 'connect', 'check-2']);
  expect([beforeVerdict, filesOnMain()]).toEqual([['base.txt'], ['base.txt', 'connect.txt', 'library.txt']]);
});

test('a repair that breaks a criterion is kept on its branch, and the rest lands on a target that has moved', async () => {
  const { filesOnMain, project, repository, writePlan } = await openGoal();
  const prompts: string[] = [];
  const tester: Work = (assignment) => {
    prompts.push(assignment.prompt ?? '');
    const status = existsSync(pathIn(assignment, 'connect.txt')) ? 'unmet' : 'met';
    if (assignment.taskId === 'check') repository.commit({ 'mine.txt': 'mine\n' });
    return verdict(assignment, status, { findings: DEFECTS });
  };
  for (const id of ['check', 'check-2', 'check-3']) project.work.set(id, tester);
  const report = await project.run(writePlan());
  expect(project.calls).toEqual(['library', 'check', 'replan', 'connect', 'check-2', 'check-3']);
  expect(prompts.map((prompt) => prompt.includes('No default.'))).toEqual([false, true, true]);
  expect([hasSucceeded(report), filesOnMain()]).toEqual([true, ['base.txt', 'library.txt', 'mine.txt']]);
  expect(repository.git('show', `raft/${report.run.id}/task/connect:connect.txt`)).toBe('Connect.');
  expect(report.landing?.lines.join()).toContain('work that was not merged: connect');
});

test('the advice to land a run that has stopped during a repair names that repair', async () => {
  const { project, writePlan } = await openGoal();
  project.work.set('check', (assignment) => verdict(assignment, 'met', { findings: DEFECTS }));
  const checking = project.hold('check-2');
  const host = await project.host(await project.plan(writePlan()));
  await checking;
  const { landing } = await host.interrupt();
  expect(landing?.lines.join()).toContain('the merged work, with a repair that has not passed a goal check');
});

test('a blocked task continues with its uncommitted work and that of its new prerequisite in one file', async () => {
  const { filesOnMain, project, repository, writePlan } = await openGoal();
  project.work.set('connect', (assignment) => {
    writeFileSync(pathIn(assignment, 'connect.txt'), '');
    writeFileSync(pathIn(assignment, 'base.txt'), '0\n1\n2\n3\n');
    return 'DONE';
  });
  project.work.set('library', (assignment) => {
    if (existsSync(pathIn(assignment, 'connect.txt'))) {
      writeFileSync(pathIn(assignment, 'seen.txt'), readFileSync(pathIn(assignment, 'base.txt')));
      return 'DONE';
    }
    appendFileSync(pathIn(assignment, 'base.txt'), '4\n');
    writeFileSync(pathIn(assignment, 'draft.txt'), '');
    return 'BLOCKED: connect.txt is missing';
  });
  await project.run(writePlan());
  expect(repository.git('show', 'main:seen.txt')).toBe('0\n1\n2\n3\n4');
  expect(filesOnMain()).toContain('draft.txt');
});

test.each([
  { why: 'gets the whole goal from its task file', hasFile: true },
  { why: 'keeps what was stored if its task file is gone', hasFile: false },
])('a run that was stored with a reduced goal $why, and lands on a target that has moved', async ({ hasFile }) => {
  const { filesOnMain, project, repository, writePlan } = await openGoal();
  const specification = 'The port is 8080.';
  const criteria = [{ id: 'c1', text: 'connect.txt exists.', coveredBy: ['connect'], area: 'files' }];
  const file = writePlan({ criteria, specification, tasks: [task('connect')] });
  const planned = await project.plan(file);
  // This is how a swarm of log level 8 has stored the run.
  const { specification: _attached, ...whole } = planned.goal;
  const goal = { ...whole, criteria: whole.criteria.map(({ id, text }) => ({ id, text })) };
  project.work.set('connect', FAILS);
  await (await project.host({ ...planned, attachments: specification, goal })).report;

  project.work.delete('connect');
  const prompts: string[] = [];
  project.work.set('check', (assignment) => {
    prompts.push(assignment.prompt);
    return TESTER(assignment);
  });
  repository.commit({ 'mine.txt': 'mine\n' });
  if (!hasFile) rmSync(file);
  const { run } = await project.resume();
  expect(run).toMatchObject({ state: 'finished', goal: { status: 'met' } });
  expect(run.plannedGoal.criteria[0].area).toBe(hasFile ? 'files' : undefined);
  expect(prompts).toEqual([expect.stringContaining(specification)]);
  expect(filesOnMain()).toEqual(['base.txt', 'connect.txt', 'mine.txt']);
});

test('an unmet goal lands only when the user accepts it', async () => {
  const { decide, filesOnMain, project, writePlan } = await openGoal();
  const { run } = await project.run(writePlan({ planner: false }));
  expect([run, filesOnMain()]).toMatchObject([{ state: 'needs-review', goal: { status: 'unmet' } }, ['base.txt']]);

  expect((await decide({ choice: 'approve' })).goal).toMatchObject({ status: 'accepted', acceptedBy: 'ann' });
  expect(filesOnMain()).toEqual(['base.txt', 'library.txt']);
  expect(project.calls).toEqual(['library', 'check']);
});

test('a retried check gets a fix on the target, even one that conflicts with the result', async () => {
  const { decide, project, repository, writePlan } = await openGoal();
  await project.run(writePlan({ planner: false }));
  repository.commit({ 'connect.txt': 'fix\n', 'library.txt': 'mine\n' });
  project.otherwise = (assignment) => {
    writeFileSync(pathIn(assignment, 'library.txt'), 'both\n');
    return 'DONE';
  };
  expect(await decide({ choice: 'retry' })).toMatchObject({ state: 'finished', goal: { status: 'met' } });
  expect(repository.git('show', 'main:library.txt')).toBe('both');
});

test('a resumed run applies edited criteria, and remembers that the tester is off', async () => {
  const { filesOnMain, project, writePlan } = await openGoal();
  project.work.set('library', FAILS);
  await project.run(writePlan());
  writePlan({ criteria: ['It is fast.'] });
  await project.resume();
  expect(project.warnings).toContainEqual(expect.stringMatching(/removed or reworded in .*: c1/));
  await project.resume({ tester: false });

  project.work.delete('library');
  expect((await project.resume()).run.goal).toMatchObject({ status: 'off', criteria: [{ text: 'It is fast.' }] });
  expect(project.calls).not.toContain('check');
  expect(filesOnMain()).toEqual(['base.txt', 'library.txt']);
});
