import { join } from 'node:path';
import { expect, test } from 'vitest';
import { limitsOf } from '#domain/task/usage.ts';
import { planLaterRun } from '#runs/prepare/continuation.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { planResume } from '#runs/prepare/resume.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { closeRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { FAILS, HostedProject, task } from '../../../support/runs/hosted-project.ts';
import { addRemote } from '../../../support/worktree/queue.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test('a resumed run keeps its options, base and history, takes an edit of batch, and cannot become strict', async () => {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  const project = await HostedProject.open(repository);
  project.work.set('a', FAILS);
  const steps = { workspace: 'worktree', verify: 'test -s a.txt' } as const;
  const { run } = await project.run(project.writePlan({ history: 'merge', batch: 3, tasks: [task('a')] }), steps);
  const base = repository.git('rev-parse', 'main');
  repository.commit({ 'later.txt': 'by the user\n' });
  const checkout = repository.state();

  await expect(project.resume({ sandbox: 'strict' })).rejects.toThrow('cannot add `sandbox: strict`');
  project.writePlan({ batch: 1, tasks: [task('a')] });
  project.work.clear();
  expect((await project.resume()).tasks).toMatchObject([{ merged: true, verified: true }]);
  expect(project.warnings).toContain('ignoring the change of `history`: the run keeps `history: merge`');
  const { task: merged } = await project.services.task('a', { run: run.id });
  expect(merged.worktree).toMatchObject({ base, history: 'merge', batch: 1, verify: steps.verify });
  expect(repository.state()).toEqual(checkout);
});

test('a clone without the plan of a shared run refuses a review that no task would get', async () => {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  repository.in(repository.folder, 'clone', '--quiet', '--bare', repository.top, 'origin.git');
  repository.git('remote', 'add', 'origin', '../origin.git');
  const project = await HostedProject.open(repository);
  project.work.set('a', FAILS);
  const { run } = await project.run(project.writePlan({ tasks: [task('a')] }), {
    workspace: 'worktree',
    remote: 'origin',
  });
  closeRun(runFolderOf(project.context.project, run.key));
  await expect(project.resume({ review: true })).rejects.toThrow('only the clone that started it has its plan');
});

test.each([
  { why: 'stops pushing unfinished work by default', keys: {}, pushes: false },
  { why: 'keeps an explicit `pushUnfinished`', keys: { pushUnfinished: true }, pushes: true },
])('after a pre-commit hook is installed, a new or later run $why, and a resumed one is unchanged', async (row) => {
  const repository = TestRepository.withFiles({ '.husky/_/pre-commit': '' });
  addRemote(repository);
  const project = await HostedProject.open(repository);
  project.work.set('a', FAILS);
  const path = project.writePlan({ workspace: 'worktree', remote: 'origin', ...row.keys, tasks: [task('a')] });
  const planned = await project.plan(path);
  // The workers of this project are functions, whose runs are not shared.
  const { run } = await (await project.host({ ...planned, settings: { ...planned.settings, pushUnfinished: true } }))
    .report;

  repository.git('config', 'core.hooksPath', '.husky/_');
  const { embedWorkers: _functions, ...context } = project.context;
  const fresh = await planRun({ path }, { ...BOOTSTRAP_DEFAULTS, executor: 'exec: true' }, context);
  const later = await planLaterRun(project.context, run, []);
  const resumed = await planResume({}, {}, project.context);
  expect([fresh, later, resumed].map(({ settings }) => settings.pushUnfinished)).toEqual([
    row.pushes,
    row.pushes,
    true,
  ]);
  expect(project.warnings.filter((text) => text.includes('pre-commit hook'))).toHaveLength(row.pushes ? 0 : 2);
});

test('a later run has the budget that its run had last, not the one with which that started', async () => {
  const project = await HostedProject.open(TestRepository.withFiles({ 'base.txt': 'base\n' }));
  const { run } = await project.run(project.writePlan({ budgetUsd: 2, tasks: [task('a')] }));
  const after = async (change: object) => {
    const later = await planLaterRun(project.context, { ...run, budget: { ...run.budget, ...change } }, []);
    return limitsOf(later.settings.roster);
  };
  expect(await after({})).toEqual({ maxCostMicros: 2e6, hardBudget: true });
  expect(await after({ maxCostUsd: 50 })).toEqual({ maxCostMicros: 50e6, hardBudget: true });
  expect(await after({ maxCostUsd: 1, hard: undefined })).toEqual({ maxCostMicros: 1e6 });
  expect(await after({ maxCostUsd: null, maxTokens: 900 })).toEqual({ maxTokens: 900, hardBudget: true });
  expect(await after({ maxCostUsd: null })).toEqual({});
});

/** Plans a run as a command does in the linked worktree `session`. */
async function planInSession(content: object) {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  const cwd = join(repository.folder, 'session');
  repository.git('worktree', 'add', '--quiet', cwd);
  const project = await HostedProject.open(repository);
  const context = { ...project.context, cwd, project: { ...project.context.project, project: cwd } };
  const options = { ...BOOTSTRAP_DEFAULTS, agents: 1, executor: 'command' } as const;
  const planned = await planRun({ path: project.writePlan(content) }, options, context);
  return { planned, project, repository, remove: () => repository.git('worktree', 'remove', '--force', cwd) };
}

test('a run stops when the linked worktree in which it started is removed, and then resumes and lands', async () => {
  const plan = { workspace: 'worktree', into: 'main', tasks: [task('a')] };
  const { planned, project, remove, repository } = await planInSession(plan);
  const held = project.hold('a');
  const { report } = await project.host(planned);
  const finish = await held;
  remove();
  finish();
  expect((await report).run.reason).toContain('session no longer exists');
  expect((await project.resume()).landing).toMatchObject({ into: 'main' });
  expect(repository.git('ls-files')).toBe('a.txt\nbase.txt');
});

test('tasks without worktrees do not continue in another checkout', async () => {
  const { planned, project, remove } = await planInSession({ tasks: [task('a')] });
  project.work.set('a', FAILS);
  await (await project.host(planned)).report;
  remove();
  await expect(project.resume()).rejects.toThrow('session, which no longer exists');
});

test('a resume gives all workers another executor, if that takes the tasks', async () => {
  const project = await HostedProject.open();
  const { embedWorkers: _function, ...context } = project.context;
  const options = { ...BOOTSTRAP_DEFAULTS, worker: ['exec: sh typo.sh'] } as const;
  project.work.set('a', FAILS);
  const planned = await planRun(
    { name: 'plan', plan: { executor: 'exec: sh unused.sh', retries: 0, tasks: [task('a')] } },
    options,
    context,
  );
  await (await project.host(planned)).report;
  const { roster } = (await planResume({}, { executor: 'exec: sh agent.sh' }, context)).settings;
  expect(roster.nodes.map((node) => executorOf(roster, node))).toEqual(['exec: sh agent.sh']);
  await expect(planResume({}, { executor: 'command' }, context)).rejects.toThrow('cannot change the executor');
  await expect(project.resume({ executor: 'codex' })).rejects.toThrow('a function executes the tasks');
});
