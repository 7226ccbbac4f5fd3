/** The steps of a host from its start in the log to the stop of its workers. They use only the log and the port. */

import { hasCode, ifCode, ifSwarmError, invariant } from '#base/errors/errors.ts';
import { whenAborted } from '#base/time/abortable-wait.ts';
import { pause, wallTimeOf } from '#base/time/clock.ts';
import type { OutageWaitOptions } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import type { RunFence, TaskSpec } from '#domain/commands/command.ts';
import { hasEnded } from '#domain/run/run.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { logStore, type RunStore } from '../read/run-store.ts';
import type { RunEvent } from '../record/events.ts';
import { hostWaitOptions, LONG_TIMEOUT } from '../record/host-wait.ts';
import { outageLimitOf } from '../record/settings.ts';
import { describeTimeLimit, reservedMsOf, reserveTimeOf, stopTimeOf, type TimeLimit } from '../record/time-limit.ts';
import { closeOrStop, endingOf } from './conclusion.ts';
import { writeDueDigest } from './digest.ts';
import { watchEarlyTesters } from './early-testers.ts';
import { fencedClient } from './fenced-client.ts';
import { type CheckAccess, planDueRemoval, recordIssueChanges, renewCheck, startDueCheck } from './goal-checker.ts';
import type { Alarm, AlarmEffect } from './machine/state.ts';
import { RunMonitor } from './monitor.ts';
import { OutageWatch } from './outage-watch.ts';
import type { RunConnection, SettledChecks, Workplace } from './port.ts';
import type { HostLoopOptions } from './run-options.ts';
import { renewHostLease } from './shared-host.ts';
import { type PushOptions, queueTasks, recordStart, shareBases, whyStartsPaused } from './start.ts';
import type { TenureSteps } from './steps.ts';

type Given<Kind extends keyof TenureSteps> = Parameters<TenureSteps[Kind]>[0];
type Result<Kind extends keyof TenureSteps> = ReturnType<TenureSteps[Kind]>;

/** The run as this host has it in the log. */
interface Hold extends RunConnection {
  readonly held: RunFence;
  readonly store: RunStore;
}

/** The short timeout for the last command of a run that has failed, possibly because its swarm is gone. */
const SHORT_TIMEOUT = { timeoutMs: 2_000 } as const;

/** Executes the `TenureSteps`, and reports each `Alarm` to the state machine. */
export class Tenure implements TenureSteps {
  #run: PlannedRun;
  readonly #options: HostLoopOptions;
  readonly #raise: (alarm: Alarm) => AlarmEffect;
  readonly #workplace: Workplace;
  readonly #monitor: RunMonitor;
  readonly #outages: OutageWatch;
  /** Aborted when the host is told to stop. */
  readonly #stopping = new AbortController();
  /** Aborted once the workers have stopped. */
  readonly #over = new AbortController();
  /** Present once the log has given the run to this host. */
  #hold: Hold | undefined;
  #endLease: (() => void) | undefined;
  /** The latest update of the result before the run closes. */
  #preparing: Promise<void> | undefined;
  /** Resolves when the trial of the base has ended or is no longer waited for. Until then the commands of `#run` may change. */
  #trial: Promise<void> | undefined;
  readonly #closing = new AbortController();
  #stopReason: string | undefined;
  /** Set when the time limit stops the run, which leaves no time for a grace period. */
  #isOutOfTime = false;

  constructor(run: PlannedRun, options: HostLoopOptions, raise: (alarm: Alarm) => AlarmEffect) {
    this.#run = run;
    this.#options = options;
    this.#raise = raise;
    this.#outages = new OutageWatch({
      clock: options.clock,
      limitMs: outageLimitOf(run.settings),
      readQueued: async () => {
        const { returned = [], waiting = [] } = (await this.#hold?.store.run().catch(ifSwarmError))?.queue ?? {};
        return [...returned, ...waiting];
      },
      onLimit: (reason) => this.#alarm({ kind: 'obstructed', reason }),
    });
    // The monitor receives notices before the host has the run, but sends no request until then.
    const client: TaskClient = {
      execute: (command, how) => this.#log.client.execute(command, how),
      query: (query, how) => this.#log.client.query(query, how),
    };
    this.#monitor = new RunMonitor({
      ...options,
      client,
      key: run.key,
      onEvent: this.#onEvent,
      beforeClose: (settled) => {
        this.#preparing = this.#prepareLanding(settled);
        return this.#preparing;
      },
      onPassedWork: watchEarlyTesters({
        clock: options.clock,
        signal: AbortSignal.any([this.#stopping.signal, this.#over.signal]),
        read: () => ({ access: this.#checkAccess, planned: this.#run }),
        onError: (error) => this.#monitor.fail(error),
      }),
      onReplaced: () => this.#alarm({ kind: 'replaced' }),
    });
    this.#workplace = options.port.workplace(run, {
      signal: this.#stopping.signal,
      failure: this.#monitor.settled,
      onEvent: this.#onEvent,
      onChange: (change) => (change.type === 'resync' ? this.#monitor.onReconnected() : this.#monitor.onNotice(change)),
      onFailed: (error) => this.#alarm({ kind: 'swarm-failed', error }),
    });
  }

  /** The plan, with the commands that the trial of the base has settled. */
  get run(): PlannedRun {
    return this.#run;
  }

  async start(): Result<'start'> {
    const { budget, clock, signal, timeLimit } = this.#options;
    const interrupt = (): void => this.#alarm({ kind: 'interrupted' });
    if (signal.aborted) interrupt();
    else signal.addEventListener('abort', interrupt, { signal: this.#over.signal });
    if (timeLimit !== undefined)
      this.#at(stopTimeOf(timeLimit), () => {
        this.#isOutOfTime = true;
        this.#alarm({ kind: 'obstructed', reason: describeTimeLimit(timeLimit) });
      });
    const { folder, held, sharing, unfenced } = await this.#workplace.start(async (log, admission) => ({
      ...admission,
      unfenced: log,
      held: await recordStart(log, this.#run, { admission, budget }),
    }));
    const { runId } = held;
    const isShared = sharing !== undefined;
    const client = fencedClient(unfenced, held, () => this.#alarm({ kind: 'replaced' }));
    this.#hold = { client, folder, held, runId, store: logStore(client, runId, clock) };
    const { leaseMs } = this.#run.settings.roster;
    const onSilence = (): void => this.#alarm({ kind: 'cut-off' });
    if (isShared) this.#endLease = renewHostLease(client, held, { clock, leaseMs, onSilence });
    return { held, isShared };
  }

  async queue(): Promise<void> {
    const queueing = this.#queue();
    await Promise.race([queueing, this.#monitor.settled.then(() => queueing)]);
  }

  async watch(): Promise<void> {
    const settled = this.#monitor.settled.then(() => 'settled');
    if ((await Promise.race([settled, whenAborted(this.#stopping.signal)])) === 'settled') await this.#preparing;
  }

  async drain(): Promise<void> {
    await Promise.race([this.#monitor.settled, this.#monitor.drain(this.#isOutOfTime ? 0 : undefined)]);
    await this.#preparing;
  }

  async close(): Result<'close'> {
    const { client, held, store } = this.#log;
    this.#closing.abort();
    await this.#trial;
    await this.#recordReason(this.#stopReason);
    const isComplete = await closeOrStop(client, held);
    // Landing releases the tasks that are still running, so their states are read before that.
    const tasks = await store.tasks();
    this.#onEvent({ type: 'stopping' });
    const run = await store.run();
    return { isComplete, isStoppedByOther: this.#monitor.isStoppedByOther, run, tasks };
  }

  async land({ isComplete, isHalted, tasks }: Given<'land'>): Result<'land'> {
    const { coordinator = null, elections, term } = this.#monitor.leadership;
    this.#checkCheckout();
    const ending = () => endingOf({ isComplete, isHalted: isHalted || this.#stopping.signal.aborted });
    return { ...(await this.#workplace.land(ending, tasks)), coordinator, elections, term };
  }

  async finish({ command, delivery }: Given<'finish'>): Result<'finish'> {
    const { client, held, store } = this.#log;
    if (command !== undefined) {
      await this.#recordReason(this.#stopReason);
      await client.execute({ kind: command, ...held }, LONG_TIMEOUT);
    }
    const stored = await store.run();
    // The log lacks the reason if the attempt to record it has failed.
    const run = hasEnded(stored.state) ? stored : { ...stored, ...present({ reason: this.#stopReason }) };
    await this.#workplace.archive(run);
    return { run, swarm: run.key, exhausted: run.budget.exhausted, ...delivery };
  }

  async explain(): Result<'explain'> {
    const isCheckoutGone = this.#checkCheckout();
    await this.#recordReason(this.#stopReason);
    return { isCheckoutGone };
  }

  async abandon(): Promise<void> {
    const { client, held } = this.#log;
    await client.execute({ kind: 'stop-run', ...held }, SHORT_TIMEOUT).catch(ifSwarmError);
  }

  async shutDown(): Promise<void> {
    this.#closing.abort();
    this.#outages.close();
    this.#monitor.close();
    this.#onEvent({ type: 'stopping' });
    this.#endLease?.();
    await this.#workplace.stop().finally(() => this.#over.abort());
  }

  /** Reports an alarm, and interrupts the step in progress as the state machine says. */
  #alarm(alarm: Alarm): void {
    if (this.#over.signal.aborted) return;
    const interruption = this.#raise(alarm);
    if (interruption.kind === 'abort' && interruption.reason !== undefined) {
      this.#stopReason = interruption.reason;
      // The warning comes now, because there is no report if the log cannot be written.
      this.#options.warn(`stopping the run: ${interruption.reason}`);
    }
    if (interruption.kind === 'fail' || interruption.kind === 'dismiss') this.#monitor.fail(interruption.error);
    if (interruption.kind === 'abort' || interruption.kind === 'dismiss') this.#stopping.abort();
  }

  /** Calls `act` at the wall clock time `time`, unless the workers have stopped by then. */
  #at(time: number, act: () => void): void {
    const { clock } = this.#options;
    const { signal } = this.#over;
    void pause(clock, time - wallTimeOf(clock), signal).then(() => signal.aborted || act());
  }

  /** Has the log stop the coders once only the reserve of `limit` is left. If that fails, the run stops at the limit. */
  #scheduleReserve(limit: TimeLimit): void {
    const { client, held } = this.#log;
    const timeReserve = { limit: limit.durationMs, kept: reservedMsOf(limit) };
    this.#at(reserveTimeOf(limit), () => {
      if (this.#stopping.signal.aborted || this.#closing.signal.aborted) return;
      client
        .execute({ kind: 'report-run', ...held, reason: '', timeReserve }, LONG_TIMEOUT)
        .catch(ifSwarmError)
        .catch((error: unknown) => this.#monitor.fail(error));
    });
  }

  readonly #onEvent = (event: RunEvent): void => {
    this.#outages.onEvent(event);
    this.#checkCheckout();
    if (event.type === 'outage' && this.#stopReason === undefined) void this.#recordReason(event.reason ?? '');
    this.#options.onEvent(event);
  };

  /**
   * Raises an alarm if the checkout of the run no longer exists, and returns whether it is gone. Without the checkout the
   * workers would fail every attempt, whereas a resumed run finds another checkout of the repository.
   */
  #checkCheckout(): boolean {
    const checkout = this.#workplace.missingCheckout();
    if (checkout === undefined) return false;
    this.#alarm({
      kind: 'obstructed',
      reason: `${checkout} no longer exists; resume in any checkout of the repository`,
    });
    return true;
  }

  /** Records in the log why the run waits or stops. The reason is only for display, so a failure to record it is ignored. */
  async #recordReason(reason: string | undefined): Promise<void> {
    if (this.#hold === undefined || reason === undefined) return;
    const { client, held } = this.#hold;
    await client.execute({ kind: 'report-run', ...held, reason }).catch(ifSwarmError);
  }

  async #queue(): Promise<void> {
    const { client, folder, held, runId, store } = this.#log;
    const run = this.#run;
    await this.#monitor.begin(held);
    await this.#workplace.openResult(store);
    await queueTasks(client, run, { ...this.#pushOptions, review: this.#options.review, runId });
    const { timeLimit } = this.#options;
    if (timeLimit !== undefined && run.goal?.unfinished !== undefined) this.#scheduleReserve(timeLimit);
    if (run.duty === undefined)
      await renewCheck(this.#checkAccess, run, async (tasks) =>
        this.#addLandingTask(await this.#workplace.updateResult(this.#stopping.signal, tasks)),
      );
    if (whyStartsPaused(run) !== undefined) await client.execute({ kind: 'resume' }, LONG_TIMEOUT);
    await this.#workplace.announce();
    this.#onEvent({ type: 'started', runId, folder });
    if (run.settings.trial !== undefined) this.#trial = this.#settleChecks();
    await this.#monitor.follow();
  }

  /** Records the outcome of the trial of the base, for which the merge queue waits. After a stop, the next host does that. */
  async #settleChecks(): Promise<void> {
    const { client, held } = this.#log;
    const record = (checks: SettledChecks) =>
      client.execute({ kind: 'settle-checks', ...held, ...checks }, LONG_TIMEOUT);
    try {
      const signal = AbortSignal.any([this.#stopping.signal, this.#closing.signal]);
      this.#run = (await this.#workplace.settleChecks(record, signal)) ?? this.#run;
    } catch (error) {
      if (hasCode(error, 'BAD_INPUT')) this.#alarm({ kind: 'obstructed', reason: error.message });
      // The monitor learns by itself that the run was cancelled, or has another host.
      else if (!hasCode(error, 'STALE_FENCE')) this.#monitor.fail(error);
    }
  }

  /**
   * Adds the task that the run needs before it closes, if any. Unmet items, a conflict with the target and the check of
   * the goal need an agent, so they are handled while the run still takes tasks.
   */
  async #prepareLanding(settled: AbortSignal): Promise<void> {
    const signal = AbortSignal.any([this.#stopping.signal, settled]);
    await Promise.race([this.#trial, whenAborted(signal)]);
    if (this.#run.settings.trial !== undefined) return;
    await this.#workplace.readTarget(signal);
    await recordIssueChanges(this.#checkAccess, this.#run, this.#log.held);
    const task = (await planDueRemoval(this.#checkAccess, this.#run)) ?? (await this.#workplace.updateResult(signal));
    if (task !== undefined) return this.#addLandingTask(task);
    await startDueCheck(this.#checkAccess, this.#run);
    if (await this.#workplace.pushEarly(signal)) {
      await recordIssueChanges(this.#checkAccess, this.#run, this.#log.held);
      return this.#addLandingTask(await planDueRemoval(this.#checkAccess, this.#run));
    }
    if (this.#run.goal?.tester === undefined) return;
    const askWriter: Workplace['askWriter'] = (request) => this.#workplace.askWriter(request);
    await writeDueDigest({ ...this.#log, askWriter, signal, warn: this.#options.warn });
  }

  async #addLandingTask(task: TaskSpec | undefined): Promise<void> {
    if (task === undefined) return;
    await shareBases(this.#run, [task], this.#pushOptions);
    // The run may have been cancelled.
    await this.#log.client
      .execute({ kind: 'submit', key: `landing/${task.id}`, tasks: [task] }, LONG_TIMEOUT)
      .catch(ifCode('WRONG_STATE'));
  }

  get #log(): Hold {
    invariant(this.#hold !== undefined, 'only a host that has the run sends requests about it');
    return this.#hold;
  }

  get #checkAccess(): CheckAccess {
    return {
      ...this.#log,
      findReverted: (merged) => this.#workplace.findReverted(merged),
      planCheck: (id, run) => this.#workplace.planCheck(id, run),
      readIssues: (backlog) => this.#workplace.readIssues(backlog),
    };
  }

  get #pushOptions(): PushOptions {
    const { clock, random, warn } = this.#options;
    const waiter = { onEvent: this.#onEvent, signal: this.#stopping.signal };
    const wait: OutageWaitOptions = { ...hostWaitOptions(waiter), clock, random };
    return { push: (commit, as) => this.#workplace.push(commit, as), wait, warn };
  }
}
