import { plainLines } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import { submissionStatus } from '#domain/task/submission-gate.ts';
import { isMerging, type TaskJson, type TaskState } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { Usage } from '#domain/task/usage.ts';
import { countStates, sumUsage } from '#runs/host/report.ts';
import { type Leadership, NO_LEADERSHIP, observeLeader } from '#runs/read/leadership.ts';
import { relativeTo } from '#runs/read/relative-paths.ts';
import { type Hold, holdLines, holdWords } from '#swarm/client/account-holds.ts';
import type { Notice } from '#swarm/port.ts';
import { isCompletedUnmet } from '#views/goal-report.ts';
import { LogFilter } from './log-filter.ts';
import { type Batched, batched, type PhaseDetail, type PhaseEvent, PhaseEvents } from './phase-events.ts';
import { lastLines } from './table.ts';

interface OutputLine extends Batched {
  /** `check`: the relevant end of a `setup` or `verify` that has failed. */
  readonly source: 'pre' | 'run' | 'post' | 'check';
  readonly text: string;
}

interface NamedTask {
  readonly taskId: string;
  readonly title: string;
  readonly agent: string;
}

/** A snapshot of a run for the live view. */
export interface RunView extends Leadership {
  readonly swarm: string;
  readonly nodes: readonly {
    readonly id: string;
    readonly role: 'leader' | 'follower' | 'candidate' | 'learner' | 'down';
    /** The number of entries by which the node trails the highest commit index. */
    readonly lag: number;
  }[];
  /** The tasks of the plan by state, without those of the tester and the planner. */
  readonly counts: Readonly<Record<TaskState, number>>;
  /** The parked and failed tasks that wait for a decision. */
  readonly needs: readonly TaskJson[];
  /** How the user invokes this program. */
  readonly command: string;
  readonly usage: Usage;
  /** One line for each account that is temporarily unavailable. */
  readonly holds: readonly string[];
  /** The tasks that agents work on. `remark`: the phase or the reason for a delay, if there is one to show. */
  readonly running: readonly (NamedTask & { readonly elapsedMs: number; readonly remark?: string })[];
  /** The tasks in the merge queue, which `counts` does not include. Absent if there are none. */
  readonly merging?: {
    readonly verifying: readonly string[];
    readonly waiting: readonly string[];
    /** Why the queue cannot progress; empty if it can. */
    readonly reason: string;
  };
  /** The most recent output lines, oldest first. */
  readonly output: readonly OutputLine[];
  readonly elapsedMs: number;
  /** `stopping`: a stop was requested, and running tasks are being ended. */
  readonly phase: 'working' | 'stopping';
  /** Set if the coordinator and the nodes are not shown. */
  readonly hidesCluster?: true;
}

export type ProgressEvent =
  | { readonly type: 'elected'; readonly coordinator: string; readonly term: number }
  | (NamedTask & {
      /** `finished` means that the task completed successfully. */
      readonly type: 'assigned' | 'running' | 'finished' | 'cancelled';
      /** The duration of the attempt, if known. */
      readonly elapsedMs: number | undefined;
      /** What a finished tester has found, or a planner has changed. */
      readonly outcome?: string;
      /** A check has finished without passing. */
      readonly unmet?: true;
    })
  | (NamedTask & {
      /** `retry`: the attempt failed and will be retried. `returned`: the worker released the task or was lost. */
      readonly type: 'failed' | 'retry' | 'returned' | 'blocked' | 'parked';
      readonly reason: string;
    })
  | ({ readonly type: 'output' } & OutputLine)
  | PhaseEvent
  /** Something about a merge queue that the user should know now. */
  | { readonly type: 'queue'; readonly queue: string; readonly notice: string }
  | { readonly type: 'node'; readonly id: string; readonly change: 'registered' | 'gone' }
  | { readonly type: 'paused'; readonly reason: string }
  /** The budget is exhausted and scheduling stops, or, if `exhausted` is undefined, scheduling resumes. */
  | { readonly type: 'budget'; readonly exhausted: string | undefined; readonly hasReserve?: true | undefined }
  | { readonly type: 'resumed' }
  /** `words` states which account is on hold, until when and why, or that it is available again. */
  | { readonly type: 'account'; readonly words: string }
  | { readonly type: 'stopping' };

/** Lines of output kept for the live view. */
const KEPT_LINES = 20;

/** The maximum number of lines printed from the output of a finished attempt, and from each of its hooks. */
const MAX_PRINTED_LINES = 50;

type TaskChange = Extract<TaskEvent, { readonly type: 'task' }>;

export interface RunOrigin {
  readonly swarm: string;
  readonly startedAt: number;
  /** How the user invokes this program. Default: `raft-manager`. */
  readonly command?: string;
  /** The ids of tasks that do not set `retries`. */
  readonly withDefaultRetries?: ReadonlySet<string>;
  /** Wall clock in ms. */
  readonly now?: () => number;
  /** Default: `merge`. */
  readonly phases?: PhaseDetail;
  /** Default: everything is shown. */
  readonly filter?: LogFilter;
}

/** Builds the view of a run from the notices of the log. */
export class RunProgress {
  readonly #swarm: string;
  readonly #command: string;
  readonly #startedAt: number;
  readonly #now: () => number;
  readonly #tasks = new Map<string, TaskJson>();
  readonly #phaseEvents: PhaseEvents;
  readonly #filter: LogFilter;
  #leadership = NO_LEADERSHIP;
  #nodes: RunView['nodes'] = [];
  #output: readonly OutputLine[] = [];
  /** Output lines of running attempts that were printed already, by task. */
  readonly #printedLines = new Map<string, Set<string>>();
  /** Tasks whose `pre` hook is not printed at their end, because its output or that of the executor was printed already. */
  readonly #pastPreHook = new Set<string>();
  #phase: RunView['phase'] = 'working';
  readonly #holds = new Map<string, Hold>();
  /** Tasks with the default number of retries; emptied when the first of them is retried. */
  #withDefaultRetries: ReadonlySet<string>;

  /** All times are wall clock in ms, like those of the task records. */
  constructor(origin: RunOrigin) {
    const { swarm, startedAt, now = Date.now, phases = 'merge', withDefaultRetries = new Set() } = origin;
    this.#filter = origin.filter ?? new LogFilter('all');
    this.#phaseEvents = new PhaseEvents(phases);
    this.#now = now;
    this.#withDefaultRetries = withDefaultRetries;
    this.#swarm = swarm;
    this.#command = origin.command ?? 'raft-manager';
    this.#startedAt = startedAt;
  }

  /** Applies one notice and returns the events to print, in order. */
  take(notice: Notice): readonly ProgressEvent[] {
    if (notice.type === 'role') return this.#onRole(notice).filter((event) => this.#filter.shows(event));
    if (notice.type === 'restored') return [];
    const phases = this.#phaseEvents.take(notice.tasks, this.#tasks);
    for (const task of notice.tasks) this.#tasks.set(task.id, task);
    const written = notice.events.filter((event) => event.type === 'output');
    for (const { isCheck, taskId } of written) if (!isCheck) this.#pastPreHook.add(taskId);
    const output = this.#onOutput(written.filter(({ isCheck }) => !isCheck || this.#filter.showsChecks));
    const events = [...notice.events.flatMap((event) => this.#eventsOf(event)), ...phases, ...output]
      .filter((event) => this.#filter.shows(event))
      .map((event) => (event.type === 'output' ? this.#withRelativePaths(event) : event));
    const printed = events.filter((event) => event.type === 'output').filter(({ source }) => source !== 'check');
    this.#output = [...this.#output, ...printed].slice(-KEPT_LINES);
    return events;
  }

  /** Replaces all tasks: at the start, and after notices may have been missed. */
  setTasks(tasks: readonly TaskJson[]): void {
    this.#tasks.clear();
    for (const task of tasks) this.#tasks.set(task.id, task);
  }

  setNodes(nodes: RunView['nodes']): void {
    this.#nodes = nodes;
  }

  setHolds(holds: readonly Hold[]): void {
    this.#holds.clear();
    for (const hold of holds) this.#holds.set(hold.account, hold);
  }

  stopping(): void {
    this.#phase = 'stopping';
  }

  /** The run's tasks, in order of submission. */
  get tasks(): readonly TaskJson[] {
    return [...this.#tasks.values()];
  }

  view(now: number): RunView {
    const others = this.tasks.filter((task) => !isMerging(task));
    const running = others.filter(({ state }) => state === 'running');
    return {
      swarm: this.#swarm,
      ...this.#leadership,
      nodes: this.#nodes,
      counts: countStates(others.filter(({ role }) => role === undefined)),
      needs: others.filter((task) => waitsForPerson(task, 'run')),
      command: this.#command,
      usage: sumUsage(this.tasks),
      holds: holdLines([...this.#holds.values()], now),
      running: running.map(({ id, title, agent, phase, reason, startedAt }) => ({
        taskId: id,
        title,
        agent: agent ?? '',
        elapsedMs: Math.max(0, now - (startedAt ?? now)),
        ...present({
          remark: phase == null ? undefined : reason || (phase === 'setup' || phase === 'review' ? phase : undefined),
        }),
      })),
      ...present({ merging: mergingOf(this.tasks.filter(isMerging)) }),
      output: this.#output,
      elapsedMs: now - this.#startedAt,
      phase: this.#phase,
      ...(!this.#filter.showsCluster && { hidesCluster: true }),
    };
  }

  #withRelativePaths<Line extends OutputLine>(line: Line): Line {
    if (!line.text.includes('/')) return line;
    const { branch, runId } = this.#tasks.get(line.taskId) ?? {};
    const run = runId ?? branch?.split('/')[1];
    if (run === undefined) return line;
    const text = relativeTo({ run, taskId: bareId(line.taskId), repository: process.cwd(), mayShareCheckout: false })(
      line.text,
    );
    // The output of `pwd` would say nothing.
    return text === '.' ? line : { ...line, text };
  }

  #onRole({ status }: Extract<Notice, { readonly type: 'role' }>): readonly ProgressEvent[] {
    const before = this.#leadership;
    this.#leadership = observeLeader(before, status);
    const { coordinator, term } = this.#leadership;
    return this.#leadership === before || coordinator === undefined ? [] : [{ type: 'elected', coordinator, term }];
  }

  #eventsOf(event: TaskEvent): readonly ProgressEvent[] {
    switch (event.type) {
      case 'task':
        return this.#onTask(event);
      case 'queue':
        return event.notice === undefined ? [] : [{ type: 'queue', queue: event.queue, notice: event.notice }];
      case 'pre-output':
        this.#pastPreHook.add(event.taskId);
        return outputTail(event.taskId, 'pre', event.output).map((line) => ({ type: 'output', ...line }));
      case 'check-failed':
        return this.#filter
          .failureLines(event.output)
          .map((text) => ({ type: 'output', taskId: event.taskId, source: 'check', text }));
      case 'budget':
        return [{ type: 'budget', exhausted: event.exhausted, hasReserve: event.hasReserve }];
      case 'task-forgotten':
        this.#tasks.delete(event.taskId);
        return [];
      case 'instance':
        return [{ type: 'node', id: event.instanceId, change: event.change }];
      case 'account':
        return [{ type: 'account', words: this.#onAccount(event) }];
      case 'paused':
        return [{ type: 'paused', reason: event.reason }];
      case 'resumed':
        return [{ type: 'resumed' }];
      default:
        return [];
    }
  }

  #onAccount({ account, hold }: Extract<TaskEvent, { readonly type: 'account' }>): string {
    if (hold === undefined) this.#holds.delete(account);
    else this.#holds.set(account, { account, ...hold });
    return hold === undefined ? `${account} is available again` : holdWords({ account, ...hold }, this.#now());
  }

  /** The events of a task's state change, without the output lines that were printed while the attempt ran. */
  #onTask(event: TaskChange): readonly ProgressEvent[] {
    const task = this.#tasks.get(event.taskId);
    // Work in the merge queue outlives its attempt.
    if (event.to === 'queued' && task !== undefined && isMerging(task)) return [];
    const printedLines = this.#printedLines.get(event.taskId);
    this.#printedLines.delete(event.taskId);
    const isPastPreHook = this.#pastPreHook.delete(event.taskId);
    const isPast = ({ source, text }: OutputLine): boolean =>
      source === 'pre' ? isPastPreHook : source === 'run' && printedLines?.has(text) === true;
    return taskEvents(event, task)
      .filter((progress) => progress.type !== 'output' || !isPast(progress))
      .map((progress) => (progress.type === 'retry' ? this.#addRetryHint(progress) : progress));
  }

  /** Mentions `--retries 0` at the first retry by default, because a retried script may repeat its side effects. */
  #addRetryHint(event: Extract<ProgressEvent, { readonly reason: string; readonly title: string }>): ProgressEvent {
    if (!this.#withDefaultRetries.has(event.taskId)) return event;
    this.#withDefaultRetries = new Set();
    return { ...event, reason: `${event.reason} (disable retries with --retries 0)` };
  }

  /** The log repeats the output of a batch for each of its tasks. It is printed once. */
  #onOutput(events: readonly Extract<TaskEvent, { readonly type: 'output' }>[]): readonly ProgressEvent[] {
    return [...new Set(events.map(({ text }) => text))].flatMap((text) => {
      const ids = events.filter((event) => event.text === text).map(({ taskId }) => taskId);
      const lines = plainLines(text).filter((line) => line.trim() !== '');
      for (const id of ids) {
        const printedLines = this.#printedLines.getOrInsert(id, new Set());
        for (const line of lines) printedLines.add(line);
      }
      return lines.map((line): ProgressEvent => ({ type: 'output', ...batched(ids), source: 'run', text: line }));
    });
  }
}

function mergingOf(tasks: readonly TaskJson[]): RunView['merging'] {
  if (tasks.length === 0) return undefined;
  const idsIn = (phase: TaskJson['phase']): readonly string[] =>
    tasks.filter((task) => task.phase === phase).map(({ id }) => id);
  const reason = tasks.find((task) => task.reason !== '')?.reason ?? '';
  return { verifying: idsIn('verifying'), waiting: idsIn('queued-for-merge'), reason };
}

/** The events for a finished task whose final state change was not reported when it happened. */
export function endEvents(task: TaskJson): readonly ProgressEvent[] {
  const { id: taskId, reason, state: to } = task;
  const owner = { agent: task.agent ?? undefined, fence: task.fence ?? undefined };
  return taskEvents({ type: 'task', taskId, from: 'running', to, reason, ...owner }, task);
}

/** The output of an attempt is printed before its result. */
function taskEvents(change: TaskChange, task: TaskJson | undefined): readonly ProgressEvent[] {
  const event = taskEvent(change, task);
  const hasEnded =
    task !== undefined &&
    ((change.to === 'completed' && !isCompletedUnmet(task)) || (change.from === 'running' && change.to !== 'running'));
  return [...(hasEnded ? outputOf(task) : []), ...(event === undefined ? [] : [event])];
}

function taskEvent(change: TaskChange, task: TaskJson | undefined): ProgressEvent | undefined {
  const { taskId, from, to, reason } = change;
  const named = { taskId, title: task?.title ?? taskId, agent: change.agent ?? '' };
  const { startedAt = null, endedAt = null } = task?.history?.at(-1) ?? task ?? {};
  const elapsedMs = startedAt === null || endedAt === null ? undefined : endedAt - startedAt;
  switch (to) {
    case 'assigned':
    case 'running':
      return { ...named, type: to, elapsedMs: undefined };
    case 'completed':
      return { ...named, type: 'finished', elapsedMs, ...roleOutcome(task) };
    case 'cancelled':
      return { ...named, type: 'cancelled', elapsedMs };
    case 'parked':
      // The task is parked only briefly, until its submission is complete.
      if (submissionStatus({ reason }) === 'waiting') return undefined;
      return { ...named, type: to, reason };
    case 'failed':
    case 'blocked':
      return { ...named, type: to, reason };
    case 'queued': {
      if (from !== 'running' && from !== 'assigned') return undefined;
      return { ...named, type: task?.notBefore == null ? 'returned' : 'retry', reason };
    }
  }
}

function roleOutcome(task: TaskJson | undefined): { readonly outcome?: string; readonly unmet?: true } {
  if (task?.role === undefined) return {};
  return { outcome: task.reason || (task.result?.summary ?? ''), ...(isCompletedUnmet(task) && { unmet: true }) };
}

function outputOf(task: TaskJson): readonly ProgressEvent[] {
  const hook = (name: 'pre' | 'post'): readonly OutputLine[] =>
    task.hooks
      .filter((record) => record.hook === name)
      .flatMap(({ stdout, stderr }) => outputTail(task.id, name, `${stdout}\n${stderr}`));
  const lines = [...hook('pre'), ...outputTail(task.id, 'run', task.output), ...hook('post')];
  return lines.map((line) => ({ type: 'output', ...line }));
}

function outputTail(taskId: string, source: OutputLine['source'], text: string): readonly OutputLine[] {
  const lines = plainLines(text).filter((line) => line.trim() !== '');
  const shown = lastLines(lines, MAX_PRINTED_LINES, '"task show", or "run --json"');
  return shown.map((line) => ({ taskId, source, text: line }));
}
