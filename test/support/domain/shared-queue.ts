import { present } from '#base/values/present.ts';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { type Batch, MergePolicy } from '#domain/queue/merge-policy.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { failsAlike } from '#work/checks/failure-signature.ts';
import { MergeLog } from './merge-log.ts';
import { PLAN } from './run-log.ts';

/** Whether `verify` fails on a machine with the work of these tasks. */
export type Fails = (machine: string, work: readonly string[]) => boolean;

/** A shared run whose host is on `host`. Each machine has one worker, which has its name. */
export class SharedQueue extends MergeLog {
  readonly #level: number;
  readonly #merged: string[] = [];

  constructor(machines: readonly string[], level = RULE_LEVELS.checksPerMachine) {
    super();
    this.#level = level;
    this.ok({ kind: 'raise-level', level });
    this.resume();
    for (const machine of machines) this.join(machine);
  }

  resume(host = 'host'): void {
    this.start('r', { plan: { ...PLAN, sharing: { host, helpers: 'joined' } } });
  }

  join(machine: string, { capacity = 1 } = {}): void {
    const role = machine === 'host' ? { runKey: 'key-r' } : { isJoined: true };
    this.register(machine, { capabilities: [PROMPT_WORK, WORKTREE_WORK], capacity, machine, ...role });
  }

  lose(machine: string): void {
    const { fence, renewedAt } = this.machine.runs.get('r') ?? {};
    this.ok({ kind: 'unregister', instanceId: machine, life: 'first', cause: 'lost' });
    if (machine === 'host') this.ok({ kind: 'expire-run', runId: 'r', fence, renewedAt });
  }

  submitWork(name: string, worktree = {}): void {
    this.add(name, worktree);
    this.enqueue(name);
  }

  /** Offers the queue to the machines in this order until no work waits or an outage begins, and returns what they did. */
  drain(order: readonly string[], fails: Fails): string {
    const story: string[] = [];
    while (this.view.requests.some(({ status }) => status === 'waiting') && !story.at(-1)?.endsWith('waits')) {
      const machine = order.find((one) => !this.view.avoided?.includes(one)) ?? '';
      this.holder = this.take(machine);
      story.push(`${machine}: ${this.#hold(machine, fails).join(', ')}`);
      if (this.view.lease !== undefined && !story.at(-1)?.endsWith('waits'))
        this.ok({ kind: 'release-queue', ...this.holder });
    }
    return story.join('; ');
  }

  #hold(machine: string, fails: Fails): readonly string[] {
    const [policy, steps] = [new MergePolicy(failsAlike), [] as string[]];
    while (this.view.lease !== undefined) {
      if (this.view.recheck?.outage !== undefined && steps.length > 0) return [...steps, 'waits'];
      const step = policy.next(this.view, [], 0);
      if (step.kind === 'wait' || !this.view.requests.some(({ status }) => status === 'waiting')) break;
      if (step.kind === 'verify') steps.push(this.#verify(policy, step.batch, machine, fails));
      else {
        const name = bareId(step.request.taskId);
        this.reject(name, step.rejection);
        if (this.status(name) !== 'waiting') steps.push(`returns ${name}`);
      }
    }
    return steps;
  }

  #verify(policy: MergePolicy, batch: Batch, machine: string, fails: Fails): string {
    const names = batch.requests.map(({ taskId }) => bareId(taskId));
    const failure = fails(machine, [...this.#merged, ...names])
      ? ({ code: 'VERIFY_FAILED', reason: `error of ${machine}`, output: '' } as const)
      : undefined;
    if (names.length === 0) {
      const taskId = this.#level < RULE_LEVELS.checksPerMachine ? undefined : batch.task.taskId;
      const base = { commit: this.view.head, ...present({ failure: failure?.reason, taskId }) };
      if (failure === undefined || policy.hasBaseFailed(batch)) this.ok({ kind: 'report-queue', ...this.holder, base });
      policy.onBase(batch, failure);
    } else if (failure === undefined) {
      this.merge(...names);
      for (const name of names) this.ok({ kind: 'complete', ...this.held(name) });
      this.#merged.push(...names);
      policy.onMerged(batch.requests, this.view.head);
    } else policy.onFailed(batch, batch.requests, failure);
    return `${failure === undefined ? '+' : '-'}${names.join('') || 'base'}`;
  }
}

/** `verify` fails on these machines, whatever the work. */
export const on =
  (...machines: readonly string[]): Fails =>
  (machine) =>
    machines.includes(machine);
