import { SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { bootTimeOf, pause, systemClock } from '#base/time/clock.ts';
import type { Millis, NodeId, Term } from '#base/values/ids.ts';
import { type EtcdGateway, REASON, unless } from './gateway.ts';
import { type EtcdStore, fromBase64, type KeyValue, toBase64 } from './store.ts';

/** A member that does not answer for this long is gone. In seconds, which is how etcd counts; it takes no less than 2. */
const LEASE_SECONDS = 5;
const BEATS_PER_LEASE = 3;
const RETRY_MS: Millis = 250;

/** What a member tells the others, under its lease. */
interface Presence {
  /** Unique per start of the process. */
  readonly life: string;
  /** The latest log level of its release. */
  readonly level: number;
  /** How long it waits before it stands for election; null: it does not stand. */
  readonly waitMs: Millis | null;
}

export interface Leader {
  readonly id: NodeId;
  readonly term: Term;
}

interface ElectionOptions {
  readonly gateway: EtcdGateway;
  readonly store: EtcdStore;
  readonly id: NodeId;
  readonly clock: Clock;
  readonly random: () => number;
  readonly leaseSeconds?: number;
  presence(): Presence;
  /** The leader, the members that are present, or the contact with etcd may have changed. */
  onChanged(): void;
  onTrouble(error: unknown): void;
  /** Another process runs under the id of this member. */
  onReplaced(life: string): void;
}

interface Present extends Presence {
  readonly lease: string;
}

export interface StartingMember extends Pick<Presence, 'level'> {
  readonly id: NodeId;
  /** Default: that of the process. */
  readonly clock?: Clock;
}

/**
 * Refuses to start beside a member of another release. Members in etcd exchange no hellos, so their presences are compared.
 * That of a killed process ends with its lease, for which this waits.
 *
 * @throws SwarmError WRONG_PROTOCOL
 */
export async function refuseOtherReleases(
  store: EtcdStore,
  { clock = systemClock, id, level }: StartingMember,
): Promise<void> {
  const deadline = clock.now() + (LEASE_SECONDS + 2) * 1_000;
  for (;;) {
    const { found } = await store.list('control/members/');
    const other = found
      .map((kv) => ({ name: store.nameOf(kv).split('/')[2], level: presenceIn(kv).level }))
      .find((member) => member.name !== id && member.level !== level);
    if (other === undefined) return;
    if (clock.now() > deadline) {
      const [older, newer] = other.level < level ? [other.name, id] : [id, other.name];
      const message = `upgrade and restart raft-manager on the machine of ${older}: it runs an older release than ${newer}`;
      throw new SwarmError('WRONG_PROTOCOL', message);
    }
    await pause(clock, RETRY_MS);
  }
}

function presenceIn({ value }: KeyValue): Presence {
  return JSON.parse(fromBase64(value).toString()) as Presence;
}

/**
 * Who is present, and who of them leads. Each member has a lease, which it renews, and under it the key
 * `control/members/ID`. The one that creates `control/leader` leads until its lease ends; the revision of that key is its
 * term.
 */
export class Election {
  readonly #options: ElectionOptions;
  readonly #members = new Map<NodeId, Present>();
  /** The time since which each absent member has been silent. */
  readonly #goneAt = new Map<NodeId, Millis>();
  readonly #end = new AbortController();
  #leader: (Leader & { readonly lease: string }) | undefined;
  #lease: string | undefined;
  #hasEntered = false;
  /** The presence as it was written last. */
  #told = '';
  /** The time until which this member's lease is certain to last. */
  #aliveUntil: Millis = Number.NEGATIVE_INFINITY;
  #beatAt: Millis | undefined;
  #campaign: (() => void) | undefined;
  #cancelWatch: (() => void) | undefined;

  constructor(options: ElectionOptions) {
    this.#options = options;
  }

  /** True while this member's lease is certain to last. Without it another one may lead already. */
  get isInContact(): boolean {
    return bootTimeOf(this.#options.clock) < this.#aliveUntil;
  }

  /** Undefined also without contact, as it may have changed. */
  get leader(): Leader | undefined {
    return this.isInContact ? this.#leader : undefined;
  }

  get isLeading(): boolean {
    return this.#leader?.lease === this.#lease && this.leader?.id === this.#options.id;
  }

  /** Time since the last renewal; undefined before the first one. */
  get contactMs(): Millis | undefined {
    return this.#beatAt === undefined ? undefined : bootTimeOf(this.#options.clock) - this.#beatAt;
  }

  /** How long a member has been silent; 0 for those that are present. */
  silentMs(id: NodeId): Millis {
    const now = this.#options.clock.now();
    if (this.#members.has(id)) return 0;
    // One that was never seen may be starting.
    if (!this.#goneAt.has(id)) this.#goneAt.set(id, now);
    return now - (this.#goneAt.get(id) ?? now);
  }

  get #leaseMs(): Millis {
    return (this.#options.leaseSeconds ?? LEASE_SECONDS) * 1_000;
  }

  /** Keeps this member present until `resign`. */
  async attend(): Promise<void> {
    const { clock, onTrouble } = this.#options;
    const { signal } = this.#end;
    while (!signal.aborted) {
      let waitMs = this.#leaseMs / BEATS_PER_LEASE;
      try {
        if (this.#lease === undefined) await this.#enter();
        else await this.#beat(this.#lease);
        if (this.#lease !== undefined) await this.#tell();
      } catch (error) {
        if (!(error instanceof SwarmError)) throw error;
        if (!signal.aborted) onTrouble(error);
        waitMs = RETRY_MS;
      }
      this.#onChanged();
      await pause(clock, waitMs, signal);
    }
  }

  /** Gives up lease and leadership. The others notice at once. */
  async resign(timeoutMs: Millis): Promise<void> {
    this.#end.abort();
    this.#cancelWatch?.();
    this.#campaign?.();
    const lease = this.#lease;
    this.#lease = undefined;
    this.#aliveUntil = Number.NEGATIVE_INFINITY;
    if (lease !== undefined) await this.#options.gateway.ask('lease/revoke', { ID: lease }, timeoutMs);
  }

  /** Replaces all that is known by what `control/` holds now. */
  restart(found: readonly KeyValue[]): void {
    this.#members.clear();
    this.#leader = undefined;
    for (const one of found) this.#put(one);
    this.#onChanged();
  }

  onEvent(kv: KeyValue, isDeleted: boolean): void {
    if (isDeleted) this.#delete(kv);
    else this.#put(kv);
    this.#onChanged();
  }

  /** Leader only: lets another member lead. False if it is not present, or this one does not lead any more. */
  async transfer(target: NodeId): Promise<boolean> {
    const { store } = this.#options;
    const [leader, next] = [this.#leader, this.#members.get(target)];
    if (leader === undefined || next === undefined || !this.isLeading) return false;
    const key = store.key('control/leader');
    const { succeeded } = await store.txn({
      compare: [{ key, target: 'MOD', mod_revision: String(leader.term) }],
      success: [{ request_put: { key, value: toBase64(target), lease: next.lease } }],
    });
    return succeeded === true;
  }

  /** The member that would stand first if this one did not lead. */
  get successor(): { readonly id: NodeId; readonly waitMs: Millis } | undefined {
    const others = [...this.#members].flatMap(([id, { waitMs }]) => {
      return id === this.#options.id || waitMs === null ? [] : [{ id, waitMs }];
    });
    return others.sort((a, b) => a.waitMs - b.waitMs)[0];
  }

  #put(kv: KeyValue): void {
    const { id, onReplaced, presence, store } = this.#options;
    const [, kind, name] = store.nameOf(kv).split('/');
    const [value, lease = ''] = [fromBase64(kv.value).toString(), kv.lease];
    if (kind === 'leader') {
      this.#leader = { id: value as NodeId, term: Number(kv.mod_revision) as Term, lease };
      return;
    }
    const member = name as NodeId;
    const present = presenceIn(kv);
    this.#members.set(member, { ...present, lease });
    this.#goneAt.delete(member);
    if (member === id && present.life !== presence().life && this.#lease !== undefined) onReplaced(present.life);
  }

  #delete(kv: KeyValue): void {
    const { clock, store } = this.#options;
    const [, kind, name] = store.nameOf(kv).split('/');
    if (kind === 'leader') this.#leader = undefined;
    // Its lease had to end first.
    else if (this.#members.delete(name as NodeId)) this.#goneAt.set(name as NodeId, clock.now() - this.#leaseMs);
  }

  /** Takes a lease. The former process of this member has ended: what it held is free at once. */
  async #enter(): Promise<void> {
    const { clock, gateway, id, onReplaced, presence, random, store } = this.#options;
    const key = store.key(`control/members/${id}`);
    const { kvs = [] } = await gateway.ask<{ readonly kvs?: readonly KeyValue[] }>('kv/range', { key });
    for (const kv of kvs) {
      const [{ life }, { lease }] = [presenceIn(kv), kv];
      // It took the place of this process while that had no lease.
      if (this.#hasEntered && life !== presence().life) return onReplaced(life);
      if (lease !== undefined) await gateway.ask('lease/revoke', { ID: lease }).catch(unless(REASON.noLease));
    }
    const lease = String(1 + Math.floor(random() * (Number.MAX_SAFE_INTEGER - 1)));
    const sentAt = bootTimeOf(clock);
    await gateway.ask('lease/grant', { ID: lease, TTL: String(this.#leaseMs / 1_000) });
    this.#lease = lease;
    this.#hasEntered = true;
    this.#told = '';
    this.#renewed(sentAt);
  }

  /** Writes the presence, unless it is there as it is. */
  async #tell(): Promise<void> {
    const { gateway, id, presence, store } = this.#options;
    const value = JSON.stringify(presence());
    if (value === this.#told) return;
    const key = store.key(`control/members/${id}`);
    await gateway.ask('kv/put', { key, value: toBase64(value), lease: this.#lease });
    this.#told = value;
  }

  async #beat(lease: string): Promise<void> {
    const { clock, gateway } = this.#options;
    const sentAt = bootTimeOf(clock);
    const timeoutMs = this.#leaseMs / BEATS_PER_LEASE;
    const answer = await gateway.ask<{ result?: { TTL?: string } }>('lease/keepalive', { ID: lease }, timeoutMs);
    if (answer.result?.TTL !== undefined) return this.#renewed(sentAt);
    // It has expired.
    this.#lease = undefined;
    await this.#enter();
  }

  #renewed(sentAt: Millis): void {
    const { clock } = this.#options;
    this.#beatAt = sentAt;
    this.#aliveUntil = sentAt + this.#leaseMs;
    this.#cancelWatch?.();
    this.#cancelWatch = clock.setTimer(clock.now() + this.#leaseMs, () => this.#onChanged());
  }

  #onChanged(): void {
    if (this.#end.signal.aborted) return;
    this.#stand();
    this.#options.onChanged();
  }

  /** Stands for election after a time that is longer for members that should lead only if no other does. */
  #stand(): void {
    const { clock, id, onTrouble, presence, random, store } = this.#options;
    const { waitMs } = presence();
    const mayStand = this.#leader === undefined && this.isInContact && waitMs !== null;
    if (!mayStand) {
      this.#campaign?.();
      this.#campaign = undefined;
      return;
    }
    this.#campaign ??= clock.setTimer(clock.now() + waitMs + random() * 20, () => {
      this.#campaign = undefined;
      const key = store.key('control/leader');
      store
        .txn({
          compare: [{ key, target: 'CREATE', create_revision: '0' }],
          success: [{ request_put: { key, value: toBase64(id), lease: this.#lease } }],
        })
        // The next beat tries again.
        .catch(onTrouble);
    });
  }
}
