/** Starts a host or a follower in this clone for a shared run that needs one. `successionOf` decides; this keeps the time. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { pause } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskEvent } from '#consensus/tasks/machine/change.ts';
import { followJson } from '#consensus/tasks/run/run.ts';
import type { RunRecord } from '#consensus/tasks/run/run-record.ts';
import { type Succession, successionOf } from '#consensus/tasks/run/succession.ts';
import { hostOf, isUnfinished, readRunOrder, removeRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import type { InstancePlugin, PluginHost } from '#swarm/server/instance-plugin.ts';
import { isAskedToFollow } from '../read/following.ts';
import { journalOf } from '../record/follow-journal.ts';
import { hasDiedUnasked } from '../record/stop-request.ts';
import type { TakeoverJob } from './takeover.ts';

/**
 * The pause after the first try to take over a run. It doubles, so that a machine that cannot host a run leaves it to
 * the others.
 */
const FIRST_PAUSE_MS: Millis = 5_000;
const MAX_PAUSE_MS: Millis = 300_000;
/** The time after the end of a run within which its host is expected to start following. Later, only a user does that. */
const FOLLOWER_START_MS: Millis = 600_000;

/** The directory of a run in the clone of an instance. It may not exist. */
export function runFolderIn({ folder }: Pick<PluginHost, 'folder'>, { key }: RunRecord): SwarmFolder {
  return runFolderOf({ runs: join(stateAround(folder.root), 'runs') }, key);
}

/** What the clone of an instance is to do for a run. @throws SwarmError if the run's directory or the record of its follower cannot be read. */
export function successionIn(host: PluginHost, run: RunRecord): Succession | undefined {
  const folder = runFolderIn(host, run);
  const order = readRunOrder(folder);
  const hasStarted = order !== undefined && order.isStandIn !== true;
  const follower = followerOf(run);
  const hasLostProcess = hasDiedUnasked(folder);
  return successionOf(host.machine, run, { follower, hasLostProcess, hasStarted, instanceId: host.id });
}

/** The member machine that follows the pull request of the run, or has just opened it and is about to. */
function followerOf({ changedAt, follow, id, plan, result }: RunRecord): string | undefined {
  if (follow !== undefined) return journalOf({ id, ...followJson(follow) })?.machine;
  const isStarting = result?.pullRequest !== undefined && Date.now() - changedAt < FOLLOWER_START_MS;
  return isStarting && isAskedToFollow({ id, settings: plan.settings }) ? plan.sharing?.host : undefined;
}

export class Successor implements InstancePlugin {
  readonly #host: PluginHost;
  readonly #clone: string;
  readonly #stopping = new AbortController();
  /** The runs that `#attend` is busy with. */
  readonly #attended = new Set<string>();
  /** How long to wait after the next try, by run id. */
  readonly #pauses = new Map<string, Millis>();

  /** `clone` is the directory in which the instance works. */
  constructor(host: PluginHost, clone: string) {
    this.#host = host;
    this.#clone = clone;
  }

  start(): void {
    this.onRestored();
  }

  onRestored(): void {
    for (const { id, plan } of this.#host.machine.runs.values()) if (plan.sharing !== undefined) this.#look(id);
  }

  onApplied(_index: number, events: readonly TaskEvent[]): void {
    for (const event of events) {
      if (event.type === 'instance' || event.type === 'level' || event.type === 'resumed') this.onRestored();
      if (event.type === 'run') this.#look(event.runId);
    }
  }

  /** Stops taking over runs. A host that has already started continues by itself. */
  async stop(): Promise<void> {
    this.#stopping.abort();
  }

  #look(runId: string): void {
    if (this.#host.machine.runs.get(runId)?.plan.sharing === undefined) this.#pauses.delete(runId);
    else if (!this.#attended.has(runId)) this.#attend(runId).catch(this.#host.onTrouble);
  }

  #successionOf(runId: string): Succession | undefined {
    const run = this.#host.machine.runs.get(runId);
    return run === undefined || this.#stopping.signal.aborted ? undefined : successionIn(this.#host, run);
  }

  async #attend(runId: string): Promise<void> {
    const { clock } = this.#host;
    const { signal } = this.#stopping;
    this.#attended.add(runId);
    try {
      for (let due = this.#successionOf(runId); due !== undefined; due = this.#successionOf(runId)) {
        await pause(clock, due.delayMs, signal);
        const pauseMs = this.#pauses.get(runId) ?? FIRST_PAUSE_MS;
        const hasTried = await this.#try(runId, due);
        if (hasTried) this.#pauses.set(runId, Math.min(2 * pauseMs, MAX_PAUSE_MS));
        await pause(clock, hasTried ? pauseMs : FIRST_PAUSE_MS, signal);
      }
    } finally {
      this.#attended.delete(runId);
    }
  }

  /**
   * Tries to start a host or follower for the run. Returns false if there was no try, because the duty has changed or a
   * process of this clone still has the run.
   */
  async #try(runId: string, { duty, fence }: Succession): Promise<boolean> {
    // An instance that replays its log, or is cut off, sees hosts that were lost long ago.
    const isCurrent = await this.#host.readBarrier().then(() => true, ifSwarmError);
    const [run, due] = [this.#host.machine.runs.get(runId), this.#successionOf(runId)];
    if (!isCurrent || run === undefined || due?.fence !== fence || due.duty !== duty) return false;
    const folder = runFolderIn(this.#host, run);
    if (hostOf(folder) !== undefined) return false;
    const isNew = !existsSync(folder.root);
    await this.#launch({ key: run.key, takeover: { duty, fence } }).catch((error: unknown) => {
      if (isNew && hostOf(folder) === undefined && !isUnfinished(folder)) removeRun(folder);
      this.#host.onTrouble(new Error(`this machine does not take over run ${runId}: ${messageOf(error)}`));
    });
    return true;
  }

  async #launch(job: TakeoverJob): Promise<void> {
    const { folder } = this.#host;
    const { detach } = await import('../host/detached-process.ts');
    const cwd = this.#clone;
    const project = openProject({ cwd, dir: stateAround(folder.root) });
    // The warnings of the host are in its own log.
    await detach(job.key, job, { cwd, environment: process.env, project, warn: () => undefined });
  }
}
