import { describe, expect, test } from 'vitest';
import type { Message } from '#base/protocol/message.ts';
import type { StateMachine } from '#consensus/node/port.ts';
import type { ListMachine, Values } from './list-machine.ts';
import type { FaultKind, Plan } from './plan.ts';
import { type SimulationOptions, simulate } from './simulation.ts';

/** Seeds within which a deliberate fault must be detected. */
const MAX_SEEDS = 300;

type Bugs = NonNullable<SimulationOptions['bugs']>;

interface BrokenWorld {
  readonly why: string;
  readonly bugs: Bugs;
  /** The violated property that must be reported. */
  readonly property: string;
  /** Changes the plan so that the fault has an effect. */
  readonly adjust?: (plan: Plan) => Plan;
}

const worlds: readonly BrokenWorld[] = [
  {
    why: 'a disk that acknowledges before it has synced',
    bugs: { disk: 'acknowledges-early' },
    property: 'Durable before sent',
  },
  {
    why: 'the same disk under a single node',
    bugs: { disk: 'acknowledges-early' },
    property: 'Committed is durable',
  },
  {
    why: 'a disk that loses term and vote in a crash',
    bugs: { disk: 'forgets-votes' },
    property: 'Terms rise',
    adjust: (plan) => harsh(plan, ['crash', 'power-cut']),
  },
  {
    why: 'a disk that loses its last synced entry in a crash',
    bugs: { disk: 'loses-synced-tail' },
    property: 'Leader Completeness',
    adjust: (plan) => harsh(plan, ['crash', 'power-cut']),
  },
  {
    why: 'a network that turns every refused vote into a granted one',
    bugs: {
      forge: (message) => (message.type === 'vote-response' ? { ...message, granted: true } : message),
    },
    property: 'Election Safety',
  },
  {
    why: 'a network that turns every granted vote into a refused one',
    bugs: {
      forge: (message) => (message.type === 'vote-response' ? { ...message, granted: false } : message),
    },
    property: 'Recovers',
  },
  {
    why: 'a network that turns a refused append into an accepted one',
    bugs: { forge: acceptEverything },
    property: 'Committed is durable',
  },
  {
    why: 'a network that changes commands',
    bugs: { forge: changeCommands },
    property: 'Log Matching',
  },
  {
    why: 'a network that raises the commit index of appends',
    bugs: {
      forge: (message) =>
        message.type === 'append-request' && message.entries.length > 0
          ? {
              ...message,
              commitIndex: (message.prevLogIndex + message.entries.length) as typeof message.commitIndex,
            }
          : message,
    },
    property: 'Committed is durable',
  },
  {
    why: 'a network that changes the index in a proposal receipt',
    bugs: {
      forge: (message) =>
        message.type === 'proposal-receipt' && message.firstIndex !== undefined
          ? { ...message, firstIndex: (message.firstIndex + 1) as typeof message.firstIndex }
          : message,
    },
    property: 'Exactly once',
  },
  {
    why: 'a network that answers read requests with an old index',
    bugs: {
      forge: (message) =>
        message.type === 'read-response' && message.index !== undefined
          ? { ...message, index: 0 as typeof message.index }
          : message,
    },
    property: 'Linearizable',
  },
  {
    why: 'reads without a quorum',
    bugs: { readsWithoutBarrier: true },
    property: 'Linearizable',
  },
  {
    why: 'one state machine that skips an entry',
    bugs: { wrapMachine: (id, machine) => (id === 'n1' ? skippingThird(machine) : machine) },
    property: 'State Machine Safety',
  },
  {
    why: 'snapshots that lack their last part',
    bugs: { wrapMachine: (_id, machine) => losingTheLastPiece(machine) },
    property: 'Equal states',
    adjust: (plan) => ({ ...plan, snapshotEveryEntries: 4 }),
  },
  {
    why: 'a machine that lost its disk and restarts under its old id',
    bugs: { forgetful: true },
    property: 'Terms rise',
    adjust: (plan) => harsh(changing(plan), ['wipe', 'crash']),
  },
  {
    why: 'clocks that drift further than leases allow',
    bugs: {},
    property: 'One lease',
    adjust: (plan) => drifting(harsh(plan, ['isolate', 'transfer'])),
  },
];

describe('the simulation detects a deliberate fault', () => {
  test.each(worlds)('$why violates: $property', async ({ bugs, property, adjust = asDrawn }) => {
    const broken = new Set<string>();
    for (let seed = 1; seed <= MAX_SEEDS && !broken.has(property); seed++) {
      const { failure } = await simulate({ seed, bugs, adjust });
      if (failure !== undefined) broken.add(failure.property);
    }
    expect([...broken]).toContain(property);
  });
});

const asDrawn = (plan: Plan): Plan => plan;

function harsh(plan: Plan, faults: readonly FaultKind[]): Plan {
  return { ...plan, faults, faultEveryMs: { min: 20, max: 300 } };
}

function changing(plan: Plan): Plan {
  return { ...plan, changeEveryMs: { min: 20, max: 800 } };
}

function drifting(plan: Plan): Plan {
  return {
    ...plan,
    leaseReadShare: 1,
    nodes: plan.nodes.map((node, at) => ({
      ...node,
      config: { ...node.config, leaseReads: true },
      skew: { ...node.skew, rate: at % 2 === 0 ? 0.3 : 1.7 },
    })),
  };
}

function losingTheLastPiece(machine: ListMachine): StateMachine<Values> {
  return {
    apply: (entry) => machine.apply(entry),
    restore: () => machine.restore(),
    *capture() {
      const pieces = machine.capture();
      let piece = pieces.next();
      for (let next = pieces.next(); next.done !== true; next = pieces.next()) {
        yield piece.value;
        piece = next;
      }
    },
  };
}

function acceptEverything(message: Message): Message {
  if (message.type !== 'append-response' || message.result.kind === 'accepted') return message;
  return { ...message, result: { kind: 'accepted', matchIndex: message.result.rejectedIndex } };
}

function changeCommands(message: Message): Message {
  if (message.type !== 'append-request') return message;
  const entries = message.entries.map((entry) =>
    entry.kind === 'command' ? { ...entry, data: Buffer.from(`k0 ${entry.index}000`) } : entry,
  );
  return { ...message, entries };
}

function skippingThird(machine: ListMachine) {
  let applied = 0;
  return {
    capture: () => machine.capture(),
    restore: () => machine.restore(),
    apply(entry: Parameters<ListMachine['apply']>[0]): Values {
      applied += 1;
      return applied === 3 ? [] : machine.apply(entry);
    },
  };
}
