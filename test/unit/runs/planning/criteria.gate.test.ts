import { expect, test } from 'vitest';
import { MAX_GOAL_CHARS } from '#base/limits/tasks.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { abilitiesText } from '#prompts/planner.ts';
import { readGoalAnswer } from '#runs/planning/answer.ts';
import { choosePlanner } from '#runs/planning/choose-planner.ts';
import { coderAbilities } from '#runs/planning/coder-abilities.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import { withReplies } from '#runs/planning/specification.ts';
import { recordVerifyTime } from '#work/checks/verify-time.ts';
import { NO_SANDBOX } from '#work/sandbox/availability.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';

const FILES = { 'price.txt': '10\n' };
const tasks = [{ id: 'price', prompt: 'Set it.' }];
const COSTS = { id: 'costs', text: '"cat price.txt" prints: 12 # euros' };
const COVERED = { ...COSTS, coveredBy: ['price'] };
const SUMMARY = { title: 'Roses', criteria: [COVERED], assumptions: ['true'] };
const PLAN = { ...SUMMARY, tasks };
const QUESTIONS = { questions: ['Which colour?', 'How many?'] };
const covered = (...coveredBy: string[]) => ({ tasks, criteria: [{ ...COSTS, coveredBy }] });

test.each([
  { why: 'no covering task', answer: covered(), error: 'criteria[0].coveredBy is empty' },
  { why: 'an unknown task', answer: covered('price', 'lint', 'prize'), error: 'names `prize`, which is not a task' },
  { why: 'a setting', answer: { tasks, tester: false }, error: 'has the key `tester`' },
  { why: 'four questions', answer: { questions: [...'abcd'] }, error: 'more than 3 questions' },
  { why: 'questions for no one', answer: QUESTIONS, error: 'no one can answer' },
  { why: 'a reason not to plan and tasks', answer: { tasks, noPlanReason: 'No.' }, error: 'excludes tasks' },
  {
    why: 'a broken correction',
    answer: { ...PLAN, noPlanReason: '' },
    after: JSON.stringify(PLAN).slice(0, -1),
    error: 'not valid JSON',
  },
])('an answer with $why is rejected', ({ after = '', answer, error }) => {
  const read = readGoalAnswer({ output: JSON.stringify(answer) + after }, { commandIds: ['lint'], mayAsk: false });
  expect(read).toMatchObject({ errors: [expect.stringContaining(error)] });
});

test("the criteria reach the run, and survive revisions with the user's edits", async () => {
  const bench = new PlanningBench(FILES);
  const request = bench.request([{ ...PLAN, ...covered('price'), noPlanReason: '' }]);
  const plan = await draftPlan({ ...request, planner: request.executor }, bench.context());
  expect(plan).toMatchObject(SUMMARY);
  const roles = { tester: {}, planner: { executor: request.executor } };
  expect(parseTaskFile('plan.yaml', plan.text).runGoal).toEqual({ ...SUMMARY, ...roles, text: 'Sell roses' });

  const text = plan.text.replace('id: costs', 'id: costs  # mine').replace('assumptions:', '  - It is red.\n$&');
  const revise = (answer: object) =>
    draftPlan({ ...bench.request([answer]), revise: { plan: { ...plan, text }, text: 'Less' } }, bench.context());
  const unchanged = await revise({ tasks });
  expect(unchanged.specification).toMatch(/overrides the text above: Less$/);
  expect(unchanged.text.replace(/^specification: .*\n/m, '')).toBe(text);
  expect(bench.read('prompt-1')).toMatch(/^criteria: .*It is red/m);
  const revised = await revise({ ...covered('price'), assumptions: [] });
  expect([revised.title, revised.criteria, revised.assumptions]).toEqual(['Roses', [COVERED], undefined]);
  expect(revised.text).toContain('# mine');
  expect(bench.events.at(-1)).toEqual({ type: 'warning', text: expect.stringContaining('these criteria: c2') });
});

test('the planner is told how many agents will run, and how long verify has taken', async () => {
  const bench = new PlanningBench(FILES);
  const request = { ...bench.request([PLAN]), verify: 'make test' };
  await draftPlan(request, bench.context());
  expect(bench.read('prompt-1')).toMatch(/Up to 3 agents work at a time.* take turns\. A task/);
  await recordVerifyTime(bench.repository.place, request, 44_200);
  await draftPlan({ ...request, runOptions: { agents: 7 } }, bench.context());
  expect(bench.read('prompt-1')).toMatch(/Up to 7 agents work at a time.* has taken 45 s here\./);
});

test('a tester that could run nothing is turned off, but only in a plan with criteria', async () => {
  const bench = new PlanningBench(FILES);
  const environment = { ...process.env, [NO_SANDBOX]: '1', RAFT_MANAGER_CLAUDE: '/usr/bin/true' };
  const plan = (answer: object) => {
    const { executor: planner, ...request } = bench.request([answer]);
    return draftPlan({ ...request, planner }, bench.context({ environment }));
  };
  expect((await plan({ tasks })).text).not.toMatch(/^(tester|planner):/m);
  expect((await plan(PLAN)).text).toContain('\ntester: false\n');
  expect(bench.events.at(-1)).toEqual({ type: 'warning', text: expect.stringContaining('will not be checked') });
});

test('the planner asks once, keeps both corrections, and the answers join the goal', async () => {
  const bench = new PlanningBench(FILES);
  const request = bench.request([QUESTIONS, QUESTIONS, covered(), PLAN]);
  const plan = await draftPlan({ ...request, ask: async () => ['Red', ' '] }, bench.context());
  expect(plan.goal).toBe('Sell roses\n\nThe planner asked: Which colour?\nThe user answered: Red');
  expect(bench.read('prompt-3')).toMatch(/"answer":"Red".*no one can answer/s);
});

test('answers stay in a goal that they make too long', () => {
  const { goal, specification } = withReplies('a'.repeat(MAX_GOAL_CHARS), [{ question: 'Colour?', answer: 'Red' }]);
  expect(goal).toMatch(/longer specification.*Red$/s);
  expect(specification).toMatch(/^a{16000}\n.*Red$/s);
});

test('an interruption ends the wait for answers', async () => {
  const bench = new PlanningBench(FILES);
  const before = bench.state();
  const stop = new AbortController();
  const ask = () => new Promise<never>(() => stop.abort());
  const planned = draftPlan({ ...bench.request([QUESTIONS]), ask, signal: stop.signal }, bench.context());
  await expect(planned).rejects.toMatchObject({ code: 'STOPPED' });
  expect(bench.state()).toEqual(before);
});

test('a reason not to plan ends planning at once', async () => {
  const bench = new PlanningBench(FILES);
  const planned = draftPlan(bench.request([{ noPlanReason: 'There is no shop.' }, PLAN]), bench.context());
  await expect(planned).rejects.toThrow('the planner wrote no plan. It said: "There is no shop."');
});

test.each([
  { why: 'no flag', flags: {}, chosen: ['exec: cat', 'large'] },
  { why: 'a model for the tasks', flags: { model: 'small' }, chosen: ['exec: cat', 'large'] },
  { why: 'another executor', flags: { planner: 'exec: sh' }, chosen: ['exec: sh', undefined] },
  { why: 'both', flags: { planner: 'exec: sh', model: 'small' }, chosen: ['exec: sh', 'small'] },
] as const)("the project's planner with $why", async ({ chosen, flags }) => {
  const projectKeys = { planner: { agent: 'reviewer', executor: 'exec: cat', model: 'large' } };
  const { definition, executor, model } = await choosePlanner(
    { ...flags, environment: process.env, projectKeys },
    { client: { what: 'client', value: 'exec: sh', reason: '' }, repository: new PlanningBench().repository.top },
  );
  expect([definition.name, executor.name, model]).toEqual(['reviewer', ...chosen]);
});

test.each([
  { why: 'no sandbox', executor: 'claude-code', defaults: {}, text: /git status.*do not count on.*existing tests/ },
  { why: 'a waiver', executor: 'exec: a', defaults: { testChanges: 'allow' }, text: /without a sandbox.*that loosens/ },
  { why: 'hosts', executor: 'exec: a', defaults: { sandbox: 'strict', sandboxHosts: ['a.test'] }, text: /a\.test/ },
] as const)('the planner knows what coders may do with $why', async ({ text, ...coders }) => {
  const machine = { agentFile: undefined, cwd: '/', environment: { [NO_SANDBOX]: '1' } };
  expect(abilitiesText(await coderAbilities({ ...coders, ...machine }))).toMatch(text);
});

test('a plan keeps its areas, and one with more areas than agents is corrected', async () => {
  const bench = new PlanningBench(FILES);
  const inAreas = (...areas: string[]) => areas.map((area, at) => ({ ...COSTS, id: `c${at}`, area }));
  const answers = [inAreas('a', 'b', 'c'), inAreas('net: euros', 'true', '')].map((criteria) => ({ tasks, criteria }));
  const { text } = await draftPlan({ ...bench.request(answers), runOptions: { agents: 2 } }, bench.context());
  const saved = parseTaskFile('plan.yaml', text).runGoal?.criteria;
  expect(saved?.map(({ area }) => area)).toEqual(['net: euros', 'true', undefined]);
});
