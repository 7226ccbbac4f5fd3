import type { Message } from '#base/protocol/message.ts';
import { type Configuration, isJoint } from '#base/protocol/state.ts';
import type { NodeId, Term } from '#base/values/ids.ts';
import type { Event } from '#consensus/raft/effects.ts';
import type { createRaft, Raft } from '#consensus/raft/raft.ts';
import { createRandom } from '#consensus/raft/random.ts';
import { liveMajorities } from '../../support/raft/majorities.ts';
import { configurationAt } from './membership.ts';
import { describeLog, NOW, type NodeState, plainName, startFollower } from './node-state.ts';
import { committedConfiguration, startsWith } from './properties.ts';

/** Virtual time for an election: sixty of the longest election timeouts. */
const ELECTION_LIMIT_MS = 120_000;

/**
 * Checks that every live majority elects a leader. The other nodes stop, messages in flight are lost, and leaders and
 * candidates time out. From then on the real cores run with their real timers, and no message is lost.
 */
export class Liveness {
  readonly #create: typeof createRaft;
  readonly #keys = new WeakMap<NodeState, number>();
  readonly #keysByText = new Map<string, number>();
  readonly #checkedClusters = new Set<string>();
  readonly #checkedMajorities = new Set<string>();

  constructor(create: typeof createRaft) {
    this.#create = create;
  }

  /** Distinct majorities that were run. */
  get elections(): number {
    return this.#checkedMajorities.size;
  }

  /** Describes a live majority that elects no leader. `committed`: the longest log that any node has committed. */
  violation(nodes: readonly NodeState[], committed: readonly Term[]): string | undefined {
    if (!isNew(this.#checkedClusters, `${committed.length} ${this.#keyOf(nodes)}`)) return undefined;
    const memberships = nodes.map(({ id, configurations, log }) => ({
      id,
      latest: configurationAt(configurations),
      hasAllCommitted: startsWith(log, committed),
    }));
    for (const ids of liveMajorities(memberships, committedConfiguration(nodes, committed) as Configuration)) {
      const live = nodes.filter(({ id }) => ids.includes(id));
      if (!isNew(this.#checkedMajorities, this.#keyOf(live)) || this.#elects(live)) continue;
      return `Liveness: ${ids.join(', ')} are a live majority, and elect no leader`;
    }
    return undefined;
  }

  #keyOf(nodes: readonly NodeState[]): string {
    return nodes.map((node) => this.#keys.get(node) ?? this.#addKey(node)).join();
  }

  #addKey(node: NodeState): number {
    const text = `${node.id} ${describeLog(node, plainName)} ${node.commitIndex}`;
    const key = this.#keysByText.get(text) ?? this.#keysByText.size;
    this.#keysByText.set(text, key);
    this.#keys.set(node, key);
    return key;
  }

  #elects(live: readonly NodeState[]): boolean {
    const rafts = new Map(live.map((node, at) => [node.id, startFollower(this.#create, node, createRandom(at + 1))]));
    for (;;) {
      const next = [...rafts.values()].reduce((left, right) => (right.deadline() < left.deadline() ? right : left));
      const now = next.deadline();
      if (now > NOW + ELECTION_LIMIT_MS) return false;
      settle(rafts, { id: next.core.id, event: { type: 'tick' } }, now);
      if ([...rafts.values()].some(isServing)) return true;
    }
  }
}

function isNew(seen: Set<string>, key: string): boolean {
  return seen.size < seen.add(key).size;
}

/** Runs `first` and all that follows from it, with writes and messages that take no time. */
function settle(rafts: ReadonlyMap<NodeId, Raft>, first: { id: NodeId; event: Event }, now: number): void {
  const queue = [first];
  const send = (message: Message): number => queue.push({ id: message.to, event: { type: 'message', message } });
  for (const { id, event } of queue) {
    const effects = rafts.get(id)?.step(event, now);
    if (effects === undefined) continue;
    if (effects.write !== undefined) queue.push({ id, event: { type: 'durable', sequence: effects.write.sequence } });
    for (const message of [...effects.messages, ...effects.messagesOnceDurable]) send(message);
  }
}

/** A voter leads, has committed its whole log, and has no change left to finish. */
function isServing({ core: { id, log, membership, role } }: Raft): boolean {
  const isSettled = log.commitIndex === log.lastIndex && !isJoint(membership);
  return role.kind === 'leader' && isSettled && membership.voters.includes(id);
}
