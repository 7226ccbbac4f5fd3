import { expect } from 'vitest';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues, TaskResult } from '#domain/commands/result.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { TaskIndex } from '#domain/machine/task-index.ts';
import { leaseOf, type TaskRecord } from '#domain/task/task.ts';
import { Spending } from './spending.ts';

/**
 * What clients can conclude from the answers alone, as simply as possible: who holds which lease, what is
 * completed, which key created which tasks. A contradiction is a bug in the machine.
 */
export class Model {
  readonly leases = new Map<string, number>();
  readonly completed = new Set<string>();
  /** How the attempt with a fence ended, by `task/fence`. */
  readonly #ended = new Map<string, string>();
  readonly #keys = new Map<string, readonly string[]>();
  readonly #dependsOn = new Map<string, readonly string[]>();
  readonly #spending = new Spending();

  /** The usage reported with a fence. */
  meterOf(task: { readonly taskId: string; readonly fence: number }): number {
    return this.#spending.meterOf(task);
  }

  observe(command: TaskCommand, result: TaskResult, index: number): void {
    const isHeld = 'taskId' in command && 'fence' in command && this.leases.get(command.taskId) === command.fence;
    // A repeated end of an attempt gets its former answer, which adds nothing.
    if (isHeld || !('fence' in command)) this.#spending.observe(command, result);
    switch (command.kind) {
      case 'submit':
        return this.#submitted(command, result);
      case 'assign':
        for (const { taskId, fence } of valueIn<'assign'>(result)?.assigned ?? []) this.#granted(taskId, fence, index);
        return;
      case 'claim': {
        const value = valueIn<'claim'>(result);
        // The answer to a repeated request.
        if (value?.fence === index) this.#granted(value.taskId, value.fence, index);
        return;
      }
      case 'cancel':
        if (result.ok) this.#end(command.taskId, 'cancelled');
        return;
      case 'revise':
        if (result.ok) this.#end(command.task.id, 'release');
        return;
      case 'register':
      case 'unregister':
        return this.#returned(command, valueIn<'register'>(result)?.returned ?? []);
      case 'start':
      case 'note':
      case 'save-turn':
      case 'progress':
      case 'record-delivery':
      case 'fail':
      case 'release':
      case 'expire':
        return this.#fenced(command, result);
      case 'complete':
        this.#fenced(command, result);
        return this.#gaveNext(valueIn<'complete'>(result)?.next, index);
      default:
        return;
    }
  }

  #submitted(command: Extract<TaskCommand, { kind: 'submit' }>, result: TaskResult): void {
    const value = valueIn<'submit'>(result);
    const first = this.#keys.get(command.key);
    const again = first === undefined ? value : { taskIds: first, repeated: true };
    expect(value, 'the same key gives the same tasks').toEqual(again);
    if (value === undefined || value.repeated) return;
    this.#keys.set(command.key, value.taskIds);
    for (const spec of command.tasks) this.#dependsOn.set(spec.id, spec.dependsOn);
  }

  #returned(command: TaskCommand, ids: readonly string[]): void {
    const notHeld = ids.filter((id) => !this.leases.has(id));
    expect(notHeld, 'what is given back was held').toEqual([]);
    const inOrder = command.kind === 'unregister' && command.cause === 'stopped';
    for (const id of ids) this.#end(id, inOrder ? 'release' : 'lost');
  }

  #granted(id: string, fence: number, index: number): void {
    expect(fence, 'the fence is the index of the grant').toBe(index);
    expect(this.leases.get(id), `${id} had no other valid lease`).toBe(undefined);
    expect(this.completed.has(id), `${id} was not completed before`).toBe(false);
    const unmet = (this.#dependsOn.get(id) ?? []).filter((on) => !this.completed.has(on));
    expect(unmet, `all that ${id} depends on is completed`).toEqual([]);
    this.#spending.checkGrant(id);
    this.leases.set(id, fence);
  }

  /** The task that came with the end of another one. A repeated report names it as long as its lease is valid. */
  #gaveNext(next: ResultValues['complete']['next'], index: number): void {
    if (next?.fence === index) this.#granted(next.taskId, next.fence, index);
    expect(this.leases.get(next?.taskId ?? ''), 'the lease on the next task is valid').toBe(next?.fence);
  }

  #fenced(command: TaskCommand & { taskId: string; fence: number }, result: TaskResult): void {
    const { kind, taskId, fence } = command;
    const isValid = this.leases.get(taskId) === fence;
    const isRetry = this.#ended.get(`${taskId}/${fence}`) === kind;
    const code = result.ok ? 'ok' : result.code;
    expect(expectedCodes(command, { isValid, isRetry }), `${kind} of ${taskId} under ${fence}`).toContain(code);
    if (!isValid || !result.ok || GOES_ON.has(kind)) return;
    if (kind === 'save-turn' && valueIn<'save-turn'>(result)?.state === 'running') return;
    this.#end(taskId, kind);
    if (kind === 'complete') this.completed.add(taskId);
  }

  #end(taskId: string, how: string): void {
    const fence = this.leases.get(taskId);
    if (fence === undefined) return;
    this.leases.delete(taskId);
    this.#ended.set(`${taskId}/${fence}`, how);
  }

  /**
   * Compares the machine's state with what its answers imply, and its indexes with its records, both record by record
   * and rebuilt.
   */
  check(machine: TaskMachine, at: number): void {
    this.#spending.check(machine);
    const { tasks } = machine;
    const records = [...tasks.values()];
    const leases = records.flatMap((record) => leaseOf(record)?.fence.toString().concat('/', record.id) ?? []);
    const shown = {
      lost: [...this.#dependsOn.keys()].filter((id) => !tasks.has(id)),
      leases: leases.sort(),
      leased: idsOf(machine.leased()),
      completed: idsOf(records.filter(({ phase }) => phase.state === 'completed')),
      wronglyBlocked: idsOf(records.filter((record) => isWronglyBlocked(tasks, record))),
      ready: [...machine.readyTasks(at)].sort(),
      wakeUp: machine.nextWakeUp(at),
      counts: machine.counts,
    };
    const again = builtAnew(tasks, at);
    expect(shown).toEqual({
      lost: [],
      leases: [...this.leases].map(([id, fence]) => `${fence}/${id}`).sort(),
      leased: [...this.leases.keys()].sort(),
      completed: [...this.completed].sort(),
      wronglyBlocked: [],
      ready: idsOf(records.filter((record) => isReady(tasks, record, at))),
      wakeUp: again.delayed.first()?.major,
      counts: again.counts,
    });
    const readyAgain = [...again.ready.values()].flatMap(({ slots }) => [...slots]);
    expect(idsOf(readyAgain)).toEqual(shown.ready);
  }
}

function expectedCodes({ kind }: TaskCommand, lease: { isValid: boolean; isRetry: boolean }): readonly string[] {
  if (lease.isValid) return kind === 'expire' ? ['ok', 'STALE_EXPIRY'] : ['ok'];
  // Only commands that clients repeat without a session are recognised by their fence.
  const isRecognised = lease.isRetry && (kind === 'fail' || kind === 'release');
  if (lease.isRetry && kind === 'complete') return ['ok'];
  return isRecognised ? ['ok', 'STALE_FENCE'] : ['STALE_FENCE', 'UNKNOWN_TASK'];
}

function valueIn<Kind extends TaskCommand['kind']>(result: TaskResult): ResultValues[Kind] | undefined {
  return result.ok ? (result.value as ResultValues[Kind]) : undefined;
}

function idsOf(items: readonly { readonly id: string }[]): readonly string[] {
  return items.map(({ id }) => id).sort();
}

/** A waiting task is blocked exactly when a dependency is failed, cancelled or blocked. */
function isWronglyBlocked(tasks: ReadonlyMap<string, TaskRecord>, { phase, spec }: TaskRecord): boolean {
  const isBlocked = spec.dependsOn.some((on) => BAD.has(tasks.get(on)?.phase.state ?? 'missing'));
  return isBlocked ? phase.state === 'queued' : phase.state === 'blocked';
}

const GOES_ON = new Set<TaskCommand['kind']>(['start', 'note', 'progress', 'record-delivery']);

const BAD = new Set(['failed', 'cancelled', 'blocked']);

function isReady(tasks: ReadonlyMap<string, TaskRecord>, { phase, spec }: TaskRecord, at: number): boolean {
  if (phase.state !== 'queued' || phase.notBefore > at) return false;
  return spec.dependsOn.every((on) => tasks.get(on)?.phase.state === 'completed');
}

function builtAnew(tasks: ReadonlyMap<string, TaskRecord>, at: number): TaskIndex {
  const index = new TaskIndex(tasks);
  for (const record of tasks.values()) index.update(undefined, record);
  index.setClock(at);
  return index;
}
