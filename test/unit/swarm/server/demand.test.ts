import { expect, test } from 'vitest';
import { Callers, type Demand, IdleTimer, isNeeded } from '../../../../src/swarm/server/demand.ts';
import { noTasks } from '../../../../src/tasks/task.ts';
import type { ClientConnection } from '../../../../src/transport/client-connection.ts';

const isOwn = (member: string): boolean => member === 'own';
const peer = (id: string, lastContactMs: number | undefined) => ({ id, lastContactMs }) as Demand['peers'][number];

test.each<{ why: string; sees: Partial<Demand>; needed: boolean }>([
  { why: 'nothing is left', sees: {}, needed: false },
  { why: 'a client is connected', sees: { isCalled: true }, needed: true },
  { why: 'a task is queued', sees: { counts: { ...noTasks(), queued: 1 } }, needed: true },
  { why: 'a task runs', sees: { counts: { ...noTasks(), running: 1 } }, needed: true },
  { why: 'all tasks have ended', sees: { counts: { ...noTasks(), completed: 3, failed: 1 } }, needed: false },
  { why: 'a task waits for a person', sees: { counts: { ...noTasks(), parked: 1 } }, needed: false },
  { why: 'files are reserved', sees: { reservations: 1 }, needed: true },
  { why: 'only its own instances are there', sees: { peers: [peer('own', 10)] }, needed: false },
  { why: 'a member from elsewhere is there', sees: { peers: [peer('guest', 10)] }, needed: true },
  { why: 'a session was killed and is still a member', sees: { peers: [peer('guest', 60_000)] }, needed: false },
  { why: 'a member was never heard', sees: { peers: [peer('guest', undefined)] }, needed: false },
])('a swarm is needed: $needed, when $why', ({ sees, needed }) => {
  expect(isNeeded({ isCalled: false, peers: [], counts: noTasks(), reservations: 0, ...sees }, isOwn)).toBe(needed);
});

test('the time without need begins again whenever something needs the swarm', () => {
  const timer = new IdleTimer();
  const looks = [
    { now: 10, needed: false, idleMs: 0 },
    { now: 99, needed: false, idleMs: 89 },
    { now: 99, needed: true, idleMs: 0 },
    { now: 150, needed: false, idleMs: 0 },
    { now: 250, needed: false, idleMs: 100 },
  ];
  expect(looks.map(({ needed, now }) => timer.look(needed, now))).toEqual(looks.map(({ idleMs }) => idleMs));
});

test('a client counts while it is connected and once afterwards; an instance of the same folder never', () => {
  const callers = new Callers(isOwn);
  const connect = (client: string) =>
    callers.count({ client } as ClientConnection, { onRequests: () => undefined, onClosed: () => undefined });
  connect('own');
  expect(callers.look()).toBe(false);
  const hook = connect('hook');
  expect([callers.look(), callers.look()]).toEqual([true, true]);
  hook.onClosed();
  connect('hook').onClosed();
  expect([callers.look(), callers.look()]).toEqual([true, false]);
});
