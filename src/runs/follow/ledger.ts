/** The record of a followed pull request, for the process that holds the lock of its run. */
import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import type { FollowRecord, FollowStatus } from '#consensus/tasks/run/follow.ts';
import { withStore } from '../act/ended-store.ts';
import type { NamedRun } from '../project/run.ts';
import { encodeJournal, type Journal } from '../record/follow-journal.ts';

interface Entry {
  readonly status: FollowStatus;
  readonly journal: Journal;
}

export class Ledger implements Entry {
  status: FollowStatus;
  journal: Journal;
  readonly #run: NamedRun;
  readonly #onStatus: (status: FollowStatus) => void;
  #version: number;
  /** The record that this process wrote last. Undefined before the first write, which fences an earlier follower. */
  #stored: Omit<FollowRecord, 'version'> | undefined;
  /** A write that has failed, but may have been applied. */
  #unconfirmed: FollowRecord | undefined;

  constructor(run: NamedRun, { journal, status }: Entry, onStatus: (status: FollowStatus) => void) {
    this.#run = run;
    this.#onStatus = onStatus;
    this.#version = run.record.follower?.version ?? 0;
    this.status = status;
    this.journal = journal;
  }

  /**
   * Writes the changes of the status and the journal in one log entry. A swarm that is down is started for that, so
   * nothing is written if nothing has changed.
   *
   * @throws SwarmError STALE_VERSION if another process has taken over; as `Run.connect`.
   */
  async save(change: { readonly status?: Partial<FollowStatus>; readonly journal?: Partial<Journal> }): Promise<void> {
    const journal = { ...this.journal, ...change.journal };
    const merged = { ...this.status, ...change.status };
    const status = { ...merged, reason: clip(merged.reason, MAX_NOTE_CHARS) };
    const next = { status, journal: encodeJournal(journal) };
    if (this.#unconfirmed === undefined && isDeepStrictEqual(next, this.#stored)) return;
    await withStore(this.#run, async (store) => {
      const { follow, follower } = await store.run();
      if (isDeepStrictEqual({ ...follower, status: follow }, this.#unconfirmed)) this.#version += 1;
      if ((follower?.version ?? 0) !== this.#version) {
        throw new SwarmError('STALE_VERSION', 'another process has started to follow the pull request');
      }
      this.#unconfirmed = { ...next, version: this.#version + 1 };
      await store.recordFollow(this.#unconfirmed);
      this.#unconfirmed = undefined;
      this.#version += 1;
    });
    const isNews = !isDeepStrictEqual(status, this.#stored?.status);
    [this.#stored, this.status, this.journal] = [next, status, journal];
    if (isNews) this.#onStatus(status);
  }
}
