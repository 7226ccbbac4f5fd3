/** The record of the followed pull requests of a run, for the process that holds its lock. */
import { isDeepStrictEqual } from 'node:util';
import { invariant, SwarmError } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import type { FollowRecord, FollowStatus } from '#domain/run/follow.ts';
import { budgetedUsage } from '#domain/run/run.ts';
import type { Usage } from '#domain/task/usage.ts';
import { followNeedsUser } from '#views/follow.ts';
import { withStore } from '../act/ended-store.ts';
import type { NamedRun } from '../project/run.ts';
import { encodeJournal, type Journal, type RepairRound } from '../record/follow-journal.ts';

export interface LedgerEntry {
  readonly status: FollowStatus;
  readonly journal: Journal;
}

/** The part of the record that is about one pull request. */
export interface Ledger extends LedgerEntry {
  /** The rounds of all pull requests of the run, which share its budget. */
  readonly allRounds: readonly RepairRound[];
  /** What else counts against that budget. */
  readonly runUsage: Usage;
  /**
   * Writes the changes of the status and the journal in one log entry. A swarm that is down is started for that, so
   * nothing is written if nothing has changed.
   *
   * @throws SwarmError STALE_VERSION if another process has taken over; as `Run.connect`.
   */
  save(change: { readonly status?: Partial<FollowStatus>; readonly journal?: Partial<Journal> }): Promise<void>;
}

/** A ledger that ends with this process. It shares its budget with the `others`, which may include it. */
export function openMemoryLedger(entry: LedgerEntry & Pick<Ledger, 'runUsage'>, others: readonly Ledger[]): Ledger {
  const ledger = {
    ...entry,
    get allRounds() {
      return others.flatMap(({ journal }) => journal.rounds);
    },
    async save({ journal, status }: Parameters<Ledger['save']>[0]) {
      ledger.status = { ...ledger.status, ...status };
      ledger.journal = { ...ledger.journal, ...journal };
    },
  };
  return ledger;
}

/** The states of a followed pull request, the most urgent first. */
const STATES: readonly FollowStatus['state'][] = ['needs-review', 'following', 'stopped', 'closed', 'merged'];

export class LedgerBook {
  readonly #run: NamedRun;
  readonly #onStatus: (status: FollowStatus) => void;
  #entries: readonly LedgerEntry[];
  #version: number;
  /** The record that this process wrote last. Undefined before the first write, which fences an earlier follower. */
  #stored: Omit<FollowRecord, 'version'> | undefined;
  /** A write that has failed, but may have been applied. */
  #unconfirmed: FollowRecord | undefined;

  constructor(run: NamedRun, entries: readonly LedgerEntry[], onStatus: (status: FollowStatus) => void) {
    this.#run = run;
    this.#onStatus = onStatus;
    this.#version = run.record.follower?.version ?? 0;
    this.#entries = entries;
  }

  /** The status of the run, as the log has it. */
  get status(): FollowStatus {
    return combine(this.#entries).status;
  }

  /** The ledger of the entry at this position. */
  ledger(at: number): Ledger {
    const entries = (): readonly LedgerEntry[] => this.#entries;
    const entry = (): LedgerEntry => entries()[at] as LedgerEntry;
    return {
      runUsage: budgetedUsage(this.#run.record),
      get status() {
        return entry().status;
      },
      get journal() {
        return entry().journal;
      },
      get allRounds() {
        return entries().flatMap(({ journal }) => journal.rounds);
      },
      save: (change) => {
        const merged = { ...entry().status, ...change.status };
        const status = { ...merged, reason: clip(merged.reason, MAX_NOTE_CHARS) };
        return this.write(entries().with(at, { status, journal: { ...entry().journal, ...change.journal } }));
      },
    };
  }

  /** Stores `entries`, and reports each status that is new. @throws as `Ledger.save` */
  async write(entries = this.#entries): Promise<void> {
    const { journal, status } = combine(entries);
    const next = { status, journal: encodeJournal(journal) };
    const before = this.#stored === undefined ? [] : this.#entries;
    if (this.#unconfirmed !== undefined || !isDeepStrictEqual(next, this.#stored)) await this.#record(next);
    [this.#stored, this.#entries] = [next, entries];
    for (const [at, entry] of entries.entries())
      if (!isDeepStrictEqual(entry.status, before[at]?.status)) this.#onStatus(entry.status);
  }

  #record(next: Omit<FollowRecord, 'version'>): Promise<void> {
    return withStore(this.#run, async (store) => {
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
  }
}

/** One entry for the log. Of several pull requests, it has the status of the most urgent, and is `following` while any is. */
function combine(entries: readonly LedgerEntry[]): LedgerEntry {
  const rank = ({ status }: LedgerEntry): number => 2 * STATES.indexOf(status.state) - Number(followNeedsUser(status));
  const [first, ...others] = entries.toSorted((one, other) => rank(one) - rank(other));
  invariant(first !== undefined, 'a run that is followed has a pull request');
  if (others.length === 0) return first;
  const state = entries.some(({ status }) => status.state === 'following') ? 'following' : first.status.state;
  const pulls = entries.map(({ journal, status: { repairRuns, state: own, url } }) => ({
    journal,
    repairRuns,
    state: own,
    url,
  }));
  return {
    status: { ...first.status, state, repairRuns: pulls.flatMap(({ repairRuns }) => repairRuns) },
    journal: { ...first.journal, rounds: [], answers: {}, pulls },
  };
}
