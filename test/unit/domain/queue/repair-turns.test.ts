import { describe, expect, test } from 'vitest';
import { REPAIR_TURN_MS } from '#base/limits/tasks.ts';
import { levelOf } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { toJson } from '#domain/task/task-json.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { BASE, commitId, MergeLog } from '../../../support/domain/merge-log.ts';

class RepairLog extends MergeLog {
  constructor() {
    super();
    this.ok({ kind: 'raise-level', level: 7 });
  }

  /** Submits a change of `files`. A new task is claimed by `holder` first. */
  change(name: string, files: readonly string[], holder = name): void {
    if (!this.machine.tasks.has(`r/${name}`)) {
      this.add(name);
      this.claim(`r/${name}`, holder);
    }
    this.ok(this.request(name, { requested: { commit: commitId(this.index), start: BASE, files } }));
  }

  conflict(name: string): void {
    this.reject(name, { code: 'MERGE_CONFLICT' });
  }

  elapse(ms: number): void {
    this.at += ms;
    this.ok({ kind: 'report-queue', ...this.holder });
  }
}

/** `a` repairs the file `x`, which `b` changes too. */
function duringRepair(): RepairLog {
  const log = new RepairLog();
  log.change('a', ['a', 'x']);
  log.change('b', ['b', 'x']);
  log.conflict('a');
  return log;
}

test('work on the files of a repair is neither merged nor rejected until the repair is merged', () => {
  const log = duringRepair();
  log.change('late', ['a']);
  log.change('a', ['a', 'x']);
  expect(toJson(log.task('r/b'))).toMatchObject({ phase: 'queued-for-merge', reason: 'waiting for a to repair x' });
  expect(() => log.merge('late')).toThrow(/left the merge queue/);
  expect(() => log.conflict('b')).toThrow(/left the merge queue/);
  log.merge('a');
  expect([log.status('b'), log.status('late'), log.task('r/b').reason]).toEqual(['waiting', 'waiting', '']);
});

test('work on other files is repaired and merged meanwhile', () => {
  const log = duringRepair();
  log.change('c', ['y']);
  log.change('d', ['z']);
  log.conflict('c');
  log.merge('d');
  expect(['a', 'b', 'c', 'd'].map((name) => log.status(name))).toEqual(['revising', 'deferred', 'revising', 'merged']);
});

test('two repairs that come to overlap do not wait for each other', () => {
  const log = duringRepair();
  log.change('c', ['y']);
  log.conflict('c');
  for (const name of ['a', 'c']) log.change(name, ['x', 'y']);
  expect([log.status('a'), log.status('c')]).toEqual(['waiting', 'waiting']);
});

test.each<[string, string, ...((log: RepairLog) => unknown)[]]>([
  ['the repairer parks', 'waiting', (log) => log.park('a')],
  ['the repairer is cancelled', 'waiting', (log) => log.ok({ kind: 'cancel', taskId: 'r/a' })],
  ['the repairer fails', 'waiting', (log) => log.ok({ kind: 'fail', ...log.held('a'), reason: 'no', next: 'retry' })],
  ['the repairer is killed', 'deferred', (log) => log.loseLease('a')],
  ['a killed repairer is not replaced', 'waiting', (log) => log.loseLease('a'), (log) => log.elapse(REPAIR_TURN_MS)],
  [
    'no budget is left to replace the repairer',
    'waiting',
    (log) => log.ok({ kind: 'configure', runId: 'r', maxCostMicros: 1 }),
    (log) => log.ok({ kind: 'release', ...log.held('a'), reason: '', usage: { ...NO_USAGE, costMicros: 2 } }),
  ],
  ['its own worker is killed', 'deferred', (log) => log.loseLease('b')],
  ['the repair fails verify', 'deferred', (log) => log.change('a', ['x']), (log) => log.reject('a')],
  ['the head fails', 'waiting', (log) => log.change('a', ['x']), (log) => log.reject('a', { isBaseRed: true })],
  ['verify is slow', 'deferred', (log) => log.change('a', ['x']), (log) => log.elapse(2 * REPAIR_TURN_MS)],
  [
    'the repair needs its reservation',
    'waiting',
    (log) => log.ok({ kind: 'reserve', reservationId: 'x', holder: 'b', paths: ['x'] }),
  ],
])('if %s, the other work is %s', (_why, status, ...steps) => {
  const log = duringRepair();
  for (const step of steps) step(log);
  expect(log.status('b')).toBe(status);
});

test('a claimant does not wait for itself', () => {
  const log = duringRepair();
  log.change('c', ['x'], 'a');
  expect(log.status('c')).toBe('waiting');
});

describe('the time limit', () => {
  test('takes the turn from a stuck repair, which keeps its attempt and queues behind the next one', () => {
    const log = duringRepair();
    log.elapse(REPAIR_TURN_MS / 2);
    expect(log.status('b')).toBe('deferred');
    log.elapse(REPAIR_TURN_MS / 2);
    log.conflict('b');
    log.change('a', ['x']);
    expect(log.task('r/a')).toMatchObject({
      attempts: 1,
      reason: 'waiting for b to repair x',
      notes: [{ text: expect.stringContaining('10 minutes') }],
    });
  });

  test('does not count the wait for a free agent, which deferred work does not occupy', () => {
    const log = new RepairLog();
    log.addWorker('worker', 1);
    for (const name of ['a', 'b']) log.change(name, ['x'], 'worker');
    log.add('c');
    log.claim('r/c', 'worker');
    log.conflict('a');
    log.elapse(2 * REPAIR_TURN_MS);
    log.change('c', ['x']);
    expect(['a', 'b', 'c'].map((name) => log.status(name))).toEqual(['revising', 'deferred', 'deferred']);
  });

  test('keeps later repairs from starving work on several files', () => {
    const log = duringRepair();
    log.change('wide', ['x', 'y']);
    log.elapse(REPAIR_TURN_MS / 2);
    log.change('c', ['y']);
    log.conflict('c');
    log.park('a');
    expect(log.status('wide')).toBe('deferred');
    log.elapse(REPAIR_TURN_MS / 2);
    expect(log.status('wide')).toBe('waiting');
  });
});

test('requests of level 6 have no files, and take no turns', () => {
  const log = new MergeLog('a');
  log.enqueue('a');
  log.reject('a', { code: 'MERGE_CONFLICT' });
  expect(log.task('r/a').merge).not.toHaveProperty('repair');
  const requested = { commit: BASE, start: BASE, files: [] };
  expect(levelOf(parseCommand(log.request('a', { requested })))).toBe(7);
});
