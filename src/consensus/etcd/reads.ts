import type { Outcome, SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import type { LogIndex, Millis } from '#base/values/ids.ts';
import type { EtcdStore, LogState, Revision } from './store.ts';

interface ReadBarriersOptions {
  readonly clock: Clock;
  readonly store: Pick<EtcdStore, 'head'>;
  /** Delay after a failed request to etcd. */
  readonly retryMs: Millis;
  /** The position up to which this member has applied the log. */
  applied(): Pick<LogState, 'index' | 'revision'>;
  /** Runs background work; the node stops if it throws. */
  run(work: () => Promise<void>): void;
  onTrouble(error: unknown): void;
}

interface Read {
  readonly done: (outcome: Outcome<LogIndex>) => void;
  readonly deadline: Millis;
  /** The revision that must be applied first; undefined until etcd has returned it. */
  revision?: Revision;
}

/** Linearizable reads: each waits until this member has applied the revision that etcd had after the read arrived. */
export class ReadBarriers {
  readonly #options: ReadBarriersOptions;
  #reads: Read[] = [];
  #isFetching = false;

  constructor(options: ReadBarriersOptions) {
    this.#options = options;
  }

  /** Deadline of the oldest read; Infinity without one. */
  get deadline(): Millis {
    return this.#reads[0]?.deadline ?? Number.POSITIVE_INFINITY;
  }

  /** Queues a read. All reads of one turn share a request to etcd. */
  add(done: Read['done'], deadline: Millis): void {
    this.#reads.push({ done, deadline });
    if (this.#isFetching) return;
    this.#isFetching = true;
    const { clock, run } = this.#options;
    clock.defer(() => run(() => this.#fetchRevisions()));
  }

  /** Completes the reads whose revision has been applied. */
  serve(): void {
    const { index, revision: applied } = this.#options.applied();
    const isServed = ({ revision }: Read): boolean => revision !== undefined && revision <= applied;
    const served = this.#reads.filter(isServed);
    if (served.length === 0) return;
    this.#reads = this.#reads.filter((read) => !isServed(read));
    for (const { done } of served) done({ ok: true, value: index });
  }

  /** Removes the reads whose deadline has passed. The caller completes them. */
  takeExpired(now: Millis): readonly Pick<Read, 'done'>[] {
    const expired = this.#reads.filter(({ deadline }) => deadline <= now);
    this.#reads = this.#reads.filter(({ deadline }) => deadline > now);
    return expired;
  }

  failAll(error: SwarmError): void {
    for (const { done } of this.#reads.splice(0)) done({ ok: false, error });
  }

  /** Fetches the latest revision of the log for all reads that arrived before the request. */
  async #fetchRevisions(): Promise<void> {
    const { clock, onTrouble, retryMs, store } = this.#options;
    for (;;) {
      const pending = this.#reads.filter(({ revision }) => revision === undefined);
      if (pending.length === 0) break;
      try {
        const revision = await store.head();
        for (const read of pending) read.revision = revision;
        this.serve();
      } catch (error) {
        onTrouble(error);
        await pause(clock, retryMs);
      }
    }
    this.#isFetching = false;
  }
}
