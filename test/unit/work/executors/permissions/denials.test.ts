import { readdirSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { MAX_DENIALS, MAX_GRANTED_CHARS } from '#domain/task/denial.ts';
import { whyNotInGemini } from '#work/executors/agent-cli/gemini/permissions.ts';
import { whyNotInOpenCode } from '#work/executors/agent-cli/opencode/permissions.ts';
import { Denials, grantedCommands } from '#work/executors/permissions/denials.ts';
import { says, use, wants } from '../../../../support/anthropic-api/script.ts';
import { agentWith } from '../../../../support/executors/execution.ts';
import { openGarden } from '../anthropic-api/garden.ts';

test('the latest distinct commands are kept, and those that the log cannot hold exactly cannot be granted', () => {
  const denials = new Denials({ agent: agentWith(), granted: ['make'] }, 'still denied');
  for (let at = 0; at < 1_000; at++) denials.add(`ls ${at % 100}`);
  for (const command of ['x'.repeat(MAX_GRANTED_CHARS + 1), 'a\uD800', 'make', ' ']) denials.add(command);
  const { denied = [], ungrantable } = denials.report;
  expect(denied).toHaveLength(MAX_DENIALS);
  expect(denied.at(-4)).toBe('ls 99');
  expect(ungrantable).toEqual([
    { command: `${'x'.repeat(MAX_GRANTED_CHARS)}…`, cause: expect.stringContaining('longer than') },
    { command: 'a\uD800', cause: expect.stringContaining('invalid Unicode') },
    { command: 'make', cause: 'still denied' },
  ]);
});

test.each(['tools: Read, Edit', 'disallowedTools: Bash', 'permissionMode: plan'])(
  'a grant gives no shell to an agent with "%s"',
  (line) => {
    const execution = { agent: agentWith(line), granted: ['make'] };
    const denials = new Denials(execution, '');
    denials.add('ls');
    expect(grantedCommands(execution)).toEqual([]);
    expect(denials.report.ungrantable?.[0]?.cause).toContain('does not allow the agent to run commands');
  },
);

test.each([
  { command: `npm install 'a;b' "c|$HOME" x,y`, exact: ['gemini', 'opencode'] },
  { command: 'rm *.log', exact: ['gemini'] },
  { command: 'echo {env:KEY}', exact: ['gemini'] },
  { command: `grep 'a\\b' c`, exact: ['gemini'] },
  { command: 'make 2>&1 >log', exact: ['opencode'] },
  { command: `bash -c 'make'`, exact: ['opencode'] },
  { command: `echo ${'x'.repeat(3_000)}`, exact: ['opencode'] },
  ...['a && b', 'a | b', 'a &', 'a\nb', '(a)', 'a "$(b)"', 'a `b`', 'a <(b)', "a 'b", "a # '\nb '", 'cat <<E'].map(
    (command) => ({ command, exact: [] }),
  ),
])('rules of $exact can allow exactly $command', ({ command, exact }) => {
  const causes = { gemini: whyNotInGemini(command), opencode: whyNotInOpenCode(command) };
  expect(Object.entries(causes).flatMap(([client, cause]) => (cause === undefined ? [client] : []))).toEqual(exact);
});

describe('the executor claude', () => {
  async function run(commands: readonly string[], granted: readonly string[], ...lines: readonly string[]) {
    const garden = await openGarden([wants(...commands.map((command) => use('Bash', { command }))), says('over')]);
    const result = await garden.work({ agent: agentWith('tools: Bash(true)', ...lines), granted });
    return { ...result, made: readdirSync(garden.folder).filter((name) => name.startsWith('made')), garden };
  }

  test('runs exactly the granted commands, tells the model, and reports the others', async () => {
    const granted = ['touch made-*', 'touch made-1 && touch made-2'];
    const others = ['touch made-3', 'touch made-1', 'touch made-* made-4'];
    const { denied, garden, made, ungrantable } = await run([...granted, 'true', ...others], granted);
    expect({ denied, made, ungrantable }).toEqual({ denied: others, made: ['made-*', 'made-1', 'made-2'] });
    expect(JSON.stringify(garden.api.requests[0]?.body.messages)).toContain('The user has allowed these commands');
  });

  test('keeps the deny rules of the agent file in force', async () => {
    const granted = ['touch made-1', 'true && touch made-2', 'mkdir made-3'];
    const { made, ungrantable } = await run(granted, granted, 'disallowedTools: Bash(touch *)');
    expect(made).toEqual(['made-3']);
    expect(ungrantable?.map(({ cause }) => cause)).toEqual([
      'a deny rule in the agent file forbids it',
      expect.stringContaining('only for a single simple command'),
    ]);
  });
});
