import { type Configuration, type Entry, isJoint, type LogPosition, majority } from '#base/protocol/state.ts';
import type { LogIndex, NodeId, Term } from '#base/values/ids.ts';
import { decodeConfiguration } from '#consensus/raft/membership.ts';
import type { InvariantsOptions, NodeView } from './invariants.ts';
import { Violation } from './violation.ts';

interface Committed {
  readonly entry: Entry;
  /** Term of the first node that committed it. */
  readonly commitTerm: Term;
  /** Result of the first state machine that applied it. */
  result: string | undefined;
  /** Digest of the state after it. */
  digest: string | undefined;
}

/** The committed log of the swarm, which all nodes must agree on. */
export class CommittedLog {
  readonly #options: InvariantsOptions;
  readonly #committed: Committed[] = [];
  /** The latest committed configuration. */
  #configuration: Configuration;

  constructor(options: InvariantsOptions) {
    this.#options = options;
    this.#configuration = options.bootstrap;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  get lastIndex(): number {
    return this.#committed.length;
  }

  /** The node, in `term`, has committed `entry`. */
  admit({ id, configurations }: NodeView, term: Term, entry: Entry): void {
    const known = this.#committed[entry.index - 1];
    if (known === undefined) {
      this.#checkDurable(id, entry, [configurations.latest, configurations.at(entry.index)]);
      this.#committed.push({ entry, commitTerm: term, result: undefined, digest: undefined });
      if (entry.kind === 'config') this.#change(entry);
      this.#options.onCommitted(entry);
    } else if (known.entry.term !== entry.term) {
      throw new Violation(
        'State Machine Safety',
        `${id} committed entry ${entry.index} of term ${entry.term}, elsewhere it is of term ${known.entry.term}`,
      );
    }
  }

  /** The log of node `id` starts after this position, which must be committed. */
  checkPosition(id: NodeId, { index, term }: LogPosition): void {
    const known = this.#committed[index - 1];
    if (known?.entry.term === term) return;
    throw new Violation('State Machine Safety', `${id} starts after ${index} of term ${term}, which is not committed`);
  }

  /** The state of node `id` at `index` must equal that of the others. */
  checkDigest(id: NodeId, index: LogIndex, digest: string): void {
    const known = this.#committed[index - 1];
    if (known !== undefined) known.digest ??= digest;
    if (known?.digest === digest) return;
    throw new Violation('Equal states', `${id} has state ${digest} at ${index}, another node ${known?.digest}`);
  }

  /** Node `id` was elected in `term`: it must hold all entries committed in earlier terms. §5.4 */
  checkCompleteness(id: NodeId, term: Term, log: NodeView['log']): void {
    // A leader elected late, by votes from before a newer term, need not hold the entries committed in that.
    const last = this.#committed.findLast(({ commitTerm }) => commitTerm <= term)?.entry;
    if (last === undefined || last.index < log.base.index || log.termAt(last.index) === last.term) return;
    throw new Violation(
      'Leader Completeness',
      `${id} leads term ${term} without committed entry ${last.index} of term ${last.term}`,
    );
  }

  /** Node `id` was elected in `term`: its votes must be durable on a majority. */
  checkElection(id: NodeId, term: Term, config: Configuration): void {
    const isBound = (voter: NodeId): boolean => {
      const { hardState } = this.#options.durable(voter);
      return hardState.term > term || (hardState.term === term && hardState.votedFor === id);
    };
    if (isQuorum(config, isBound)) return;
    throw new Violation('Durable votes', `${id} leads term ${term} without durable votes of a majority`);
  }

  onApplied(id: NodeId, entry: Entry, result: string, digest: string): void {
    const known = this.#committed[entry.index - 1];
    if (known === undefined) {
      throw new Violation('State Machine Safety', `${id} applied entry ${entry.index}, which is not committed`);
    }
    if (known.entry.term !== entry.term) {
      throw new Violation('State Machine Safety', `${id} applied another entry at ${entry.index}`);
    }
    known.result ??= result;
    if (known.result !== result) {
      throw new Violation(
        'State Machine Safety',
        `${id} has result [${result}] for entry ${entry.index}, another node [${known.result}]`,
      );
    }
    this.checkDigest(id, entry.index, digest);
  }

  /** Quorum of the entry's own configuration or, during a change, of the pending one. */
  #checkDurable(id: NodeId, entry: Entry, configs: readonly Configuration[]): void {
    const holds = (voter: NodeId): boolean => {
      const { base, termAt } = this.#options.durable(voter);
      return base.index > entry.index || termAt(entry.index) === entry.term;
    };
    if (configs.some((config) => isQuorum(config, holds))) return;
    throw new Violation(
      'Committed is durable',
      `${id} committed entry ${entry.index}, which is not on the disks of a majority`,
    );
  }

  #change(entry: Entry): void {
    const next = decodeConfiguration(entry.data);
    const before = this.#configuration;
    this.#configuration = next;
    if (isSafeStep(before, next)) return;
    const text = JSON.stringify([before, next]);
    throw new Violation('Overlapping quorums', `entry ${entry.index} changes more than one voter at once: ${text}`);
  }
}

function isQuorum({ voters, votersOutgoing }: Configuration, holds: (id: NodeId) => boolean): boolean {
  return [voters, votersOutgoing].every(
    (half) => half.length === 0 || half.filter(holds).length >= majority(half.length),
  );
}

/** One voter is added or removed, or a joint phase starts from `before` or ends in `next`. §6 */
function isSafeStep(before: Configuration, next: Configuration): boolean {
  if (isJoint(before)) return !isJoint(next) && isSame(before.voters, next.voters);
  if (isJoint(next)) return isSame(before.voters, next.votersOutgoing);
  const moved = [
    ...before.voters.filter((id) => !next.voters.includes(id)),
    ...next.voters.filter((id) => !before.voters.includes(id)),
  ];
  return moved.length <= 1;
}

function isSame(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id));
}
