import { ifBadInput, isTransient, SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { retry } from '#base/time/request-retry.ts';
import type { FullId, Millis } from '#base/values/ids.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { RunPlace } from '../git/place.ts';
import { updateLocalResult } from '../worktree/result/local-result.ts';

interface FollowerOptions {
  readonly clock: Clock;
  readonly machine: Pick<TaskMachine, 'tasks'>;
  onTrouble(error: unknown): void;
  /**
   * Locates the result of `run` in this clone.
   *
   * @throws SwarmError BAD_INPUT if the instance does not work in a repository.
   */
  placeOf(run: string): Promise<RunPlace>;
}

/** The longest pause between two tries while the remote is unreachable. */
const MAX_PAUSE_MS: Millis = 30_000;

/**
 * Keeps this clone's result branches up to date with the tasks that other clones merge, including those from before the
 * instance started. The result of a run is left to its host, which lands the user's edits of that branch.
 */
export class ResultFollower {
  readonly #options: FollowerOptions;
  readonly #stopping = new AbortController();
  /** The merged commits that the next update checks, by the name of the result. */
  readonly #pending = new Map<string, string[]>();
  /** The last update of each result, by its name. The updates of one result run one at a time. */
  readonly #updates = new Map<string, Promise<void>>();

  constructor(options: FollowerOptions) {
    this.#options = options;
  }

  start(): void {
    this.onRestored();
  }

  onRestored(): void {
    for (const taskId of this.#options.machine.tasks.keys()) this.#followTask(taskId);
  }

  onApplied(_index: number, events: readonly TaskEvent<FullId>[]): void {
    for (const event of events) if (event.type === 'task' && event.to === 'completed') this.#followTask(event.taskId);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#updates.values());
  }

  #followTask(taskId: FullId): void {
    const { last, runId, spec } = this.#options.machine.tasks.get(taskId) ?? {};
    const commit = last?.work?.merged ? last.work.commit : undefined;
    if (spec?.worktree?.remote === undefined || spec.worktree.run === runId || commit === undefined) return;
    const { remote, run } = spec.worktree;
    const pending = this.#pending.get(run);
    if (pending !== undefined) return void pending.push(commit);
    this.#pending.set(run, [commit]);
    const previous = this.#updates.get(run) ?? Promise.resolve();
    this.#updates.set(
      run,
      previous.then(() => this.#update({ remote, run })),
    );
  }

  async #update({ remote, run }: { readonly remote: string; readonly run: string }): Promise<void> {
    const { clock, onTrouble, placeOf } = this.#options;
    const { signal } = this.#stopping;
    const mergedCommits = this.#pending.get(run) ?? [];
    this.#pending.delete(run);
    try {
      const place = await placeOf(run).catch(ifBadInput);
      if (place === undefined || signal.aborted) return;
      const policy = { clock, maxPauseMs: MAX_PAUSE_MS, onRetry: onTrouble, signal, when: isTransient };
      const warning = await retry(() => updateLocalResult(place, { mergedCommits, remote, signal }), policy);
      if (warning !== undefined) onTrouble(new SwarmError('WRONG_STATE', warning));
    } catch (error) {
      if (!signal.aborted) onTrouble(error);
    }
  }
}
