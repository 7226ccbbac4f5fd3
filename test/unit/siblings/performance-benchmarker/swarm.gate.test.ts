import { expect, test } from 'vitest';
import { performanceBenchmarker } from '#siblings/performance-benchmarker/client.ts';
import { WORKLOADS } from '#siblings/performance-benchmarker/workloads.ts';
import { idle, stand, until } from '../../../support/swarm/instances.ts';

test('all instances measure themselves, and the coordinator the phases of commands', async () => {
  const { client, instances } = await stand({ instances: 3, executor: idle });
  // On a busy machine nothing may be committed during a short measurement.
  await until(async () => {
    const measuring = performanceBenchmarker(client).measure(100);
    let isOver = false;
    const measured = measuring.finally(() => {
      isOver = true;
    });
    while (!isOver) await client.execute({ kind: 'configure' });
    const { nodes, silent } = await measured;
    expect([...nodes.map(({ id }) => id), ...silent].sort()).toEqual([...instances.keys()].sort());
    return silent.length === 0 && nodes.some(({ phases }) => phases.commit !== undefined);
  });
});

test('an instance that is down is named, and the rest is told', async () => {
  const { client, instances } = await stand({ instances: 3, executor: idle });
  const { leaderId } = await client.query({ kind: 'status' });
  const [lost = ''] = [...instances.keys()].filter((id) => id !== leaderId);
  await instances.get(lost)?.stop('at-once');
  instances.delete(lost);
  const { slow } = await performanceBenchmarker(client).whySlow(50);
  expect(slow).toContainEqual(expect.objectContaining({ kind: 'silent', name: lost }));
});

test('every workload is measured, and leaves no open task, reservation or text behind', async () => {
  const { client } = await stand({ instances: 3, executor: idle });
  const { rows, traces } = await performanceBenchmarker(client).bench({
    workloads: WORKLOADS,
    inFlight: [4],
    bytes: [64],
    durationMs: 50,
    rounds: 1,
  });
  const answered = rows.filter(({ errors, latencyMs }) => latencyMs !== null && Object.keys(errors).length === 0);
  expect(answered.map(({ workload }) => workload)).toEqual(WORKLOADS);
  expect(rows.every(({ nodes, voters }) => nodes.length === 3 && voters === 3)).toBe(true);
  const { counts } = await client.query({ kind: 'overview' });
  expect(counts.cancelled + counts.completed).toBe(traces.tasks);
  expect(await client.query({ kind: 'reservations' })).toEqual([]);
});
