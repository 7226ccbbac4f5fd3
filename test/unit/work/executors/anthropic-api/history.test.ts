import { expect, test } from 'vitest';
import { blocksOf } from '../../../../support/anthropic-api/request.ts';
import { says, text, thought, use, wants } from '../../../../support/anthropic-api/script.ts';
import { agentWith, MemoryCheckpoint, MemoryHistory } from '../../../../support/executors/execution.ts';
import { openGarden } from './garden.ts';

const agent = agentWith('tools: Bash, Read');

test('the transcript has each message and tool result, and tools cannot read transcripts', async () => {
  const path = 'state/transcripts/default/other.jsonl';
  const garden = await openGarden([
    wants(text('I look.'), use('Bash', { command: 'echo thorns' }), use('Read', { file_path: path })),
    says('pruned'),
  ]);
  garden.write(path, 'private');
  const history = new MemoryHistory();
  const environment = { PATH: process.env.PATH ?? '', RAFT_MANAGER_DIR: `${garden.folder}/state/swarm` };
  await garden.work({ agent, environment, history });
  expect(history.work).toMatchObject([
    { type: 'text', text: 'I look.' },
    { type: 'tool-call', name: 'Bash', input: { command: 'echo thorns' } },
    { type: 'tool-result', text: expect.stringContaining('thorns'), isError: false },
    { type: 'tool-call', name: 'Read' },
    { type: 'tool-result', text: expect.not.stringContaining('private'), isError: true },
    { type: 'text', text: 'pruned' },
  ]);
});

test('a follow-up continues the whole conversation as a task of its own', async () => {
  const garden = await openGarden([
    wants(thought('hm'), use('Bash', { command: 'echo thorns' })),
    says('pruned'),
    says('watered'),
  ]);
  const first = new MemoryHistory();
  await garden.work({ agent, history: first });
  const next = { taskId: 'roses-2', prompt: 'Water them.', checkpoint: new MemoryCheckpoint() };
  const result = await garden.work({ agent, ...next, history: new MemoryHistory(first) });
  expect(result).toMatchObject({ outcome: 'completed', output: 'watered', usage: { turns: 1 } });
  const { messages = [] } = garden.api.requests.at(-1)?.body ?? {};
  expect(JSON.stringify(messages.at(-1))).toContain('task roses-2,');
  const types = messages.map((message) => blocksOf(message).map(({ type }) => type));
  expect(types).toEqual([['text'], ['tool_use'], ['tool_result'], ['text'], ['text']]);
  expect(JSON.stringify(messages)).toMatch(/Prune the roses.*pruned.*this is a new one.*Water them/);
});
