import { expect, test } from 'vitest';
import { openPlayground, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient } from '../../../support/mcp/client.ts';

test('a session sends messages to other agents, and none to itself', async () => {
  const play = openPlayground();
  const { client } = await startSwarm(play);
  const mcp = await connectClient(play, { sessionId: 'author' });
  await mcp.call('task_submit', { tasks: ['own', 'other'].map((id) => ({ id, prompt: 'p', files: ['a.ts'] })) });
  await mcp.call('task_next', { taskId: 'own' });
  const tell = { taskId: 'other', action: 'tell', text: 'Use b.ts.' };
  expect(await mcp.call('task_review', tell)).toMatchObject({
    delivery: 'at-start',
    message: expect.stringContaining('when it starts'),
  });
  await mcp.call('task_review', { ...tell, action: 'interrupt', text: 'Stop.' });
  const messages = [
    { text: 'Use b.ts.', interrupt: false, deliveredAt: null },
    { text: 'Stop.', interrupt: true },
  ];
  expect(await mcp.call('task_list', { taskId: 'other' })).toMatchObject({ tasks: [{ files: ['a.ts'], messages }] });

  expect(await mcp.refusal('task_review', { taskId: 'other', action: 'tell' })).toBe('BAD_INPUT');
  expect(await mcp.refusal('task_review', { ...tell, taskId: 'missing' })).toBe('UNKNOWN_TASK');
  expect(await mcp.refusal('task_review', { ...tell, taskId: 'own' })).toBe('OWN_WORK');
  const worker = await connectClient(play, { environment: { RAFT_MANAGER_WORK: 'mark' } });
  await expect(worker.client.callTool({ name: 'task_review', arguments: tell })).rejects.toThrow('not found');
  expect((await client.query({ kind: 'task', id: 'own' }))?.messages).toBeUndefined();
});
