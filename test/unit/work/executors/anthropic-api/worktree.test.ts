import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { blocksOf } from '../../../../support/anthropic-api/request.ts';
import { fails, says, use, wants } from '../../../../support/anthropic-api/script.ts';
import { openBench } from '../../../../support/executors/anthropic-api/tools-of.ts';
import { agentWith } from '../../../../support/executors/execution.ts';
import { openGarden } from './garden.ts';

const verify = 'test -f roses.txt && echo passed';

test('an agent without tools may edit a worktree and run its check, and continues when that has failed', async () => {
  const garden = await openGarden([
    wants(use('Write', { file_path: 'roses.txt', content: 'red' })),
    wants(use('Bash', { command: verify }), use('Bash', { command: 'rm roses.txt' })),
    says('done'),
    says('done again'),
  ]);
  execFileSync('git', ['init', '--quiet', '--initial-branch=raft/one/task/roses', garden.folder]);
  const agent = agentWith();
  expect(await garden.work({ agent, worktree: { verify } })).toMatchObject({ outcome: 'completed', output: 'done' });
  expect(readFileSync(join(garden.folder, 'roses.txt'), 'utf8')).toBe('red');
  const again = await garden.work({ agent, worktree: { verify }, followUp: 'one test has failed' });
  expect(again).toMatchObject({ outcome: 'completed', output: 'done again' });

  const [first, , checked, last] = garden.api.requests.map(({ body }) => body);
  expect(JSON.stringify(first?.system)).toMatch(/git stash.*NO CHANGES: /);
  expect(JSON.stringify(first?.messages)).toContain('on branch raft/one/task/roses');
  const results = blocksOf(checked?.messages.at(-1)).map((block) => JSON.stringify(block));
  expect(results[0]).toContain('passed');
  expect(results[1]).toContain('not allowed');
  expect(last?.messages.slice(-2).map(({ role }) => role)).toEqual(['assistant', 'user']);
  expect(JSON.stringify(last?.messages.at(-1))).toContain('one test has failed');
});

test('a question outside a worktree is saved, so that the answer continues its conversation', async () => {
  const garden = await openGarden([says('QUESTION: red or white?'), says('done')]);
  expect((await garden.work({})).result).toEqual({ status: 'question', summary: 'red or white?' });
  await garden.work({ followUp: 'white' });
  expect(garden.api.requests[1]?.body.messages.map(({ role }) => role)).toEqual(['user', 'assistant', 'user']);
});

test('an agent whose file names its tools has no others in a worktree', async () => {
  const garden = await openGarden([says('done')]);
  await garden.work({ agent: agentWith('tools: Read'), worktree: { verify } });
  const names = garden.api.requests[0]?.body.tools?.map(({ name }) => name) ?? [];
  expect(names).toContain('Read');
  expect(names.filter((name) => /Write|Edit|Bash/.test(name))).toEqual([]);
});

test.each([
  { lines: ['tools: Read, Write, Edit, Bash', 'permissionMode: plan'], has: [] },
  { lines: ['permissionMode: default'], has: ['Bash'] },
])('the permission mode of an agent restricts it: $lines', async ({ has, lines }) => {
  const { names } = await openBench(undefined, { agent: agentWith(...lines), worktree: { verify } });
  expect(names.filter((name) => /Write|Edit|Bash/.test(name))).toEqual(has);
});

test('each command of a denied list is denied', async () => {
  const { use: call } = await openBench('Bash(echo *)\ndisallowedTools: Bash(echo one:*, echo two:*)');
  expect(JSON.stringify(await call('Bash', { command: 'echo two' }))).toContain('not allowed');
  expect(JSON.stringify(await call('Bash', { command: 'echo three' }))).toContain('three');
});

test('an unknown permission mode parks the task', async () => {
  const garden = await openGarden([]);
  expect(await garden.work({ agent: agentWith('permissionMode: readonly') })).toMatchObject({
    next: 'park',
    reason: expect.stringContaining('unknown permissionMode "readonly"'),
  });
});

test('a key that is refused puts the account on hold, and says what to do', async () => {
  const garden = await openGarden([fails(401, 'authentication_error')]);
  expect(await garden.work()).toMatchObject({
    code: 'API_KEY',
    hold: { code: 'LOGIN', reason: expect.stringContaining('ANTHROPIC_API_KEY') },
  });
});

test('a * in verify is no wildcard', async () => {
  const calls = ["touch 'a*'", 'touch ab'].map((command) => use('Bash', { command }));
  const garden = await openGarden([wants(...calls), says('done')]);
  const { denied } = await garden.work({ agent: agentWith(), worktree: { verify: "touch 'a*'" } });
  expect(denied).toEqual(['touch ab']);
  expect(readFileSync(join(garden.folder, 'a*'), 'utf8')).toBe('');
});
