/** Decides when a pull request is read again. The followers of a project share one poll. */
import { join } from 'node:path';
import * as z from 'zod/mini';
import { parseJson } from '#base/protocol/stored-format.ts';
import { rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import type { Forge, Poll } from '#integrations/forge.ts';
import { runFolders } from '#swarm/data-dir/discovery.ts';
import { readIfThere, writeWhole } from '#swarm/data-dir/files.ts';
import { hostOf } from '#swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';

/** `poll.json` in the directory of a followed run: its part of the latest poll by any follower. Times are wall clock in ms. */
const sharedPoll = z.object({
  host: z.string(),
  id: z.string(),
  fingerprint: z.nullable(z.string()),
  at: z.number(),
  resumeAt: z.number(),
});
type SharedPoll = z.output<typeof sharedPoll>;

/** Limits in poll intervals: the longest delay, and the longest time without a full reading, which alone shows edits. */
const LIMITS = { idle: { delay: 10, reading: 10 }, busy: { delay: 2, reading: 4 } } as const;
const BACKOFF = 1.5;
/** GitHub's limit for `nodes`. */
const MAX_BATCH = 100;
/** The longest pause to spare the API quota. The quota is renewed every hour, whatever the clocks say. */
const MAX_PAUSE_MS: Millis = 3_600_000;

interface PollerOptions {
  readonly forge: Pick<Forge, 'host' | 'poll'>;
  readonly id: string;
  readonly project: ProjectFolder;
  /** The directory of the run, whose lock the caller holds. */
  readonly folder: SwarmFolder;
  readonly intervalMs: Millis;
  now(): Millis;
}

export class Poller {
  /** Set while checks are running or work is waiting. */
  isBusy = false;
  readonly #options: PollerOptions;
  #latest: SharedPoll;
  /** The time and fingerprint of the latest full reading. Undefined if a reading is due. */
  #read: { readonly at: Millis; readonly fingerprint: string | null } | undefined;
  #quietPolls = 0;

  constructor(options: PollerOptions) {
    this.#options = options;
    this.#latest = { host: options.forge.host, id: options.id, fingerprint: null, at: 0, resumeAt: 0 };
    save(options.folder, this.#latest);
  }

  /** Wall clock in ms until which no request is sent, to spare the user's quota; undefined if requests are sent. */
  get pausedUntil(): Millis | undefined {
    const { at, resumeAt } = this.#latest;
    const until = Math.min(resumeAt, at + MAX_PAUSE_MS);
    return until > this.#options.now() ? until : undefined;
  }

  /** The delay before the next poll. It grows while nothing changes, and after each failure. */
  get delayMs(): Millis {
    const { intervalMs, now } = this.#options;
    const delayMs = intervalMs * Math.min(BACKOFF ** this.#quietPolls, this.#limits.delay);
    return Math.max(delayMs, (this.pausedUntil ?? 0) - now());
  }

  get #limits(): (typeof LIMITS)[keyof typeof LIMITS] {
    return this.isBusy ? LIMITS.busy : LIMITS.idle;
  }

  /**
   * Polls, and returns true if the pull request must be read; the caller then does that, or calls `fail`.
   *
   * @throws as `Forge.poll`
   */
  async needsReading(): Promise<boolean> {
    const { folder, intervalMs, now } = this.#options;
    const shared = load(folder);
    const isFresh = shared?.id === this.#options.id && shared.at > this.#latest.at && now() - shared.at < this.delayMs;
    this.#latest = isFresh ? shared : await this.#pollAll();
    const { fingerprint } = this.#latest;
    const hasChanged = fingerprint !== this.#read?.fingerprint;
    this.#quietPolls = hasChanged && this.#read !== undefined ? 0 : this.#quietPolls + 1;
    const isOutdated = now() - (this.#read?.at ?? 0) >= this.#limits.reading * intervalMs;
    if (this.pausedUntil !== undefined || !(hasChanged || isOutdated)) return false;
    this.#read = { at: now(), fingerprint };
    return true;
  }

  /** Makes the next poll come soon and lead to a reading. Call it after the follower has changed the pull request. */
  reset(): void {
    this.#read = undefined;
    this.#quietPolls = 0;
  }

  /** Backs off after a failed request. Such a request has observed nothing, so a reading is due again. */
  fail(): void {
    this.#read = undefined;
    this.#quietPolls += 1;
    this.isBusy = false;
  }

  close(): void {
    rmSync(pathOf(this.#options.folder), { force: true });
  }

  async #pollAll(): Promise<SharedPoll> {
    const { folder, forge, id, now, project } = this.#options;
    const others = runFolders(project).flatMap((other) => {
      const poll = other.root === folder.root ? undefined : load(other);
      return poll?.host === forge.host && hostOf(other) !== undefined ? [{ folder: other, id: poll.id }] : [];
    });
    const batch = others.slice(0, MAX_BATCH - 1);
    const { fingerprints, resumeAt } = await forge.poll([id, ...batch.map((other) => other.id)]);
    const at = now();
    const partOf = (of: string) => ({
      host: forge.host,
      id: of,
      fingerprint: fingerprints.get(of) ?? null,
      at,
      resumeAt,
    });
    for (const other of batch) if (hostOf(other.folder) !== undefined) save(other.folder, partOf(other.id));
    return partOf(id);
  }
}

/** A forge for the pollers of the pull requests `ids` of one run. One request answers them all for half an interval. */
export function shareRequests(
  forge: PollerOptions['forge'],
  { ids, intervalMs, now }: Pick<PollerOptions, 'intervalMs' | 'now'> & { readonly ids: readonly string[] },
): PollerOptions['forge'] {
  let latest: { readonly at: Millis; readonly ids: readonly string[]; readonly poll: Poll } | undefined;
  return {
    host: forge.host,
    async poll(wanted) {
      if (
        latest === undefined ||
        now() - latest.at >= intervalMs / 2 ||
        !wanted.every((id) => latest?.ids.includes(id))
      ) {
        const all = [...new Set([...wanted, ...ids])].slice(0, MAX_BATCH);
        latest = { ids: all, poll: await forge.poll(all), at: now() };
      }
      return latest.poll;
    },
  };
}

function pathOf({ root }: SwarmFolder): string {
  return join(root, 'poll.json');
}

/**
 * Reads the `poll.json` of a run. Returns undefined if the file is missing or cannot be read; its follower then polls
 * by itself.
 */
function load(folder: SwarmFolder): SharedPoll | undefined {
  return sharedPoll.safeParse(parseJson(readIfThere(pathOf(folder)) ?? '')).data;
}

function save(folder: SwarmFolder, poll: SharedPoll): void {
  writeWhole(pathOf(folder), JSON.stringify(poll), 0o600);
}
