import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode } from '#base/errors/errors.ts';
import type { TaskFence, TaskSpec } from '#domain/commands/command.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { Service } from './soak/service.ts';
import { bullJobs, type JobsPerSecond, startBull } from './tasks/bull.ts';

/**
 * `npm run bench tasks`: tasks per second that external agents claim and complete, with three instances and with one,
 * compared with the jobs of BullMQ on a Redis that syncs each write.
 *
 * Requires `redis-server` on the PATH, and installs BullMQ in a temporary directory.
 */

const AGENTS = [1, 16, 64, 256];
const CLAIM_MS = 2_000;
/** More than are completed in that time. */
const ENOUGH_TASKS = 30_000;
const BATCH_TASKS = 2_000;
/** Not printed: V8 compiles the code of both sides for seconds, and a swarm at work has done that. */
const WARM_UP = [256, 16, 1, 1];
/** For the snapshots that follow the submission of many tasks. */
const SETTLE_MS = 2_000;
const TIMEOUT = { timeoutMs: 60_000 };

const root = mkdtempSync(join(process.cwd(), '.bench-'));
const service = new Service(root);
/** One instance has as many copies of a task as one Redis. */
const single = new Service(join(root, 'single'));

function specs(count: number, work: Pick<TaskSpec, 'prompt'>): readonly TaskSpec[] {
  const name = randomUUID().slice(0, 8);
  return Array.from({ length: count }, (_, at) => {
    const id = `${name}-${at}`;
    return { id, title: id, requires: [], priority: 'medium', dependsOn: [], env: {}, ...work };
  });
}

const ifNothing = ifCode('NOTHING_READY');

/** Agents that complete one task after the other, and get the next with each report, as the workers of BullMQ do. */
async function claimTasks(client: ClusterClient, agents: number): Promise<JobsPerSecond> {
  const begun = performance.now();
  let done = 0;
  const work = async (_: unknown, at: number): Promise<void> => {
    const claimant = { id: `agent-${at}`, capabilities: [] };
    const more = { output: 'done', hooks: [], claimNext: { capabilities: [] } };
    let task: TaskFence | undefined;
    while (performance.now() - begun < CLAIM_MS) {
      task ??= await client.execute({ kind: 'claim', requestId: randomUUID(), claimant }, TIMEOUT).catch(ifNothing);
      if (task === undefined) return;
      const { fence, taskId } = task;
      task = (await client.execute({ kind: 'complete', taskId, fence, ...more }, TIMEOUT)).next;
      done += 1;
    }
  };
  await Promise.all(Array.from({ length: agents }, work));
  return { agents, perSecond: (1_000 * done) / (performance.now() - begun) };
}

/** Tops up the queue, of which a slow machine has more left. */
async function submitPrompts(client: ClusterClient): Promise<void> {
  const { counts } = await client.query({ kind: 'brief', holders: [], capabilities: [], since: null }, TIMEOUT);
  for (let queued = counts.queued; queued < ENOUGH_TASKS; queued += BATCH_TASKS) {
    const tasks = specs(BATCH_TASKS, { prompt: 'Say what this file is for.' });
    await client.execute({ kind: 'submit', key: randomUUID(), tasks }, TIMEOUT);
  }
}

async function compareClaims(): Promise<void> {
  await single.run('up', '--agents', '1');
  const clients = [service.client(), single.client()];
  const bull = await startBull(root);
  const compare = async (agents: number): Promise<readonly (JobsPerSecond | undefined)[]> => {
    const rows: (JobsPerSecond | undefined)[] = [];
    for (const client of clients) {
      await submitPrompts(client);
      await delay(SETTLE_MS);
      rows.push(await claimTasks(client, agents));
    }
    return [...rows, bull && (await bullJobs(bull, { agents, durationMs: CLAIM_MS }))];
  };
  try {
    for (const agents of WARM_UP) await compare(agents);
    console.log(
      'tasks claimed and completed a second   three instances   one instance   BullMQ, one Redis   (all synced)',
    );
    for (const agents of AGENTS) {
      const [three, one, theirs] = (await compare(agents)).map((row) => row?.perSecond.toFixed(0) ?? '-');
      const cells = [three?.padStart(15), one?.padStart(15), theirs?.padStart(20)];
      console.log(`  ${String(agents).padStart(3)} at a time`.padEnd(39) + cells.join(''));
    }
  } finally {
    await bull?.stop();
    for (const client of clients) await client.close();
    await single.down();
  }
}

try {
  await service.run('up', '--agents', '3');
  await compareClaims();
  await service.down();
} finally {
  await service.killAll();
  await single.killAll();
  rmSync(root, { recursive: true, force: true });
}
