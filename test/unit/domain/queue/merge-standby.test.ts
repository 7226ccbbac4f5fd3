import { describe, expect, test } from 'vitest';
import { MergeLog } from '../../../support/domain/merge-log.ts';

const BASE_FAILING = { code: 'BASE_FAILING', isBaseRed: true } as const;

function rejected(): MergeLog {
  const log = new MergeLog('a', 'b');
  log.enqueue('a');
  log.reject('a', BASE_FAILING);
  return log;
}

const stateOf = (log: MergeLog, name: string) => [log.state(`r/${name}`), log.status(name)];

describe('work that is parked on a failing base', () => {
  test('lands together with later work', () => {
    const log = rejected();
    log.park('a');
    expect(stateOf(log, 'a')).toEqual(['parked', 'standby']);
    log.enqueue('b');
    log.merge('a', 'b');
    expect(log.task('r/a')).toMatchObject({ phase: { state: 'completed' }, attempts: 1 });
  });

  test.each([
    { why: 'passed verify', verify: 'npm test' },
    { why: 'has no verify', verify: undefined },
  ])('returns to the queue after a merge of work that $why', ({ verify }) => {
    const log = rejected();
    log.park('a');
    log.add('fix', { verify });
    log.enqueue('fix');
    log.ok(log.decision(['fix'], { verified: verify !== undefined }));
    expect(stateOf(log, 'a')).toEqual(['queued', 'waiting']);
  });

  test('returns to the queue if the head has moved while its agent had it', () => {
    const log = rejected();
    log.enqueue('b');
    log.merge('b');
    log.park('a');
    expect(stateOf(log, 'a')).toEqual(['queued', 'waiting']);
  });

  test('is tried with work that was rejected while its agent had it, and then parks without that agent', () => {
    const log = rejected();
    log.enqueue('b');
    log.reject('b', BASE_FAILING);
    log.park('b');
    log.park('a');
    expect([stateOf(log, 'a'), stateOf(log, 'b')]).toEqual([
      ['queued', 'waiting'],
      ['parked', 'standby'],
    ]);
    log.reject('a', BASE_FAILING);
    expect([...stateOf(log, 'a'), log.task('r/a').reason]).toEqual(['parked', 'standby', 'needs review']);
  });

  test('returns to an agent if it fails on a base that passes', () => {
    const log = rejected();
    log.park('a');
    log.enqueue('b');
    log.merge('b');
    log.reject('a');
    expect([stateOf(log, 'a'), log.machine.readyTasks(log.at, 'r')]).toEqual([['queued', 'returned'], ['r/a']]);
  });

  test.each([
    { kind: 'comment', taskId: 'r/a', by: 'ann', text: 'wait' },
    { kind: 'retry', taskId: 'r/a' },
    { kind: 'cancel', taskId: 'r/a' },
  ] as const)('leaves the queue after $kind', (command) => {
    const log = rejected();
    log.park('a');
    log.ok(command);
    expect(log.view.requests).toEqual([]);
  });
});

test('work that is parked on a base that passes leaves the queue', () => {
  const log = new MergeLog('a');
  log.enqueue('a');
  log.reject('a');
  log.park('a');
  expect(stateOf(log, 'a')).toEqual(['parked', undefined]);
});
