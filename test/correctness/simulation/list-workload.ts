import type { ErrorCode } from '#base/errors/errors.ts';
import type { Entry } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import { createNode, type Node } from '#consensus/node/node.ts';
import type { StateMachine } from '#consensus/node/port.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import { Clients, type ClientsOptions } from './clients.ts';
import { decodeAppend, explainHistory, ListMachine, type Values } from './list-machine.ts';
import type { Plan } from './plan.ts';
import type { Program, Station } from './swarm.ts';
import { Violation } from './violation.ts';
import type { Workload } from './workload.ts';

/** A bare node with lists. */
export interface ListServer extends Program {
  readonly node: Node<Values>;
  readonly machine: ListMachine;
}

interface ListWorkloadOptions extends Omit<ClientsOptions, 'keys' | 'leaseReadShare'> {
  readonly plan: Plan;
  /** What callbacks from the log ask of their node. */
  readonly callbacks: Chance;
  /** Wraps the state machine of a node, to prove that the checks detect a broken one. */
  readonly wrapMachine: ((id: NodeId, machine: ListMachine) => StateMachine<Values>) | undefined;
}

const AGAIN_MS = 50;

/** Bare nodes, and clients whose history must be linearizable. */
export class ListWorkload implements Workload<ListServer> {
  readonly #options: ListWorkloadOptions;
  readonly #clients: Clients;

  constructor(options: ListWorkloadOptions) {
    const { keys, leaseReadShare } = options.plan;
    this.#options = options;
    this.#clients = new Clients({ ...options, keys, leaseReadShare });
  }

  start({ disk, id, node: settings, observe }: Station): ListServer {
    const { wrapMachine } = this.#options;
    const machine = new ListMachine();
    disk.loadInto(machine);
    const observer = observe<Values>(
      () => machine.digest,
      (values) => values.join(),
    );
    const node: Node<Values> = createNode<Values>({
      ...settings,
      machine: wrapMachine?.(id, machine) ?? machine,
      listener: {
        ...observer,
        onApplied: (entry, result) => {
          observer.onApplied?.(entry, result);
          this.#askFromCallback(id);
        },
      },
    });
    return {
      node,
      machine,
      get digest() {
        return machine.digest;
      },
      storedDigest: () => {
        const stored = new ListMachine();
        disk.loadInto(stored);
        return stored.digest;
      },
      stop: () => node.stop('hand-over'),
      onEnded: () => node.abandon(),
    };
  }

  /** Siblings ask something of their node while it applies an entry. The order of the log must not change by that. */
  #askFromCallback(id: NodeId): void {
    const { callbacks, count, plan, server } = this.#options;
    if (!callbacks.happens(plan.callbackShare)) return;
    const node = server(id)?.node;
    if (node === undefined) return;
    count('calls from a callback', 1);
    const ignore = (): void => undefined;
    switch (callbacks.pick(['rank', 'snapshot', 'snapshots', 'read'] as const)) {
      case 'rank':
        return node.shiftRank(callbacks.integer(-4, 4));
      case 'snapshots':
        node.snapshot(ignore);
        return node.snapshot(ignore);
      case 'snapshot':
        return node.snapshot(ignore);
      case 'read':
        return node.readBarrier(ignore);
    }
  }

  begin(): void {
    this.#clients.start(this.#options.plan.callEveryMs);
  }

  end(): void {
    this.#clients.stop();
  }

  onCommitted(entry: Entry): void {
    if (entry.kind === 'command') this.#clients.onCommitted(decodeAppend(entry.data).id, entry.index);
  }

  /** One append and one read of each list. */
  probe(id: NodeId, served: () => void): void {
    const { keys } = this.#clients;
    let open = 1 + keys.length;
    const done = (): void => {
      open -= 1;
      if (open === 0) served();
    };
    this.#insist((end) => this.#clients.append(id, keys[0] ?? 'k0', end), done);
    for (const key of keys) this.#insist((end) => this.#clients.read(id, key, end), done);
  }

  #insist(call: (end: (error: ErrorCode | undefined) => void) => void, done: () => void): void {
    const { time } = this.#options;
    call((error) => {
      if (error === undefined) return done();
      time.schedule({ at: time.now + AGAIN_MS, owner: undefined, run: () => this.#insist(call, done) });
    });
  }

  unfinished(): string | undefined {
    const { pendingCalls } = this.#clients;
    return pendingCalls === 0 ? undefined : `${pendingCalls} calls are not answered`;
  }

  checkAtEnd(): void {
    const complaint = explainHistory(this.#clients.history());
    if (complaint !== undefined) throw new Violation('Linearizable', complaint);
  }
}
