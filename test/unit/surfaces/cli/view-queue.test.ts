import { describe, expect, test } from 'vitest';
import { toDetail } from '#domain/task/task-json.ts';
import { queueLines } from '#surfaces/cli/view/queue.ts';
import { runFrame } from '#surfaces/cli/view/run-frame.ts';
import { runLine } from '#surfaces/cli/view/run-lines.ts';
import { type RunOrigin, RunProgress } from '#surfaces/cli/view/run-progress.ts';
import { historyLines } from '#surfaces/cli/view/runs.ts';
import { queuesOf } from '#surfaces/cli/view/status.ts';
import { noColours } from '#surfaces/cli/view/table.ts';
import { recordLines } from '#surfaces/cli/view/task-record.ts';
import { overviewOfRun } from '#swarm/client/run-view.ts';
import { overviewOf } from '#swarm/server/queries.ts';
import { describeRun } from '#views/history.ts';
import { FAILURE, ShownQueue } from '../../../support/domain/shown-queue.ts';

const LOCKED = 'retrying after an error: cannot lock ref';

function follow(log: ShownQueue, origin: Partial<RunOrigin> = {}) {
  const progress = new RunProgress({ swarm: 'plan', startedAt: log.at, ...origin });
  const lines = (): readonly string[] => log.takeNotices().flatMap((notice) => progress.take(notice).map(runLine));
  return { progress, lines };
}

const shownQueues = (log: ShownQueue): readonly string[] =>
  queuesOf({ overview: overviewOf(log.machine, log.at), runs: [log.run('plan')] }).flatMap((one) => queueLines(one));

describe('status and runs show', () => {
  test('name the holder, the tasks in each status, the failing base and the delay', () => {
    const log = new ShownQueue('a', 'b', 'c', 'd', 'e', 'f');
    log.failBase();
    log.standBy('e');
    log.enqueue('a', 'b', 'c', 'd');
    log.work('f');
    log.reject('d');
    log.verify('a', 'b');
    log.report({ waitsFor: LOCKED });
    expect(shownQueues(log)).toEqual([
      '',
      'merge queue plan: 2 verifying, 1 waiting, 1 returned, 1 standby, run by coder',
      '  verifying   a, b',
      '  waiting     c',
      '  returned    d (rejected; waiting for a free agent)',
      '  standby     e (parked until the base passes)',
      `  base fails  ${FAILURE}`,
      `  delayed     ${LOCKED}`,
    ]);
  });

  test('name no holder once the run has stopped, although the log has one', () => {
    const log = new ShownQueue('a', 'b');
    log.enqueue('a', 'b');
    log.verify('a');
    log.ok({ kind: 'stop-run', runId: 'plan', fence: log.run('plan').fence });
    expect(log.run('plan').queue).toMatchObject({ holder: null, verifying: [], waiting: ['a', 'b'] });
    expect(shownQueues(log)).toContain('merge queue plan: 2 waiting, no worker runs it');
  });

  test('omit a queue that is idle', () => {
    const log = new ShownQueue('a');
    log.vacate();
    expect(shownQueues(log)).toEqual([]);
  });

  test('shorten long lists, and print the text of commands without control characters', () => {
    const ids = Array.from({ length: 11 }, (_, at) => `t${at}`);
    const log = new ShownQueue(...ids);
    log.enqueue(...ids);
    log.failBase('\u001B[2Jred\u202E');
    expect(shownQueues(log).slice(2)).toEqual([
      '  waiting     t0, t1, t2, t3, t4, t5, t6, t7 and 3 more',
      '  base fails  red',
    ]);
  });

  test('runs show has the phase of each task and the notices', () => {
    const log = new ShownQueue('a', 'b');
    log.enqueue('a', 'b');
    log.leave('b');
    log.merge(['a'], { flaky: FAILURE });
    const history = describeRun({ run: log.run('plan'), tasks: [log.json('a'), log.json('b')] });
    const text = historyLines(history, { command: 'raft-manager', now: log.at }).join('\n');
    expect(text).toMatch(/^a +running \(verifying\) /m);
    expect(text).toMatch(/^b +queued \(queued-for-merge\) /m);
    expect(text).toContain(`  notice      flaky: with a, ${FAILURE}, then passed on the same files`);
  });

  test('a client of one run sees only its queue, with bare ids', () => {
    const log = new ShownQueue('a');
    log.enqueue('a');
    log.start('other');
    const overview = overviewOf(log.machine, log.at);
    expect(overview.queues).toMatchObject([{ waiting: ['plan/a'] }]);
    expect(overviewOfRun(overview, log.run('plan')).queues).toMatchObject([{ waiting: ['a'] }]);
    expect(overviewOfRun(overview, log.run('other')).queues).toEqual([]);
  });
});

test('task show has the phase, and why a running task is delayed', () => {
  const log = new ShownQueue('a');
  log.enqueue('a');
  log.report({ waitsFor: LOCKED });
  expect(recordLines(toDetail(log.task('plan/a')))).toContain(`state      running (queued-for-merge): ${LOCKED}`);
});

describe('the lines of a run', () => {
  test('have one line for a batch, and its output once', () => {
    const log = new ShownQueue('a', 'b', 'c');
    const { lines } = follow(log);
    log.enqueue('a', 'b', 'c');
    expect(lines().slice(0, 2)).toEqual(['running    a, coder', 'queued     a for merge']);
    log.verify('a', 'b', 'c');
    log.report({ output: '1 failed\n' });
    log.verify('a');
    log.reject('a');
    log.verify('b', 'c');
    log.merge(['b', 'c']);
    expect(lines()).toEqual([
      'verifying  a, b, c',
      'output     a, b, c run | 1 failed',
      `rejected   a: ${FAILURE}`,
      'verifying  b, c',
    ]);
  });

  test('report a delay once, however often the queue retries', () => {
    const log = new ShownQueue('a', 'b');
    const { lines } = follow(log);
    log.enqueue('a', 'b');
    lines();
    for (const waitsFor of [LOCKED, '', LOCKED, '', LOCKED]) log.report({ waitsFor });
    expect(lines()).toEqual([`delayed    a, b: ${LOCKED}`]);
  });

  test('do not call work returned that stays in the queue, and have its output when it is merged', () => {
    const log = new ShownQueue('a');
    const { lines } = follow(log);
    log.enqueue('a');
    lines();
    log.leave('a');
    expect(lines()).toEqual([]);
    log.merge(['a']);
    expect(lines()).toEqual(['verifying  a', 'output     a run | a is done', expect.stringMatching(/^completed +a/)]);
  });

  test('have the notices of the queue', () => {
    const log = new ShownQueue('a');
    const { lines } = follow(log);
    log.failBase('\u001B[31mred');
    expect(lines()).toEqual([expect.stringMatching(/^queue {6}the base fails without any new work: red\./)]);
  });

  test('have every phase for a single task', () => {
    const log = new ShownQueue('a');
    const { lines } = follow(log, { phases: 'all' });
    log.enqueue('a');
    expect(lines()).toEqual(['running    a, coder', 'setup      a', 'working    a', 'queued     a for merge']);
  });
});

test('the live view does not count work in the queue as running or waiting', () => {
  const log = new ShownQueue('a', 'b', 'c', 'd');
  const { lines, progress } = follow(log);
  progress.setTasks(['a', 'b', 'c', 'd'].map((id) => log.json(id)));
  log.enqueue('a', 'b');
  log.leave('b');
  log.verify('a');
  log.report({ waitsFor: LOCKED });
  log.claim('plan/c', 'coder');
  lines();
  const [, counts, , ...rest] = runFrame(progress.view(log.at), { columns: 90, rows: 24 }, noColours);
  expect(counts).toMatch(/ 0\/4 done · 1 running · 2 merging · 1 waiting$/);
  expect(rest).toEqual([
    'merge queue: verifying a · waiting b',
    `delayed: ${LOCKED}`,
    expect.stringMatching(/^▸ c {2}coder .* \[setup\]$/),
  ]);
});
