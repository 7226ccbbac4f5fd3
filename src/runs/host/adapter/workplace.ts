/** The workers, the clone and the directory of a run on a real machine, during one tenure of its host. */

import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { hasUsageCode, ifCode, ifSwarmError, invariant } from '#base/errors/errors.ts';
import { rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { createTimeline, timelinePath } from '#base/state/timeline.ts';
import { whenAborted } from '#base/time/abortable-wait.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import type { NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { IssueReading } from '#domain/item/issue-reading.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { QuotedBacklog } from '#integrations/issues/changes.ts';
import { type ClientIdentity, type ClusterClient, withClient } from '#swarm/client/client.ts';
import { claimPlanningFiles } from '#swarm/data-dir/planning-costs.ts';
import { readRunOrder, removeRun, runFolderOf, saveRunOrder, upgradeReleasedRun } from '#swarm/data-dir/run-folder.ts';
import { wasReplaced } from '#swarm/data-dir/running-record.ts';
import { isSecured } from '#swarm/data-dir/security-folder.ts';
import { type Host, openHost } from '#swarm/hosting/host.ts';
import { withStartLock } from '#swarm/hosting/start-lock.ts';
import { withoutRepeatedWarnings } from '#swarm/hosting/supervisor.ts';
import { pushBase } from '#work/worktree/result/later-base.ts';
import { pushResult } from '#work/worktree/result/remote.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import type { CommitToRevert } from '#work/worktree/result/revert.ts';
import { repairSharedState } from '#work/worktree/shared-state/guard.ts';
import type { Lander } from '../../land/landing.ts';
import { isInterrupted, landingOf, type RunEnding } from '../../land/landing-outcome.ts';
import type { BaseTrial } from '../../planning/base-trial.ts';
import { runBudgetWarnings } from '../../prepare/budget-warnings.ts';
import { placeRun, type RunPlacement } from '../../prepare/placement.ts';
import type { PlannedRun } from '../../prepare/plan.ts';
import type { WriterAnswer, WriterRequest } from '../../prepare/writer-call.ts';
import { logStore, type RunStore } from '../../read/run-store.ts';
import { subscribe } from '../../read/watch.ts';
import type { RunContext } from '../../record/context.ts';
import type { RunEvent, RunListener } from '../../record/events.ts';
import { hostWaitOptions, LONG_TIMEOUT } from '../../record/host-wait.ts';
import { encodeSettings, worktreesOf } from '../../record/settings.ts';
import { fetchRunResult } from '../../result/shared-result.ts';
import { chooseSharing, isShared, memberSwarmFor } from '../../submit/sharing.ts';
import { planCheck } from '../check-task.ts';
import { archiveRun } from '../clean-up.ts';
import { nightWarning } from '../night-check.ts';
import type { Admission, HostClient, LandingEnd, SettledChecks, Workplace, WorkplaceOptions } from '../port.ts';
import { readPatches } from '../report.ts';
import type { RunOptions } from '../run-options.ts';
import { whyOtherLogin } from '../stand-in.ts';
import { tasksInRun } from '../start.ts';
import { recordWaits } from '../wait-recorder.ts';
import { admissionOf, takenNames } from './admission.ts';

/** What the process of a host provides for all its tenures. */
export interface HostResources extends Pick<RunOptions, 'keep' | 'notify' | 'reportFile'> {
  readonly context: RunContext;
  /** Resolves when the workers are to be killed without a grace period. */
  readonly halted: Promise<void>;
  /** Present if the run has started before the end of its trial. */
  readonly trial?: BaseTrial | undefined;
}

/** The processes of a host and its connection to them. */
interface Launch {
  readonly client: ClusterClient;
  readonly swarm: SwarmFolder;
  readonly workers: Host;
}

/** Loads the landing code on demand. It is a seventh of the host's code, and is not needed to start the instances. */
const loadLanding = () => import('../../land/landing.ts');

export class RealWorkplace implements Workplace {
  readonly planCheck = planCheck;
  #run: PlannedRun;
  readonly #options: HostResources & WorkplaceOptions;
  readonly #folder: SwarmFolder;
  #launch: Launch | undefined;
  /** The lander, and the store with which it was opened. Absent for a run without worktrees. */
  #landing: { readonly lander: Lander; readonly store: RunStore } | undefined;
  #recordWaits: RunListener | undefined;
  /** How far the run has come in the log. A directory whose run is `absent` is removed at the end. */
  #inLog: 'absent' | 'possibly' | 'ended';

  constructor(run: PlannedRun, options: HostResources & WorkplaceOptions) {
    this.#run = run;
    this.#options = options;
    this.#folder = runFolderOf(options.context.project, run.key);
    this.#inLog = run.resumedIn === undefined ? 'absent' : 'possibly';
  }

  /** Writes an event to the run's timeline, while this host has the run. */
  record(event: RunEvent): void {
    this.#recordWaits?.(event);
  }

  start<T>(enter: (client: HostClient, admission: Admission) => Promise<T>): Promise<T> {
    const { context, failure } = this.#options;
    const { project, warn } = context;
    const run = this.#run;
    return withStartLock(project, async () => {
      const placement = await placeRun(run, context);
      const swarm = placement.folder;
      const isMember = memberSwarmFor(project, run.settings, { isStandIn: this.#isStandIn })?.root === swarm.root;
      const taken = await takenNames(run, swarm.root, context);
      const { client } = await this.#startWorkers(placement, { isMember });
      const admit = async (): Promise<T> => {
        await client.watch(LONG_TIMEOUT.timeoutMs);
        const admission = admissionOf(run, project, { folder: swarm, taken });
        const sharing = await chooseSharing(client, { isMember, settings: run.settings, swarm, warn });
        // From here on the log may have the run, so its tasks must be on disk. Edits are saved once the log has them.
        const saveOrder = (): void => this.#saveOrder(readRunOrder(this.#folder)?.tasks ?? run.tasks);
        if (!this.#isStandIn) saveOrder();
        const entered = await enter(client, { ...admission, sharing });
        claimPlanningFiles(project, run.planningFiles ?? []);
        upgradeReleasedRun(this.#folder);
        // Another member may win the run, so a stand-in leaves nothing before it has it.
        if (this.#isStandIn) saveOrder();
        return entered;
      };
      const admitting = admit();
      const entered = await Promise.race([admitting, failure.then(() => admitting)]);
      const timeline = timelinePath(project.state, run.key);
      if (run.resumedIn === undefined) createTimeline(timeline);
      this.#recordWaits = recordWaits(timeline);
      return entered;
    });
  }

  async openResult(store: RunStore): Promise<void> {
    const { context, signal } = this.#options;
    const { base, resumedIn, settings, tasks } = this.#run;
    await this.#openLander(store);
    for (const text of await runBudgetWarnings(this.#run, store)) context.warn(text);
    // The first task would start the result at its own base, which may not be that of the run.
    const hasOtherBase = tasks.some(({ worktree }) => worktree !== undefined && worktree.base !== base);
    if (!this.#isStandIn && hasOtherBase && base !== undefined && settings.worktrees !== undefined)
      await readResultTip({ ...settings.worktrees, run: this.#runId }, { base });
    // Without the user's fix, the agents of parked tasks would be called again on the same failing base.
    if (resumedIn !== undefined) await this.#landing?.lander.fixBase(signal);
  }

  async push(commit: string, as: 'result' | 'base'): Promise<void> {
    const { worktrees } = this.#run.settings;
    invariant(worktrees?.remote !== undefined, 'only a run with a remote pushes');
    const place = { ...worktrees, run: this.#runId };
    if (as === 'base') await pushBase(place, commit, worktrees.remote);
    else await pushResult(place, worktrees.remote, { commit, signal: this.#options.signal });
  }

  async updateResult(signal: AbortSignal, tasks?: readonly TaskJson[]): Promise<TaskSpec | undefined> {
    const lander = this.#landing?.lander;
    return tasks === undefined ? lander?.prepare(signal) : lander?.update(tasks, signal);
  }

  async readTarget(signal: AbortSignal): Promise<void> {
    await this.#landing?.lander.readTarget(signal);
  }

  async readIssues(backlog: QuotedBacklog): Promise<IssueReading | undefined> {
    const { context, signal } = this.#options;
    const { readIssueChanges } = await import('#integrations/issues/changes.ts');
    const { continues = [], prPerItem, pullRequest, repository = context.cwd } = this.#run.settings.worktrees ?? {};
    const runs = [...continues, this.#runId];
    const reading = await readIssueChanges(backlog, { cwd: repository, prPerItem, pullRequest, runs, signal });
    return this.#landing === undefined ? reading : this.#landing.lander.addUnpushable(reading);
  }

  async pushEarly(signal: AbortSignal): Promise<boolean> {
    return (await this.#landing?.lander.pushEarly(signal)) === true;
  }

  async askWriter(request: WriterRequest): Promise<WriterAnswer> {
    const { callWriter } = await import('../../prepare/writer-call.ts');
    return callWriter(request, { context: this.#options.context, settings: this.#run.settings });
  }

  async findReverted(merged: readonly CommitToRevert[]): Promise<readonly string[] | undefined> {
    const { worktrees } = this.#run.settings;
    invariant(worktrees !== undefined, 'only a run in worktrees has merged work');
    const { findCommitsToRevert } = await import('#work/worktree/result/revert.ts');
    const found = await findCommitsToRevert({ ...worktrees, run: this.#runId }, merged).catch(ifCode('WRONG_STATE'));
    return found?.commits;
  }

  async announce(): Promise<void> {
    const { context, signal } = this.#options;
    const { changed, duty, name, resumedIn, settings } = this.#run;
    const [{ client }, runId] = [this.#launched, this.#runId];
    if (changed.length > 0 || (resumedIn === undefined && runId !== name))
      this.#saveOrder(tasksInRun(this.#run, runId));
    if (duty !== undefined || !isShared(settings)) return;
    // A swarm that does not respond fails the next step instead.
    const warning = await logStore(client, runId)
      .run()
      .then((run) => nightWarning(client.unscoped, run, { settings, signal }))
      .catch(ifSwarmError);
    if (warning !== undefined) context.warn(warning);
  }

  async settleChecks(
    record: (checks: SettledChecks) => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<PlannedRun | undefined> {
    const { context, trial } = this.#options;
    const verdict = await Promise.race([trial?.ended, whenAborted(signal)]);
    if (!verdict) return undefined;
    const { settleRun } = await import('../../planning/open-trial.ts');
    const { change, run } = await settleRun(this.#run, verdict, context);
    const settings = encodeSettings(context.project, run.key, run.settings);
    await record({ ...change, settings, ...present({ uncheckedCi: run.goal?.uncheckedCi }) });
    this.#run = run;
    this.#saveOrder(tasksInRun(run, this.#runId));
    // A lander takes the commands of its tasks from the settings with which it was opened.
    if (this.#landing !== undefined && !isDeepStrictEqual(change.before, change.after))
      await this.#openLander(this.#landing.store);
    return run;
  }

  async land(endingNow: () => RunEnding, stopped: readonly TaskJson[]): Promise<LandingEnd> {
    const { context, reportFile } = this.#options;
    // The settings of the run then name another checkout of the repository.
    if (this.#landing !== undefined && this.missingCheckout() !== undefined)
      await this.#openLander(this.#landing.store);
    if (this.#landing === undefined) return { isInterrupted: false, tasks: stopped };
    const { lander, store } = this.#landing;
    // Workers remove their worktrees after they have reported a task.
    await this.#launched.workers.drain();
    const ending = endingNow();
    const landed = await lander.land(ending);
    const tasks = withMerged(stopped, await store.tasks());
    // The patches are read first, because cleaning up may delete the branches.
    const patchesIn = reportFile ? worktreesOf(context.project, await store.run()) : undefined;
    const changes = patchesIn && (await readPatches(patchesIn, tasks));
    const outcome = await lander.cleanUp(landed, ending);
    return { isInterrupted: isInterrupted(outcome), tasks, ...present({ changes }), landing: landingOf(outcome) };
  }

  archive(run: RunJson): Promise<void> {
    if (hasEnded(run.state)) this.#inLog = 'ended';
    return archiveRun(this.#launched.client, this.#folder, run);
  }

  async stop(): Promise<void> {
    if (this.#launch !== undefined) {
      const { client, swarm, workers } = this.#launch;
      const forget = (): Promise<void> => forgetWorkers(swarm, this.#run.key, this.#options.context.identity);
      await client.close();
      await workers.stop(this.#inLog === 'ended' ? forget : undefined);
    }
    if (this.#inLog === 'absent') removeRun(this.#folder);
    this.record({ type: 'stopped' });
    this.#recordWaits = undefined;
  }

  missingCheckout(): string | undefined {
    const checkout = this.#run.settings.worktrees?.repository;
    return this.#inLog === 'ended' || checkout === undefined || existsSync(checkout) ? undefined : checkout;
  }

  async #startWorkers(
    { folder: swarm, isCreated }: RunPlacement,
    { isMember }: { isMember: boolean },
  ): Promise<Launch> {
    const { context, halted, onChange, onEvent, onFailed } = this.#options;
    const { key, settings, staleFence } = this.#run;
    const client = subscribe({ ...context.identity, folder: swarm }, onChange);
    // The host is idle while its instances boot. `#openLander` reports a failure.
    if (settings.worktrees !== undefined) setImmediate(() => loadLanding().catch(() => undefined));
    const workers = await openHost({
      folder: swarm,
      assignment: isMember ? {} : { runKey: key, workers: settings.roster, ...present({ staleFence }) },
      crewOnly: isMember,
      version: context.identity.version,
      environment: context.environment,
      embedWorkers: context.embedWorkers,
      onEvent: withoutRepeatedWarnings((event) => onEvent({ type: 'supervisor', event })),
      onFailed(error) {
        onFailed(error);
        // A landing would wait for the log until its requests time out.
        if (wasReplaced(swarm)) void client.close();
      },
    }).catch((error: unknown) => {
      // The next start must not be bound to options that cannot work.
      if (isCreated && hasUsageCode(error)) rmSync(swarm.root, { recursive: true, force: true });
      throw error;
    });
    this.#launch = { client, swarm, workers };
    void halted
      .then(() => workers.halt())
      // A killed sandbox leaves `config.lock`. The next run repeats a repair that fails.
      .then(() => settings.worktrees && repairSharedState(settings.worktrees.repository).catch(ifSwarmError))
      .then(() => onEvent({ type: 'halted' }));
    onEvent({ type: 'launched' });
    return this.#launch;
  }

  async #openLander(store: RunStore): Promise<void> {
    const { context, onEvent, signal } = this.#options;
    const { resumedIn, settings } = this.#run;
    if (settings.worktrees === undefined) return;
    const run = await store.run();
    const worktrees = worktreesOf(context.project, run);
    const wait = hostWaitOptions({ onEvent, signal });
    // This clone may lack the result, because other machines may have merged all tasks.
    if (resumedIn !== undefined) await waitOutOutage(() => fetchRunResult(context, run), wait);
    const standIn = { kind: 'stand-in', whyOtherLogin: () => whyOtherLogin(settings, wait) } as const;
    const by = this.#isStandIn ? standIn : ({ kind: 'host' } as const);
    const landing = await loadLanding();
    const lander = worktrees && new landing.Lander({ by, context, onEvent, run, signal, store, worktrees });
    this.#landing = lander && { lander, store };
    await lander?.recover();
  }

  #saveOrder(tasks: readonly TaskSpec[]): void {
    const { keep, notify, reportFile } = this.#options;
    saveRunOrder(this.#folder, {
      tasks,
      keep,
      ...present({ notify, reportFile }),
      ...(this.#isStandIn && { isStandIn: true }),
    });
    this.#inLog = 'possibly';
  }

  get #isStandIn(): boolean {
    return this.#run.duty === 'stand-in';
  }

  get #launched(): Launch {
    invariant(this.#launch !== undefined, 'the workers are started first');
    return this.#launch;
  }

  get #runId(): string {
    const { runId } = this.#launched.client;
    invariant(runId !== undefined, 'the run is in the log first');
    return runId;
  }
}

/**
 * Replaces each task that is merged with its latest version, because landing completes tasks whose merge was decided,
 * and gives restacked tasks new commits.
 */
function withMerged(stopped: readonly TaskJson[], latest: readonly TaskJson[]): readonly TaskJson[] {
  const merged = new Map(latest.filter((task) => task.merged).map((task) => [task.id, task]));
  return stopped.map((task) => merged.get(task.id) ?? task);
}

/**
 * Removes the workers of an ended run, and their certificate records, from the swarm (see `forgetRunWorkers`). Does
 * nothing in a swarm without TLS.
 */
async function forgetWorkers(folder: SwarmFolder, runKey: string, identity: ClientIdentity): Promise<void> {
  if (!isSecured(folder)) return;
  const { forgetRunWorkers } = await import('#siblings/security-manager/run-workers.ts');
  const asker = { folder, name: 'crew' as NodeId, version: identity.version };
  await withClient({ ...identity, folder }, (client) => forgetRunWorkers(client, asker, runKey));
}
