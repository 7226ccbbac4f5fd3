import { expect, onTestFinished, test } from 'vitest';
import { MAX_APPLIED_AT_ONCE } from '#base/limits/log.ts';
import { configuration, type SnapshotMeta } from '#base/protocol/state.ts';
import { type ClusterId, logIndex, type NodeId, term } from '#base/values/ids.ts';
import { startInstance } from '#compose/instance.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { weightWrite } from '#siblings/quorum-manager/policy.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { completeState } from '#swarm/data-dir/stored-state.ts';
import { Log } from '../../../support/domain/log.ts';
import { found, idle } from '../../../support/swarm/instances.ts';

/** A log of tasks, and a machine that has come only to `held` of its entries. */
function halfApplied({ entries: count, held }: { readonly entries: number; readonly held: number }) {
  const log = new Log();
  for (let at = 0; at < count; at++) log.submit(`task-${at}`);
  const machine = new TaskMachine();
  for (const entry of log.entries.slice(0, held)) machine.apply(entry);
  return { log, machine };
}

const at = (index: number) => ({ index: logIndex(index), term: term(1) });

test.each([
  { why: 'all of it is in the log', base: 0, missing: undefined },
  { why: 'the log begins right behind the state', base: 40, missing: undefined },
  { why: 'a few entries are gone, as many as elections may leave', base: 60, missing: undefined },
  { why: 'commands are gone', base: 190, missing: { from: 41, to: 190 } },
])('a state that ends before its snapshot is completed from the log: $why', ({ base, missing }) => {
  const { log, machine } = halfApplied({ entries: 250, held: 40 });
  const snapshot: SnapshotMeta = { ...at(200), configuration: configuration(['a' as NodeId]) };
  const entries = log.entries.slice(base);
  const error = completeState(machine, { snapshot, base: at(base), entries });
  expect(error?.details).toEqual(missing);
  expect(machine.appliedIndex).toBe(200);
  expect(machine.tasks.size).toBe(200 - Math.max(0, base - 40));
});

/** The only node of a swarm, its data as an earlier life may have left them. Returns how many tasks it knows. */
async function tasksAfterStart(
  log: Log,
  snapshot?: { readonly index: number; readonly machine: TaskMachine },
): Promise<number> {
  const { folder, roster } = await found({ instances: 1 });
  const id = roster.nodes[0]?.id as NodeId;
  const clusterId = roster.clusterId as ClusterId;
  const storage = await openWal({ folder: folder.wal(id), clusterId, nodeId: id });
  await new Promise<void>((resolve, reject) => {
    storage.start({ onDurable: () => resolve(), onFailed: reject });
    const hardState = { term: term(1), votedFor: id };
    const cuts = { restartAt: undefined, truncateFrom: undefined };
    storage.write({ sequence: 1, hardState, ...cuts, entries: log.entries });
  });
  if (snapshot !== undefined) {
    const meta: SnapshotMeta = { ...at(snapshot.index), configuration: configuration([id]) };
    await new Promise<void>((resolve, reject) => {
      storage.snapshots.save(meta, snapshot.machine.capture(), (outcome) => {
        if (outcome.ok) resolve();
        else reject(outcome.error);
      });
    });
  }
  await storage.close();
  const failures: unknown[] = [];
  const instance = await startInstance({
    folder,
    id,
    version: 'test',
    executor: idle,
    onTrouble: (error) => failures.push(error),
    onRoleChanged: () => undefined,
    onStopped: (error) => failures.push(error),
  });
  onTestFinished(() => instance.stop('at-once'));
  const client = new ClusterClient({ folder, name: 'test', version: 'test' });
  onTestFinished(() => client.close());
  const { counts } = await client.query({ kind: 'overview' });
  expect(failures).toEqual([]);
  return Object.values(counts).reduce((sum, count) => sum + count);
}

test('a node that stored a snapshot with half of its state has all tasks again after a start', async () => {
  const { log, machine } = halfApplied({ entries: 500, held: 200 });
  expect(await tasksAfterStart(log, { index: 450, machine })).toBe(500);
});

test('a log in which the weight of its node changes before a long backlog starts again', async () => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 4 });
  log.ok({ kind: 'record', writes: [weightWrite('raft-manager-1' as NodeId, 1.5)] });
  for (let count = 0; count < 2 * MAX_APPLIED_AT_ONCE + 500; count++) log.submit(`task-${count}`);
  expect(await tasksAfterStart(log)).toBe(2 * MAX_APPLIED_AT_ONCE + 500);
});
