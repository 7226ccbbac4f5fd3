import { SwarmError } from '#base/errors/errors.ts';
import { AUDIT_WINDOW_MS, BALLOT_COMPARISON_MS, MAX_AUDIT_TALLIES } from '#base/limits/security.ts';
import type { Ballot, Misconduct } from '#base/protocol/message.ts';
import { members } from '#base/protocol/state.ts';
import { every, wallTimeOf } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { REQUEST } from '#swarm/client/wire.ts';
import { QUARANTINE_POLICY } from '#swarm/data-dir/identity.ts';
import { askMember, type InstancePlugin, type PluginFactory, type PluginHost } from '#swarm/server/instance-plugin.ts';
import { AUDIT_NAMESPACE, type AuditEvent, appendToAudit, memberStore, parseRecord } from './audit-log.ts';
import { type DoubleVote, decodeBallots, encodeBallots, VoteLedger } from './vote-ledger.ts';

const REQUEST_TIMEOUT_MS = 5_000;
const EMPTY_BODY = new Uint8Array(0);

/**
 * Records violations of the protocol in the audit log, aggregated, and quarantines members that vote twice in a term.
 */
export const monitorPeers: PluginFactory = (host) => new PeerMonitor(host);

class PeerMonitor implements InstancePlugin {
  readonly #host: PluginHost;
  readonly #events = new EventAggregator();
  /** Votes that this node saw itself. */
  readonly #ownBallots = new VoteLedger();
  /** Votes seen by any member, collected while this node is the leader. */
  readonly #allBallots = new VoteLedger();
  #isRunning = false;
  #isLeading = false;
  #isWriting = false;
  #cancelWrite: (() => void) | undefined;
  #stopComparisons: (() => void) | undefined;

  constructor(host: PluginHost) {
    this.#host = host;
  }

  readonly requests = new Map([[REQUEST.ballots, async () => encodeBallots(this.#ownBallots.ballots)]]);

  start(): void {
    this.#isRunning = true;
    this.#schedule();
  }

  onLeading(): void {
    this.#isLeading = true;
    this.#stopComparisons = every(this.#host.clock, BALLOT_COMPARISON_MS, () => void this.#compare());
  }

  onNotLeading(): void {
    this.#isLeading = false;
    this.#stopComparisons?.();
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    this.onNotLeading();
    this.#cancelWrite?.();
  }

  onMisconduct(misconduct: Misconduct): void {
    this.#events.add(misconduct);
    this.#schedule();
  }

  onBallot(ballot: Ballot): void {
    const doubleVote = this.#ownBallots.add({ ...ballot, witness: this.#host.id });
    if (doubleVote === undefined) return;
    this.#report(doubleVote);
    if (readQuarantinePolicy(this.#host.machine) !== 'off') this.#quarantine(doubleVote);
  }

  /** The leader records each new configuration, whichever operator or sibling changed it. */
  onConfiguration(): void {
    const { voters, learners, votersOutgoing } = this.#host.status().configuration;
    if (!this.#isLeading || votersOutgoing.length > 0) return;
    // Compared with the stored record, which an older release may have written: the format must not change.
    const detail = `voters ${voters.join(', ')}; learners ${learners.join(', ') || 'none'}`;
    if (detail === this.#lastMembership()) return;
    this.#events.add({ kind: 'membership', subject: `term ${this.#host.status().term}`, detail });
    this.#schedule();
  }

  #lastMembership(): string | undefined {
    let last: string | undefined;
    for (const { namespace, value } of this.#host.machine.records.values()) {
      const record = namespace === AUDIT_NAMESPACE ? parseRecord(value) : undefined;
      if (record?.kind === 'membership') last = record.detail;
    }
    return last;
  }

  /** Collects the votes that each member has seen, and compares them. */
  async #compare(): Promise<void> {
    const { id, onTrouble, status } = this.#host;
    for (const ballot of this.#ownBallots.ballots) this.#checkBallot(ballot, id);
    const others = members(status().configuration).filter((member) => member !== id);
    try {
      await Promise.all(others.map((member) => this.#fetchBallots(member)));
    } catch (error) {
      onTrouble(error);
    }
  }

  async #fetchBallots(member: NodeId): Promise<void> {
    const request = { kind: REQUEST.ballots, body: EMPTY_BODY, timeoutMs: REQUEST_TIMEOUT_MS };
    // A member that does not respond is down; the others still report its votes.
    const ballots = await tolerate(async () => decodeBallots(await askMember(this.#host, member, request)));
    for (const ballot of ballots ?? []) this.#checkBallot(ballot, member);
  }

  #checkBallot(ballot: Ballot, witness: NodeId): void {
    const doubleVote = this.#allBallots.add({ ...ballot, witness });
    if (doubleVote === undefined) return;
    // A member that saw both votes has reported them and acted itself.
    if (doubleVote.first.witness === doubleVote.second.witness) return;
    this.#report(doubleVote);
    if (readQuarantinePolicy(this.#host.machine) === 'reported') this.#quarantine(doubleVote);
  }

  #report(doubleVote: DoubleVote): void {
    const detail = describe(doubleVote);
    this.#host.onTrouble(new SwarmError('DIVERGED', detail));
    this.onMisconduct({ kind: 'two-votes', subject: `member ${doubleVote.voter}`, detail });
  }

  #quarantine(doubleVote: DoubleVote): void {
    const { onTrouble, quarantine } = this.#host;
    const { voter, term } = doubleVote;
    const why = `${describe(doubleVote)}; double votes can elect two coordinators`;
    const detail = `quarantined for voting twice in term ${term}`;
    quarantine(voter, why).then(
      () => this.onMisconduct({ kind: 'two-votes', subject: `member ${voter}`, detail }),
      onTrouble,
    );
  }

  #schedule(): void {
    const dueAt = this.#events.dueAt;
    if (!this.#isRunning || dueAt === undefined || this.#isWriting) return;
    this.#cancelWrite?.();
    this.#cancelWrite = this.#host.clock.setTimer(dueAt, () => void this.#write());
  }

  async #write(): Promise<void> {
    const { clock, id: by, onTrouble } = this.#host;
    const counted = this.#events.takeDue(clock.now());
    this.#isWriting = true;
    try {
      await appendToAudit(
        memberStore(this.#host),
        counted.map((one) => ({ ...one, by })),
        wallTimeOf(clock),
      );
    } catch (error) {
      // Without a quorum nothing is written, so the events are kept for the next attempt.
      for (const { count, ...seen } of counted) this.#events.add(seen, count);
      if (!(error instanceof SwarmError)) onTrouble(error);
    } finally {
      this.#isWriting = false;
      this.#schedule();
    }
  }
}

function describe({ voter, term, first, second }: DoubleVote): string {
  const [one, other] = [first, second].map(({ candidate, witness }) => `${candidate} (seen by ${witness})`);
  return `${voter} voted for both ${one} and ${other} in term ${term}`;
}

/** An event before aggregation. */
type ObservedEvent = Pick<AuditEvent, 'subject' | 'kind' | 'detail'>;

interface Entry extends Omit<ObservedEvent, 'detail'> {
  count: number;
  detail: string;
  /** Earliest time of the next report. */
  notBefore: Millis;
}

const OTHERS = 'others';

/**
 * Counts events by subject and kind, and reports each at most once per window: the first immediately, then
 * the count since the last report. Misbehaviour therefore adds at most one line a minute and cannot flood the audit log.
 */
export class EventAggregator {
  readonly #entries = new Map<string, Entry>();

  add(seen: ObservedEvent, count = 1): void {
    const entry = this.#find(seen);
    entry.count += count;
    entry.detail = seen.detail;
  }

  /** Returns the events that are due, and resets their counts. */
  takeDue(now: Millis): readonly Omit<AuditEvent, 'by'>[] {
    const due: Omit<AuditEvent, 'by'>[] = [];
    for (const [name, entry] of this.#entries) {
      if (entry.notBefore > now) continue;
      if (entry.count === 0) {
        this.#entries.delete(name);
        continue;
      }
      const { subject, kind, detail, count } = entry;
      due.push({ subject, kind, detail, count });
      entry.count = 0;
      entry.notBefore = now + AUDIT_WINDOW_MS;
    }
    return due;
  }

  /** When `takeDue` will return something; undefined: there are no events. */
  get dueAt(): Millis | undefined {
    const waiting = [...this.#entries.values()].filter(({ count }) => count > 0);
    return waiting.length === 0 ? undefined : Math.min(...waiting.map(({ notBefore }) => notBefore));
  }

  #find({ subject, kind, detail }: ObservedEvent): Entry {
    const known = this.#entries.get(keyOf(subject, kind));
    if (known !== undefined) return known;
    const isFull = this.#entries.size >= MAX_AUDIT_TALLIES;
    const who = isFull ? OTHERS : subject;
    const name = keyOf(who, kind);
    return this.#entries.getOrInsert(name, { subject: who, kind, detail, count: 0, notBefore: 0 });
  }
}

/** Kinds contain no space. */
function keyOf(subject: string, kind: string): string {
  return `${kind} ${subject}`;
}

/**
 * Which members are quarantined for two votes in one term:
 *
 * - `off`: none; they are only recorded in the audit log.
 * - `witnessed`: those whose votes were both seen by one member. A lying member can then remove the member
 *   it accuses, which it could also do with a control request.
 * - `reported`: also those whose votes were seen by two members, each of which may be wrong.
 */
const QUARANTINE_POLICIES = ['off', 'witnessed', 'reported'] as const;

export type QuarantinePolicy = (typeof QUARANTINE_POLICIES)[number];

const DEFAULT_QUARANTINE_POLICY: QuarantinePolicy = 'witnessed';

function readQuarantinePolicy({ records }: Pick<TaskMachine, 'records'>): QuarantinePolicy {
  const value = records.get(`${QUARANTINE_POLICY.namespace}/${QUARANTINE_POLICY.key}`)?.value;
  return QUARANTINE_POLICIES.find((policy) => policy === value) ?? DEFAULT_QUARANTINE_POLICY;
}
