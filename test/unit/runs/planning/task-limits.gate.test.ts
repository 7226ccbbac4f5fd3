import { join } from 'node:path';
import { expect, test } from 'vitest';
import { limitsText } from '#prompts/planner.ts';
import { deliveryWarnings } from '#runs/planning/delivery.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import { plannedTasks } from '#runs/planning/plan-file.ts';
import { readPlan } from '#runs/planning/read-plan.ts';
import { savePlan } from '#runs/planning/save.ts';
import { taskLimits, withAllowedLimits } from '#runs/planning/task-limits.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { planLines } from '#surfaces/cli/view/plan.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { writeAllowed } from '../../../support/runs/project-file.ts';

const LARGE = { id: 'all', prompt: 'Build it.', timeout: '3h', maxTurns: 400 };
const FILES = { 'a.txt': '' };

test('the limits of a large task are corrected, shown, and reach the run', async () => {
  const bench = new PlanningBench(FILES);
  const warnings: string[] = [];
  const context = { ...bench.context(), warn: (text: string) => warnings.push(text) };
  const tasks = [LARGE, { id: 'small', prompt: 'Fix it.', timeout: '', maxTurns: null }];
  const answers = [{ tasks: [{ ...LARGE, timeout: 'long' }] }, { tasks, criteria: [{ id: 'c', text: 'It works.' }] }];
  const plan = await draftPlan(bench.request(answers), context);
  expect(bench.read('prompt-2')).toMatch(/may work for 8 h.*`timeout` must be/s);
  expect(planLines(plan, [], {}).join('\n')).toMatch(/^timeout +3h +\(only task all\)\nmaxTurns +400 /m);

  const { file: path } = savePlan(plan.text, { path: 'plan.yaml' }, context);
  await writeAllowed(bench.repository.top, 'timeout: 10m\n');
  const options = { ...BOOTSTRAP_DEFAULTS, budgetTokens: 1_000, hardBudget: false, maxTurns: 20 };
  const run = await planRun({ path }, { ...options, executor: 'acp: /bin/sh' }, context);
  expect(run.tasks.flatMap(({ maxTurns, timeoutMs }) => [timeoutMs, maxTurns])).toEqual([
    10_800_000,
    400,
    600_000,
    undefined,
  ]);
  expect(warnings.join()).toContain('`maxTurns` of all overrides your lower limit from the options;');
  expect(warnings.join()).toContain('`timeout` of all overrides your lower limit from raft-manager.yaml;');
  expect(deliveryWarnings(run).join()).toContain('before any tester starts');
});

test.each([
  { why: 'the project file', project: 'timeout: 10m\n', refused: 'timeout' },
  { why: 'an option', options: { maxTurns: 20 }, refused: 'maxTurns' },
  { why: "the coder's file", coder: 'maxTurns: 20', refused: 'maxTurns' },
])('the planner cannot raise a limit of $why', async ({ coder = '', project, refused, options = {} }) => {
  const bench = new PlanningBench({ 'coder.md': `---\nname: coder\ndescription: Ours\n${coder}\n---\nCode.\n` });
  const runOptions = { ...options, agentFile: [join(bench.repository.top, 'coder.md')] };
  if (project !== undefined) await writeAllowed(bench.repository.top, project);
  const plan = await draftPlan({ ...bench.request([{ tasks: [LARGE] }]), runOptions }, bench.context());
  expect(bench.read('prompt-1')).toContain('which you cannot raise');
  expect(['timeout', 'maxTurns'].filter((key) => !plan.text.includes(`${key}:`))).toEqual([refused]);
  expect(bench.events).toContainEqual({ type: 'warning', text: expect.stringContaining(`asked for \`${refused}:`) });
});

test.each([
  { why: 'less than the default', id: 'new', timeout: '600', written: undefined, warned: 0 },
  { why: 'the same as before', id: 'old', timeout: '2h', written: undefined, warned: 0 },
  { why: 'more than before', id: 'old', timeout: '3h', written: undefined, warned: 1 },
  { why: 'more under another id', id: 'new', timeout: '3h', written: undefined, warned: 1 },
  { why: 'as much under another id', id: 'new', timeout: '120m', written: '120m', warned: 0 },
])('a revision asks for $why', ({ id, timeout, warned, written }) => {
  const earlier = plannedTasks('tasks: [{id: old, prompt: p, timeout: 2h}]');
  const { tasks, warnings } = withAllowedLimits([{ id, timeout }], { earlier, fixed: {} });
  expect([tasks[0]?.timeout, warnings.length]).toEqual([written, warned]);
});

test.each([
  { retries: 1, says: 'needs no "timeout"' },
  { retries: 0, says: 'give it the key "timeout"' },
])('with $retries retries, the planner is told about a large task: $says', ({ retries, says }) => {
  expect(limitsText(taskLimits({ agents: [], executor: 'codex', settings: [{ retries }] }))).toContain(says);
});

test('a budget that the agents cannot measure is refused before the planner is called', async () => {
  const bench = new PlanningBench(FILES);
  await writeAllowed(bench.repository.top, 'budgetUsd: 5\n');
  await expect(draftPlan(bench.request([{ tasks: [LARGE] }]), bench.context())).rejects.toThrow('cannot measure');
  expect(bench.read('prompt-1')).toBeUndefined();
});

test('only the executor `claude` has a default of turns to raise', () => {
  const texts = ['claude', 'codex'].map((executor) => limitsText(taskLimits({ agents: [], executor, settings: [] })));
  expect(texts.map((text) => text.includes('100 turns'))).toEqual([true, false]);
});

test.each([
  { keys: 'budgetUsd: 5', warned: 0 },
  { keys: 'budgetUsd: 5, hardBudget: false', warned: 1 },
  { keys: 'budgetTokens: 5, hardBudget: false, tester: false', warned: 0 },
  { keys: 'agents: 1', warned: 0 },
])('a plan with $keys has $warned warnings about its budget', async ({ keys, warned }) => {
  const text = `{${keys}, executor: claude, workspace: worktree, criteria: [It works.], tasks: [{id: a, prompt: p}]}`;
  const warnings: string[] = [];
  await readPlan({ text }, 'plan.yaml', { ...new PlanningBench(FILES).context(), warn: (one) => warnings.push(one) });
  expect(warnings).toHaveLength(warned);
});
