import { describe, expect, test } from 'vitest';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { Session } from '#surfaces/mcp/session.ts';
import { eventually, openPlayground, type SmallSwarm, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient, type Taken, type TestClient } from '../../../support/mcp/client.ts';

interface Waiting {
  readonly swarm: SmallSwarm;
  readonly mcp: TestClient;
  readonly told: readonly string[];
  /** Resolves with a task, or null after the wait. */
  readonly taken: Promise<Taken['task']>;
  cancel(): void;
}

/** A client that waits for a task in a swarm without any, and has received a progress notification. */
async function wait(): Promise<Waiting> {
  const play = openPlayground();
  const swarm = await startSwarm(play);
  const mcp = await connectClient(play);
  const told: string[] = [];
  const cancelling = new AbortController();
  const call = mcp.client.callTool(
    { name: 'task_next', arguments: { waitSeconds: 60 } },
    {
      signal: cancelling.signal,
      onprogress: ({ message, progress, total }) => told.push(`${Math.ceil(progress)}/${total} ${message}`),
    },
  );
  const taken = call.then(({ structuredContent }) => (structuredContent as unknown as Taken).task);
  taken.catch(() => undefined);
  await eventually('a progress notification', () => told.length > 0);
  return { swarm, mcp, told, taken, cancel: () => cancelling.abort() };
}

async function submit({ client }: SmallSwarm, id: string): Promise<void> {
  const task = {
    id,
    title: id,
    prompt: id,
    requires: [],
    priority: 'normal',
    dependsOn: [],
    env: {},
  } as const;
  await client.execute({ kind: 'submit', key: id, tasks: [task] });
}

async function leases({ client }: SmallSwarm): Promise<number> {
  const { running } = (await client.query({ kind: 'overview' })).counts;
  return running;
}

/** Number of commands of this kind in the log. */
async function logged({ client }: SmallSwarm, kind: TaskCommand['kind']): Promise<number> {
  const { lines } = await client.query({ kind: 'log', from: 1, limit: 1_000 });
  return lines.filter(({ command }) => (command as { readonly kind?: string } | null)?.kind === kind).length;
}

describe('a client that waits for a task', () => {
  test('receives progress, then the first task that is submitted', async () => {
    const { swarm, taken, told } = await wait();
    expect(told[0]).toMatch(/^\d+\/60 no task is ready; 0 running, 0 queued$/);
    await submit(swarm, 'one');
    expect(await taken).toMatchObject({ taskId: 'one' });
  });

  test('receives null after the wait, without an entry in the log', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    const mcp = await connectClient(play);
    expect(await mcp.call('task_next', { waitSeconds: 1 })).toEqual({
      task: null,
      next: expect.stringContaining('no task became ready'),
    });
    expect(await logged(swarm, 'claim')).toBe(0);
  });

  test('receives nothing while the swarm is paused, and a task after it is resumed', async () => {
    const { swarm, taken, told } = await wait();
    await swarm.client.execute({ kind: 'pause', reason: 'for lunch' });
    await submit(swarm, 'one');
    await eventually('the reason', () => told.some((line) => line.includes('paused "for lunch"')));
    expect(await leases(swarm)).toBe(0);
    await swarm.client.execute({ kind: 'resume' });
    expect(await taken).toMatchObject({ taskId: 'one' });
  });

  test('claims nothing after it cancelled the call', async () => {
    const { cancel, mcp, swarm, taken } = await wait();
    cancel();
    await expect(taken).rejects.toThrow();
    await submit(swarm, 'one');
    // The cancelled request does not block the next one.
    expect(await mcp.call('task_next', { waitSeconds: 0 })).toMatchObject({ task: { taskId: 'one' } });
    expect(await logged(swarm, 'claim')).toBe(1);
  });

  test('releases a task that was claimed while it cancelled the call', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    const cancelling = new AbortController();
    const hurried = (own: Session): Session => {
      const execute = own.execute.bind(own);
      own.execute = async (command, options) => {
        const done = await execute(command, options);
        if (command.kind === 'claim') await cancelAndBeHeard();
        return done;
      };
      return own;
    };
    const mcp = await connectClient(play, { wrap: hurried });
    const cancelAndBeHeard = async (): Promise<void> => {
      cancelling.abort();
      // Messages of one client arrive in order: this answer means that the cancellation arrived.
      await mcp.client.listTools();
    };
    await submit(swarm, 'one');
    const call = { name: 'task_next', arguments: {} };
    await expect(mcp.client.callTool(call, { signal: cancelling.signal })).rejects.toThrow();
    await eventually('the release of the task', async () => (await logged(swarm, 'release')) === 1);
    expect(await leases(swarm)).toBe(0);
  });
});
