/** The simulated adapter of the host's port, for every simulation. It starts workers and uses git; the real host decides. */

import { SwarmError } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { replaceCommands } from '#domain/run/settle-checks.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { CheckedRun } from '#runs/host/check-task.ts';
import type {
  Admission,
  HostClient,
  HostPort,
  LandingReport,
  RunConnection,
  SettledChecks,
  Workplace,
  WorkplaceOptions,
} from '#runs/host/port.ts';
import { Lander } from '#runs/land/landing.ts';
import { isInterrupted, landingOf, type RunEnding } from '#runs/land/landing-outcome.ts';
import { isLandingDue } from '#runs/land/landing-rule.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import type { RunStore } from '#runs/read/run-store.ts';
import { hostWaitOptions, LONG_TIMEOUT } from '#runs/record/host-wait.ts';
import { encodeSettings, worktreesOf } from '#runs/record/settings.ts';
import { ClusterClient, withClient } from '#swarm/client/client.ts';
import type { LandingActor } from '#views/landing-outcome.ts';
import type { CommitToRevert } from '#work/worktree/result/revert.ts';
import { MAIN_VERIFY } from '../merge-queue/plan.ts';
import type { Crew, HostProcess } from './host-process.ts';
import { landingPort } from './landing.ts';
import { CONTEXT, PLAIN_TASK, SWARM_FOLDER } from './planned-run.ts';

/** The `verify` of a run that starts during the trial of its base. */
export const PROVISIONAL_VERIFY = `${MAIN_VERIFY} && npm run lint`;
const MAX_TRIAL_MS = 15_000;

export class SimulatedPort implements HostPort {
  readonly #process: HostProcess;

  constructor(process: HostProcess) {
    this.#process = process;
  }

  workplace(run: PlannedRun, options: WorkplaceOptions): Workplace {
    return new SimulatedWorkplace(this.#process, run, options);
  }

  async visit<T>(key: string, use: (log: RunConnection) => Promise<T>): Promise<T> {
    const process = this.#process;
    await process.step('visit');
    return withClient(process.site.clientOptions(process), async (client) => {
      const run = (await client.query({ kind: 'runs' })).find((one) => one.key === key);
      if (run === undefined) throw new SwarmError('UNKNOWN_RUN', `there is no run ${key}`);
      client.scopeTo(run.id);
      return use({ client, folder: SWARM_FOLDER, runId: run.id });
    });
  }

  async deliver(_run: PlannedRun, store: RunStore): Promise<LandingReport> {
    const process = this.#process;
    const by = process.isExplicit ? 'user' : 'returned';
    const isDue = by === 'user' || isLandingDue(await store.run(), { wantsPullRequest: false });
    const lander = isDue ? await openLander(process, { ...process, by, signal: process.signal, store }) : undefined;
    const outcome = await lander?.land('complete');
    return { tasks: await store.tasks(), ...present({ landing: outcome && landingOf(outcome) }) };
  }
}

interface LanderRequest extends Pick<WorkplaceOptions, 'onEvent' | 'signal'> {
  readonly by: LandingActor;
  readonly store: RunStore;
}

/** The real `Lander` on the model of git. Undefined for a run without worktrees. */
async function openLander(process: HostProcess, request: LanderRequest): Promise<Lander | undefined> {
  const { by: kind, onEvent, signal } = request;
  const store = withDecisionStep(request.store, process);
  const run = await store.run();
  const worktrees = worktreesOf(CONTEXT.project, run);
  if (worktrees === undefined) return undefined;
  const by = kind === 'stand-in' ? { kind, whyOtherLogin: async () => undefined } : { kind };
  return new Lander({ by, context: CONTEXT, onEvent, port: landingPort(process, kind), run, signal, store, worktrees });
}

/** Lets a fault occur between the last check of a landing and its decision in the log. */
function withDecisionStep(store: RunStore, process: HostProcess): RunStore {
  const hold: RunStore['hold'] = (use) =>
    store.hold((queue) =>
      use({ ...queue, decideLanding: (fields) => process.step('decide').then(() => queue.decideLanding(fields)) }),
    );
  return { ...store, hold };
}

class SimulatedWorkplace implements Workplace {
  readonly #process: HostProcess;
  readonly #run: PlannedRun;
  readonly #options: WorkplaceOptions;
  #client: ClusterClient | undefined;
  #crew: Crew | undefined;
  #store: RunStore | undefined;
  #lander: Lander | undefined;

  constructor(process: HostProcess, run: PlannedRun, options: WorkplaceOptions) {
    this.#process = process;
    this.#run = run;
    this.#options = options;
  }

  async start<T>(enter: (client: HostClient, admission: Admission) => Promise<T>): Promise<T> {
    const [process, run] = [this.#process, this.#run];
    const { failure, onChange, onEvent } = this.#options;
    const { site } = process;
    await process.step('start');
    const listeners = { onNotice: onChange, onRelinked: () => onChange({ type: 'resync' }) };
    const client = new ClusterClient({ ...site.clientOptions(process), ...listeners });
    this.#client = client;
    process.onExit(() => void client.close());
    this.#crew = site.startWorkers(process, run);
    onEvent({ type: 'launched' });
    const isStandIn = run.duty === 'stand-in';
    const saveOrder = (): void => {
      site.order = { tasks: site.order?.tasks ?? run.tasks, isStandIn };
    };
    const open = async (): Promise<T> => {
      await client.watch(LONG_TIMEOUT.timeoutMs);
      const settings = encodeSettings(CONTEXT.project, run.key, run.settings);
      const taken = run.resumedIn === undefined ? [...(site.taken ?? [])] : [];
      if (!isStandIn) saveOrder();
      const entered = await enter(client, {
        adopt: false,
        folder: SWARM_FOLDER,
        settings,
        sharing: this.#crew?.sharing,
        taken,
      });
      if (isStandIn) saveOrder();
      return entered;
    };
    const opening = open();
    return Promise.race([opening, failure.then(() => opening)]);
  }

  async openResult(store: RunStore): Promise<void> {
    const [process, { duty, resumedIn, settings }] = [this.#process, this.#run];
    this.#store = store;
    if (resumedIn !== undefined && settings.worktrees?.remote !== undefined) {
      const wait = { ...hostWaitOptions(this.#options), clock: process.clock, random: process.random };
      await waitOutOutage(() => process.reachRemote('open'), wait);
    }
    this.#lander = await openLander(process, { ...this.#options, by: duty === 'stand-in' ? duty : 'host', store });
    await this.#lander?.recover();
  }

  async push(commit: string): Promise<void> {
    await this.#process.reachRemote('push');
    const { clone, repository } = this.#process.site.git ?? {};
    if (!clone?.has(commit)) throw new SwarmError('BAD_INPUT', `commit ${commit} is not in this clone`);
    repository?.pushed.add(commit);
  }

  async updateResult(signal: AbortSignal, tasks?: readonly TaskJson[]): Promise<TaskSpec | undefined> {
    await this.#process.step('update result');
    return this.#lander?.update(tasks ?? (await this.#store?.tasks()) ?? [], signal);
  }

  async askWriter() {
    await this.#process.step('ask writer');
    return {};
  }

  /** The check starts from the target if the result contains that. */
  async planCheck(id: string, { planned, run }: CheckedRun): Promise<TaskSpec> {
    const { assigned, queued, running } = run.workCounts ?? run.counts;
    // Scripts name this step for the check of a run at rest, and not for an early tester.
    if (assigned + queued + running === 0) await this.#process.step('plan check');
    const { git } = this.#process.site;
    const { batch, remote } = planned.at(-1)?.worktree ?? {};
    if (git === undefined || run.base === null) throw new Error('only a run in worktrees has a tester');
    const { target } = git.clone;
    const base = git.repository.contains(run.queue?.head ?? run.base, target) ? target : run.base;
    const place = { run: run.id, base, verify: MAIN_VERIFY, ...present({ batch, remote }) };
    return { ...PLAIN_TASK, id, title: id, prompt: 'check', role: { name: 'tester' }, worktree: place };
  }

  /** The model gives a restacked commit no other identity than its change, so the commits of the log serve. */
  async findReverted(merged: readonly CommitToRevert[]): Promise<readonly string[]> {
    await this.#process.step('plan check');
    return merged.map(({ commit }) => commit).reverse();
  }

  async pushEarly(signal: AbortSignal): Promise<boolean> {
    return (await this.#lander?.pushEarly(signal)) === true;
  }

  async readTarget(signal: AbortSignal): Promise<void> {
    await this.#lander?.readTarget(signal);
  }

  async readIssues(): Promise<undefined> {
    return undefined;
  }

  announce(): Promise<void> {
    return this.#process.step('announce');
  }

  /** The trial drops the checks of CI with which the run has started. */
  async settleChecks(record: (checks: SettledChecks) => Promise<unknown>, signal: AbortSignal) {
    const { site } = this.#process;
    await this.#process.step('trial', MAX_TRIAL_MS, signal);
    if (signal.aborted) return undefined;
    const change = { before: { verify: PROVISIONAL_VERIFY }, after: { verify: MAIN_VERIFY } };
    const { trial: _ended, ...settings } = this.#run.settings;
    await record({ ...change, settings: encodeSettings(CONTEXT.project, this.#run.key, settings) });
    const tasks = this.#run.tasks.map((task) => ({
      ...task,
      ...(task.worktree && { worktree: replaceCommands(task.worktree, change) }),
    }));
    site.order &&= { ...site.order, tasks };
    return { ...this.#run, settings, tasks };
  }

  async land(ending: () => RunEnding, stopped: readonly TaskJson[]) {
    await this.#process.step('land');
    if (this.#lander === undefined) return { isInterrupted: false, tasks: stopped };
    await this.#crew?.drain();
    const outcome = await this.#lander.land(ending());
    this.#process.note(`${outcome.by} ${outcome.kind === 'blocked' ? outcome.refusal.kind : outcome.kind}`);
    await this.#process.step('clean up');
    return { isInterrupted: isInterrupted(outcome), landing: landingOf(outcome), tasks: stopped };
  }

  archive(): Promise<void> {
    return this.#process.step('archive');
  }

  async stop(): Promise<void> {
    await this.#process.step('stop');
    await this.#client?.close();
    await this.#crew?.stop();
  }

  missingCheckout(): undefined {
    return undefined;
  }
}
