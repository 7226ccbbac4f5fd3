/** One start of a run in its swarm: provides the workers, monitors the tasks, and concludes the run. */

import { existsSync } from 'node:fs';
import { hasCode, hasKind, hasUsageCode, ifCode, ifSwarmError, reworded, SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { createTimeline, timelinePath } from '#base/state/timeline.ts';
import { whenAborted } from '#base/time/abortable-wait.ts';
import { systemClock } from '#base/time/clock.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { isRetriable } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { RunFence, TaskSpec } from '#consensus/tasks/commands/command.ts';
import { hasEnded } from '#consensus/tasks/run/run.ts';
import { UNATTENDED_LEVEL } from '#consensus/tasks/task/unattended-level.ts';
import type { Notifier } from '#integrations/notifications/notify.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { type RunOrder, readRunOrder, removeRun, runFolderOf, saveRunOrder } from '#swarm/data-dir/run-folder.ts';
import { type Host, openHost } from '#swarm/hosting/host.ts';
import { supervisorOf } from '#swarm/hosting/launch.ts';
import { withStartLock } from '#swarm/hosting/start-lock.ts';
import { withoutRepeatedWarnings } from '#swarm/hosting/supervisor.ts';
import { repairSharedState } from '#work/worktree/shared-state/guard.ts';
import type { Lander } from '../land/landing.ts';
import type { LanderOptions } from '../land/landing-steps.ts';
import { runBudgetWarnings } from '../prepare/budget-warnings.ts';
import { placeRun } from '../prepare/placement.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { logStore } from '../read/run-store.ts';
import { subscribe } from '../read/watch.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { hostWaitOptions, PATIENT } from '../record/host-wait.ts';
import { outageLimitOf, worktreesOf } from '../record/settings.ts';
import { fetchRunResult } from '../result/shared-result.ts';
import { chooseSharing, isShared, memberSwarmFor } from '../submit/sharing.ts';
import { archiveRun } from './clean-up.ts';
import { closeOrStop, endingOf, landAndEnd } from './conclusion.ts';
import { renewCheck, startDueCheck } from './goal-checker.ts';
import { RunMonitor } from './monitor.ts';
import { nightWarning } from './night-check.ts';
import { OutageWatch } from './outage-watch.ts';
import type { RunReport } from './report.ts';
import type { RunHost, RunOptions } from './run-options.ts';
import { fencedStore, forgetWorkers, isHaltedElsewhere, renewHostLease, replacedError } from './shared-host.ts';
import { whyOtherLogin } from './stand-in.ts';
import {
  checkRunLevel,
  queueTasks,
  recordStart,
  shareBases,
  startResult,
  takenNames,
  tasksInRun,
  whyStartsPaused,
} from './start.ts';
import { recordWaits } from './wait-recorder.ts';

export interface Execution extends RunOptions, Omit<RunHost, 'haltSignal'> {
  readonly context: RunContext;
  readonly notifier: Notifier | undefined;
  /** Resolves when the workers are to be killed without a grace period. */
  readonly halted: Promise<void>;
}

/** The outcome for a host whose shared run may continue elsewhere: the host was cut off or replaced, or came too late. */
export interface LostRun {
  readonly isLost: true;
  /** The error to throw if the caller does not try to get the run back. */
  readonly error: unknown;
  /** The fence that the host had, or was to replace. Undefined if a user's resume was refused. */
  readonly fence: number | undefined;
}

/** The short timeout for the last command of a run that has failed, possibly because its swarm is gone. */
const LAST_COMMAND = { timeoutMs: 2_000 } as const;

/** Loads the landing code on demand. It is a seventh of the host's code, and is not needed to start the instances. */
const loadLanding = () => import('../land/landing.ts');

/** The connections and processes of a run, from its start in the log to its stop. */
interface Session {
  readonly client: ClusterClient;
  readonly monitor: RunMonitor;
  readonly host: Host;
  readonly swarm: SwarmFolder;
  readonly held: RunFence;
}

export class HostedRun {
  readonly #run: PlannedRun;
  readonly #execution: Execution;
  readonly #startedAt = Date.now();
  /** The parts of the session that exist so far. */
  #parts: Partial<Session> = {};
  #mayBeInLog: boolean;
  #lander: Lander | undefined;
  /** The latest update of the result before the run closes. */
  #preparing: Promise<void> | undefined;
  readonly #stopping = new AbortController();
  /** Aborted when this stand-in must hand the run to another machine. Undefined for other hosts. */
  readonly #resignation: AbortSignal | undefined;
  readonly #outages: OutageWatch;
  #stopReason: string | undefined;
  #recordWaits: RunListener | undefined;
  /** Stops renewing the host's lease. Present while this process hosts a shared run. */
  #endLease: (() => void) | undefined;
  /** The error with which this host ends. Set once another machine has the run, or a stand-in has given it up. */
  #replacement: SwarmError | undefined;
  /** Whether the instances of this machine have failed, so that waiting for the network would not help. */
  #hasSwarmFailed = false;
  #hasEnded = false;

  constructor(run: PlannedRun, execution: Execution) {
    this.#run = run;
    this.#outages = new OutageWatch({
      clock: systemClock,
      limitMs: outageLimitOf(run.settings),
      readQueued: async () => {
        const { client, held } = this.#parts;
        const stored = client && held && (await logStore(client, held.runId).run().catch(ifSwarmError));
        const { returned = [], waiting = [] } = stored?.queue ?? {};
        return [...returned, ...waiting];
      },
      onLimit: (reason) => this.stop(reason),
    });
    const onEvent: RunListener = (event) => {
      this.#outages.onEvent(event);
      if (!this.#hasEnded) this.#stopIfCheckoutIsGone();
      this.#recordWaits?.(event);
      if (event.type === 'outage' && this.#stopReason === undefined) void this.#recordReason(event.reason ?? '');
      execution.onEvent(event);
    };
    // A signal ends only the process of a stand-in, as when its machine shuts down. Users stop such a run through the log.
    const signals = this.#isStandIn ? [this.#stopping.signal] : [execution.signal, this.#stopping.signal];
    this.#resignation = this.#isStandIn ? execution.signal : undefined;
    this.#execution = { ...execution, onEvent, signal: AbortSignal.any(signals) };
    this.#mayBeInLog = run.resumedIn !== undefined;
  }

  async execute(): Promise<RunReport | LostRun> {
    const { context, onEvent } = this.#execution;
    try {
      const session = await withStartLock(context.project, () => this.#start());
      await this.#work(session);
      return await this.#conclude(session);
    } catch (error) {
      const fence = this.#parts.held?.fence ?? (this.#run.duty && this.#run.staleFence);
      const isLost = this.#isLost(error);
      const reported = await this.#abandon(error);
      if (isLost) return { isLost, error: reported, fence };
      throw reported;
    } finally {
      this.#outages.close();
      onEvent({ type: 'stopping' });
      this.#endLease?.();
      await this.#parts.client?.close();
      const swarm = this.#hasEnded ? this.#parts.swarm : undefined;
      await this.#parts.host?.stop(swarm && (() => forgetWorkers(swarm, this.#run.key, context.identity)));
      if (!this.#mayBeInLog) removeRun(this.#folder);
      this.#recordWaits?.({ type: 'stopped' });
    }
  }

  /** Interrupts the run as a user would, so that it can be resumed. Its report, views and notification show `reason`. */
  stop(reason: string): void {
    if (this.#execution.signal.aborted) return;
    this.#stopReason = clip(reason, MAX_LINE_CHARS);
    // The warning comes now, because there is no report if the log cannot be written.
    this.#execution.context.warn(`stopping the run: ${this.#stopReason}`);
    this.#stopping.abort();
  }

  /**
   * Stops the run if its checkout no longer exists, and returns whether it is gone. Without the checkout the workers
   * would fail every attempt, whereas a resumed run finds another checkout of the repository.
   */
  #stopIfCheckoutIsGone(): boolean {
    const checkout = this.#run.settings.worktrees?.repository;
    const isGone = checkout !== undefined && !existsSync(checkout);
    if (isGone) this.stop(`${checkout} no longer exists; resume in any checkout of the repository`);
    return isGone;
  }

  /** Ends the host of a shared run after another one has replaced it, because a replaced host must change nothing more. */
  #onReplaced(monitor: RunMonitor): void {
    if (this.#endLease === undefined || this.#parts.held === undefined) return;
    this.#leave(monitor, replacedError(this.#parts.held));
  }

  /** Ends this host, and leaves the run as it is. */
  #leave(monitor: RunMonitor, error: SwarmError): void {
    this.#replacement ??= error;
    monitor.fail(error);
    this.#stopping.abort();
  }

  get #isStandIn(): boolean {
    return this.#run.duty === 'stand-in';
  }

  #isLost(error: unknown): boolean {
    if (!isShared(this.#run.settings) || this.#stopReason !== undefined || this.#hasSwarmFailed) return false;
    if (this.#replacement !== undefined) return true;
    const { duty, resumedIn } = this.#run;
    if (this.#endLease !== undefined || duty !== undefined) return isRetriable(error) || hasCode(error, 'STALE_FENCE');
    return resumedIn !== undefined && this.#parts.held === undefined && hasCode(error, 'WRONG_STATE');
  }

  /** Records in the log why the run waits or stops. The reason is only for display, so a failure to record it is ignored. */
  async #recordReason(reason: string | undefined): Promise<void> {
    const { client, held } = this.#parts;
    if (client === undefined || held === undefined || reason === undefined) return;
    const overview = await client.query({ kind: 'overview' }).catch(ifSwarmError);
    if (overview === undefined || overview.level < UNATTENDED_LEVEL) return;
    await client.execute({ kind: 'report-run', ...held, reason }).catch(ifSwarmError);
  }

  get #folder(): SwarmFolder {
    return runFolderOf(this.#execution.context.project, this.#run.key);
  }

  #saveOrder(tasks: RunOrder['tasks']): void {
    const { keep, notify } = this.#execution;
    saveRunOrder(this.#folder, { tasks, keep, ...present({ notify }), ...(this.#isStandIn && { isStandIn: true }) });
    this.#mayBeInLog = true;
  }

  async #start(): Promise<Session> {
    const { budget, context, halted, onEvent } = this.#execution;
    const run = this.#run;
    const { folder: swarm, isCreated } = await placeRun(run, context);
    const isMember = this.#isStandIn || memberSwarmFor(context.project, run.settings)?.root === swarm.root;
    const startsSwarm = !isMember && supervisorOf(swarm) === undefined;
    const taken = await takenNames(run, swarm.root, context);
    const client: ClusterClient = subscribe({ ...context.identity, folder: swarm }, (change) =>
      change.type === 'resync' ? monitor.onReconnected() : monitor.onNotice(change),
    );
    const beforeClose = (settled: AbortSignal): Promise<void> => {
      this.#preparing = this.#prepareLanding(client, settled);
      return this.#preparing;
    };
    const onReplaced = (): void => this.#onReplaced(monitor);
    const monitor = new RunMonitor({ ...this.#execution, beforeClose, client, key: run.key, onReplaced });
    const assignment = { runKey: run.key, workers: run.settings.roster, ...present({ staleFence: run.staleFence }) };
    // The host is idle while its instances boot. `#openLander` reports a failure.
    if (run.settings.worktrees !== undefined) setImmediate(() => loadLanding().catch(() => undefined));
    const host = await openHost({
      folder: swarm,
      assignment: isMember ? {} : assignment,
      crewOnly: isMember,
      version: context.identity.version,
      environment: context.environment,
      embedWorkers: context.embedWorkers,
      onEvent: withoutRepeatedWarnings((event) => onEvent({ type: 'supervisor', event })),
      onFailed: (error) => {
        this.#hasSwarmFailed = true;
        monitor.fail(error);
      },
    }).catch((error: unknown) => {
      // The next start must not be bound to options that cannot work.
      if (isCreated && hasUsageCode(error)) rmSync(swarm.root, { recursive: true, force: true });
      throw error;
    });
    this.#parts = { client, host };
    void halted
      .then(() => host.halt())
      // A killed sandbox leaves `config.lock`. The next run repeats a repair that fails.
      .then(() => run.settings.worktrees && repairSharedState(run.settings.worktrees.repository).catch(ifSwarmError))
      .then(() => onEvent({ type: 'halted' }));
    const resign = (): void =>
      this.#leave(monitor, new SwarmError('STOPPED', `this machine no longer hosts run ${run.name}`));
    if (this.#resignation !== undefined) void whenAborted(this.#resignation).then(resign);
    onEvent({ type: 'launched' });
    const open = async (): Promise<RunFence> => {
      await client.watch(PATIENT.timeoutMs);
      await checkRunLevel(client, run, { budget, context, startsSwarm, taken });
      const sharing = await chooseSharing(client, { isMember, settings: run.settings, swarm, warn: context.warn });
      // From here on the log may have the run, so its tasks must be on disk. Edits are saved once the log has them.
      const saveOrder = (): void => this.#saveOrder(readRunOrder(this.#folder)?.tasks ?? run.tasks);
      if (!this.#isStandIn) saveOrder();
      const held = await recordStart(client, run, { budget, context, sharing, taken });
      // Another member may win the run, so a stand-in leaves nothing before it has it.
      if (this.#isStandIn) saveOrder();
      // A stand-in that cannot reach the log, as after `down`, has been replaced or will be.
      const onSilence = (): void => void (this.#isStandIn && resign());
      this.#endLease = sharing && renewHostLease(client, held, { leaseMs: run.settings.roster.leaseMs, onSilence });
      return held;
    };
    const opening = open();
    const held = await Promise.race([opening, monitor.settled.then(() => opening)]);
    this.#parts = { client, host, held, swarm };
    const timeline = timelinePath(context.project.state, run.key);
    if (run.resumedIn === undefined) createTimeline(timeline);
    this.#recordWaits = recordWaits(timeline);
    return { client, monitor, held, host, swarm };
  }

  /** Resolves when the run's tasks are settled, or have had their grace period after an interrupt. */
  async #work({ client, monitor, held, swarm }: Session): Promise<void> {
    const { context, onEvent, review, signal } = this.#execution;
    const { runId } = held;
    const start = async (): Promise<void> => {
      await monitor.begin(held);
      this.#lander = await this.#openLander(client, held);
      for (const text of await runBudgetWarnings(this.#run, logStore(client, runId))) context.warn(text);
      if (!this.#isStandIn) await startResult(this.#run, runId);
      // Without the user's fix, the agents of parked tasks would be called again on the same failing base.
      if (this.#run.resumedIn !== undefined) await this.#lander?.fixBase(signal);
      await queueTasks(client, this.#run, {
        review,
        runId,
        wait: hostWaitOptions(this.#execution),
        warn: context.warn,
      });
      if (this.#run.duty === undefined)
        await renewCheck({ client, store: logStore(client, runId) }, this.#run, async (tasks) =>
          this.#addLandingTask(client, await this.#lander?.update(tasks, signal)),
        );
      const { changed, name, resumedIn } = this.#run;
      if (whyStartsPaused(this.#run) !== undefined) await client.execute({ kind: 'resume' }, PATIENT);
      if (changed.length > 0 || (resumedIn === undefined && runId !== name))
        this.#saveOrder(tasksInRun(this.#run, runId));
      await this.#warnOfNight(client, runId);
      onEvent({ type: 'started', runId, folder: swarm });
      await monitor.follow();
    };
    const starting = start();
    await Promise.race([starting, monitor.settled.then(() => starting)]);
    // Draining pauses the run, which a host that has lost it must not do.
    const drain = () => (this.#replacement === undefined ? monitor.drain() : undefined);
    await Promise.race([monitor.settled, whenAborted(signal).then(drain)]);
  }

  /** Warns the user of a shared run if no member could stand in. A swarm that does not respond fails the next step instead. */
  async #warnOfNight(client: ClusterClient, runId: string): Promise<void> {
    if (this.#run.duty !== undefined || this.#endLease === undefined) return;
    const { context, signal } = this.#execution;
    const warning = await logStore(client, runId)
      .run()
      .then((run) => nightWarning(client.unscoped, run, { settings: this.#run.settings, signal }))
      .catch(ifSwarmError);
    if (warning !== undefined) context.warn(warning);
  }

  /** Creates the `Lander` of the run. Returns undefined for a run without worktrees. */
  async #openLander(client: ClusterClient, held: RunFence): Promise<Lander | undefined> {
    const { context, onEvent, signal } = this.#execution;
    if (this.#run.settings.worktrees === undefined) return undefined;
    const log = logStore(client, held.runId);
    const store = this.#endLease === undefined ? log : fencedStore(log, held);
    const run = await store.run();
    const worktrees = worktreesOf(context.project, run);
    // This clone may lack the result, because other machines may have merged all tasks.
    if (this.#run.resumedIn !== undefined)
      await waitOutOutage(() => fetchRunResult(context, run), hostWaitOptions(this.#execution));
    const by: LanderOptions['by'] = this.#isStandIn
      ? { kind: 'stand-in', whyOtherLogin: () => whyOtherLogin(this.#run.settings, hostWaitOptions(this.#execution)) }
      : { kind: 'host' };
    const landing = await loadLanding();
    return worktrees && new landing.Lander({ by, context, onEvent, run, signal, store, worktrees });
  }

  async #currentLander(client: ClusterClient, held: RunFence): Promise<Lander | undefined> {
    return this.#stopIfCheckoutIsGone() ? this.#openLander(client, held) : this.#lander;
  }

  /**
   * Adds the task that the run needs before it closes, if any. A conflict with the target and the check of the goal
   * need an agent, so they are handled while the run still takes tasks.
   */
  async #prepareLanding(client: ClusterClient, settled: AbortSignal): Promise<void> {
    const task = await this.#lander?.prepare(AbortSignal.any([this.#execution.signal, settled]));
    if (task !== undefined) return this.#addLandingTask(client, task);
    return startDueCheck({ client, store: logStore(client, this.#parts.held?.runId ?? '') }, this.#run);
  }

  async #addLandingTask(client: ClusterClient, task: TaskSpec | undefined): Promise<void> {
    if (task === undefined) return;
    const [runId, wait] = [this.#parts.held?.runId ?? '', hostWaitOptions(this.#execution)];
    await shareBases(this.#run, [task], { runId, wait, warn: this.#execution.context.warn });
    // The run may have been cancelled.
    await client
      .execute({ kind: 'submit', key: `landing/${task.id}`, tasks: [task] }, PATIENT)
      .catch(ifCode('WRONG_STATE'));
  }

  async #conclude({ client, monitor, held, host }: Session): Promise<RunReport> {
    const { context, onEvent, signal, withPatches } = this.#execution;
    const store = logStore(client, held.runId);
    await this.#preparing;
    this.#checkNotReplaced();
    await this.#recordReason(this.#stopReason);
    const phase = await closeOrStop(client, held);
    const { coordinator = null, elections, term } = monitor.leadership;
    const durationMs = Date.now() - this.#startedAt;
    // Draining releases the tasks that are still running, so their states are read before that.
    const stopped = await store.tasks();
    onEvent({ type: 'stopping' });
    const closed = await store.run();
    if (this.#endLease !== undefined && closed.fence !== held.fence) this.#onReplaced(monitor);
    this.#checkNotReplaced();
    const lander = await this.#currentLander(client, held);
    // Workers remove their worktrees after they have reported a task.
    if (lander !== undefined) await host.drain();
    const { changes, landing, tasks } = await landAndEnd(client, {
      ending: endingOf(phase, { isHalted: signal.aborted || isHaltedElsewhere(closed, monitor) }),
      held,
      lander,
      stopped,
      patchesIn: withPatches ? worktreesOf(context.project, closed) : undefined,
      beforeEnd: () => {
        this.#checkNotReplaced();
        return this.#recordReason(this.#stopReason);
      },
    });
    const stored = await store.run();
    this.#hasEnded = hasEnded(stored.state);
    // Below level 7 the log has no reasons.
    const run = hasEnded(stored.state) ? stored : { ...stored, ...present({ reason: this.#stopReason }) };
    await archiveRun(client, this.#folder, run);
    const outcome = {
      run,
      swarm: run.key,
      coordinator,
      term,
      elections,
      tasks,
      durationMs,
      exhausted: run.budget.exhausted,
    };
    return { ...outcome, ...present({ changes, landing }) };
  }

  #checkNotReplaced(): void {
    if (this.#replacement !== undefined) throw this.#replacement;
  }

  /** Marks the run as interrupted if its swarm still responds. Returns the error for the caller. */
  async #abandon(error: unknown): Promise<unknown> {
    const { client, held } = this.#parts;
    if (client === undefined || held === undefined || this.#replacement !== undefined)
      return this.#replacement ?? error;
    const isGone = this.#stopIfCheckoutIsGone();
    await this.#recordReason(this.#stopReason);
    // Other machines continue a shared run that has lost its host.
    const isCutOff = this.#endLease !== undefined && isRetriable(error);
    // A failure after a takeover may be that of this machine, so the next member tries.
    const isLeftToOthers = !this.#execution.signal.aborted && (isCutOff || this.#run.duty !== undefined);
    if (!isLeftToOthers) await client.execute({ kind: 'stop-run', ...held }, LAST_COMMAND).catch(ifSwarmError);
    const isStopped = this.#stopReason !== undefined && (hasKind(error, 'unavailable') || hasCode(error, 'STOPPED'));
    if (!isStopped && !hasCode(error, 'NO_QUORUM', 'DISK_FULL') && !(isGone && hasCode(error, 'BAD_INPUT')))
      return error;
    const remedy = `progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume ${held.runId}"`;
    return reworded(error, `${this.#stopReason ?? error.message}; ${remedy}`);
  }
}
