import { type Configuration, isJoint, majority, members } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import { type MembershipChange, MembershipError, nextConfiguration } from '#consensus/raft/membership.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import type { VirtualTime } from '../../support/simulation/virtual-time.ts';
import type { Count } from './clients.ts';
import type { Plan } from './plan.ts';
import type { SimulatedSwarm } from './swarm.ts';

export interface MembersOptions {
  readonly plan: Plan;
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly swarm: SimulatedSwarm;
  /** The latest committed configuration. */
  readonly committed: () => Configuration;
  readonly note: (who: string, what: string) => void;
  readonly count: Count;
}

const MOST_VOTERS = 5;
const REMOVE_DEAD_EVERY_MS = 300;

/** Adds and removes members through the leader, and keeps enough voters that can be elected. */
export class Members {
  readonly #options: MembersOptions;
  readonly #spares: NodeId[];
  readonly #everBelonged = new Set<NodeId>();
  #isOpen = true;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#spares = options.plan.nodes.filter(({ isSpare }) => isSpare).map(({ id }) => id);
  }

  begin(): void {
    const { time, chance, plan } = this.#options;
    const { changeEveryMs } = plan;
    if (changeEveryMs === undefined) return;
    const at = time.now + chance.integer(changeEveryMs.min, changeEveryMs.max);
    time.schedule({
      at,
      owner: undefined,
      run: () => {
        if (!this.#isOpen) return;
        this.#change();
        this.begin();
      },
    });
  }

  stop(): void {
    this.#isOpen = false;
  }

  /** True when all agree on the members, all members run, and a voter could be lost. */
  canLoseOne(): boolean {
    const config = this.#options.committed();
    return this.isSettled && config.voters.length >= 3 && members(config).every((id) => this.#isTruncatedOnDisk(id));
  }

  /** False while a crash could bring back overwritten entries, and with them a change that needs the lost voter. */
  #isTruncatedOnDisk(id: NodeId): boolean {
    const { swarm } = this.#options;
    const { durable } = swarm.disk(id);
    const log = swarm.server(id)?.node.inspect().log;
    const { lastIndex } = durable;
    return log !== undefined && (lastIndex < log.base.index || log.termAt(lastIndex) === durable.termAt(lastIndex));
  }

  /** Removes members that have failed permanently, however long it takes. */
  removeFailedMembers(): void {
    const { time, committed } = this.#options;
    const dead = this.#dead(committed());
    const leader = this.#leader();
    if (leader !== undefined && dead.length > 0) {
      this.#ask(leader, { changes: dead.map((id) => ({ type: 'remove', id })), isLast: true });
    }
    time.schedule({
      at: time.now + REMOVE_DEAD_EVERY_MS,
      owner: undefined,
      run: () => this.removeFailedMembers(),
    });
  }

  /** True when all members run, and none knows of an unfinished change. */
  get isSettled(): boolean {
    const { swarm, committed } = this.#options;
    const config = committed();
    if (isJoint(config) || this.#dead(config).length > 0) return false;
    const text = JSON.stringify(config);
    return members(config).every((id) => {
      const latest = swarm.server(id)?.node.inspect().configurations.latest;
      return latest !== undefined && JSON.stringify(latest) === text;
    });
  }

  #dead(config: Configuration): readonly NodeId[] {
    return members(config).filter((id) => !this.#options.swarm.ids.includes(id));
  }

  #leader(): NodeId | undefined {
    const { swarm, chance } = this.#options;
    const leaders = swarm.ids.filter((id) => swarm.status(id)?.role === 'leader');
    return leaders.length === 0 ? undefined : chance.pick(leaders);
  }

  #change(): void {
    const leader = this.#leader();
    const status = leader === undefined ? undefined : this.#options.swarm.status(leader);
    if (leader === undefined || status === undefined) return;
    const { configuration } = status;
    const changes = this.#draw(configuration, leader);
    const next = nextConfiguration(configuration, changes);
    if (changes.length === 0 || next instanceof MembershipError || !this.#isViable(next)) return;
    for (const { type, id } of changes) if (type !== 'remove') this.#admit(id);
    this.#ask(leader, { changes, isLast: false });
  }

  #draw({ voters, learners }: Configuration, leader: NodeId): MembershipChange[] {
    const { chance } = this.#options;
    const dead = [...voters, ...learners].filter((id) => !this.#options.swarm.ids.includes(id));
    const [spare, another] = this.#spares;
    const changes: MembershipChange[] = [];
    const gone = dead[0];
    if (gone !== undefined && chance.happens(0.7)) changes.push({ type: 'remove', id: gone });
    const learner = learners.find((id) => !dead.includes(id));
    const kind = chance.pick(['learn', 'vote', 'two', 'promote', 'demote', 'remove', 'replace', 'depose'] as const);
    if (kind === 'learn' && spare !== undefined) changes.push({ type: 'add-learner', id: spare });
    if (kind === 'vote' && spare !== undefined) changes.push({ type: 'add-voter', id: spare });
    if (kind === 'two' && spare !== undefined && another !== undefined) {
      changes.push({ type: 'add-voter', id: spare }, { type: 'add-voter', id: another });
    }
    if (kind === 'promote' && learner !== undefined) changes.push({ type: 'add-voter', id: learner });
    if (kind === 'demote') changes.push({ type: 'add-learner', id: chance.pick(voters) });
    if (kind === 'remove') changes.push({ type: 'remove', id: chance.pick([...voters, ...learners]) });
    if (kind === 'replace' && spare !== undefined) {
      changes.push({ type: 'add-voter', id: spare }, { type: 'remove', id: chance.pick(voters) });
    }
    if (kind === 'depose') changes.push({ type: 'remove', id: leader });
    return changes;
  }

  /** Whether both halves have a running quorum, and there are not too many voters. */
  #isViable({ voters, votersOutgoing }: Configuration): boolean {
    const { swarm } = this.#options;
    const live = (half: readonly NodeId[]): number => half.filter((id) => swarm.ids.includes(id)).length;
    if (voters.length > MOST_VOTERS) return false;
    return [voters, votersOutgoing].every((half) => half.length === 0 || live(half) >= majority(half.length));
  }

  #admit(id: NodeId): void {
    const place = this.#spares.indexOf(id);
    if (place < 0) return;
    this.#spares.splice(place, 1);
    this.#options.swarm.admit(id);
  }

  #ask(
    leader: NodeId,
    { changes, isLast }: { readonly changes: readonly MembershipChange[]; readonly isLast: boolean },
  ): void {
    const { time, swarm, note, count } = this.#options;
    const told = changes.map(({ type, id }) => `${type} ${id}`).join(', ');
    const run = (): void => {
      // A paused process handles this late.
      if (!this.#isOpen && !isLast) return;
      const node = swarm.server(leader)?.node;
      const next = node === undefined ? undefined : nextConfiguration(node.status().configuration, changes);
      if (node === undefined || next instanceof MembershipError || next === undefined) return;
      if (!this.#isViable(next)) return;
      note(leader, `is asked to ${told}`);
      node.changeMembership(changes, (outcome) => {
        const label = outcome.ok ? 'ok' : outcome.error.code;
        count(`change ${label}`, 1);
        note(leader, `answers ${told}: ${label}`);
      });
    };
    time.schedule({ at: time.now, owner: leader, run });
  }

  /** A configuration is committed: removed members are shut down later, and never restart. */
  onCommitted(config: Configuration): void {
    const { time, swarm, chance } = this.#options;
    for (const id of members(config)) this.#everBelonged.add(id);
    if (isJoint(config)) return;
    const gone = swarm.ids.filter((id) => this.#everBelonged.has(id) && !members(config).includes(id));
    for (const id of gone) {
      const at = time.now + chance.integer(0, 3000);
      time.schedule({ at, owner: undefined, run: () => this.#shutDown(id) });
    }
  }

  /** Shuts down all nodes that are not members. */
  shutDownNonMembers(): void {
    for (const id of this.#options.swarm.ids) this.#shutDown(id);
  }

  #shutDown(id: NodeId): void {
    const { swarm, committed } = this.#options;
    if (!members(committed()).includes(id)) swarm.destroy(id);
  }
}
