import { expect, test } from 'vitest';
import { MAX_ENDED_RUNS } from '#base/limits/tasks.ts';
import { levelOf } from '#domain/commands/level.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { RunLog } from '../../../support/domain/run-log.ts';
import { STATUS } from '../../../support/forge/readings.ts';

const write = (runId: string, version: number, status: Partial<FollowStatus> = {}) =>
  ({ kind: 'follow-run', runId, follow: { version, status: { ...STATUS, ...status }, journal: '{}' } }) as const;

function openLog(): RunLog {
  const log = new RunLog();
  log.ok({ kind: 'raise-level', level: 7 });
  return log;
}

test('only the latest follower of an ended run can record, and its journal is not public', () => {
  const log = openLog();
  log.enter('r', 'finished');
  log.enter('open', 'stopped');
  log.ok(write('r', 1));
  log.ok(write('r', 2, { checks: { counts: { passed: 2 }, items: [] } }));
  const codes = [write('r', 2), write('r', 4), write('open', 1), write('none', 1)].map((one) => log.apply(one).result);
  expect(codes).toMatchObject(
    ['STALE_VERSION', 'STALE_VERSION', 'WRONG_STATE', 'UNKNOWN_RUN'].map((code) => ({ ok: false, code })),
  );
  expect(log.run('r')).toMatchObject({ follow: { checks: { counts: { passed: 2 } } }, follower: { version: 2 } });
  expect(publicRun(log.run('r'))).not.toHaveProperty('follower');
  expect(levelOf(write('r', 3))).toBe(7);
});

test('the history keeps a run while it is followed', () => {
  const log = openLog();
  for (const state of ['following', 'merged'] as const) {
    log.enter(state, 'finished');
    log.ok(write(state, 1, { state }));
  }
  for (let at = 0; at < MAX_ENDED_RUNS; at++) log.enter(`r${at}`, 'cancelled');
  expect(log.runIds.slice(0, 2)).toEqual(['following', 'r0']);
});
