import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { type NodeId, nodeId } from '#base/values/ids.ts';
import type { Instance } from '#domain/machine/state.ts';
import { Auditor, type HashReport } from '#swarm/server/auditor.ts';
import { ManualClock } from '../../../support/swarm/manual-clock.ts';

const EVERY_MS = 1_000;
const A = nodeId('a');
const C = nodeId('c');
const VOTERS = [A, nodeId('b'), C];
const WELL = { beforeCheckpoint: (): void => undefined, isSilent: false, refusesOrders: false };

/** Three voters of which `c` can be started again with another state under the same running hash. */
function swarm() {
  const clock = new ManualClock();
  const instances = new Map<string, Instance>();
  const machine = { appliedIndex: 10, instances };
  const seen = { comparisons: [] as ('full' | 'quick')[], quarantined: [] as NodeId[] };
  const faults = { ...WELL };
  let digestOfC = 'right';
  const register = (id: string, life: string): void => {
    const instance = { id, agent: id, capabilities: [], capacity: 1, life, registeredIndex: machine.appliedIndex };
    instances.set(id, instance);
    machine.appliedIndex += 1;
  };
  for (const id of VOTERS) register(id, `${id}1`);
  const auditor = new Auditor({
    self: A,
    machine,
    everyMs: EVERY_MS,
    clock,
    configuration: () => ({ voters: VOTERS, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false }),
    checkpoint: async (full) => {
      faults.beforeCheckpoint();
      seen.comparisons.push(full ? 'full' : 'quick');
      machine.appliedIndex += 1;
      return machine.appliedIndex;
    },
    collect: async (ids, { full }) =>
      ids.map((id): HashReport => {
        if (id === C && faults.isSilent) return { id, unreachable: 'it is too slow' };
        const digest = id === C ? digestOfC : 'right';
        return { id, stateHash: 'same', logHash: 'same', ...(full ? { digest } : {}) };
      }),
    quarantine: async (id) => {
      if (faults.refusesOrders) throw new SwarmError('NOT_RUNNING', 'it cannot be reached');
      seen.quarantined.push(id);
    },
    onAlarm: () => undefined,
  });
  auditor.begin();
  const returnsDamaged = (): void => {
    digestOfC = 'wrong';
    register(C, 'c2');
  };
  return { clock, faults, machine, returnsDamaged, seen };
}

test('a swarm that applies nothing new is compared once', async () => {
  const { clock, seen } = swarm();
  await clock.pass(20 * EVERY_MS);
  expect(seen.comparisons).toEqual(['full']);
});

test('a swarm that goes on is compared in whole every tenth time', async () => {
  const { clock, machine, seen } = swarm();
  for (let round = 0; round < 11; round += 1) {
    machine.appliedIndex += 1;
    await clock.pass(EVERY_MS);
  }
  expect(seen.comparisons).toEqual(['full', ...Array(9).fill('quick'), 'full']);
});

test.each<{ readonly why: string; readonly during: (all: ReturnType<typeof swarm>) => void }>([
  { why: 'registers between two comparisons', during: ({ returnsDamaged }) => returnsDamaged() },
  {
    why: 'registers while a comparison begins',
    during: ({ faults, machine, returnsDamaged }) => {
      machine.appliedIndex += 1;
      faults.beforeCheckpoint = returnsDamaged;
    },
  },
  {
    why: 'does not answer the first time',
    during: ({ faults, returnsDamaged }) => {
      returnsDamaged();
      faults.isSilent = true;
    },
  },
  {
    why: 'cannot be told to stop the first time',
    during: ({ faults, returnsDamaged }) => {
      returnsDamaged();
      faults.refusesOrders = true;
    },
  },
])('a voter that comes back with another state is stopped though nothing else happens: it $why', async ({ during }) => {
  const all = swarm();
  await all.clock.pass(EVERY_MS);
  during(all);
  await all.clock.pass(EVERY_MS);
  Object.assign(all.faults, WELL);
  await all.clock.pass(EVERY_MS);
  expect(new Set(all.seen.quarantined)).toEqual(new Set([C]));
});
