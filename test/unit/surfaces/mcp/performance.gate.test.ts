import { expect, test } from 'vitest';
import { openPlayground, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient } from '../../../support/mcp/client.ts';

test('a model learns what a task waits for', async () => {
  const play = openPlayground();
  await startSwarm(play);
  const mcp = await connectClient(play);
  await mcp.call('task_submit', { tasks: [{ id: 'one', run: 'true', requires: ['gpu'] }] });
  const { content, structuredContent } = await mcp.ask('performance', { action: 'why-slow' });
  expect(structuredContent).toMatchObject({ waiting: [{ cause: 'capability', examples: ['one'] }] });
  expect(JSON.stringify(content)).toMatch(/1 waiting for .*gpu/);
  expect(mcp.troubles).toEqual([]);
});
