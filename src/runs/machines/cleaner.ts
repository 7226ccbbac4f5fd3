import { ifBadInput, ifSwarmError, isTransient, orElse } from '#base/errors/errors.ts';
import { pause } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { followJson, hasEnded } from '#domain/run/run.ts';
import type { RunRecord } from '#domain/run/run-record.ts';
import { isSuccessionKnown } from '#domain/run/succession.ts';
import { toJson } from '#domain/task/task-json.ts';
import { clearRun, closeRun, readRunOrder } from '#swarm/data-dir/run-folder.ts';
import type { InstancePlugin, PluginHost } from '#swarm/server/instance-plugin.ts';
import type { AttemptOptions } from '#work/attempt/worker/attempt-options.ts';
import { resultPlaceOf } from '#work/attempt/worker/queue-workspace.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { runsWithLeftovers } from '#work/worktree/cleanup/inventory.ts';
import { removeRemoteBranches, supersededBranches } from '#work/worktree/cleanup/remote-branches.ts';
import { adoptResult } from '#work/worktree/result/local-result.ts';
import { removeSnapshots } from '#work/worktree/result/snapshot-ref.ts';
import { journalOf } from '../record/follow-journal.ts';
import { successionIn } from './successor.ts';
import { cloneOf, runFolderIn } from './successor-clone.ts';

const FIRST_PAUSE_MS: Millis = 500;
const MAX_PAUSE_MS: Millis = 300_000;

/**
 * Cleans up after a shared run in a member's clone: when the run ends, again when it lands, and when the instance
 * starts, since the instance may have been down at those times.
 */
export class SharedRunCleaner implements InstancePlugin {
  readonly #host: PluginHost;
  readonly #attempts: AttemptOptions;
  readonly #stopping = new AbortController();
  /** The outcome for which the cleaning of each run has started. */
  readonly #seen = new Map<string, 'ended' | 'landed'>();
  readonly #pending = new Set<string>();
  #working: Promise<void> | undefined;
  #wake = new AbortController();

  constructor(host: PluginHost, attempts: AttemptOptions) {
    this.#host = host;
    this.#attempts = attempts;
  }

  start(): void {
    this.onRestored();
  }

  onRestored(): void {
    for (const runId of this.#host.machine.runs.keys()) this.#look(runId);
  }

  onApplied(_index: number, events: readonly TaskEvent[]): void {
    for (const event of events) {
      if (event.type !== 'run') continue;
      // The repairs of a pull request land with it.
      if (isMerged(this.#host.machine.runs.get(event.runId))) this.onRestored();
      else this.#look(event.runId);
    }
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#working;
  }

  #look(runId: string): void {
    const run = this.#host.machine.runs.get(runId);
    if (run === undefined) this.#seen.delete(runId);
    if (run?.plan.sharing === undefined || !hasEnded(run.phase)) return;
    const outcome = hasLanded(run, this.#host.machine.runs) ? 'landed' : 'ended';
    if (this.#seen.get(runId) === outcome) return;
    this.#seen.set(runId, outcome);
    this.#pending.add(runId);
    this.#wake.abort();
    this.#working ??= this.#work();
  }

  async #work(): Promise<void> {
    const { clock, onTrouble } = this.#host;
    const { signal } = this.#stopping;
    for (let pauseMs = FIRST_PAUSE_MS; this.#pending.size > 0 && !signal.aborted;) {
      this.#wake = new AbortController();
      await pause(clock, pauseMs, AbortSignal.any([signal, this.#wake.signal]));
      pauseMs = this.#wake.signal.aborted ? FIRST_PAUSE_MS : Math.min(2 * pauseMs, MAX_PAUSE_MS);
      for (const runId of [...this.#pending]) {
        if (signal.aborted) break;
        this.#pending.delete(runId);
        const isDone = await this.#clean(runId).catch((error: unknown) => {
          if (!signal.aborted) onTrouble(error);
          return !isTransient(error);
        });
        if (!isDone) this.#pending.add(runId);
      }
    }
    this.#working = undefined;
  }

  /**
   * Cleans up after one run. Returns false if that must be repeated, because a process of this machine still uses the
   * run, or is yet to land it.
   */
  async #clean(runId: string): Promise<boolean> {
    const { machine } = this.#host;
    const run = machine.runs.get(runId);
    if (run === undefined) return true;
    const directory = runFolderIn(this.#host, run);
    // A clone that has just started does not know yet whether it is to land the run.
    if (!isSuccessionKnown(machine, this.#host.id)) return false;
    const clone = cloneOf(this.#host, this.#attempts.workspace);
    if (clone.isHosted(run) || successionIn(this.#host, clone, run) !== undefined) return false;
    // This machine has hosted the run, and another one has ended it.
    const order = readRunOrder(directory);
    if (order !== undefined) (order.keep === true ? closeRun : clearRun)(directory);
    const tasks = machine.tasksOfRun(runId);
    const head = machine.queues.get(runId)?.head;
    const remote = tasks.find(({ spec }) => spec.worktree)?.spec.worktree?.remote;
    const place = await resultPlaceOf(this.#attempts, runId).catch(ifBadInput);
    const { base } = run.plan;
    if (place === undefined || base === undefined || head === undefined || remote === undefined) return true;
    if (!(await runsWithLeftovers(place.repository)).includes(runId)) return true;
    await adoptResult(place, { base, head, remote, signal: this.#stopping.signal });
    const landed = hasLanded(run, machine.runs) ? head : undefined;
    const superseded = supersededBranches(tasks.map(toJson));
    if (landed !== undefined) {
      await removeRemoteBranches(place, { head, remote });
      await removeSnapshots(place, remote, superseded);
    }
    const { kept } = await cleanWorktrees(place.repository, { run: runId, superseded, ...present({ landed }) });
    return kept.every(({ usedBy }) => usedBy === null);
  }
}

/**
 * Whether the run has landed, in a branch or through a merged pull request. The machine that landed it, or followed its
 * pull request, has checked with git that the target contains the result.
 */
function hasLanded({ result }: RunRecord, runs: ReadonlyMap<string, RunRecord>): boolean {
  if (result?.into !== undefined) return true;
  if (result?.pullRequest === undefined) return false;
  return [...runs.values()].some((run) => isMerged(run) && run.follow?.status.url === result.pullRequest);
}

/** Whether the follower has found the work in the base. A reason names what it has kept, which may be only its own archives. */
function isMerged(run: RunRecord | undefined): boolean {
  if (run?.follow?.status.state !== 'merged') return false;
  const { follow, id } = run;
  const journal = orElse(() => journalOf({ id, ...followJson(follow) }), ifSwarmError);
  return follow.status.reason === '' || journal?.hasLanded === true;
}
