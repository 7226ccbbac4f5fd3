/** Measures the changes of running tasks, which the log records only once they are committed. */
import type { Clock } from '#base/time/clock.ts';
import type { Diffstat } from '#domain/task/worktree.ts';

interface SamplerOptions {
  readonly clock: Clock;
  /** The tasks to measure now. */
  candidates(): readonly string[];
  /** Runs git, and never rejects. Undefined if the task has no worktree on this machine. */
  measure(id: string): Promise<Diffstat | undefined>;
  onMeasured(id: string, diffstat: Diffstat): void;
}

const MIN_PAUSE_MS = 1_000;
/** The pause after a measurement, as a multiple of its duration. Git then runs for at most 5 % of the time. */
const PAUSE_FACTOR = 19;

/** Measures one task at a time, in turn, so that the cost depends neither on the number of tasks nor on the repository. */
export class DiffstatSampler {
  readonly #options: SamplerOptions;
  /** The tasks that were measured in the current round. */
  readonly #measured = new Set<string>();
  #cancel: (() => void) | undefined;
  #isClosed = false;

  constructor(options: SamplerOptions) {
    this.#options = options;
  }

  /** Starts sampling, which continues for as long as there are candidates. */
  wake(): void {
    if (this.#cancel === undefined) this.#schedule(MIN_PAUSE_MS);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }

  #schedule(pauseMs: number): void {
    const { clock } = this.#options;
    if (!this.#isClosed) this.#cancel = clock.setTimer(clock.now() + pauseMs, () => void this.#sample());
  }

  async #sample(): Promise<void> {
    const { candidates, clock, measure, onMeasured } = this.#options;
    const ids = candidates();
    if (ids.every((one) => this.#measured.has(one))) this.#measured.clear();
    const id = ids.find((one) => !this.#measured.has(one));
    if (id === undefined) {
      this.#cancel = undefined;
      return;
    }
    this.#measured.add(id);
    const startedAt = clock.now();
    const diffstat = await measure(id);
    if (diffstat !== undefined && !this.#isClosed) onMeasured(id, diffstat);
    this.#schedule(Math.max(MIN_PAUSE_MS, PAUSE_FACTOR * (clock.now() - startedAt)));
  }
}
