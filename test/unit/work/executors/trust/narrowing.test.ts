import { expect, test } from 'vitest';
import { ownModelOf } from '#work/executors/agent-files/named-agents.ts';
import { narrowed, withheldFrom } from '#work/executors/trust/narrowing.ts';
import { sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { agentOf } from '../../../../support/executors/execution.ts';

const agentWith = (keys: string) => agentOf(`---\nname: a\ndescription: d\n${keys}\n---\nBody.\n`);

test.each([
  { why: 'no list keeps the list of the worker', worker: 'Read, Edit', named: '*', allowed: ['Read', 'Edit'] },
  { why: 'only common tools', worker: 'Read, Edit', named: 'Read, WebFetch, Bash', allowed: ['Read'] },
  { why: 'a whole shell is cut down', worker: 'Bash(git diff *)', named: 'Bash', allowed: ['Bash(git diff *)'] },
  { why: 'a whole shell is narrowed', worker: 'Bash', named: 'Bash(npm:*)', allowed: ['Bash(npm *)'] },
  { why: 'each command counts', worker: 'Bash(git:*)', named: 'Bash(git log, rm *)', allowed: ['Bash(git log)'] },
  { why: 'a longer word is no prefix', worker: 'Bash(git *)', named: 'Bash(gitk)', allowed: ['Bash(true)'] },
  { why: 'different paths', worker: 'Edit(src/*)', named: 'Edit(src/../x)', allowed: [] },
  { why: 'tools of a server', worker: 'mcp__db__*', named: 'mcp__db__read, mcp__dbx__a', allowed: ['mcp__db__read'] },
  { why: 'a list would approve commands', worker: '*', named: 'Edit, Bash, WebFetch', allowed: ['Edit', 'Bash(true)'] },
  { why: 'a list would approve edits', worker: '*', named: 'Read, Edit', allowed: ['Read'], isShared: true },
])('tools: $why', ({ allowed, isShared, named, worker }) => {
  const agents = [agentWith(`tools: "${worker}"`), agentWith(`tools: "${named}"`)] as const;
  expect(narrowed(...agents, isShared ? 'shared' : 'worktree').tools.allowed).toEqual(allowed);
});

test('the deny rules of both apply', () => {
  const { tools } = narrowed(agentWith('disallowedTools: Bash'), agentWith('disallowedTools: Write'), 'worktree');
  expect(tools).toEqual({ allowed: undefined, denied: ['Bash', 'Write'] });
});

test.each([
  { worker: 'null', named: 'plan', mode: 'plan' },
  { worker: 'null', named: 'acceptEdits', mode: null },
  { worker: 'plan', named: 'default', mode: 'plan' },
  { worker: 'auto', named: 'null', mode: 'auto' },
  { worker: 'auto', named: 'acceptEdits', mode: 'acceptEdits' },
  { worker: 'acceptEdits', named: 'bypassPermissions', mode: 'acceptEdits' },
  { worker: 'misspelt', named: 'plan', mode: 'misspelt' },
])('the permission mode $named of a task with a worker in $worker is $mode', ({ mode, named, worker }) => {
  const agents = [agentWith(`permissionMode: ${worker}`), agentWith(`permissionMode: ${named}`)] as const;
  expect(narrowed(...agents, 'worktree').extra.permissionMode).toBe(mode);
});

test.each([
  { worker: 'strict', named: 'sandbox: auto', mode: 'strict', asked: 'auto' },
  { worker: 'auto', named: 'sandbox: off', mode: 'auto', asked: 'auto' },
  { worker: 'off', named: 'sandbox: strict', mode: 'strict', asked: 'strict' },
  { worker: 'auto', named: 'tools: Bash(npm test)', mode: 'auto', asked: 'off' },
])('the sandbox $worker of a worker with `$named` is $mode', ({ asked, mode, named, worker }) => {
  const agent = narrowed(agentWith(`sandbox: ${worker}`), agentWith(named), 'worktree');
  expect([sandboxModeOf({}, agent), agent.sandbox]).toEqual([mode, asked]);
});

test('what a file does not get is named', () => {
  const worker = agentWith('tools: Read, Bash(git status)\nsandbox: auto');
  const named = agentWith('tools: Read, WebFetch, Bash(rm *)\nsandbox: off\npermissionMode: auto');
  expect(withheldFrom(worker, named, 'worktree')).toEqual([
    'WebFetch',
    'Bash(rm *)',
    'permissionMode: auto',
    'sandbox: off',
  ]);
});

test.each([
  { model: '[opus, gpt-5]', executor: 'claude-code', chosen: 'opus' },
  { model: '[opus, gpt-5]', executor: 'codex', chosen: 'gpt-5' },
  { model: 'inherit', executor: 'claude', chosen: undefined },
])('of the models $model, $executor gets $chosen', ({ chosen, executor, model }) => {
  expect(ownModelOf(agentWith(`model: ${model}`), executor)).toBe(chosen);
});

test.each([
  { why: 'any command runs in the sandbox', tools: 'Bash', otherwise: ['Bash'], withheld: [] },
  { why: 'verify', tools: 'Bash(npm test:*), Bash(rm *)', otherwise: ['Bash(npm test *)'], withheld: ['Bash(rm *)'] },
  { why: 'a worker without a shell', worker: 'Read', tools: 'Bash', otherwise: ['Bash'], withheld: ['Bash'] },
])('a command that is allowed anyway is not named: $why', ({ otherwise, tools, withheld, worker = 'Bash(ls)' }) => {
  const agents = [agentWith(`tools: ${worker}`), agentWith(`tools: ${tools}`)] as const;
  expect(withheldFrom(...agents, 'worktree', otherwise)).toEqual(withheld);
});

test('a declared server is allowed unless the worker denies it', () => {
  const worker = agentWith('tools: Read\ndisallowedTools: mcp__web');
  const named = agentWith('tools: mcp__db__read, mcp__other\nmcpServers: [db, web]');
  expect(narrowed(worker, named, 'worktree').tools).toEqual({ allowed: ['mcp__db__read'], denied: ['mcp__web'] });
  expect(withheldFrom(worker, named, 'worktree')).toEqual(['mcp__other', 'mcp__web']);
});

test("the worker's guard applies too, but not its other hooks", () => {
  const hooks = (matcher: string) => [{ matcher, hooks: [] }];
  const worker = agentWith(`hooks: ${JSON.stringify({ PreToolUse: hooks('a'), Stop: hooks('b') })}`);
  const named = agentWith(`hooks: ${JSON.stringify({ PreToolUse: hooks('c') })}`);
  expect(narrowed(worker, named, 'worktree').hooks.claudeCode).toEqual({ PreToolUse: [...hooks('a'), ...hooks('c')] });
});
