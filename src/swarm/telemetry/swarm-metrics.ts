import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { AttemptJson, TaskJson } from '#domain/task/task.ts';
import { furthest, NO_USAGE, usdOf } from '#domain/task/usage.ts';
import { QUEUE_LISTS } from '#views/queue-text.ts';
import type { Overview } from '../port.ts';

// Loaded with the first request for metrics, and not before: it costs a process time, memory and a timer.

/** What one process knows of a swarm: an instance about itself, the board about all. */
export interface SwarmView {
  /** Undefined while no node answers. */
  readonly overview: Pick<Overview, 'budget' | 'counts' | 'instances' | 'paused' | 'queues' | 'usage'> | undefined;
  readonly term: number;
  /** Won by the members that this process reports on, since they started. */
  readonly elections: number;
  /** Roles of the members that this process reports on. */
  readonly roles: readonly string[];
  /** Log entries that other members lack, as far as this process knows. */
  readonly lags: readonly { readonly id: string; readonly lag: number }[];
}

/** Measured by an instance itself. Times in ms. */
export interface NodeView {
  readonly commitIndex: number;
  readonly logEntries: number;
  readonly snapshotBytes: number;
  readonly writeMs: number | undefined;
  readonly disk: { readonly freeBytes: number; readonly reserveBytes: number } | undefined;
}

/** Claimants choose their names, so they could make any number of time series. */
const MAX_AGENTS = 100;
const OTHERS = 'other';

const RUN_SECONDS = [1, 5, 15, 60, 300, 900, 3_600, 14_400];
const COMMIT_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5];

/** Gauges of prom-client that end in `_total`, which Prometheus keeps for counters. */
const MISNAMED = ['nodejs_active_handles_total', 'nodejs_active_requests_total', 'nodejs_active_resources_total'];

/**
 * Metrics in the text format of Prometheus. Names and units follow https://prometheus.io/docs/practices/naming/. Counters of
 * events begin at 0 when it is created.
 */
export class SwarmMetrics {
  readonly #registry = new Registry();
  readonly #since: number;
  readonly #agents = new Set<string>();

  readonly #tasks = this.#gauge('tasks', 'Number of tasks by state', ['state']);
  readonly #busy = this.#gauge('agent_tasks', 'Number of tasks that an instance works on', ['agent']);
  readonly #queued = this.#gauge('merge_queue_tasks', 'Number of tasks in all merge queues, by status', ['status']);
  readonly #paused = this.#gauge('paused', '1 if scheduling is paused, otherwise 0');
  readonly #exhausted = this.#gauge('budget_exhausted', '1 if the swarm budget is exhausted, otherwise 0');
  readonly #members = this.#gauge('members', 'Number of members reported by this process, by role', ['role']);
  readonly #lag = this.#gauge('member_lag_entries', 'Number of log entries by which a member lags', ['member']);
  readonly #term = this.#gauge('term', 'Current Raft term');
  readonly #elections = this.#counter('elections_total', 'Total elections won by the members reported by this process');
  readonly #tokens = this.#counter('tokens_total', 'Total model tokens used by all tasks', ['type']);
  readonly #unpriced = this.#counter('unpriced_tokens_total', 'Total tokens with no known price');
  readonly #cost = this.#counter('cost_dollars_total', 'Total cost of all tasks, excluding unpriced tokens');

  readonly #attempts = this.#counter('attempts_total', 'Total finished attempts', ['agent', 'outcome']);
  readonly #merges = this.#counter('merges_total', 'Total tasks whose commit was merged', ['agent']);
  readonly #agentCost = this.#counter('agent_cost_dollars_total', 'Total cost of finished attempts', [
    'agent',
    'model',
  ]);
  readonly #runTime = this.#histogram('attempt_duration_seconds', 'Duration of task attempts', RUN_SECONDS, ['agent']);
  readonly #waitTime = this.#histogram(
    'task_wait_seconds',
    'Time from task submission to the start of the first attempt',
    RUN_SECONDS,
  );
  #commitTime: Histogram | undefined;
  #node: Readonly<Record<'commitIndex' | 'free' | 'log' | 'reserve' | 'snapshot' | 'write', Gauge>> | undefined;

  /** The highest totals so far. A corrected estimate must not lower a counter, which would look like a reset. */
  #highestUsage = NO_USAGE;

  /** `now`: wall clock in ms. Attempts that ended before it do not count, as a node that starts hears of them again. */
  constructor(version: string, now: number) {
    this.#since = now;
    this.#gauge('build_info', 'Constant 1, labelled with the version', ['version']).set({ version }, 1);
    collectDefaultMetrics({ register: this.#registry });
    for (const name of MISNAMED) this.#registry.removeSingleMetric(name);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** `find`: the task after the command that caused the events. */
  onEvents(events: readonly TaskEvent[], find: (taskId: string) => TaskJson | undefined): void {
    for (const event of events) {
      if (event.type !== 'task') continue;
      const task = find(event.taskId);
      const attempt = task?.history?.findLast(({ fence }) => fence === event.fence);
      if (task === undefined || attempt === undefined) continue;
      if (event.to === 'running' && event.from !== 'running') this.#noteStart(task, attempt);
      if (attempt.endedAt !== null && attempt.endedAt >= this.#since) this.#noteEnd(task, attempt);
    }
  }

  /** `ms`: from the arrival of a command at the leader until it was committed. */
  onCommit(ms: number): void {
    this.#commitTime ??= this.#histogram(
      'commit_duration_seconds',
      'Time from the leader receiving a command to committing it; a batch of commands counts once',
      COMMIT_SECONDS,
    );
    this.#commitTime.observe(ms / 1_000);
  }

  async text({ elections, lags, overview, roles, term }: SwarmView, node?: NodeView): Promise<string> {
    for (const gauge of [
      this.#tasks,
      this.#busy,
      this.#queued,
      this.#paused,
      this.#exhausted,
      this.#members,
      this.#lag,
    ])
      gauge.reset();
    this.#term.set(term);
    setTo(this.#elections, {}, elections);
    for (const role of roles) this.#members.inc({ role });
    for (const { id, lag } of lags) this.#lag.set({ member: id }, lag);
    if (overview !== undefined) this.#setOverview(overview);
    if (node !== undefined) this.#setNode(node);
    return this.#registry.metrics();
  }

  #setOverview(overview: NonNullable<SwarmView['overview']>): void {
    const { budget, counts, instances, paused, queues = [] } = overview;
    const usage = furthest(this.#highestUsage, overview.usage);
    this.#highestUsage = usage;
    for (const [state, count] of Object.entries(counts)) this.#tasks.set({ state }, count);
    for (const { busy, id } of instances) this.#busy.set({ agent: this.#nameOf(id) }, busy);
    for (const status of QUEUE_LISTS) this.#queued.set({ status }, queues.flatMap((queue) => queue[status]).length);
    this.#paused.set(paused === null ? 0 : 1);
    this.#exhausted.set(budget.exhausted === null ? 0 : 1);
    this.#tokens.reset();
    this.#tokens.inc({ type: 'input' }, usage.inputTokens);
    this.#tokens.inc({ type: 'output' }, usage.outputTokens);
    this.#tokens.inc({ type: 'cache_read' }, usage.cacheReadTokens);
    this.#tokens.inc({ type: 'cache_write' }, usage.cacheWriteTokens);
    setTo(this.#unpriced, {}, usage.unpricedTokens ?? 0);
    setTo(this.#cost, {}, usdOf(usage.costMicros));
  }

  #setNode({ commitIndex, disk, logEntries, snapshotBytes, writeMs }: NodeView): void {
    this.#node ??= {
      commitIndex: this.#gauge('commit_index', 'Index of the last committed log entry'),
      log: this.#gauge('log_entries', 'Number of log entries on the disk of this instance'),
      snapshot: this.#gauge('snapshot_size_bytes', 'Size of the latest snapshot of this instance'),
      write: this.#gauge('log_write_duration_seconds', 'Smoothed duration of a log write, including fsync'),
      free: this.#gauge('disk_free_bytes', 'Free space on the disk that holds the log'),
      reserve: this.#gauge('disk_reserve_bytes', 'Free space threshold below which commands are rejected'),
    };
    const { commitIndex: committed, free, log, reserve, snapshot, write } = this.#node;
    committed.set(commitIndex);
    log.set(logEntries);
    snapshot.set(snapshotBytes);
    if (writeMs !== undefined) write.set(writeMs / 1_000);
    if (disk === undefined) return;
    free.set(disk.freeBytes);
    reserve.set(disk.reserveBytes);
  }

  #noteStart({ history = [], submittedAt }: TaskJson, { startedAt }: AttemptJson): void {
    if (history.length !== 1 || submittedAt === undefined || startedAt === null || startedAt < this.#since) return;
    this.#waitTime.observe((startedAt - submittedAt) / 1_000);
  }

  #noteEnd({ merged }: TaskJson, { agent: name, endedAt, outcome, startedAt, usage }: AttemptJson): void {
    const agent = this.#nameOf(name);
    this.#attempts.inc({ agent, outcome: outcome ?? 'lost' });
    if (startedAt !== null && endedAt !== null)
      this.#runTime.observe({ agent }, Math.max(0, endedAt - startedAt) / 1_000);
    if (outcome === 'completed' && merged) this.#merges.inc({ agent });
    if (usage !== null) this.#agentCost.inc({ agent, model: usage.model ?? 'unknown' }, usdOf(usage.costMicros));
  }

  #nameOf(agent: string): string {
    if (this.#agents.size < MAX_AGENTS) this.#agents.add(agent);
    return this.#agents.has(agent) ? agent : OTHERS;
  }

  #gauge(name: string, help: string, labelNames: readonly string[] = []): Gauge {
    return new Gauge({ name: `raft_manager_${name}`, help, labelNames, registers: [this.#registry] });
  }

  #counter(name: string, help: string, labelNames: readonly string[] = []): Counter {
    return new Counter({ name: `raft_manager_${name}`, help, labelNames, registers: [this.#registry] });
  }

  #histogram(name: string, help: string, buckets: number[], labelNames: readonly string[] = []): Histogram {
    return new Histogram({ name: `raft_manager_${name}`, help, buckets, labelNames, registers: [this.#registry] });
  }
}

/** Sets a counter to a total that is counted elsewhere. */
function setTo(counter: Counter, labels: Readonly<Record<string, string>>, value: number): void {
  counter.reset();
  counter.inc(labels, value);
}
