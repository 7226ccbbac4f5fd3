import { expect, test } from 'vitest';
import type { ClientConnection } from '#consensus/transport/client-connection.ts';
import { Callers, type Demand, IdleTimer, isNeeded } from '#swarm/server/demand.ts';
import { Log } from '../../../support/domain/log.ts';

const isOwn = (member: string): boolean => member === 'own';
const peer = (id: string, lastContactMs: number | undefined) => ({ id, lastContactMs }) as Demand['peers'][number];

test.each<{ why: string; sees: Partial<Demand>; needed: boolean }>([
  { why: 'nothing is left', sees: {}, needed: false },
  { why: 'a client is connected', sees: { isCalled: true }, needed: true },
  { why: 'a task can progress', sees: { hasWork: true }, needed: true },
  { why: 'files are reserved', sees: { reservations: 1 }, needed: true },
  { why: 'only its own instances are there', sees: { peers: [peer('own', 10)] }, needed: false },
  { why: 'a member from elsewhere is there', sees: { peers: [peer('guest', 10)] }, needed: true },
  { why: 'a session was killed and is still a member', sees: { peers: [peer('guest', 60_000)] }, needed: false },
  { why: 'a member was never heard', sees: { peers: [peer('guest', undefined)] }, needed: false },
])('a swarm is needed: $needed, when $why', ({ sees, needed }) => {
  expect(isNeeded({ isCalled: false, peers: [], hasWork: false, reservations: 0, ...sees }, isOwn)).toBe(needed);
});

function startRun(log: Log) {
  const run = log.ok({ kind: 'start-run', key: 'key', name: 'run', plan: { settings: '{}' }, taken: [] });
  log.register('of-run', { runKey: 'key' });
  log.submit('run/a');
  return run;
}

const GPU = { id: 'train', requires: ['gpu'] };

test.each<{ why: string; prepare(log: Log): unknown; hasWork: boolean }>([
  { why: 'a task is queued', prepare: (log) => log.submit('a'), hasWork: true },
  { why: 'a task waits for its retry', prepare: (log) => [log.submit('a'), log.failOnce('a')], hasWork: true },
  {
    why: 'a claimed task runs',
    prepare: (log) => [log.submit({ id: 'a', prompt: 'p' }), log.claim('a')],
    hasWork: true,
  },
  { why: 'a run has a task', prepare: startRun, hasWork: true },
  {
    why: 'all tasks have ended',
    prepare: (log) => [log.submit('a'), log.ok({ kind: 'complete', taskId: 'a', fence: log.claim('a') })],
    hasWork: false,
  },
  { why: 'no worker takes prompts', prepare: (log) => log.submit({ id: 'a', prompt: 'p' }), hasWork: false },
  {
    why: 'only a session has the capability',
    prepare: (log) => [log.register('session', { capabilities: ['gpu'], capacity: 0 }), log.submit(GPU)],
    hasWork: false,
  },
  {
    why: 'a task waits for one that no worker can take',
    prepare: (log) => log.submit(GPU, { id: 'b', dependsOn: ['train'] }),
    hasWork: false,
  },
  {
    why: 'tasks wait for a person',
    prepare: (log) => log.submit({ id: 'a', gate: 'ann' }, { id: 'b', dependsOn: ['a'] }),
    hasWork: false,
  },
  {
    why: 'the swarm is paused',
    prepare: (log) => [log.submit('a'), log.ok({ kind: 'pause', reason: 'x' })],
    hasWork: false,
  },
  { why: 'a stopped run has a task', prepare: (log) => log.ok({ kind: 'stop-run', ...startRun(log) }), hasWork: false },
])('a swarm has work: $hasWork, when $why', ({ hasWork, prepare }) => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 6 });
  log.register('worker');
  prepare(log);
  expect(log.machine.hasWork).toBe(hasWork);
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
