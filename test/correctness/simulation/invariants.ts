import type { Message } from '#base/protocol/message.ts';
import type { Configuration, Entry, LogPosition } from '#base/protocol/state.ts';
import type { LogIndex, NodeId, Term } from '#base/values/ids.ts';
import { CommittedLog } from './committed-log.ts';
import type { DurableImage } from './disk.ts';
import { LogRegistry } from './log-registry.ts';
import { Violation } from './violation.ts';
import { VoteRecord } from './vote-record.ts';

/** The parts of a node's core that the checks read. */
export interface NodeView {
  readonly id: NodeId;
  readonly term: Term;
  readonly role: { readonly kind: string };
  readonly configurations: {
    readonly latest: Configuration;
    at(index: LogIndex): Configuration;
  };
  readonly log: {
    readonly base: LogPosition;
    readonly lastIndex: LogIndex;
    readonly commitIndex: LogIndex;
    termAt(index: LogIndex): Term | undefined;
    entryAt(index: LogIndex): Entry | undefined;
  };
}

/** The state of a process at its last check. */
interface Seen {
  readonly view: NodeView;
  /** Entries up to here are in a snapshot. */
  base: LogPosition;
  /** Its log by reference, so that a change is detected without comparing contents. */
  log: Entry[];
  term: Term;
  commitIndex: LogIndex;
  appliedIndex: number;
  /** The term that it led at its last check. */
  ledTerm: Term | undefined;
}

export interface InvariantsOptions {
  readonly bootstrap: Configuration;
  readonly durable: (id: NodeId) => DurableImage;
  /** Called once for each committed entry, in index order. */
  readonly onCommitted: (entry: Entry) => void;
}

/** Steps between two full comparisons of a log. */
const FULL_SWEEP_EVERY = 512;

/**
 * The properties of Figure 3 and what they rely on, over the whole run of a swarm. `check` is called after every
 * event for the node that handled it, and compares only what has changed.
 */
export class Invariants {
  readonly #seen = new Map<NodeId, Seen>();
  readonly #leaders = new Map<Term, NodeId>();
  readonly #registry = new LogRegistry();
  readonly #votes: VoteRecord;
  readonly #committed: CommittedLog;
  #checks = 0;
  #entriesCut = 0;

  constructor(options: InvariantsOptions) {
    this.#votes = new VoteRecord(options.durable);
    this.#committed = new CommittedLog(options);
  }

  get commitIndex(): number {
    return this.#committed.lastIndex;
  }

  /** The latest committed configuration. */
  get configuration(): Configuration {
    return this.#committed.configuration;
  }

  /** Number of terms that had a leader. */
  get terms(): number {
    return this.#leaders.size;
  }

  /** Number of entries that a newer leader replaced. */
  get entriesCut(): number {
    return this.#entriesCut;
  }

  /** A process has started, with its state machine restored from a snapshot or empty. */
  onStarted(view: NodeView, digest: string): void {
    this.#votes.onRecovered(view.id, view.term);
    const { base, commitIndex } = view.log;
    const seen: Seen = {
      view,
      base,
      log: [],
      term: view.term,
      commitIndex: base.index,
      appliedIndex: commitIndex,
      ledTerm: undefined,
    };
    this.#seen.set(view.id, seen);
    this.check(view.id);
    if (commitIndex > 0) this.#committed.checkDigest(view.id, commitIndex, digest);
  }

  /** A node restored its state from a snapshot. */
  onRestored(id: NodeId, index: LogIndex, digest: string): void {
    const seen = this.#seen.get(id);
    if (seen === undefined) return;
    if (index <= seen.appliedIndex) {
      throw new Violation('Applied in order', `${id} restored after ${seen.appliedIndex} to a snapshot at ${index}`);
    }
    seen.appliedIndex = index;
    this.#committed.checkDigest(id, index, digest);
  }

  /** A node has stored a snapshot of its state up to `index`, from which it may start at any time. */
  onSnapshot(id: NodeId, index: LogIndex, digest: string): void {
    this.#committed.checkDigest(id, index, digest);
  }

  /** A process has ended. */
  onEnded(id: NodeId): void {
    this.#seen.delete(id);
  }

  /** A node sends a message. */
  onSent(message: Message): void {
    const term = this.#seen.get(message.from)?.view.term;
    this.#votes.onSent(message, term);
  }

  /** A node has applied an entry with this `result`. */
  onApplied(id: NodeId, entry: Entry, result: string, digest: string): void {
    const seen = this.#seen.get(id);
    if (seen === undefined) return;
    if (entry.index !== seen.appliedIndex + 1) {
      throw new Violation('Applied in order', `${id} applied ${entry.index} after ${seen.appliedIndex}`);
    }
    seen.appliedIndex = entry.index;
    // Entries are applied within the event that commits them, so the commit is checked first.
    if (entry.index > this.#committed.lastIndex) this.check(id);
    this.#committed.onApplied(id, entry, result, digest);
  }

  /** Node `id` has handled an event. */
  check(id: NodeId): void {
    const seen = this.#seen.get(id);
    if (seen === undefined) return;
    this.#checks += 1;
    this.#checkTerm(seen);
    const wasCut = this.#takeIn(seen);
    this.#checkLeader(seen, wasCut);
    this.#checkCommit(seen);
    this.#checkChanges(seen);
    if (this.#checks % FULL_SWEEP_EVERY === 0) this.#sweep(seen);
  }

  /** Compares every log again from its first entry on. */
  checkEverything(): void {
    for (const seen of this.#seen.values()) {
      this.check(seen.view.id);
      this.#sweep(seen);
    }
  }

  #checkTerm(seen: Seen): void {
    const { id, term } = seen.view;
    if (term < seen.term) throw new Violation('Terms rise', `${id} went from term ${seen.term} to ${term}`);
    seen.term = term;
  }

  /** Updates `seen.log`. Returns whether entries were truncated. */
  #takeIn(seen: Seen): boolean {
    this.#takeInBase(seen);
    const { log } = seen.view;
    const known = seen.log;
    const at = (index: number): number => index - seen.base.index - 1;
    const last = seen.base.index + known.length;
    let same = Math.min(last, log.lastIndex);
    while (same > seen.base.index && log.entryAt(same as LogIndex) !== known[at(same)]) same -= 1;
    if (same < seen.commitIndex) {
      throw new Violation('State Machine Safety', `${seen.view.id} cut its log to ${same}, below its commit index`);
    }
    this.#entriesCut += last - same;
    known.length = at(same) + 1;
    for (let index = same + 1; index <= log.lastIndex; index++) {
      const entry = log.entryAt(index as LogIndex);
      if (entry === undefined) throw new Violation('Log without gaps', `${seen.view.id} lacks entry ${index}`);
      this.#registry.admit(seen.view.id, entry, known[at(index) - 1]?.term ?? seen.base.term);
      known.push(entry);
    }
    return same < last;
  }

  /** The log may start later than before: after a compaction or a restored snapshot, both at a committed entry. */
  #takeInBase(seen: Seen): void {
    const { id, log } = seen.view;
    const { base } = log;
    if (base.index === seen.base.index) return;
    if (base.index < seen.base.index) {
      throw new Violation('Log without gaps', `${id} lowers its base to ${base.index}`);
    }
    this.#committed.checkPosition(id, base);
    const known = seen.log[base.index - seen.base.index - 1];
    // No conflicting entry may stay after a snapshot.
    seen.log = known?.term === base.term ? seen.log.slice(base.index - seen.base.index) : [];
    seen.base = base;
    if (seen.commitIndex < base.index) seen.commitIndex = base.index;
  }

  #checkLeader(seen: Seen, wasCut: boolean): void {
    const { id, term, role, log } = seen.view;
    const ledBefore = seen.ledTerm;
    seen.ledTerm = role.kind === 'leader' ? term : undefined;
    if (seen.ledTerm === undefined) return;
    if (ledBefore === term) {
      if (wasCut) throw new Violation('Leader Append-Only', `${id} cut its log while leading term ${term}`);
      return;
    }
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== id) {
      throw new Violation('Election Safety', `${other} and ${id} both led term ${term}`);
    }
    this.#leaders.set(term, id);
    this.#committed.checkElection(id, term, seen.view.configurations.latest);
    this.#committed.checkCompleteness(id, term, log);
  }

  #checkCommit(seen: Seen): void {
    const { id, log, term } = seen.view;
    if (log.commitIndex < seen.commitIndex) {
      throw new Violation('Commit only rises', `${id} went back from ${seen.commitIndex} to ${log.commitIndex}`);
    }
    for (let index = seen.commitIndex + 1; index <= log.commitIndex; index++) {
      const entry = seen.log[index - seen.base.index - 1];
      if (entry === undefined) throw new Violation('Log without gaps', `${id} committed ${index}, which it lacks`);
      this.#committed.admit(seen.view, term, entry);
    }
    seen.commitIndex = log.commitIndex;
  }

  /** A leader has at most one membership change in flight. */
  #checkChanges(seen: Seen): void {
    if (seen.ledTerm === undefined) return;
    // A restarted leader does not know yet what is committed.
    const committed = Math.max(seen.base.index, this.#committed.lastIndex);
    let open = 0;
    for (let at = committed - seen.base.index; at < seen.log.length; at++)
      if (seen.log[at]?.kind === 'config') open += 1;
    if (open <= 1) return;
    throw new Violation(
      'One change at a time',
      `${seen.view.id} leads with ${open} configurations that are not committed`,
    );
  }

  #sweep(seen: Seen): void {
    const { id, log } = seen.view;
    seen.log.forEach((entry, at) => {
      const index = seen.base.index + at + 1;
      if (log.entryAt(index as LogIndex) === entry) return;
      throw new Violation('Log Matching', `${id} changed entry ${index} below entries that stayed`);
    });
  }
}
