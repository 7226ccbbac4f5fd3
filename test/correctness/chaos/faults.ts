import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '#consensus/raft/random.ts';
import { crdt } from '#siblings/crdt-synchronizer/client.ts';
import { injectInto } from '../faults/strace.ts';
import type { Machine } from './machines.ts';
import type { Condition, Network } from './network.ts';

export interface World {
  readonly machines: readonly Machine[];
  readonly network: Network;
  readonly random: Random;
}

interface Fault {
  /** Does it to `machine`, and ends it. */
  readonly run: (machine: Machine, world: World) => Promise<void>;
  /** Needs every other machine to be well. */
  readonly isAlone?: true;
  /** Only for machines whose instance has no supervisor: the test does by hand what operators do. */
  readonly byHand?: true;
}

/** How long a fault lasts. */
const lasting = ({ random }: World): Promise<void> => delay(1_000 + 3_000 * random());

/** Sets the condition of the links between `machine` and all others, and opens them later. */
async function impair(machine: Machine, world: World, how: { readonly from?: Condition; readonly to?: Condition }) {
  const others = world.machines.filter((other) => other !== machine);
  const set = (from: Condition, to: Condition): void => {
    for (const { name } of others) {
      world.network.set(machine.name, name, from);
      world.network.set(name, machine.name, to);
    }
  };
  set(how.from ?? 'open', how.to ?? 'open');
  await lasting(world);
  set('open', 'open');
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  kill: { run: (machine) => machine.restart('SIGKILL') },
  pause: {
    async run(machine, world) {
      machine.signal('SIGSTOP');
      await lasting(world);
      machine.signal('SIGCONT');
    },
  },
  'one-way cut, nothing leaves': { run: (machine, world) => impair(machine, world, { from: 'silent' }) },
  'one-way cut, nothing arrives': { run: (machine, world) => impair(machine, world, { to: 'silent' }) },
  'two-way cut': { run: (machine, world) => impair(machine, world, { from: 'silent', to: 'silent' }) },
  'closed connections': { run: (machine, world) => impair(machine, world, { from: 'closed', to: 'closed' }) },
  'slow link': {
    run(machine, world) {
      const slow = { delayMs: 20 + 200 * world.random() };
      return impair(machine, world, { from: slow, to: slow });
    },
  },
  'full disk': {
    async run(machine, world) {
      const { lift } = await injectInto(machine.pid, 'pwrite64:error=ENOSPC');
      await lasting(world);
      await lift();
    },
  },
  'failing disk': {
    byHand: true,
    async run(machine) {
      const { lift } = await injectInto(machine.pid, 'fdatasync:error=EIO');
      await machine.startAfterEnd();
      await lift();
    },
  },
  'flipped bit': {
    byHand: true,
    run: (machine, { random }) => machine.restart('SIGKILL', () => machine.flipBit(random())),
  },
  'lost data': { byHand: true, run: (machine) => machine.restart('SIGKILL', () => machine.loseData()) },
  'clock jump': {
    byHand: true,
    async run(machine, world) {
      machine.setClock(Math.round(7_200 * (world.random() - 0.5)));
      await lasting(world);
      machine.setClock(0);
    },
  },
  'membership change': {
    isAlone: true,
    async run(machine, world) {
      await orRefused(machine.run('members', 'demote', machine.memberId, '--force', '--timeout', '20s'));
      await lasting(world);
      await orRefused(machine.run('members', 'promote', machine.memberId, '--force', '--timeout', '20s'));
    },
  },
  'leadership transfer': { run: (machine) => orRefused(machine.run('transfer', machine.memberId, '--timeout', '10s')) },
  'rolling restart': {
    isAlone: true,
    async run(_, { machines }) {
      for (const machine of machines) {
        await machine.restart('SIGINT');
        await machine.isWell();
      }
    },
  },
  snapshot: { run: (machine) => orRefused(machine.run('snapshot', '--timeout', '10s')) },
  'records of siblings': {
    async run(machine) {
      await machine.with(async (client) => {
        await crdt(client).increment('faults', 1, { strong: true });
        await crdt(client).checkpoint('faults');
      });
    },
  },
};

/** Commands may find no quorum, or a swarm in no state for them. */
async function orRefused(command: ReturnType<Machine['run']>): Promise<void> {
  const { exitCode, stderr } = await command;
  if (exitCode === 2) throw new Error(stderr);
}
