import type { CommandOf, RunFence, TaskCommand } from '#domain/commands/command.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import type { RunPhase } from '#domain/run/run-record.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { Violation } from '../violation.ts';

/** A run, as far as the accepted commands determine it. */
interface Run {
  readonly key: string;
  phase: RunPhase;
  fence: number;
  isPaused: boolean;
  maxTokens: number | null;
}

type TaskChange = Extract<TaskEvent, { readonly type: 'task' }>;

/**
 * What runs promise, checked at every command that is applied for the first time. It keeps its own account of the runs, from
 * the commands, and reads only task records from the machine.
 */
export class RunLedger {
  readonly #runs = new Map<string, Run>();
  /** The run key of each registered instance. */
  readonly #workers = new Map<string, string | undefined>();

  onApplied(body: TaskCommand, { events, result }: ApplyResult, machine: TaskMachine): void {
    if (!result.ok) {
      if (events.length === 0 || !body.kind.endsWith('-run')) return;
      throw new Violation('Honest refusal', `"${body.kind}" was refused with ${result.code}, but had an effect`);
    }
    this.#follow(body, result.value, machine);
    for (const event of events) if (event.type === 'task') this.#onTask(event, body, machine);
    // After its events, which cancel the tasks that are still claimed.
    if (body.kind === 'delete-run') this.#onDeleted(body.runId, machine);
    if (this.#runs.size > 0 && ('usage' in body || body.kind === 'configure')) this.#checkUsage(machine);
  }

  #follow(body: TaskCommand, value: object, machine: TaskMachine): void {
    switch (body.kind) {
      case 'register':
        return void this.#workers.set(body.instanceId, body.runKey);
      case 'start-run':
        return this.#onStarted(body, value as RunFence);
      case 'close-run':
      case 'stop-run':
      case 'finish-run':
        return this.#onHosted(body, tasksOf(machine, body.runId));
      case 'cancel-run':
        this.#known(body.runId).phase = 'cancelled';
        return checkNoneOpen(body.runId, tasksOf(machine, body.runId));
      case 'pause':
      case 'resume':
        for (const [id, run] of this.#runs) {
          const isMeant = body.runId === undefined ? run.phase === 'running' : body.runId === id;
          if (isMeant) run.isPaused = body.kind === 'pause';
        }
        return;
      case 'configure':
        if (body.runId !== undefined && body.maxTokens !== undefined)
          this.#known(body.runId).maxTokens = body.maxTokens;
        return;
      default:
        return;
    }
  }

  #known(runId: string): Run {
    const run = this.#runs.get(runId);
    if (run === undefined) throw new Violation('One name a run', `a command was accepted for the unknown run ${runId}`);
    return run;
  }

  #onStarted({ key, maxTokens }: CommandOf<'start-run'>, { fence, runId }: RunFence): void {
    const before = this.#runs.get(runId);
    const [named = runId] = [...this.#runs].find(([, run]) => run.key === key) ?? [];
    if (named !== runId || (before !== undefined && before.key !== key)) {
      throw new Violation('One name a run', `${key} was started as ${runId}, which is another run`);
    }
    if (before?.phase === 'finished' || before?.phase === 'cancelled') {
      throw new Violation('Ended for good', `${runId} was ${before.phase}, and is started again`);
    }
    const limit = maxTokens === undefined ? (before?.maxTokens ?? null) : maxTokens;
    this.#runs.set(runId, { key, fence, phase: 'running', isPaused: false, maxTokens: limit });
  }

  #onHosted(body: RunFence & Pick<TaskCommand, 'kind'>, tasks: readonly TaskRecord[]): void {
    const { fence, kind, runId } = body;
    const run = this.#known(runId);
    if (fence !== run.fence || (run.phase !== 'running' && run.phase !== 'landing')) {
      const message = `"${kind}" under fence ${fence} was accepted, and ${runId} is ${run.phase} under ${run.fence}`;
      throw new Violation('Fenced hosts', message);
    }
    if (kind === 'stop-run') {
      run.phase = 'stopped';
      return;
    }
    const isFunded = run.maxTokens === null || tokensOf(tasks) < run.maxTokens;
    const open = tasks.find((task) => isLeased(task.phase.state) || (isFunded && isReady(task, tasks)));
    if (open !== undefined) throw new Violation('No abandoned task', `"${kind}" while ${open.id} can progress`);
    const left = tasks.find(({ phase }) => /queued|parked|failed/.test(phase.state));
    if (kind === 'close-run') run.phase = left === undefined ? 'landing' : 'stopped';
    else if (left === undefined) run.phase = 'finished';
    else throw new Violation('No abandoned task', `${runId} finishes while ${left.id} is ${left.phase.state}`);
  }

  #onDeleted(runId: string, machine: TaskMachine): void {
    const { phase } = this.#known(runId);
    const [left] = tasksOf(machine, runId);
    if (phase === 'running' || phase === 'landing' || left !== undefined) {
      throw new Violation('Deleted whole', `${runId} was ${phase} when it was deleted; left: ${left?.id ?? 'nothing'}`);
    }
    this.#runs.delete(runId);
  }

  #onTask({ agent, from, taskId, to }: TaskChange, body: TaskCommand, machine: TaskMachine): void {
    const [runId = '', bare] = taskId.split('/');
    const run = bare === undefined ? undefined : this.#known(runId);
    if (
      run !== undefined &&
      run.phase !== 'running' &&
      run.phase !== 'stopped' &&
      to !== 'cancelled' &&
      to !== 'blocked'
    ) {
      throw new Violation('Ended for good', `${taskId} is ${to} after "${body.kind}", and its run is ${run.phase}`);
    }
    if (!isLeased(to) || isLeased(from)) return;
    const isClaimed = body.kind === 'claim' || (body.kind === 'complete' && body.claimNext?.capabilities !== undefined);
    const isMeant = body.kind !== 'claim' || body.taskId !== undefined || body.runId === (run && runId);
    if (!isMeant || (!isClaimed && this.#workers.get(agent ?? '') !== run?.key)) {
      throw new Violation('Own tasks only', `"${body.kind}" gave ${taskId} to ${agent}, which works for another run`);
    }
    const why = run && whyHeldBack(run, tasksOf(machine, runId));
    if (why !== undefined) throw new Violation('Held back', `"${body.kind}" granted ${taskId}, and its run is ${why}`);
  }

  /** Only tasks of runs use tokens in a simulation. */
  #checkUsage(machine: TaskMachine): void {
    for (const [id, { maxTokens }] of this.#runs) {
      const [shown] = machine.describeRuns(id);
      const used = tokensOf(tasksOf(machine, id));
      if (shown?.usage.inputTokens === used && shown.budget.maxTokens === maxTokens) continue;
      const message = `${id} shows ${shown?.usage.inputTokens} of ${shown?.budget.maxTokens} tokens, not ${used} of ${maxTokens}`;
      throw new Violation('Separate budgets', message);
    }
    if (machine.exhausted === undefined) return;
    throw new Violation('Separate budgets', `runs have used up the budget of the swarm: ${machine.exhausted}`);
  }
}

function whyHeldBack({ isPaused, maxTokens, phase }: Run, tasks: readonly TaskRecord[]): string | undefined {
  if (phase !== 'running') return phase;
  if (isPaused) return 'paused';
  return maxTokens !== null && tokensOf(tasks) >= maxTokens ? 'over its budget' : undefined;
}

function checkNoneOpen(runId: string, tasks: readonly TaskRecord[]): void {
  const open = tasks.find(({ phase }) => !/completed|failed|cancelled/.test(phase.state));
  if (open === undefined) return;
  throw new Violation('Ended for good', `${runId} is cancelled, and ${open.id} is ${open.phase.state}`);
}

function tasksOf({ tasks }: TaskMachine, runId: string): readonly TaskRecord[] {
  return [...tasks.values()].filter(({ id }) => id.startsWith(`${runId}/`));
}

function tokensOf(tasks: readonly TaskRecord[]): number {
  return tasks.reduce((sum, { usage }) => sum + (usage?.inputTokens ?? 0), 0);
}

function isLeased(state: string | undefined): boolean {
  return state === 'assigned' || state === 'running';
}

/** Also during the pause after a failure. */
function isReady({ phase, spec }: TaskRecord, tasks: readonly TaskRecord[]): boolean {
  const isCompleted = (id: string): boolean => tasks.some((task) => task.id === id && task.phase.state === 'completed');
  return phase.state === 'queued' && spec.dependsOn.every(isCompleted);
}
