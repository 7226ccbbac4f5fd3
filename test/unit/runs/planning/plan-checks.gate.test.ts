import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { withAllowedSecondPass } from '#runs/delegate/delegated-plan.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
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
