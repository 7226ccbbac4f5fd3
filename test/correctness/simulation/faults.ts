import { unreachable } from '#base/errors/errors.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import type { VirtualTime } from '../../support/simulation/virtual-time.ts';
import type { Count } from './clients.ts';
import { CALM } from './network.ts';
import type { FaultKind, Handicap, Plan } from './plan.ts';
import type { SimulatedSwarm } from './swarm.ts';

export interface FaultsOptions {
  readonly plan: Plan;
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly swarm: SimulatedSwarm;
  /** True while the swarm tolerates the loss of a machine with its disk. */
  readonly mayWipe: () => boolean;
  /** True while the swarm tolerates that this machine never restarts. */
  readonly mayDie: (id: NodeId) => boolean;
  readonly note: (who: string, what: string) => void;
  readonly count: Count;
}

/** Latency that outlasts most elections. */
const STUCK_DISK = { min: 1500, max: 4000 };

/** A direction between two nodes. */
type Way = readonly [NodeId, NodeId];

const SUPERVISION_MS = 100;

/** Injects random faults into a swarm, several at a time, and ends them again. */
export class Faults {
  readonly #options: FaultsOptions;
  /** Functions that end the current faults. */
  readonly #remedies = new Set<() => void>();
  readonly #keptDown = new Set<NodeId>();
  #isOver = false;

  constructor(options: FaultsOptions) {
    this.#options = options;
  }

  begin(): void {
    const { plan, swarm } = this.#options;
    swarm.network.conditions = plan.conditions;
    this.#next();
  }

  /** Ends all faults and starts no more. */
  healAll(): void {
    const { swarm, plan } = this.#options;
    this.#isOver = true;
    for (const remedy of [...this.#remedies]) remedy();
    swarm.network.conditions = CALM;
    for (const id of swarm.ids) {
      swarm.disk(id).setLatency({ min: 0, max: Math.min(5, plan.diskLatency.max) });
      swarm.resume(id);
    }
    this.#keepRunning();
  }

  /** Restarts stopped nodes repeatedly, because a graceful stop may still be in progress. */
  #keepRunning(): void {
    const { time, swarm } = this.#options;
    for (const id of swarm.ids) if (!this.#keptDown.has(id)) swarm.start(id);
    time.schedule({ at: time.now + SUPERVISION_MS, owner: undefined, run: () => this.#keepRunning() });
  }

  /** Imposes a fault on the healed swarm until the returned function is called. */
  impose({ kind, nodes }: Handicap): () => void {
    const { swarm, note, count } = this.#options;
    note('world', `${nodes.join()}: ${kind}`);
    count(`handicap ${kind}`, 1);
    const others = swarm.ids.filter((id) => !nodes.includes(id));
    const pairs = nodes.flatMap((left) => others.map((right): Way => [left, right]));
    switch (kind) {
      case 'cut-off':
        return this.#cut(pairs.flatMap(([left, right]) => bothWays(left, right)));
      case 'deaf':
        return this.#cut(pairs.map(([node, other]) => [other, node]));
      case 'mute':
        return this.#cut(pairs);
      case 'parted':
        return this.#cut(nodes.flatMap((left) => nodes.map((right): Way => [left, right])));
      case 'down':
        return this.#keepDown(nodes);
      case 'stuck-disk':
        return this.#stickDisks(nodes);
      default:
        return unreachable(kind);
    }
  }

  #keepDown(nodes: readonly NodeId[]): () => void {
    for (const id of nodes) {
      this.#keptDown.add(id);
      this.#options.swarm.crash(id);
    }
    return () => this.#keptDown.clear();
  }

  #stickDisks(nodes: readonly NodeId[]): () => void {
    const { swarm, plan } = this.#options;
    for (const id of nodes) swarm.disk(id).setLatency(STUCK_DISK);
    return () => {
      for (const id of nodes) swarm.disk(id).setLatency(plan.diskLatency);
    };
  }

  #next(): void {
    const { time, chance, plan } = this.#options;
    const at = time.now + chance.integer(plan.faultEveryMs.min, plan.faultEveryMs.max);
    time.schedule({
      at,
      owner: undefined,
      run: () => {
        if (this.#isOver) return;
        const kind = chance.pick(plan.faults);
        this.#options.count(kind, 1);
        this.#strike(kind);
        this.#next();
      },
    });
  }

  #strike(kind: FaultKind): void {
    const { chance, swarm } = this.#options;
    const victim = this.#victim();
    switch (kind) {
      case 'partition':
        return this.#partition(chance.some(swarm.ids, 0.5));
      case 'isolate':
        return this.#partition([victim]);
      case 'one-way':
        return this.#oneWay(victim);
      case 'clog':
        return this.#clog(victim, chance.pick(swarm.ids));
      case 'reset':
        return swarm.network.closeLink(victim, chance.pick(swarm.ids));
      case 'pause':
        swarm.pause(victim);
        return this.#remedyLater(() => swarm.resume(victim));
      case 'crash':
        return this.#crash([victim]);
      case 'power-cut':
        return this.#crash(swarm.ids);
      case 'slow-disk':
        return this.#slowDisk(victim, { min: 20, max: 200 });
      case 'stuck-disk':
        return this.#slowDisk(victim, STUCK_DISK);
      case 'failed-disk':
        swarm.failDisk(victim);
        return this.#remedyLater(() => swarm.start(victim));
      case 'transfer':
        return this.#transfer();
      case 'graceful-stop':
        swarm.stop(victim);
        return this.#remedyLater(() => swarm.start(victim));
      case 'wipe':
        return this.#wipe(victim);
      case 'damage':
        return this.#damage(victim);
      case 'flap':
        return this.#flap(victim);
      case 'death':
        return this.#die(victim);
      default:
        return unreachable(kind);
    }
  }

  #wipe(victim: NodeId): void {
    const { swarm, note, mayWipe, count } = this.#options;
    if (!mayWipe()) return;
    note(victim, 'is lost with its disk');
    count('machines lost', 1);
    swarm.destroy(victim);
  }

  /** The links of a machine close and open repeatedly, for longer than an election takes. */
  #flap(victim: NodeId): void {
    const { chance, swarm, time } = this.#options;
    const others = swarm.ids.filter((id) => id !== victim);
    const ways = others.flatMap((other) => bothWays(victim, other));
    const [periodMs, times] = [chance.integer(100, 800), chance.integer(3, 10)];
    for (let turn = 0; turn < times; turn++) {
      const run = (): void => {
        if (this.#isOver) return;
        const mend = this.#cut(ways);
        const remedy = (): void => {
          if (this.#remedies.delete(remedy)) mend();
        };
        this.#remedies.add(remedy);
        time.schedule({ at: time.now + Math.ceil(periodMs / 2), owner: undefined, run: remedy });
      };
      time.schedule({ at: time.now + turn * periodMs, owner: undefined, run });
    }
  }

  #die(victim: NodeId): void {
    const { count, mayDie, note, swarm } = this.#options;
    if (!mayDie(victim)) return;
    note(victim, 'fails permanently');
    count('deaths', 1);
    swarm.destroy(victim);
  }

  /** One log at a time: entries that a majority has lost cannot be recovered. */
  #damage(victim: NodeId): void {
    const { plan, swarm, note, count } = this.#options;
    const others = swarm.ids.filter((id) => id !== victim);
    if (!plan.bearsDamage || others.some((id) => swarm.disk(id).isRepairing)) return;
    swarm.crash(victim);
    const lost = swarm.disk(victim).damage();
    note(victim, `has lost ${lost} entries`);
    if (lost > 0) count('logs damaged', 1);
    this.#remedyLater(() => swarm.start(victim));
  }

  /** Any node, but half the time a leader, whose faults have the most consequences. */
  #victim(): NodeId {
    const { chance, swarm } = this.#options;
    const leaders = this.#leaders();
    return leaders.length > 0 && chance.happens(0.5) ? chance.pick(leaders) : chance.pick(swarm.ids);
  }

  #leaders(): readonly NodeId[] {
    const { swarm } = this.#options;
    return swarm.ids.filter((id) => swarm.status(id)?.role === 'leader');
  }

  #partition(side: readonly NodeId[]): void {
    const { swarm, chance, note } = this.#options;
    const rest = swarm.ids.filter((id) => !side.includes(id));
    note('world', `separates ${side.join()} from ${rest.join()}`);
    const pairs = side.flatMap((left) => rest.map((right): Way => [left, right]));
    const mend = this.#cut(pairs.flatMap(([left, right]) => bothWays(left, right)));
    // Some partitions also reset the connections; in others messages just stop.
    if (chance.happens(0.3)) for (const [left, right] of pairs) swarm.network.closeLink(left, right);
    this.#remedyLater(mend);
  }

  #oneWay(victim: NodeId): void {
    const { swarm, chance, note } = this.#options;
    const others = chance.some(swarm.ids, 0.6).filter((id) => id !== victim);
    const isDeaf = chance.happens(0.5);
    note(
      'world',
      isDeaf ? `${victim} receives nothing from ${others.join()}` : `${others.join()} receive nothing from ${victim}`,
    );
    this.#remedyLater(this.#cut(others.map((other): Way => (isDeaf ? [other, victim] : [victim, other]))));
  }

  #cut(ways: readonly Way[]): () => void {
    const { network } = this.#options.swarm;
    for (const [from, to] of ways) network.block(from, to);
    return () => {
      for (const [from, to] of ways) network.unblock(from, to);
    };
  }

  #clog(from: NodeId, to: NodeId): void {
    const { swarm, note } = this.#options;
    if (from === to) return;
    note('world', `delays ${from} to ${to}`);
    swarm.network.clog(from, to);
    this.#remedyLater(() => swarm.network.unclog(from, to));
  }

  #crash(victims: readonly NodeId[]): void {
    const { swarm } = this.#options;
    for (const id of victims) {
      swarm.crash(id);
      this.#remedyLater(() => swarm.start(id));
    }
  }

  #slowDisk(victim: NodeId, latency: { readonly min: number; readonly max: number }): void {
    const { swarm, plan, note } = this.#options;
    note(victim, `has a disk that takes up to ${latency.max} ms`);
    swarm.disk(victim).setLatency(latency);
    this.#remedyLater(() => swarm.disk(victim).setLatency(plan.diskLatency));
  }

  #transfer(): void {
    const { swarm, chance, note } = this.#options;
    const target = chance.happens(0.5) ? undefined : chance.pick(swarm.ids);
    const leaders = this.#leaders();
    const asked = leaders.length === 0 || chance.happens(0.1) ? chance.pick(swarm.ids) : chance.pick(leaders);
    note(asked, `is asked to transfer leadership to ${target ?? 'any voter'}`);
    this.#options.time.schedule({
      at: this.#options.time.now,
      owner: asked,
      run: () =>
        swarm.server(asked)?.node.transfer(target, (outcome) => {
          if (outcome.ok) this.#options.count('leadership transfers', 1);
          note(asked, `answers the transfer: ${outcome.ok ? outcome.value : outcome.error.code}`);
        }),
    });
  }

  /** Ends a fault after a while, at the latest when all faults end. */
  #remedyLater(undo: () => void): void {
    const { time, chance, plan } = this.#options;
    const remedy = (): void => {
      if (this.#remedies.delete(remedy)) undo();
    };
    this.#remedies.add(remedy);
    // Mostly short, sometimes longer than several elections take.
    const at = time.now + chance.integer(20, chance.happens(0.3) ? plan.longestFaultMs : 800);
    time.schedule({ at, owner: undefined, run: remedy });
  }
}

function bothWays(left: NodeId, right: NodeId): readonly Way[] {
  return [
    [left, right],
    [right, left],
  ];
}
