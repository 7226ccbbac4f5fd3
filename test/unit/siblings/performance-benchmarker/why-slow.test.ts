import { describe, expect, test } from 'vitest';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { Times } from '#siblings/performance-benchmarker/measure.ts';
import type { NodeMeasurement } from '#siblings/performance-benchmarker/requests.ts';
import { type WhySlow, whySlow } from '#siblings/performance-benchmarker/why-slow.ts';
import { Log } from '../../../support/domain/log.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

const MINUTE = 60_000;

function node(id: string, more: Partial<NodeMeasurement> & { readonly delayMs?: number } = {}): NodeMeasurement {
  const { delayMs = 1, ...measured } = more;
  const loopDelay = new Times();
  loopDelay.record(delayMs, 100);
  return {
    id,
    role: 'follower',
    host: 'here',
    pid: 1,
    cpuPercent: 3,
    memoryBytes: 1,
    writeMs: 1,
    lag: 0,
    loopDelay: loopDelay.encoded,
    phases: {},
    links: [],
    waitingForMerge: [],
    ...measured,
  };
}

function why(log: Log, nodes: readonly NodeMeasurement[] = [node('a'), node('b')], silent: string[] = []): WhySlow {
  return whySlow({ machine: log.machine, now: log.at, nodes, silent, hasQuorum: silent.length < 2 });
}

const waits = (log: Log) => why(log).waiting.map(({ cause, tasks }) => ({ cause, tasks }));

function withWorker(more: Readonly<Record<string, unknown>> = {}): Log {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  log.register('a', { capacity: 1, capabilities: ['review', 'prompt-work'], account: 'model@here', ...more });
  return log;
}

describe('a task waits for', () => {
  test('the task at the end of the chain, with who works on it and for how long', () => {
    const log = withWorker();
    log.submit({ id: 'schema', run: 'x' }, { id: 'api', run: 'x', dependsOn: ['schema'] });
    log.submit({ id: 'client', run: 'x', dependsOn: ['api'] });
    log.claim('schema', 'a');
    log.at += 12 * MINUTE;
    expect(why(log)).toMatchObject({
      working: 1,
      waiting: [
        {
          cause: 'dependency',
          tasks: 2,
          examples: ['api', 'client'],
          longestMs: 12 * MINUTE,
          what: 'schema, running on a for 12 min',
        },
      ],
    });
  });

  test('a capability that no instance has, or only one that does not answer', () => {
    const log = withWorker();
    log.submit({ id: 'x', run: 'x', requires: ['review', 'gpu'] }, { id: 'y', run: 'x', requires: ['review'] });
    expect(waits(log)).toEqual([
      { cause: 'capability', tasks: 1 },
      { cause: 'instance', tasks: 1 },
    ]);
    expect(why(log).waiting[0]?.what).toBe('an instance with gpu');
    expect(why(log, [], ['a']).waiting.map(({ cause }) => cause)).toEqual(['capability', 'capability']);
  });

  test('the workers, the pause or the resumption of its own run, and for nothing once the run has ended', () => {
    const log = new RunLog();
    log.register('a', { capacity: 1, runKey: 'key-busy' });
    for (const name of ['busy', 'bare', 'paused']) log.enter(name, 'running');
    log.enter('stopped', 'stopped');
    log.ok({ kind: 'pause', reason: 'freeze', runId: 'paused' });
    const held = log.start('ended');
    log.submit('ended/a', { id: 'ended/b', dependsOn: ['ended/a'] });
    log.ok({ kind: 'cancel', taskId: 'ended/a', reason: 'dropped' });
    log.ok({ kind: 'close-run', ...held });
    log.ok({ kind: 'finish-run', ...held });
    expect(why(log).waiting).toMatchObject([
      { cause: 'instance', examples: ['busy/a'] },
      { cause: 'capability', examples: ['bare/a'] },
      { cause: 'pause', examples: ['paused/a'], advice: 'raft-manager swarm resume --run paused' },
      { cause: 'pause', examples: ['stopped/a'], advice: 'raft-manager runs resume stopped' },
    ]);
  });

  test('a majority of the voters', () => {
    const log = withWorker();
    log.submit({ id: 'x', run: 'x' });
    expect(why(log, [], ['a', 'b']).waiting).toMatchObject([{ cause: 'quorum', tasks: 1 }]);
  });

  test('a free instance, and how many are busy', () => {
    const log = withWorker();
    log.submit({ id: 'x', run: 'x' }, { id: 'y', run: 'x' });
    log.ok({ kind: 'assign', assignments: [{ taskId: 'x', instanceId: 'a' }] });
    expect(why(log).waiting).toMatchObject([{ cause: 'instance', what: 'a free instance: 1 of 1 are busy' }]);
  });

  test('the account of the model, until its limit ends', () => {
    const log = withWorker();
    log.submit({ id: 'x', prompt: 'x' }, { id: 'y', prompt: 'x' }, { id: 'z', run: 'x' });
    const { assigned } = log.ok({ kind: 'assign', assignments: [{ taskId: 'x', instanceId: 'a' }] });
    const hold = { code: 'USAGE_LIMIT', until: log.at + MINUTE, reason: 'the limit ends at noon' };
    log.ok({ kind: 'release', taskId: 'x', fence: assigned[0]?.fence, reason: 'limit', hold });
    expect(why(log).waiting).toMatchObject([
      { cause: 'account', what: 'account model@here', advice: 'the limit ends at noon', tasks: 2 },
      { cause: 'instance', examples: ['z'] },
    ]);
  });

  test('a person, or a task that has failed', () => {
    const log = withWorker();
    log.submit({ id: 'x', run: 'x', gate: 'me' }, { id: 'build', run: 'x', retries: 0 });
    log.submit({ id: 'test', run: 'x', dependsOn: ['build'] }, { id: 'ship', run: 'x', dependsOn: ['test'] });
    log.failOnce('build');
    expect(why(log).waiting).toMatchObject([
      { cause: 'failed-dependency', tasks: 2, what: expect.stringMatching(/^build,/) },
      { cause: 'person', tasks: 1, what: 'review: approval', advice: 'raft-manager review' },
    ]);
  });

  test('the end of a pause, of the whole swarm or after a failure', () => {
    const log = withWorker();
    log.submit({ id: 'x', run: 'x' }, { id: 'y', run: 'x' });
    log.failOnce('x');
    expect(waits(log)).toContainEqual({ cause: 'next-attempt', tasks: 1 });
    log.ok({ kind: 'pause', reason: 'lunch' });
    expect(why(log).waiting).toMatchObject([{ cause: 'pause', tasks: 2, what: 'scheduling to resume (lunch)' }]);
  });

  test('nothing, once it has ended', () => {
    const log = withWorker();
    log.submit({ id: 'x', run: 'x' });
    log.ok({ kind: 'complete', taskId: 'x', fence: log.claim('x'), output: '', hooks: [] });
    expect(why(log)).toEqual({ working: 0, waiting: [], slow: [] });
  });
});

/** Lets an agent complete tasks that take so long each. */
function complete(log: Log, agent: string, takesMs: readonly number[], hookMs = 1): void {
  for (const ms of takesMs) {
    const taskId = `t${log.index}`;
    log.submit({ id: taskId, run: 'x' });
    const fence = log.claim(taskId, agent);
    log.at += ms;
    const hook = { hook: 'pre', outcome: 'succeeded', durationMs: hookMs, stdout: '', stderr: '' };
    log.ok({ kind: 'complete', taskId, fence, output: '', hooks: [hook] });
  }
}

describe('a part is slow compared with the others', () => {
  const slow = (log: Log, nodes?: readonly NodeMeasurement[], silent?: string[]) => {
    return why(log, nodes, silent).slow.map(({ kind, name, others }) => ({ kind, name, others }));
  };

  test.each([
    { why: 'its disk', kind: 'disk', nodes: [node('a'), node('b', { writeMs: 40 }), node('c')], others: 1 },
    { why: 'its event loop', kind: 'node', nodes: [node('a'), node('b', { delayMs: 30 }), node('c')], others: 1 },
    {
      why: 'its link, as the leader sees it',
      kind: 'link',
      others: 1,
      nodes: [
        node('a', {
          links: [
            { id: 'b', lag: 0, roundTripMs: 80 },
            { id: 'c', lag: 0, roundTripMs: 1 },
          ],
        }),
      ],
    },
    {
      why: 'entries that it lacks',
      kind: 'lag',
      others: 0,
      nodes: [node('a', { links: [{ id: 'b', lag: 5_000, roundTripMs: 1 }] }), node('b')],
    },
  ])('$why', ({ kind, nodes, others }) => {
    expect(slow(new Log(), nodes)).toEqual([{ kind, name: 'b', others: expect.closeTo(others, 1) }]);
  });

  test('but not if all are alike, or the difference does not matter', () => {
    expect(slow(new Log(), [node('a', { writeMs: 20 }), node('b', { writeMs: 21 })])).toEqual([]);
    expect(slow(new Log(), [node('a', { writeMs: 0.1 }), node('b', { writeMs: 2 })])).toEqual([]);
  });

  test('or in itself, though all are alike', () => {
    expect(slow(new Log(), [node('a', { writeMs: 90 }), node('b', { writeMs: 90 })])).toHaveLength(2);
  });

  test('a member that does not answer', () => {
    expect(slow(new Log(), [node('a')], ['b'])).toEqual([{ kind: 'silent', name: 'b', others: null }]);
  });

  test('an agent, by the median of what it has completed', () => {
    const log = new Log();
    complete(log, 'quick', [2_000, 3_000, 90_000]);
    complete(log, 'slow', [8_000, 9_000, 10_000]);
    complete(log, 'new', [100_000]);
    expect(slow(log)).toEqual([{ kind: 'agent', name: 'slow', others: 3_000 }]);
  });

  test('a hook', () => {
    const log = new Log();
    complete(log, 'a', [9_000, 9_000, 9_000], 100);
    complete(log, 'b', [9_000, 9_000, 9_000], 5_000);
    expect(slow(log)).toEqual([{ kind: 'hook', name: 'pre of b', others: 100 }]);
  });

  test('a task on which an agent has worked for much longer than tasks usually take', () => {
    const log = new Log();
    complete(log, 'a', [9_000, 10_000, 11_000]);
    log.submit({ id: 'stuck', run: 'x' });
    log.claim('stuck', 'a');
    log.at += 10 * MINUTE;
    expect(slow(log)).toEqual([{ kind: 'task', name: 'stuck', others: 10_000 }]);
  });
});
