import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MAX_CHAIN_LENGTH, MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { ABANDONED } from '#domain/task/submission-gate.ts';
import { bytesOf, iterated, Log, replay, restored } from '../../../support/domain/log.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

const task = (id: string, ...dependsOn: string[]) => ({ id, dependsOn });
const ready = (log: Log): readonly string[] => log.machine.readyTasks(log.at);

/** `wide` has more dependents, and `deep` the longer chain. */
const PLAN = [
  ...['alone', 'wide', 'deep'],
  ...[task('w1', 'wide'), task('w2', 'wide'), task('w3', 'wide'), task('d2', 'd1'), task('d1', 'deep')],
];

function chainOf(length: number) {
  return Array.from({ length }, (_, at) => (at === 0 ? task('t0') : task(`t${at}`, `t${at - 1}`)));
}

/** `specs`: dependencies first. */
function longestPaths(specs: readonly ReturnType<typeof task>[]): ReadonlyMap<string, number> {
  const longest = new Map<string, number>();
  for (const { dependsOn, id } of specs.toReversed()) {
    for (const on of dependsOn) longest.set(on, Math.max(longest.get(on) ?? 0, (longest.get(id) ?? 0) + 1));
  }
  return longest;
}

describe('the order of ready tasks', () => {
  it('starts with the longest chain of dependents', () => {
    const log = new RunLog();
    log.submit(...PLAN);
    expect(ready(log)).toEqual(['deep', 'wide', 'alone']);
  });

  it('is the order of submission below level 6, where records have no chain', () => {
    const log = new Log();
    log.ok({ kind: 'raise-level', level: 5 });
    log.submit(...PLAN);
    expect(ready(log)).toEqual(['alone', 'wide', 'deep']);
    expect(log.task('deep')).not.toHaveProperty('chain');
  });

  it('puts a higher priority before the longest chain', () => {
    const log = new RunLog();
    log.submit(...chainOf(MAX_CHAIN_LENGTH + 5), { id: 'urgent', priority: 'high' });
    expect(ready(log)).toEqual(['urgent', 't0']);
  });

  it('applies to claim, claimNext and the plan of the coordinator', () => {
    const log = new RunLog();
    log.submit('first', ...PLAN);
    const fence = log.claim('first');
    log.register('worker', { capacity: 1 });
    expect(log.machine.plan(log.at)).toEqual([{ taskId: 'deep', instanceId: 'worker' }]);
    const { next } = log.ok({ kind: 'complete', taskId: 'first', fence, claimNext: { capabilities: [] } });
    expect(next?.taskId).toBe('deep');
    expect(log.ok({ kind: 'claim', requestId: 'r', claimant: { id: 'c', capabilities: [] } }).taskId).toBe('wide');
  });

  it('counts dependents that are submitted later, also after a snapshot', () => {
    const log = new RunLog();
    log.submit('a', 'b', task('a1', 'a'), task('b1', 'b'));
    const copy = restored([...iterated(log.machine.capture())]);
    log.submit(task('b2', 'b1'));
    for (const entry of log.entries.slice(-1)) copy.apply(entry);
    expect([ready(log), copy.readyTasks(log.at)]).toEqual([
      ['b', 'a'],
      ['b', 'a'],
    ]);
    expect(bytesOf(copy)).toBe(bytesOf(replay(log.entries)));
  });

  it('keeps the chain of a task that replaces an abandoned one', () => {
    const log = new RunLog();
    log.submit('alone', 'a', task('b', 'a'));
    log.ok({ kind: 'cancel', taskId: 'a', reason: ABANDONED });
    log.submit('a');
    expect(ready(log)).toEqual(['a', 'alone']);
  });
});

describe('the length of a chain', () => {
  it('is that of the longest path, however the tasks are split into submissions', async () => {
    const drawing = fc.record({ picks: fc.array(fc.nat(), { maxLength: 3 }), isLast: fc.boolean() });
    const property = fc.property(fc.array(drawing, { minLength: 1, maxLength: 80, size: 'max' }), (drawn) => {
      const specs = drawn.map(({ picks }, at) =>
        task(`t${at}`, ...new Set(at === 0 ? [] : picks.map((pick) => `t${at - 1 - (pick % Math.min(at, 3))}`))),
      );
      const log = new RunLog();
      let from = 0;
      for (const [at, { isLast }] of drawn.entries()) {
        if (!isLast && at < drawn.length - 1) continue;
        log.submit(...specs.slice(from, at + 1).toReversed());
        from = at + 1;
      }
      const longest = longestPaths(specs);
      expect(specs.map(({ id }) => log.task(id).chain ?? 0)).toEqual(
        specs.map(({ id }) => Math.min(MAX_CHAIN_LENGTH, longest.get(id) ?? 0)),
      );
    });
    await fc.assert(property, { seed: 1, numRuns: 60 });
  });

  it('changes a bounded number of records when a task extends a chain of 10,000', () => {
    const log = new RunLog();
    const chain = chainOf(10_000);
    for (let at = 0; at < chain.length; at += MAX_TASKS_PER_SUBMISSION) {
      log.submit(...chain.slice(at, at + MAX_TASKS_PER_SUBMISSION));
    }
    const before = new Set(log.machine.tasks.values());
    log.submit(task('last', 't9999'));
    expect([...log.machine.tasks.values()].filter((record) => !before.has(record))).toHaveLength(MAX_CHAIN_LENGTH + 1);
  });
});
