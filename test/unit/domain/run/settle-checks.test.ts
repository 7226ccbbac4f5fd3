import { expect, test } from 'vitest';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { BASE, MergeLog } from '../../../support/domain/merge-log.ts';
import { PLAN } from '../../../support/domain/run-log.ts';

/** A run on trial, whose tasks are submitted, at work, queued, and at work with a `verify` of their own. */
function onTrial() {
  const log = new MergeLog('submitted', 'working', 'queued');
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  log.add('own', { verify: 'make' });
  const host = log.start('r', { plan: { ...PLAN, base: BASE, isOnTrial: true } });
  log.holder = log.take('holder');
  log.enqueue('submitted');
  for (const name of ['working', 'own']) log.held(name);
  const settle = (verify: string, fence = host.fence) =>
    log.apply({
      kind: 'settle-checks',
      ...host,
      fence,
      before: { verify: 'npm test' },
      after: { verify },
      settings: '{}',
    }).result;
  const tasks = () =>
    [...log.machine.tasks.values()].map(({ failures, phase, spec }) => [phase.state, spec.worktree?.verify, failures]);
  return { host, log, settle, tasks };
}

test('nothing is merged until the host has settled the checks', () => {
  const { host, log, settle, tasks } = onTrial();
  const before = tasks();
  expect(settle('npm test', host.fence - 1)).toMatchObject({ code: 'STALE_FENCE' });
  expect([log.view.isOnTrial, log.apply(log.decision(['submitted'])).result.ok]).toEqual([true, false]);
  settle('npm test');
  expect([log.view.isOnTrial, tasks()]).toEqual([undefined, before]);
  log.merge('submitted');
});

test('other commands end the attempts that had the earlier ones, at no cost, and submitted work stays', () => {
  const { log, settle, tasks } = onTrial();
  settle('npm run all');
  const changed = ['queued', 'npm run all', 0];
  expect(tasks()).toEqual([changed, changed, changed, ['running', 'make', 0]]);
  expect(log.view.requests).toMatchObject([{ status: 'waiting', worktree: { verify: 'npm run all' } }]);
});

test('checks are settled only once', () => {
  const { settle, tasks } = onTrial();
  settle('npm test');
  const settled = tasks();
  expect([settle('npm run all').ok, tasks()]).toEqual([true, settled]);
});
