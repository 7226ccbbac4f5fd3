import { expect, test } from 'vitest';
import { toJson } from '#domain/task/task-json.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { overviewOf } from '#swarm/server/queries.ts';
import { SwarmMetrics, type SwarmView } from '#swarm/telemetry/swarm-metrics.ts';
import { Log } from '../../../support/domain/log.ts';
import { ShownQueue } from '../../../support/domain/shown-queue.ts';

/** Applies commands, and tells the metrics what happened. */
function watched(log: Log, metrics: SwarmMetrics): (body: Parameters<Log['apply']>[0]) => void {
  return (body) => {
    const { events } = log.apply(body);
    metrics.onEvents(events, (id) => {
      const record = log.machine.tasks.get(id);
      return record && toJson(record);
    });
  };
}

const viewOf = ({ machine }: Log): SwarmView => ({
  overview: {
    paused: 'lunch',
    counts: machine.counts,
    usage: machine.usage,
    instances: [{ id: 'a-1', agent: 'a', capabilities: [], busy: 2 }],
    budget: { maxTokens: null, maxCostUsd: null, exhausted: null },
  },
  term: 3,
  elections: 1,
  roles: ['leader'],
  lags: [{ id: 'a-2', lag: 7 }],
});

const valuesIn = (text: string) => text.split('\n').filter((line) => /^raft_manager_(?!.*_bucket)/.test(line));

test('they say where tasks are, who worked for how long, and what it cost', async () => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 5 });
  const metrics = new SwarmMetrics('1.2.3', log.at);
  const apply = watched(log, metrics);
  apply({ kind: 'submit', key: 'k', tasks: [{ id: 'a' }, { id: 'b' }] } as never);
  log.at += 2_000;
  const claim = (taskId: string): void =>
    apply({ kind: 'claim', requestId: taskId, claimant: { id: 'a-1', capabilities: [] }, taskId });
  claim('a');
  const usage = { ...NO_USAGE, inputTokens: 10, outputTokens: 5, costMicros: 250_000, model: 'large' };
  const work = { branch: 'raft/r/task/a', commit: 'a'.repeat(40), merged: true, verified: true };
  log.at += 30_000;
  apply({ kind: 'complete', taskId: 'a', fence: log.index, output: '', hooks: [], usage, work });
  claim('b');
  metrics.onCommit(4);
  const values = valuesIn(await metrics.text(viewOf(log)));
  expect(values).toEqual(
    expect.arrayContaining([
      'raft_manager_tasks{state="running"} 1',
      'raft_manager_tasks{state="completed"} 1',
      'raft_manager_agent_tasks{agent="a-1"} 2',
      'raft_manager_paused 1',
      'raft_manager_members{role="leader"} 1',
      'raft_manager_member_lag_entries{member="a-2"} 7',
      'raft_manager_elections_total 1',
      'raft_manager_tokens_total{type="input"} 10',
      'raft_manager_cost_dollars_total 0.25',
      'raft_manager_attempts_total{agent="a-1",outcome="completed"} 1',
      'raft_manager_merges_total{agent="a-1"} 1',
      'raft_manager_agent_cost_dollars_total{agent="a-1",model="large"} 0.25',
      'raft_manager_attempt_duration_seconds_sum{agent="a-1"} 30',
      'raft_manager_task_wait_seconds_sum 34',
      'raft_manager_task_wait_seconds_count 2',
      'raft_manager_commit_duration_seconds_sum 0.004',
      'raft_manager_build_info{version="1.2.3"} 1',
    ]),
  );
  // Totals of the log are set and not added again by the next scrape.
  expect(valuesIn(await metrics.text(viewOf(log)))).toEqual(values);
});

test('attempts that ended before the first scrape do not count when the log is read again', async () => {
  const log = new Log();
  const metrics = new SwarmMetrics('1.2.3', log.at + 1);
  const apply = watched(log, metrics);
  log.submit('a');
  apply({ kind: 'claim', requestId: 'r', claimant: { id: 'a-1', capabilities: [] } });
  apply({ kind: 'complete', taskId: 'a', fence: log.index, output: '', hooks: [] });
  expect((await metrics.text(viewOf(log))).match(/^raft_manager_attempts_total\{.*/gm)).toBeNull();
});

test('claimants, who choose their names, cannot make any number of time series', async () => {
  const log = new Log();
  const metrics = new SwarmMetrics('1.2.3', log.at);
  const apply = watched(log, metrics);
  for (let count = 1; count <= 150; count += 1) {
    log.submit(`t${count}`);
    apply({
      kind: 'claim',
      requestId: `r${count}`,
      claimant: { id: `me-${count}`, capabilities: [] },
      taskId: `t${count}`,
    });
    apply({ kind: 'complete', taskId: `t${count}`, fence: log.index, output: '', hooks: [] });
  }
  const attempts = (await metrics.text(viewOf(log))).match(/^raft_manager_attempts_total\{.*/gm) ?? [];
  expect(attempts).toHaveLength(101);
  expect(attempts).toContain('raft_manager_attempts_total{agent="other",outcome="completed"} 50');
});

test('names say the type, as Prometheus wants it', async () => {
  const node = { commitIndex: 1, logEntries: 1, snapshotBytes: 0, writeMs: 1, disk: { freeBytes: 1, reserveBytes: 1 } };
  const text = await new SwarmMetrics('1.2.3', 0).text(viewOf(new Log()), node);
  const types = [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name = '', type = '']) => ({ name, type }));
  expect(types.length).toBeGreaterThan(40);
  expect(types.filter(({ name, type }) => name.endsWith('_total') !== (type === 'counter'))).toEqual([]);
});

test('work in a merge queue is counted there, and not for its agent', async () => {
  const log = new ShownQueue('a', 'b', 'c');
  log.enqueue('a', 'b', 'c');
  log.verify('a');
  const text = await new SwarmMetrics('1', log.at).text({ ...viewOf(log), overview: overviewOf(log.machine, log.at) });
  expect(valuesIn(text)).toEqual(
    expect.arrayContaining([
      'raft_manager_merge_queue_tasks{status="verifying"} 1',
      'raft_manager_merge_queue_tasks{status="waiting"} 2',
      'raft_manager_agent_tasks{agent="coder"} 0',
    ]),
  );
});
