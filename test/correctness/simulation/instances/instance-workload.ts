import { ifCode, orElse, SwarmError } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import { configuration, type Entry, members } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import { type Millis, type NodeId, nodeId } from '#base/values/ids.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { ReadingJson } from '#siblings/crdt-synchronizer/operation.ts';
import { AUDIT_NAMESPACE, verifyChain } from '#siblings/security-manager/audit-log.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import { createNodeClock } from '../../../support/simulation/virtual-time.ts';
import { runMicrotasks } from '../microtasks.ts';
import { Outages } from '../outages.ts';
import type { Station } from '../swarm.ts';
import { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';
import { Attempts } from './attempts.ts';
import type { End } from './client-network.ts';
import { Crews } from './crews.ts';
import { Ledger } from './ledger.ts';
import { Merges } from './merges.ts';
import { RunUser } from './run-users.ts';
import { Book, User } from './users.ts';

import { type InstanceProgram, WholeInstances } from './whole-instances.ts';

type InstanceWorkloadOptions = Omit<
  ConstructorParameters<typeof WholeInstances>[0],
  'attempts' | 'crews' | 'ledger' | 'merges'
>;

/** Whole instances, hosts of runs, and users who submit tasks, claim them, reserve paths and change shared documents. */
export class InstanceWorkload implements Workload<InstanceProgram> {
  readonly #options: InstanceWorkloadOptions;
  readonly #machines: WholeInstances;
  readonly #attempts: Attempts;
  readonly #ledger: Ledger;
  readonly #merges: Merges | undefined;
  readonly #book: Book;
  readonly #users: readonly User[];
  readonly #crews: Crews;
  readonly #hosts: readonly RunUser[];
  readonly #operator: Clock;
  #isOpen = true;

  constructor(options: InstanceWorkloadOptions) {
    const { chance, count, instances, onAlarm, swarm, time } = options;
    this.#options = options;
    const outages = new Outages(instances.outages, { time, note: (event) => count(event, 1), fail: onAlarm });
    this.#attempts = new Attempts(count, onAlarm, outages);
    this.#merges = instances.hasMerges
      ? new Merges({ ...options, outages, chance: chance.stream('merges') })
      : undefined;
    this.#ledger = new Ledger({ time, attempts: this.#attempts, merges: this.#merges });
    this.#book = new Book(this.#ledger);
    this.#crews = new Crews({ time, swarm, chance: chance.stream('crews') });
    const parts = { attempts: this.#attempts, crews: this.#crews, ledger: this.#ledger, merges: this.#merges };
    this.#machines = new WholeInstances({ ...options, ...parts });
    const deleted: string[] = [];
    this.#hosts = Array.from({ length: instances.hosts }, (_, at) => this.#createRunUser(`host${at + 1}`, deleted));
    this.#users = Array.from({ length: instances.users }, (_, at) => this.#createUser(`user${at + 1}`));
    this.#operator = createNodeClock(time, nodeId('operator'), { offsetMs: 0, rate: 1 });
  }

  #createUser(name: string): User {
    const { chance, count, instances, note, onAlarm, plan, swarm, time } = this.#options;
    const clock = createNodeClock(time, nodeId(name), { offsetMs: 0, rate: 1 });
    const own = chance.stream(name);
    return new User({
      attempts: this.#attempts,
      book: this.#book,
      chance: own,
      clock,
      count,
      name,
      note,
      onAlarm,
      client: new ClusterClient(this.#machines.clientOf({ id: nodeId(name), isAlive: () => true }, clock, own)),
      pauseMs: instances.userPauseMs,
      members: () => swarm().ids,
      movesVoters: instances.movesVoters,
      keepsMachines: plan.changeEveryMs === undefined,
    });
  }

  #createRunUser(name: string, deleted: string[]): RunUser {
    const { chance, count, instances, note, onAlarm, time } = this.#options;
    const clock = createNodeClock(time, nodeId(name), { offsetMs: 0, rate: 1 });
    const own = chance.stream(name);
    return new RunUser({
      attempts: this.#attempts,
      chance: own,
      clock,
      count,
      crews: this.#crews,
      deleted,
      name,
      note,
      onAlarm,
      time,
      clientOptions: (end, itsClock) => this.#machines.clientOf(end, itsClock, own),
      pauseMs: instances.userPauseMs,
    });
  }

  start(station: Station): InstanceProgram {
    return this.#machines.start(station);
  }

  onMessage(message: Message, what: 'sent' | 'received'): void {
    this.#machines.onMessage(message, what);
  }

  begin(): void {
    for (const user of [...this.#users, ...this.#hosts]) user.begin();
    if (this.#hosts.length > 0) this.#crews.begin();
    this.#merges?.submit(this.#openClient('planner'), this.#operator).catch(this.#options.onAlarm);
    const { clockJumpEveryMs, snapshotEveryMs } = this.#options.instances;
    this.#disturb('clock jumps', clockJumpEveryMs, (id, chance) => this.#setClock(id, chance));
    this.#disturb('snapshots asked for', snapshotEveryMs, (id) => this.#takeSnapshots(id));
  }

  /** Does something to any machine, again and again, at most `everyMs` apart. */
  #disturb(name: string, everyMs: Millis | undefined, act: (id: NodeId, chance: Chance) => void): void {
    const { chance, count, swarm, time } = this.#options;
    if (everyMs === undefined) return;
    const own = chance.stream(name);
    const next = (): void => {
      const owner = own.pick(swarm().ids);
      const run = (): void => {
        if (!this.#isOpen) return;
        count(name, 1);
        act(owner, own);
        next();
      };
      time.schedule({ at: time.now + own.integer(1, everyMs), owner: undefined, run });
    };
    next();
  }

  /** A user sets the wall clock of a machine, by seconds or hours. */
  #setClock(id: NodeId, chance: Chance): void {
    const shiftMs = chance.pick([-3_600_000, -20_000, -500, 500, 20_000, 3_600_000]);
    this.#options.note(id, `has its wall clock set by ${shiftMs} ms`);
    this.#machines.setWallClock(id, shiftMs);
  }

  /** Two at once, of which the second waits for the first. */
  #takeSnapshots(id: NodeId): void {
    const { swarm, time } = this.#options;
    const run = (): void => {
      for (let times = 0; times < 2; times++)
        swarm()
          .server(id)
          ?.node.snapshot(() => undefined);
    };
    time.schedule({ at: time.now, owner: id, run });
  }

  end(): void {
    this.#isOpen = false;
    for (const user of [...this.#users, ...this.#hosts]) user.leave();
    this.#operate().catch(this.#options.onAlarm);
  }

  /** A person decides whatever waits for one: continues a paused swarm, opens gates, and retries parked tasks. */
  async #operate(): Promise<void> {
    const client = this.#openClient('operator');
    for (;;) {
      await new Promise<void>((resolve) => this.#operator.setTimer(this.#operator.now() + 500, resolve));
      if (this.unfinished() === undefined) continue;
      await tolerate(() => decideAll(client));
    }
  }

  #openClient(name: string): ClusterClient {
    const end: End = { id: nodeId(name), isAlive: () => true };
    return new ClusterClient(this.#machines.clientOf(end, this.#operator, this.#options.chance.stream(name)));
  }

  onCommitted(_entry: Entry): void {
    // The ledger sees commands with their results.
  }

  probe(id: NodeId, served: () => void): void {
    this.#probe(id).then(served, this.#options.onAlarm);
  }

  async #probe(id: NodeId): Promise<void> {
    const { chance, swarm } = this.#options;
    const end: End = { id: nodeId('probe'), isAlive: () => true };
    const shared = this.#machines.clientOf(end, this.#operator, chance.stream(`probe ${id}`));
    for (;;) {
      const url = swarm().server(id)?.url;
      const client = new ClusterClient({ ...shared, ...(url === undefined ? {} : { url }), dials: 'once' });
      try {
        if (url === undefined) throw new SwarmError('NOT_RUNNING', `${id} is down`);
        await client.query({ kind: 'overview' }, { timeoutMs: 2_000 });
        const task = this.#book.newId('p');
        const spec = {
          id: task,
          title: task,
          run: '{}',
          requires: [],
          env: {},
          priority: 'normal',
          dependsOn: [],
        } as const;
        await client.execute({ kind: 'submit', key: task, tasks: [spec] }, { timeoutMs: 5_000 });
        return await client.close();
      } catch (error) {
        if (!(error instanceof SwarmError)) throw error;
        await client.close();
        await new Promise<void>((resolve) => this.#operator.setTimer(this.#operator.now() + 100, resolve));
      }
    }
  }

  unfinished(): string | undefined {
    const doing = [...this.#users, ...this.#hosts, this.#merges].flatMap((user) => user?.doing ?? []);
    if (doing.length > 0) return `users still wait: ${doing.join()}`;
    if (!this.#crews.isSettled) return 'workers of ended runs are still running';
    const { swarm } = this.#options;
    const [machine] = swarm()
      .running.flatMap((id) => swarm().server(id)?.machine ?? [])
      .sort((a, b) => b.appliedIndex - a.appliedIndex);
    if (machine === undefined) return 'no instance runs';
    const { assigned, parked, queued, running } = machine.counts;
    if (assigned + parked + queued + running === 0) return this.#unsettled(machine) ?? this.#documentsDiffer();
    const open = [...machine.tasks.values()].filter(({ phase }) => /assigned|parked|queued|running/.test(phase.state));
    return open.map(({ id, phase, reason }) => `${id} ${JSON.stringify(phase)} ${reason}`).join('; ');
  }

  get #members(): readonly InstanceProgram[] {
    const swarm = this.#options.swarm();
    const ids = new Set(swarm.running.flatMap((id) => members(swarm.status(id)?.configuration ?? NO_MEMBERS)));
    return [...ids].flatMap((id) => swarm.server(id) ?? []);
  }

  /** What the log must hold again once the swarm is left alone. */
  #unsettled({ instances, level, members: enrolled, reservations }: TaskMachine): string | undefined {
    if (level < LATEST_LEVEL) return `the log is at level ${level}`;
    if (reservations.size > 0) return `${reservations.size} reservations have no holder`;
    const founders = new Set(this.#options.plan.nodes.filter(({ isSpare }) => !isSpare).map(({ id }) => id));
    for (const { life, node, url } of this.#members) {
      const { id } = node;
      if (instances.get(id)?.life !== life) return `${id} gets no tasks, as it is not registered`;
      // Those that join later are announced by the command that makes them members.
      if (founders.has(id) && enrolled.get(id)?.url !== url) return `${id} is not found at ${enrolled.get(id)?.url}`;
    }
    return undefined;
  }

  #documentsDiffer(): string | undefined {
    // Two seconds after its start at the latest.
    const early = this.#members.find(({ documents }) => documents() === undefined);
    if (early !== undefined) return `${early.node.id} has not opened its documents`;
    const versions = this.#members.map(({ documents }) => {
      return orElse(() => documents()?.capture('hits').version, ifCode('UNKNOWN_DOCUMENT'));
    });
    return new Set(versions).size > 1 ? `the versions of a shared document are ${versions.join()}` : undefined;
  }

  /** Every acknowledged increment counts once. */
  #checkHits(): void {
    const { certain, possible } = this.#book.hits;
    let hits: unknown = 0;
    const [first] = this.#members;
    const read = first?.documents()?.answer({ kind: 'get', path: 'hits', strong: false });
    read?.then(
      (reading) => {
        hits = (reading as ReadingJson).value;
      },
      () => undefined,
    );
    runMicrotasks();
    // A machine that is lost takes along what the others had not received yet.
    const least = this.#options.plan.changeEveryMs === undefined ? certain : 0;
    if (typeof hits === 'number' && least <= hits && hits <= possible) return;
    throw new Violation('Every increment counts once', `${hits} hits, not ${least} to ${possible}`);
  }

  checkAtEnd(): void {
    this.#book.checkRefused();
    this.#checkHits();
    this.#merges?.checkAtEnd();
    const machines = this.#members.map(({ machine }) => machine);
    const states = new Set(
      machines.map((machine) => Buffer.concat([...asIterable(machine.capture())]).toString('latin1')),
    );
    if (states.size > 1) throw new Violation('Equal states', 'the members hold different states under one hash');
    for (const id of this.#book.tasks) {
      if (machines[0]?.tasks.has(id) !== true) throw new Violation('Nothing is lost', `task ${id} was acknowledged`);
    }
    const audit = [...(machines[0]?.records.values() ?? [])].filter(({ namespace }) => namespace === AUDIT_NAMESPACE);
    const chain = verifyChain(audit);
    if (chain.kind === 'broken') throw new Violation('Whole audit log', `record ${chain.at}: ${chain.why}`);
    for (const text of this.#book.notes) {
      const times = this.#ledger.timesNoted(text);
      if (times !== 1) throw new Violation('Exactly once', `"${text}" was acknowledged, and written ${times} times`);
    }
  }
}

async function decideAll(client: ClusterClient): Promise<void> {
  const { paused } = await client.query({ kind: 'overview' });
  if (paused !== null) await client.execute({ kind: 'resume' });
  for (const { id, reason, runId, state } of await client.query({ kind: 'tasks' })) {
    if (state !== 'parked' || runId !== null) continue;
    if (reason.startsWith('waits')) await client.execute({ kind: 'approve', taskId: id, by: 'operator' });
    else await client.execute({ kind: 'retry', taskId: id });
  }
}

const NO_MEMBERS = configuration([]);

function asIterable(pieces: Iterator<Uint8Array>): Iterable<Uint8Array> {
  return { [Symbol.iterator]: () => pieces };
}
