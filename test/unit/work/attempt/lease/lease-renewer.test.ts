import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_BATCH } from '#base/limits/tasks.ts';
import type { RenewCommand } from '#domain/commands/command.ts';
import { type HeldLease, LeaseRenewer } from '#work/attempt/lease/lease-renewer.ts';
import { ManualClock } from '../../../../support/swarm/manual-clock.ts';

type Refusals = readonly { readonly id: string; readonly why: string }[];
type Renew = (command: RenewCommand) => Refusals | Promise<Refusals>;

function renewerOf(held: readonly HeldLease[], refuse: Renew, isLogFull?: () => boolean) {
  const clock = new ManualClock();
  const commands: RenewCommand[] = [];
  const lost: string[] = [];
  const renewer = new LeaseRenewer({
    clock,
    isLogFull,
    held: () => held,
    renew: async (command) => {
      commands.push(command);
      return { renewed: [], stale: await refuse(command) };
    },
    onLost: ({ kind, id }, why) => lost.push(`${kind} ${id}: ${why}`),
    onTrouble: () => undefined,
  });
  renewer.schedule();
  return { clock, commands, lost };
}

const lease = (kind: HeldLease['kind'], id: string, durationMs: number): HeldLease => {
  return { kind, id, fence: 1, durationMs };
};

test('renews a lease four times while it lasts', async () => {
  const { clock, commands, lost } = renewerOf([lease('task', 'a', 60_000)], () => []);
  await clock.pass(60_000);
  expect({ renewals: commands.length, lost }).toEqual({ renewals: 4, lost: [] });
});

test('a refusal concerns the task, not the reservation of the same id', async () => {
  const held = [lease('task', 'a', 1_000), lease('reservation', 'a', 1_000)];
  const { clock, lost } = renewerOf(held, ({ tasks }) => tasks.map(({ taskId }) => ({ id: taskId, why: 'done' })));
  await clock.pass(250);
  expect(lost).toEqual(['task a: done']);
});

test('reports a lease as lost once the swarm was out of reach for as long as it lasts', async () => {
  const { clock, lost } = renewerOf([lease('task', 'a', 1_000)], () => {
    throw new SwarmError('NO_QUORUM', 'no majority');
  });
  await clock.pass(1_000);
  expect(lost).toEqual([]);
  await clock.pass(250);
  expect(lost).toEqual(['task a: the swarm was unreachable for the whole lease duration']);
});

test('keeps a lease while the disk of the log is full', async () => {
  const refuse = () => Promise.reject(new SwarmError('DISK_FULL', 'no space'));
  const { clock, lost } = renewerOf([lease('task', 'a', 1_000)], refuse, () => true);
  await clock.pass(5_000);
  expect(lost).toEqual([]);
});

test('renews more leases than one command may name', async () => {
  const held = Array.from({ length: MAX_BATCH + 1 }, (_, at) => lease('task', `t${at}`, 1_000));
  const { clock, commands } = renewerOf(held, () => []);
  await clock.pass(250);
  expect(commands.map(({ tasks }) => tasks.length)).toEqual([MAX_BATCH, 1]);
});

test('a renewal counts from its request, however late the answer is', async () => {
  let answer: () => void = () => undefined;
  const answered = new Promise<void>((resolve) => {
    answer = resolve;
  });
  const { clock, commands, lost } = renewerOf([lease('task', 'a', 1_000)], async () => {
    if (commands.length > 1) throw new SwarmError('NO_QUORUM', 'no majority');
    await answered;
    return [];
  });
  await clock.pass(900);
  answer();
  await turn();
  await clock.pass(500);
  expect(lost).toHaveLength(1);
});
