import { describe, expect, test } from 'vitest';
import { eventually, openPlayground, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient, type TestClient } from '../../../support/mcp/client.ts';

async function openSwarm(): Promise<TestClient> {
  const play = openPlayground();
  await startSwarm(play);
  const mcp = await connectClient(play);
  await mcp.call('task_submit', { tasks: [{ id: 'one', title: 'The first', prompt: 'p' }] });
  return mcp;
}

async function read({ client }: TestClient, uri: string): Promise<string> {
  const { contents } = await client.readResource({ uri });
  const [content] = contents;
  if (content === undefined || !('text' in content)) throw new Error(`${uri} is no text`);
  return content.text;
}

/** Collects the notifications that a client receives. */
function follow({ client }: TestClient): { readonly uris: readonly string[]; lists(): number } {
  const uris: string[] = [];
  let lists = 0;
  client.setNotificationHandler('notifications/resources/updated', ({ params }) => {
    uris.push(params.uri);
  });
  client.setNotificationHandler('notifications/resources/list_changed', () => {
    lists += 1;
  });
  return { uris, lists: () => lists };
}

describe('resources', () => {
  test('are the status, the log and every task', async () => {
    const mcp = await openSwarm();
    const { resources } = await mcp.client.listResources();
    expect(resources.map(({ uri }) => uri)).toEqual(['swarm://status', 'swarm://log', 'swarm://tasks/one']);
    expect(resources[2]).toMatchObject({ title: '"The first" (queued)', mimeType: 'application/json' });
    const { resourceTemplates } = await mcp.client.listResourceTemplates();
    expect(resourceTemplates).toMatchObject([
      { uriTemplate: 'swarm://tasks/{id}' },
      { uriTemplate: 'swarm://tasks/{run}/{id}' },
    ]);
    expect(JSON.parse(await read(mcp, 'swarm://status'))).toMatchObject({
      quorum: true,
      tasks: { queued: 1 },
    });
    expect(JSON.parse(await read(mcp, 'swarm://tasks/one'))).toMatchObject({ id: 'one', prompt: 'p' });
    expect(await read(mcp, 'swarm://log')).toContain('submit {"key"');
  });

  test('that do not exist cannot be read', async () => {
    const mcp = await openSwarm();
    for (const uri of ['swarm://tasks/two', 'swarm://nothing', 'no uri']) {
      await expect(read(mcp, uri)).rejects.toMatchObject({ code: -32_602 });
    }
  });

  test('complete the beginning of a task id', async () => {
    const { client } = await openSwarm();
    const ref = { type: 'ref/resource', uri: 'swarm://tasks/{id}' } as const;
    const complete = async (value: string) =>
      (await client.complete({ ref, argument: { name: 'id', value } })).completion.values;
    expect(await complete('o')).toEqual(['one']);
    expect(await complete('x')).toEqual([]);
  });

  test('send notifications to subscribers only', async () => {
    const mcp = await openSwarm();
    const heard = follow(mcp);
    await mcp.client.subscribeResource({ uri: 'swarm://tasks/one' });
    await mcp.call('task_update', { taskId: 'one', action: 'cancel' });
    await eventually('a notification', () => heard.uris.length > 0);
    expect(new Set(heard.uris)).toEqual(new Set(['swarm://tasks/one']));
    await mcp.client.unsubscribeResource({ uri: 'swarm://tasks/one' });
    await mcp.client.subscribeResource({ uri: 'swarm://status' });
    const before = heard.uris.length;
    await mcp.call('task_submit', { tasks: [{ id: 'two', prompt: 'p' }] });
    await eventually('a notification of the status', () => heard.uris.includes('swarm://status'));
    expect(new Set(heard.uris.slice(before))).toEqual(new Set(['swarm://status']));
  });

  test('that are added are announced to every client, many in one notification', async () => {
    const mcp = await openSwarm();
    const heard = follow(mcp);
    const many = Array.from({ length: 50 }, (_, at) => ({ id: `t${at}`, prompt: 'p' }));
    await mcp.call('task_submit', { tasks: many });
    await eventually('a notification', () => heard.lists() > 0);
    expect(heard.lists()).toBeLessThan(5);
    expect((await mcp.client.listResources()).resources).toHaveLength(53);
  });

  test('are not listed above a limit, but can be read', async () => {
    const mcp = await openSwarm();
    const many = (at: number) => Array.from({ length: 500 }, (_, n) => ({ id: `t${at}-${n}`, prompt: 'p' }));
    await mcp.call('task_submit', { tasks: many(1) });
    expect((await mcp.client.listResources()).resources).toHaveLength(102);
    await mcp.call('task_submit', { tasks: many(2) });
    expect((await mcp.client.listResources()).resources).toHaveLength(2);
    expect(JSON.parse(await read(mcp, 'swarm://tasks/t2-499'))).toMatchObject({ state: 'queued' });
  });
});

describe('prompts', () => {
  test('explain how to coordinate and how to recover', async () => {
    const { client } = await connectClient(openPlayground());
    const { prompts } = await client.listPrompts();
    expect(prompts.map(({ name }) => name)).toEqual(['coordinate', 'recover']);
    const goal = 'translate the manual';
    const coordinate = await client.getPrompt({ name: 'coordinate', arguments: { goal } });
    expect(coordinate.messages).toMatchObject([{ role: 'user', content: { text: expect.stringContaining(goal) } }]);
    await expect(client.getPrompt({ name: 'coordinate' })).rejects.toThrow('goal');
    const recover = await client.getPrompt({ name: 'recover' });
    expect(JSON.stringify(recover.messages)).toContain('swarm_status');
  });

  test('mention existing tools only', async () => {
    const { client } = await connectClient(openPlayground());
    const { tools } = await client.listTools();
    const known = new Set(tools.map(({ name }) => name));
    const texts = await Promise.all([
      client.getPrompt({ name: 'coordinate', arguments: { goal: 'g' } }),
      client.getPrompt({ name: 'recover' }),
    ]);
    const named = JSON.stringify(texts).match(/\b[a-z]+_[a-z]+\b/g) ?? [];
    expect(named.length).toBeGreaterThan(5);
    expect(named.filter((name) => !known.has(name))).toEqual([]);
  });
});
