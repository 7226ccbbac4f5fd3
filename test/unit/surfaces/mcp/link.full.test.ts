import { rmSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { startInstance } from '#compose/instance.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { eventually, openPlayground, type Playground, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient, type Taken } from '../../../support/mcp/client.ts';

/** Restarts the swarm in its folder, as `raft-manager up` does. */
async function comeBack({ project }: Playground) {
  const folder = swarmFolder(project.standing);
  const [{ id } = { id: '' }] = loadRoster(folder).nodes;
  return startInstance({
    folder,
    id: id as NodeId,
    version: 'test',
    capacity: 0,
    onTrouble: () => undefined,
    onRoleChanged: () => undefined,
    onStopped: () => undefined,
  });
}

describe('a session', () => {
  test('starts the swarm once if none runs, and the first call waits for it', async () => {
    const play = openPlayground();
    let starts = 0;
    const mcp = await connectClient(play, {
      async start() {
        starts += 1;
        await startSwarm(play);
      },
    });
    const calls = [mcp.call('swarm_status'), mcp.call('task_list')];
    expect(await Promise.all(calls)).toMatchObject([{ quorum: true }, { total: 0 }]);
    expect(starts).toBe(1);
  });

  test('answers every call with the reason if the swarm cannot be started', async () => {
    const mcp = await connectClient(openPlayground(), {
      start: () => Promise.reject(new SwarmError('BAD_INPUT', 'the agent file is wrong')),
    });
    expect(await mcp.refusal('swarm_status')).toBe('BAD_INPUT');
    const { content } = await mcp.ask('task_submit', { tasks: [{ prompt: 'p' }] });
    expect(content).toMatchObject([{ text: expect.stringContaining('the agent file is wrong') }]);
    expect(await mcp.client.listResources()).toMatchObject({ resources: [{}, {}] });
    await expect(mcp.client.readResource({ uri: 'swarm://status' })).rejects.toThrow('BAD_INPUT');
  });

  test('reports that the swarm is down, does not restart it, and finds it when it is back', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    let starts = 0;
    const start = async (): Promise<void> => {
      starts += 1;
    };
    const mcp = await connectClient(play, { start });
    const me = await mcp.session.holder();
    await mcp.call('task_submit', { tasks: [{ id: 'one', prompt: 'p' }] });
    await swarm.instance.stop('at-once');
    const { content, isError } = await mcp.ask('swarm_status');
    expect({ content, isError }).toMatchObject({
      isError: true,
      content: [{ text: expect.stringMatching(/^NOT_RUNNING: .*\nNext: Run "raft-manager up"/) }],
    });
    expect(await mcp.refusal('task_next')).toBe('NOT_RUNNING');
    const back = await comeBack(play);
    try {
      const { task } = await eventually('the swarm to be found', async () => {
        const { isError: isMissing, structuredContent } = await mcp.ask('task_next');
        return isMissing === true ? undefined : (structuredContent as unknown as Taken);
      });
      expect(task).toMatchObject({ taskId: 'one' });
      expect(await mcp.session.holder()).toBe(me);
      expect(starts).toBe(0);
      await mcp.leave();
    } finally {
      await back.stop('at-once');
    }
  });

  test('starts a swarm again that has ended because nothing needed it', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    const start = async (): Promise<void> => {
      const back = await comeBack(play);
      onTestFinished(() => back.stop('at-once'));
    };
    const mcp = await connectClient(play, { start });
    await mcp.session.holder();
    writeFileSync(swarmFolder(play.project.standing).temporary, '');
    await swarm.instance.stop('at-once');
    expect(await mcp.call('swarm_status')).toMatchObject({ quorum: true });
  });

  test('joins another swarm that takes the place of the first', async () => {
    const play = openPlayground();
    const first = await startSwarm(play);
    const mcp = await connectClient(play, { sessionId: 'same' });
    const before = await mcp.session.holder();
    await mcp.call('task_submit', { tasks: [{ id: 'old', prompt: 'p' }] });
    await first.instance.stop('at-once');
    rmSync(play.project.standing, { recursive: true });
    const second = await startSwarm(play);
    await mcp.call('task_submit', { tasks: [{ id: 'new', prompt: 'p' }] });
    expect(await mcp.call('task_next')).toMatchObject({ task: { taskId: 'new' } });
    expect(await mcp.call('task_list')).toMatchObject({ total: 1 });
    expect(before).toMatch(/^mcp-same\.\d+$/);
    const me = await mcp.session.holder();
    await eventually('its node to join', async () => {
      const { instances } = await second.client.query({ kind: 'overview' });
      return instances.some(({ id }) => id === me);
    });
  });

  test('releases what it holds when it ends, and leaves the swarm', async () => {
    const play = openPlayground();
    const { client } = await startSwarm(play);
    const mcp = await connectClient(play, { sessionId: 'short' });
    await mcp.call('task_submit', { tasks: [{ id: 'one', prompt: 'p' }] });
    await mcp.call('task_next');
    await mcp.call('files_reserve', { paths: ['src/**'] });
    const me = await mcp.session.holder();
    await eventually('its node to join', async () => {
      const { instances } = await client.query({ kind: 'overview' });
      return instances.some(({ id, agent }) => id === me && agent === 'mcp-session');
    });
    await mcp.leave();
    // A clean end counts no loss.
    expect(await client.query({ kind: 'task', id: 'one' })).toMatchObject({ state: 'queued', losses: 0 });
    expect(await client.query({ kind: 'reservations' })).toEqual([]);
    expect((await client.query({ kind: 'members' })).map(({ id }) => id)).toEqual(['raft-manager-1']);
    expect((await client.query({ kind: 'overview' })).instances.map(({ id }) => id)).not.toContain(me);
  });

  test('reports no error when it ends before its node has registered', async () => {
    const play = openPlayground();
    const { client } = await startSwarm(play);
    const mcp = await connectClient(play);
    await mcp.session.holder();
    await mcp.leave();
    expect(mcp.troubles).toEqual([]);
    expect((await client.query({ kind: 'members' })).map(({ id }) => id)).toEqual(['raft-manager-1']);
  });

  test('renews its leases as long as it lives', async () => {
    const play = openPlayground();
    const { client } = await startSwarm(play);
    const mcp = await connectClient(play);
    await mcp.call('task_submit', { tasks: [{ id: 'one', prompt: 'p' }] });
    const { task } = await mcp.call<Taken>('task_next');
    const renewed = async (): Promise<boolean> => {
      const { lines } = await client.query({ kind: 'log', from: 1, limit: 1_000 });
      return JSON.stringify(lines).includes(`"renew","tasks":[{"taskId":"one","fence":${task?.fence}}]`);
    };
    await eventually('its node to renew the lease', renewed);
  });

  test('has two names if one client starts two servers', async () => {
    const play = openPlayground();
    await startSwarm(play);
    const clients = [await connectClient(play, { sessionId: 'one' }), await connectClient(play, { sessionId: 'one' })];
    const [first, second] = await Promise.all(clients.map(({ session }) => session.holder()));
    expect(first).toMatch(/^mcp-one\.\d+$/);
    expect(second).toMatch(/^mcp-[0-9a-f]{8}\.\d+$/);
  });
});
