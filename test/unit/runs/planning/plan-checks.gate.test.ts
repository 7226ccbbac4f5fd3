import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { withAllowedSecondPass } from '#runs/delegate/delegated-plan.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { NO_SANDBOX } from '#work/sandbox/availability.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { writeAllowed } from '../../../support/runs/project-file.ts';
import { write } from '../../../support/worktree/repository.ts';

const FINDINGS = { when: 'findings' } as const;
const TASKS = [{ id: 'a', prompt: 'Do it.' }];

const agentText = (name: string, tools: string): string =>
  `---\nname: ${name}\ndescription: Works.\ntools: Read, Edit, ${tools}\n---\nWork.\n`;

/** A repository whose coder has these tools, so that nothing depends on the sandbox of this machine. */
function openBench(tools = 'Bash', files = {}) {
  const bench = new PlanningBench({ Makefile: 'test:\n\ttrue\n', ...files });
  write(bench.out, { 'coder.md': agentText('coder', tools) });
  const context = bench.context({ environment: { ...process.env, RAFT_MANAGER_CLAUDE: 'true' } });
  return { bench, context, agentFile: [join(bench.out, 'coder.md')] };
}

test.each<{ why: string; files?: object; project?: string; request?: GoalRequest; tools?: string; keys: object }>([
  { why: 'no settings', keys: { secondPass: true, review: FINDINGS } },
  { why: '--review', request: { review: true }, keys: { secondPass: true, review: true } },
  { why: '--no-review', request: { review: false }, keys: { secondPass: true, review: false } },
  {
    why: 'an own reviewer',
    files: { '.claude/agents/reviewer.md': agentText('reviewer', 'Grep') },
    keys: { secondPass: true, review: true },
  },
  { why: "the project's review", project: 'review: {model: large}', keys: { secondPass: true } },
  { why: 'a review that a pass would narrow', project: 'review: {when: findings}', keys: {} },
  { why: "the project's pass", project: 'secondPass: true', keys: { review: FINDINGS } },
  { why: 'a project without a pass', project: 'secondPass: false', keys: { review: true } },
  { why: 'a coder without a shell', tools: 'Write', keys: { review: true } },
  { why: 'a coder that may run only the tests', tools: 'Bash(make test)', keys: { review: true } },
  {
    why: 'a program among the workers',
    request: { runOptions: { worker: ['claude-code', 'exec: true'] } },
    keys: { review: true },
  },
])('the checks of a new plan with $why', async ({ files, keys, project, request, tools }) => {
  const { agentFile, bench, context } = openBench(tools, files);
  if (project !== undefined) await writeAllowed(bench.repository.top, project);
  const { executor: planner, ...goal } = bench.request([{ tasks: TASKS }]);
  const runOptions = { agentFile, ...request?.runOptions };
  const { text } = await draftPlan({ ...goal, ...request, executor: 'claude-code', planner, runOptions }, context);
  const { review, secondPass } = parse(text);
  expect({ review, secondPass }).toEqual(keys);
  expect(bench.read('prompt-1')?.includes('a second pass')).toBe(secondPass ?? project === 'secondPass: true');
});

const NO_TESTS = { Makefile: 'all:\n' };
const CLAUDE = { executor: 'claude-code' } as const;
const TEST_REMEDY = /no test command \(Makefile has no target.*--verify COMMAND.*--verify ""/s;
const SANDBOX_REMEDY = /need a sandbox.*unset it.*--sandbox off/s;

test.each<{ why: string; files?: object; project?: string; request?: GoalRequest; errors?: readonly RegExp[] }>([
  { why: 'tests, and a program that needs no sandbox' },
  { why: 'no tests', files: NO_TESTS, errors: [TEST_REMEDY] },
  { why: 'no tests in a project file', files: NO_TESTS, project: 'setup: make', errors: [TEST_REMEDY] },
  { why: 'no tests, but no run either', files: NO_TESTS, request: { ...CLAUDE, willRun: false } },
  { why: '--verify ""', files: NO_TESTS, request: { verify: '' } },
  { why: "the project's empty verify", files: NO_TESTS, project: 'verify: ""' },
  { why: 'a client', request: CLAUDE, errors: [SANDBOX_REMEDY] },
  { why: 'a client and no tests', files: NO_TESTS, request: CLAUDE, errors: [TEST_REMEDY, SANDBOX_REMEDY] },
  { why: 'only a second pass', request: { ...CLAUDE, tester: false }, errors: [SANDBOX_REMEDY] },
  { why: 'only a tester', project: 'secondPass: false', request: CLAUDE, errors: [SANDBOX_REMEDY] },
  { why: 'a client as the tester of a program', project: 'tester: {executor: claude-code}', errors: [SANDBOX_REMEDY] },
  { why: 'neither of them', project: 'secondPass: false\ntester: false', request: CLAUDE },
  { why: '--sandbox off', request: { ...CLAUDE, sandbox: 'off' } },
  { why: "the project's sandbox: off", project: 'sandbox: off', request: CLAUDE },
  { why: 'strict, to which off is no remedy', request: { ...CLAUDE, sandbox: 'strict' }, errors: [/^cannot use/] },
])('a run on a machine without a sandbox, with $why', async ({ errors = [], files, project, request }) => {
  const { bench, context } = openBench('Bash', files);
  if (project !== undefined) await writeAllowed(bench.repository.top, project);
  const goal = bench.request([{ tasks: TASKS }]);
  const environment = { ...context.environment, [NO_SANDBOX]: '1' };
  const planned = draftPlan(
    { ...goal, planner: goal.executor, willRun: true, ...request },
    { ...context, environment },
  );
  if (errors.length === 0) await planned;
  for (const error of errors) await expect(planned).rejects.toThrow(error);
  expect(bench.read('prompt-1') === undefined).toBe(errors.length > 0);
});

test("the project's empty verify replaces a detected one, and --verify replaces it", async () => {
  const { bench, context } = openBench();
  await writeAllowed(bench.repository.top, 'verify: ""');
  const goal = bench.request([{ tasks: TASKS }, { tasks: TASKS }]);
  expect(parse((await draftPlan(goal, context)).text)).not.toHaveProperty('verify');
  expect(parse((await draftPlan({ ...goal, verify: 'true' }, context)).text).verify).toBe('true');
});

test.each([
  { why: 'a plan without settings', applies: true },
  { why: 'a review of every task', file: { review: true }, applies: true },
  { why: "the file's pass", file: { secondPass: true }, given: { secondPass: false } },
  { why: "the project's refusal", keys: { secondPass: false } },
  { why: "the project's review of findings", keys: { review: FINDINGS } },
  { why: "one task's review of findings", file: { tasks: [{ ...TASKS[0], review: FINDINGS }] } },
  { why: 'a review that it also limits to findings', file: { review: true }, given: { review: FINDINGS } },
  { why: 'a coder without a shell', tools: 'Write' },
])("a session's `secondPass` with $why", async ({ applies, file, given, keys, tools }) => {
  const { agentFile, bench, context } = openBench(tools);
  const source = { name: 'plan', plan: { workspace: 'worktree', tasks: TASKS, ...file } };
  const options = { ...BOOTSTRAP_DEFAULTS, agentFile, secondPass: true, ...given };
  expect((await withAllowedSecondPass(options, source, { ...context, keys })).secondPass).toBe(applies);
  expect(bench.warnings).toEqual(applies ? [] : [expect.stringContaining('ignoring `secondPass`')]);
});
