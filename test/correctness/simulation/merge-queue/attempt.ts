/** An attempt whose agent is a model: it commits, waits for the verdict of the queue, and revises rejected work. */

import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { pause } from '#base/time/clock.ts';
import { isRetriable } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import type { TaskFence } from '#consensus/tasks/commands/command.ts';
import type { Rejection, RequestedWork } from '#consensus/tasks/commands/queue-command.ts';
import type { TaskMachine } from '#consensus/tasks/machine/machine.ts';
import type { RequestView } from '#consensus/tasks/queue/queue-view.ts';
import { isUndelivered } from '#consensus/tasks/task/note.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { AttemptCapacity } from '#work/attempt/capacity.ts';
import type { AttemptOutcome } from '#work/attempt/outcome.ts';
import type { AttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import type { QueueLog } from '#work/merge-queue/port.ts';
import { AttemptSteps, MAX_AGENT_MS } from './attempt-steps.ts';
import type { DelayChecks } from './delay-checks.ts';
import { addedTask, roleAttempt } from './goal.ts';
import type { QueueLedger } from './ledger.ts';
import { type Effect, type PlannedTask, QUEUE } from './plan.ts';
import type { Host, World } from './world.ts';

interface Setting {
  readonly world: World;
  readonly host: Host;
  readonly ledger: Pick<QueueLedger, 'onAgent'>;
  readonly delays?: DelayChecks;
  /** The replica of the worker. */
  readonly machine: Pick<TaskMachine, 'tasks'>;
}

const RETRY_MS = 300;

export function modelAttempts(setting: Setting): AttemptRunner {
  const { host, world } = setting;
  const run: AttemptRunner = (attempt) => {
    if (attempt.record.spec.role === undefined) return new ModelAttempt(setting, attempt).run();
    const readHead = async () => (await attempt.queues.logOf(QUEUE).read()).view?.head ?? world.repository.base;
    return roleAttempt(world, host, { ...attempt, readHead });
  };
  return (attempt) =>
    run(attempt).catch((error: unknown): AttemptOutcome => {
      if (!attempt.signal.aborted && !hasCode(error, 'STALE_FENCE', 'STOPPED')) setting.world.fail(error);
      return attempt.signal.reason === 'stopping' ? { kind: 'handed-back', reason: '' } : { kind: 'lost' };
    });
}

class ModelAttempt {
  readonly #setting: Setting;
  readonly #task: TaskFence;
  readonly #planned: PlannedTask;
  readonly #base: string;
  readonly #signal: AbortSignal;
  readonly #log: QueueLog;
  readonly #steps: AttemptSteps;
  readonly #capacity: AttemptCapacity;
  #effect: Effect;
  #feedback: string | undefined;
  #commentsUpTo = 0;
  #rounds = 0;

  constructor(setting: Setting, { fence, queues, record, signal }: Parameters<AttemptRunner>[0]) {
    const { plan, repository } = setting.world;
    const planned = plan.tasks.find(({ id }) => id === bareId(record.id)) ?? addedTask(record);
    if (planned === undefined) throw new Error(`${record.id} is not in the plan`);
    this.#setting = setting;
    this.#task = { taskId: record.id, fence };
    this.#planned = planned;
    this.#base = record.spec.worktree?.base ?? repository.base;
    this.#signal = signal;
    this.#log = queues.logOf(QUEUE);
    this.#steps = new AttemptSteps({ ...setting, claim: this.#task, log: this.#log, signal });
    this.#capacity = new AttemptCapacity({
      claim: this.#task,
      clock: setting.host.clock,
      isEnabled: async () => true,
      log: this.#log,
      signal,
    });
    this.#effect = planned.effect;
  }

  async run(): Promise<AttemptOutcome> {
    const { host, world } = this.#setting;
    await this.#persist(async () => {
      await host.git(this.#signal);
      await this.#log.execute({ kind: 'start-queue', queue: QUEUE, head: world.repository.branch, task: this.#task });
      await this.#log.execute({ kind: 'report-phase', ...this.#task, phase: 'working' });
    });
    const told = new Set<Rejection['code']>();
    for (;;) {
      const { outcome: work, rejection, status } = await this.#deliver(await this.#checkedWork());
      if (status === 'merged' || rejection === undefined) {
        await host.step(200, this.#signal);
        return { kind: 'completed', work };
      }
      const { code, reason } = rejection;
      const isHopeless = code === 'BASE_FAILING' || (code === 'VERIFY_FAILED' && this.#planned.isStubborn);
      if (isHopeless && told.has(code)) {
        await host.step(MAX_AGENT_MS, this.#signal);
        return { kind: 'failed', work, code, reason, next: 'park' };
      }
      told.add(code);
      this.#feedback = reason;
      const { breaks: _fixed, clashes: _resolved, ...harmless } = this.#effect;
      if (code === 'VERIFY_FAILED' && !this.#planned.isStubborn) this.#effect = harmless;
      const { alters: _restored, ...lossless } = this.#effect;
      if (code === 'TESTS_LOST') this.#effect = lossless;
    }
  }

  /** Rounds of the agent until one passes its checks, which may outlast the time for which the agent is kept. */
  async #checkedWork(): Promise<RequestedWork> {
    const { host, ledger, world } = this.#setting;
    for (;;) {
      const requested = await this.#work();
      if (!world.plan.hasChecks) return requested;
      await this.#capacity.beginChecks();
      this.#capacity.releaseAfter(world.chance.pick([0, MAX_AGENT_MS / 2]));
      await host.step(MAX_AGENT_MS, this.#signal);
      if (world.chance.happens(0.5)) {
        await this.#capacity.acquire('checks');
        const end = ledger.onAgent(this.#task, { name: `review of ${requested.commit}`, commentsUpTo: 0 });
        await host.step(MAX_AGENT_MS, this.#signal);
        end();
      }
      if (world.chance.happens(0.8)) {
        await this.#capacity.endChecks();
        return requested;
      }
      await this.#capacity.acquire('round');
    }
  }

  /** One round of the agent, on the current head. */
  async #work(): Promise<RequestedWork> {
    const { ledger, machine, world } = this.#setting;
    const { repository } = world;
    const { fence, taskId } = this.#task;
    await this.#steps.run('git');
    await this.#steps.run('setup');
    const head = (await this.#log.read()).view?.head ?? repository.base;
    const name = `${bareId(taskId)}@${fence}.${this.#rounds++}`;
    this.#commentsUpTo = machine.tasks.get(taskId)?.notes.at(-1)?.index ?? 0;
    const end = ledger.onAgent(this.#task, { name, commentsUpTo: this.#commentsUpTo });
    await this.#steps.callAgent(this.#feedback);
    end();
    await this.#steps.run('git');
    const { notes = [] } = machine.tasks.get(taskId) ?? {};
    if (notes.some(isUndelivered)) {
      const delivery = { kind: 'record-delivery', ...this.#task, commentsUpTo: this.#commentsUpTo } as const;
      await this.#persist(() => this.#log.execute(delivery));
    }
    const start = repository.merge(head, this.#base);
    const commit = repository.commit(start, { ...this.#effect, name, taskId, verify: this.#planned.verify });
    const { file = taskId, waiver: tests } = this.#effect;
    const files = world.plan.hasRepairTurns && [file];
    return { commit, start, ...present({ onto: start === head ? undefined : this.#base, files, tests }) };
  }

  /** Leaves the earlier tests to the queue. If it returns them, the gate runs them and any finding is accepted. */
  async #deliver(requested: RequestedWork): Promise<RequestView> {
    if (this.#effect.earlierTests === undefined) return this.#submit(requested);
    const request = await this.#submit({ ...requested, addedTests: ['a.test.js'] });
    return request.rejection?.isUnchecked ? this.#submit(requested) : request;
  }

  /** Resolves when the work is merged, or is rejected and the agent may continue. */
  async #submit(requested: RequestedWork): Promise<RequestView> {
    const work = { branch: this.#task.taskId, commit: requested.commit, merged: false, verified: false };
    const fields = { ...this.#task, output: '', hooks: [], work, requested, commentsUpTo: this.#commentsUpTo };
    const { index } = await this.#persist(() => this.#log.execute({ kind: 'enqueue', ...fields }));
    for (;;) {
      this.#signal.throwIfAborted();
      const { changed, view } = await this.#log.read();
      const request = view?.requests.find((one) => one.taskId === this.#task.taskId && one.index >= index);
      if (request?.status === 'merged' || request?.status === 'revising') return request;
      await changed(this.#signal);
    }
  }

  async #persist<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      this.#signal.throwIfAborted();
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof SwarmError && (isRetriable(error) || error.code === 'TIMEOUT'))) throw error;
      }
      await pause(this.#setting.host.clock, RETRY_MS, this.#signal);
    }
  }
}
