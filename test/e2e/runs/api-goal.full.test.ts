import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type PlanGoalOptions, planGoal, runPlan, SwarmClient } from '#index.ts';
import { eventually } from '../../support/process/harness.ts';
import { openGoalSetting } from '../../support/runs/goal-setting.ts';

function openSetting() {
  const setting = openGoalSetting();
  const { executor, planner, project, repository } = setting;
  const where = { cwd: repository.top, dir: project.state, onWarning: () => undefined };
  return { ...setting, where, options: { ...where, executor, planner } };
}

test('a goal is planned, edited, revised, saved and run, and its agent is steered', async () => {
  const { executor, options, project, repository, where } = openSetting();
  const events: string[] = [];
  const onProgress: PlanGoalOptions['onProgress'] = ({ type }) => void events.push(type);
  const draft = await planGoal('Handle dates', { ...options, review: false, verify: 'true', onProgress });
  expect(draft).toMatchObject({ executor, file: null, goal: 'Handle dates', stages: [['parser'], ['docs']] });
  expect(draft.tasks[0]).toMatchObject({ acceptance: ['parser exists'], files: ['parser.txt'] });
  expect(draft.choices).toContainEqual(expect.objectContaining({ what: 'setup', value: null }));
  expect(events[0]).toBe('started');
  expect(repository.git('status', '--porcelain')).toBe('');

  const edited = JSON.parse(JSON.stringify({ ...draft, text: `${draft.text}retries: 0\n` }));
  const plan = await planGoal('add a changelog', { ...where, revise: edited, out: '../plan.yaml' });
  expect(plan).toMatchObject({
    file: join(repository.folder, 'plan.yaml'),
    text: expect.stringContaining('retries: 0'),
  });
  expect(plan.stages).toEqual([['parser', 'changelog'], ['docs']]);
  expect(readFileSync(plan.file ?? '', 'utf8')).toBe(plan.text);

  const hold = project.write('hold', '');
  const run = await runPlan(plan, { ...where, agents: 1 });
  const client = await SwarmClient.connect({ dir: project.state, name: 'ann', run: run.id });
  onTestFinished(() => client.close());
  await eventually('the agent', async () => (await client.task('parser')).phase === 'working');
  const told = await run.tell('parser', 'Keep the old format.', { interrupt: true });
  expect(told).toMatchObject({ delivery: 'after-turn', interrupts: false, task: { id: 'parser' } });
  expect(await client.tell('docs', 'Be brief.')).toMatchObject({
    delivery: 'at-start',
    task: { id: 'docs', dependsOn: ['parser'], messages: [{ by: 'ann', text: 'Be brief.', deliveredAt: null }] },
  });
  await expect(run.tell('other/parser', 'x')).rejects.toMatchObject({ code: 'UNKNOWN_TASK' });
  await expect(run.tell('parser', ' ')).rejects.toMatchObject({ code: 'BAD_INPUT' });
  await expect(client.tell('parser', 'x', { interupt: true } as never)).rejects.toThrow('interupt');
  await client.close();
  rmSync(hold);

  const { branch, succeeded, tasks } = await run.result();
  expect(succeeded).toBe(true);
  expect(tasks[0]?.messages).toMatchObject([{ deliveredAt: expect.any(Number) }]);
  expect(repository.git('show', `${branch}:parser.txt`)).toContain('Keep the old format.');
  expect(repository.git('show', `${branch}:docs.txt`)).toContain('Be brief.');
  await expect(run.tell('parser', 'Too late.')).rejects.toMatchObject({ code: 'WRONG_STATE' });
});

test('invalid arguments are rejected before the planner starts', async () => {
  const { options, project } = openSetting();
  const rows: readonly (readonly [unknown, object, string])[] = [
    [' ', {}, 'goal'],
    [undefined, {}, 'planGoal: goal: '],
    ['a', { ouput: 'x' }, 'ouput'],
    ['a', { executor: () => '' }, 'options.executor: expected'],
    ['a', { overwrite: true }, 'options.overwrite: requires out'],
    ['a', { revise: 'tasks: []' }, 'options.revise: expected a plan'],
    ['a', { revise: { text: 'x' }, verify: 'true' }, 'options.verify: does not apply to a revision'],
    ['a', { revise: { text: 'tasks:\n  - id: a b' } }, 'plan.yaml:2:'],
    ['a', { out: 'Makefile' }, 'exists'],
    ['', { from: 'missing.md' }, 'missing.md'],
  ];
  for (const [goal, more, message] of rows) {
    const planning = planGoal(goal as string, { ...options, ...more });
    await expect(planning).rejects.toMatchObject({ code: 'BAD_INPUT', message: expect.stringContaining(message) });
  }
  expect(project.read('planner-message')).toBe('');
});

test('a planner that fails or is aborted leaves no file, and a plan that cannot be saved is not lost', async () => {
  const { isPlanning, options, repository } = openSetting();
  const out = join(repository.folder, 'plan.yaml');
  await expect(planGoal('talk nonsense', { ...options, out })).rejects.toMatchObject({ code: 'PLANNING_FAILED' });

  const aborter = new AbortController();
  const planning = planGoal('think forever', { ...options, out, signal: aborter.signal });
  await eventually('the planner', isPlanning);
  aborter.abort('enough');
  await expect(planning).rejects.toBe('enough');
  expect([isPlanning(), existsSync(out)]).toEqual([false, false]);

  const overtaken = planGoal('Handle dates', { ...options, out, onProgress: () => writeFileSync(out, 'mine') });
  await expect(overtaken).rejects.toMatchObject({ details: { plan: { stages: [['parser'], ['docs']] } } });
  expect(readFileSync(out, 'utf8')).toBe('mine');
});
