import { expect, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { openCode } from '#work/executors/agent-cli/opencode/client.ts';
import { withTimedWaits } from '#work/executors/calls/timed-waits.ts';
import type { Execution } from '#work/executors/port.ts';
import { setUpClient } from './setup.ts';

const command = { id: 'a', type: 'command_execution' };

test.each([
  {
    why: 'Claude Code',
    client: claudeCode,
    lines: [
      { type: 'system', subtype: 'thinking_tokens' },
      { type: 'assistant', message: { content: [{ type: 'tool_use', id: 'a', name: 'Agent' }] } },
      { type: 'user', message: { content: [{ type: 'tool_result', tool_use_id: 'a' }] } },
      { type: 'system', subtype: 'api_retry', attempt: 1 },
      { type: 'keep_alive' },
    ],
    expected: ['progress', 'busy', 'progress', 'retry'],
  },
  {
    why: 'Codex',
    client: codex,
    lines: [
      { type: 'item.completed', item: { type: 'error', message: 'Model metadata not found' } },
      { type: 'item.completed', item: { type: 'reasoning' } },
      { type: 'item.started', item: command },
      { type: 'item.completed', item: command },
      { type: 'error', message: 'Reconnecting... 1/5' },
    ],
    expected: ['progress', 'busy', 'progress', 'retry'],
  },
  {
    why: 'Gemini CLI',
    client: gemini,
    lines: [
      { type: 'message', role: 'assistant', content: 'I am retrying the test.' },
      { type: 'tool_use', tool_id: 'a', tool_name: 'web_fetch' },
      { type: 'tool_result', tool_id: 'a' },
    ],
    expected: ['progress', 'busy', 'progress'],
  },
  {
    why: 'Gemini CLI on standard error',
    client: gemini,
    stderr: 'Attempt 1 failed with status 503. Retrying with backoff...\n',
    expected: ['retry'],
  },
  {
    why: 'OpenCode',
    client: openCode,
    lines: [{ type: 'step_start' }, { type: 'step_finish', part: { reason: 'tool-calls' } }],
    expected: ['busy', 'progress'],
  },
])('the activity of $why', async ({ client, expected, lines = [], stderr = '' }) => {
  const reported: string[] = [];
  await setUpClient(client, [{ lines, stderr }]).execute({ onActivity: ({ type }) => reported.push(type) });
  expect(reported).toEqual(expected);
});

const call = (id: string, name: string) => ({
  type: 'assistant',
  message: { content: [{ type: 'tool_use', id, name }] },
});

test.each([
  {
    why: 'Claude Code, whose subagent uses a model until it runs a command',
    client: claudeCode,
    lines: [
      call('a', 'Agent'),
      call('b', 'Bash'),
      { type: 'user', message: { content: [{ type: 'tool_result', tool_use_id: 'b' }] } },
    ],
    expected: ['model', 'end', 'commands', 'end', 'model', 'end'],
  },
  {
    why: 'Codex',
    client: codex,
    lines: [
      { type: 'turn.started' },
      { type: 'item.completed', item: { type: 'reasoning' } },
      { type: 'item.started', item: command },
    ],
    expected: ['model', 'end', 'commands', 'end'],
  },
  { why: 'OpenCode, which does not tell', client: openCode, lines: [{ type: 'step_start' }], expected: [] },
])('the timeline has the waits of $why', async ({ client, expected, lines }) => {
  const recorded: string[] = [];
  const { execute } = setUpClient(client, [{ lines }]);
  const timed = withTimedWaits({ execute }, (wait) => {
    recorded.push(wait);
    return () => void recorded.push('end');
  });
  await timed.execute({} as Execution);
  expect(recorded).toEqual(expected);
});
