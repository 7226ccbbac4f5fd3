import { beforeAll, expect, test } from 'vitest';
import { createRandom, type Random } from '#consensus/raft/random.ts';
import { IS_SAMPLE, SEED } from '../../support/seed.ts';
import { requireStrace } from '../faults/strace.ts';
import { FAULTS, type World } from './faults.ts';
import { Machine, requireFaketime } from './machines.ts';
import { Network } from './network.ts';
import { RecordClients } from './record-clients.ts';

/** Each round has every kind of fault once, and takes most of a minute. A count, so that a seed fixes all faults. */
const ROUNDS = Number(process.env.CHAOS_ROUNDS ?? (IS_SAMPLE ? 1 : 30));

const NAMES = ['a', 'b', 'c', 'd', 'e'];

beforeAll(() => {
  requireStrace();
  requireFaketime();
});

/** All kinds of faults in random order, `ROUNDS` times: one at a time, or two at once. */
function* mixFaults(random: Random): Generator<readonly string[]> {
  for (let round = 0; round < ROUNDS; round++) {
    const left = Object.keys(FAULTS);
    while (left.length > 0) {
      const [one = ''] = left.splice(Math.floor(random() * left.length), 1);
      const isPaired = FAULTS[one]?.isAlone === undefined && random() < 0.5;
      const other = isPaired ? left.findIndex((name) => FAULTS[name]?.isAlone === undefined) : -1;
      yield [one, ...(other < 0 ? [] : left.splice(other, 1))];
    }
  }
}

async function foundSwarm(random: Random): Promise<World> {
  const network = await Network.between(NAMES);
  const [first = '', ...others] = NAMES;
  const founder = new Machine(first, network);
  await founder.start();
  const machines = [founder, ...others.map((name) => new Machine(name, network, founder))];
  for (const machine of machines) {
    await machine.start();
    await machine.isWell();
  }
  return { machines, network, random };
}

/** Each of the faults hits another machine. Resolves when they are over and all machines are well again. */
async function strike(world: World, names: readonly string[]): Promise<void> {
  const { machines, random } = world;
  const free = [...machines];
  const struck = names.map((name) => {
    const fault = FAULTS[name];
    const fit = free.filter(({ hasSupervisor }) => fault?.byHand === undefined || !hasSupervisor);
    const machine = fit[Math.floor(random() * fit.length)] as Machine;
    free.splice(free.indexOf(machine), 1);
    // A separate stream, because the order in which concurrent faults draw depends on timing.
    return { name, machine, random: createRandom(random() * 2 ** 32) };
  });
  const began = performance.now();
  console.log(struck.map(({ name, machine }) => `${machine.name}: ${name}`).join(' and '));
  await Promise.all(struck.map((one) => FAULTS[one.name]?.run(one.machine, { ...world, random: one.random })));
  for (const machine of machines) await machine.isWell();
  console.log(`all are well after ${((performance.now() - began) / 1000).toFixed(1)} s`);
}

const quantile = (sorted: readonly number[], share: number): string =>
  `${Math.round(sorted[Math.ceil(share * sorted.length) - 1] ?? 0)} ms`;

test(
  `${Object.keys(FAULTS).length} kinds of faults in ${ROUNDS} round(s), seed ${SEED}: all clients see one order of writes`,
  async () => {
    const random = createRandom(SEED);
    const world = await foundSwarm(random);
    const clients = new RecordClients(
      world.machines.map((machine) => machine.connect()),
      createRandom(SEED + 1),
    );
    const counts = new Map<string, number>();
    const recoveries: number[] = [];
    for (const names of mixFaults(random)) {
      const began = performance.now();
      await strike(world, names);
      for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
      recoveries.push(clients.recoveryMs(began) ?? Number.POSITIVE_INFINITY);
    }
    await clients.stop();
    recoveries.sort((a, b) => a - b);
    const total = [...counts.values()].reduce((sum, count) => sum + count, 0);
    console.log(
      `seed ${SEED}: ${total} faults of ${counts.size} kinds, ${clients.calls} calls; writes go on after ` +
        `${quantile(recoveries, 0.5)} (median), ${quantile(recoveries, 0.99)} (p99), ${quantile(recoveries, 1)} (longest)`,
    );
    expect(clients.explain()).toBeUndefined();
    const { exitCode, stdout } = await (world.machines[0] as Machine).run('verify', '--full', '--timeout', '60s');
    expect({ exitCode, stdout }).toMatchObject({ exitCode: 0 });
  },
  (2 * ROUNDS + 5) * 60_000,
);
