import { expect, test } from 'vitest';
import { checkRoles } from '#runs/submit/review-preflight.ts';
import { whyTesterCannotExecute } from '#work/attempt/goal/tester-ability.ts';
import { loadRoleAgent, readingWarnings } from '#work/attempt/reviewer/agent.ts';
import { agentOf } from '../../../../support/executors/execution.ts';
import { ownFolder, PATH } from '../../../../support/shell/playground.ts';
import { write } from '../../../../support/worktree/repository.ts';

/** A project with its own tester, if that has `tools`. */
function projectWith(tools?: string) {
  const repository = ownFolder();
  const agent = `---\nname: tester\ndescription: writes tests\ntools: ${tools}\n---\nWrite tests.\n`;
  write(repository, { '.git/HEAD': '', ...(tools && { '.claude/agents/tester.md': agent }) });
  return { repository, environment: { HOME: ownFolder(), PATH } };
}

test.each([
  { why: 'a program', choice: { executor: 'exec: sh' } },
  { why: 'a named agent with commands', choice: { agent: 'tester' }, tools: 'Bash(node *)' },
  { why: 'the packaged agent', reason: 'the sandbox is turned off' },
  { why: 'an agent without a shell', tools: 'Read', reason: 'gives it no shell' },
  { why: 'an untrusted agent of the repository', tools: 'Bash', reason: 'raft-manager trust' },
])('the ability of $why without a sandbox', async ({ choice = {}, reason, tools }) => {
  const setting = { ...projectWith(tools), executor: 'claude-code', sandbox: 'off' } as const;
  expect(await whyTesterCannotExecute(choice, setting)).toEqual(reason && expect.stringContaining(reason));
});

test.each([
  { rule: 'Bash', reason: 'gives it no shell' },
  { rule: 'Read(.env)', reason: 'could bypass its deny rule Read(.env)' },
  { rule: 'Bash(rm *)', choice: { executor: 'codex' }, reason: 'codex cannot enforce' },
  { rule: 'Bash', choice: { agent: 'tester', executor: 'codex' } },
])("the ability of the tester $choice under the workers' deny rule $rule", async ({ choice = {}, reason, rule }) => {
  const project = projectWith();
  write(project.repository, { 'own.md': `---\nname: own\ndescription: codes\ndisallowedTools: ${rule}\n---\nCode.\n` });
  const setting = { ...project, agentFiles: [`${project.repository}/own.md`], executor: 'claude-code' };
  expect(await whyTesterCannotExecute(choice, setting)).toEqual(reason && expect.stringContaining(reason));
});

test('an `acp:` tester needs what a built-in one needs', async () => {
  const setting = { ...projectWith(), executor: 'acp: agent' };
  const builtIn = await whyTesterCannotExecute({}, { ...setting, executor: 'opencode' });
  expect(await whyTesterCannotExecute({}, setting)).toBe(builtIn);
  expect(await whyTesterCannotExecute({ agent: 'tester' }, { ...setting, ...projectWith('Bash') })).toBeUndefined();
});

test("a repository's tester gets no unconfined shell unless the user names it", async () => {
  const agent = await loadRoleAgent({ name: 'tester', executor: 'claude' }, projectWith('Read, Bash, WebFetch'));
  expect(agent).toMatchObject({ sandbox: 'auto', tools: { allowed: ['Read', 'Bash(git status)'] } });
});

test('workers that run only commands need a chosen tester, and do without the default planner', async () => {
  const { environment, repository } = projectWith();
  const settings = { roster: { workspace: repository, executor: 'command', nodes: [{}] } as never };
  const goal = { criteria: [{ id: 'a', text: 'It works.' }], assumptions: [], tester: { executor: 'exec: sh' } };
  const check = (roles: object) => checkRoles({ ...goal, ...roles }, settings, environment);
  expect(await check({ planner: {} })).toEqual(goal);
  await expect(check({ tester: {} })).rejects.toThrow(/cannot run a tester.*--no-tester/);
  await expect(check({ planner: { executor: 'exec: sh' } })).rejects.toThrow('`planner: false`');
});

test.each([
  { why: 'only tools of other programs', tools: 'TodoWrite, mcp__flow__spawn', warnings: 1 },
  { why: 'one tool that reads', tools: 'TodoWrite, Grep', warnings: 0 },
  { why: 'a shell, which stands for the tools that read', tools: 'Bash', warnings: 0 },
])('the user is told if a planner cannot read: $why', ({ tools, warnings }) => {
  const agent = agentOf(`---\nname: planner\ndescription: plans\ntools: ${tools}\n---\nPlan.\n`);
  expect(readingWarnings('planner', agent)).toHaveLength(warnings);
});
