import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Answers, Swarm, TaskCommand } from '#index.ts';
import type { Place, Release } from './release.ts';

// Drives the swarm of a release while it is recorded.

/** State hash of the recorded release at one index of its log. */
export interface HashFact {
  readonly index: number;
  readonly stateHash: string;
}

interface Lease {
  readonly taskId: string;
  readonly fence: number;
}

/** A port that cannot be listened on: tests that open the log dial the addresses in it, on any machine. */
export const UNREACHABLE = 'wss://127.0.0.1:0';
export const WEEK_MS = 7 * 24 * 60 * 60 * 1000;
export const USAGE = {
  turns: 1,
  inputTokens: 900,
  outputTokens: 80,
  cacheReadTokens: 7,
  cacheWriteTokens: 5,
  costMicros: 1_234,
};

/** For commands that read and write nothing outside of `folder`. Their state folder is `state` in it. */
export function placeIn(folder: string, more: NodeJS.ProcessEnv = {}): Required<Place> {
  const folders = { RAFT_MANAGER_DIR: join(folder, 'state'), RAFT_MANAGER_TRUST_DIR: join(folder, 'trust') };
  return { cwd: folder, environment: { HOME: folder, ...folders, ...more } };
}

export function taskOf(id: string, more: object): Extract<TaskCommand, { kind: 'submit' }> {
  const spec = { id, title: `Task ${id}`, requires: [], priority: 'normal', dependsOn: [], env: {} } as const;
  return { kind: 'submit', key: `key of ${id}`, tasks: [{ ...spec, ...more }] };
}

/** Claims a task as an outside agent that has whatever the task requires. */
export async function claimTask(
  swarm: Swarm,
  taskId: string,
  { as: id = 'writer', leaseMs = WEEK_MS } = {},
): Promise<Lease> {
  const claimant = { id, capabilities: (await swarm.query({ kind: 'task', id: taskId }))?.requires ?? [] };
  const { fence } = await swarm.execute({ kind: 'claim', requestId: randomUUID(), claimant, taskId, leaseMs });
  return { taskId, fence };
}

export async function stateOf(swarm: Swarm, id: string): Promise<string | undefined> {
  return (await swarm.query({ kind: 'task', id }))?.state;
}

export async function leaseOn(swarm: Swarm, taskId: string): Promise<Lease> {
  const task = await swarm.query({ kind: 'task', id: taskId });
  return { taskId, fence: task?.fence ?? 0 };
}

export async function settled(swarm: Swarm, ids: readonly string[]): Promise<void> {
  await eventually(`the ends of ${ids.join(', ')}`, async () => {
    const states = await Promise.all(ids.map((id) => stateOf(swarm, id)));
    return states.every((state) => ['completed', 'failed', 'blocked'].includes(String(state)));
  });
}

export async function hashOf(swarm: Swarm): Promise<HashFact> {
  const { appliedIndex, stateHash } = await swarm.query({ kind: 'overview' });
  return { index: appliedIndex, stateHash };
}

/** All tasks with their details. */
export async function tasksOf(swarm: Swarm): Promise<readonly Answers['task'][]> {
  const tasks = await swarm.query({ kind: 'tasks' });
  return Promise.all(tasks.map(({ id }) => swarm.query({ kind: 'task', id })));
}

/** Replaces the addresses of all members in the log by `UNREACHABLE`. */
export async function hideAddresses(swarm: Swarm): Promise<void> {
  for (const { id } of await swarm.query({ kind: 'members' }))
    await swarm.execute({ kind: 'announce', memberId: id, url: UNREACHABLE });
}

export async function withSwarm<T>({ api }: Release, dir: string, use: (swarm: Swarm) => Promise<T>): Promise<T> {
  const swarm = await api.connectSwarm({ dir, name: 'recorder' });
  try {
    return await use(swarm);
  } finally {
    await swarm.close();
  }
}

export async function eventually<T>(what: string, look: () => Promise<T | undefined | false>): Promise<T> {
  for (const deadline = performance.now() + 60_000; performance.now() < deadline; await delay(50)) {
    const found = await look();
    if (found !== undefined && found !== false) return found;
  }
  throw new Error(`timed out waiting for ${what}`);
}
