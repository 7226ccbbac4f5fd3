import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { encodeRequest, type Request } from '#siblings/quorum-manager/requests.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { pack, REQUEST, unpack } from '#swarm/client/wire.ts';
import type { ExecuteOptions } from '#swarm/port.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { Count } from '../clients.ts';
import { Violation } from '../violation.ts';
import type { Attempts, Script } from './attempts.ts';
import { type Ledger, PATHS } from './ledger.ts';
import { Participant } from './participant.ts';

/** What all users together have been told. */
export class Book {
  readonly #ledger: Ledger;
  /** Tasks whose submission was acknowledged. */
  readonly tasks: string[] = [];
  /** Tasks whose submission was refused with the promise that nothing was done. */
  readonly refused = new Map<string, ErrorCode>();
  readonly notes: string[] = [];
  /** Sum of the acknowledged increments, with those whose outcome is unknown, and of the strong ones. */
  readonly hits = { certain: 0, possible: 0, strong: 0 };
  /** Log index that every later read must have reached. */
  ackedIndex = 0;
  #nextId = 1;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  newId(kind: string): string {
    return `${kind}${this.#nextId++}`;
  }

  onSubmitted(ids: readonly string[]): void {
    for (const id of ids) {
      const index = this.#ledger.submittedAt(id);
      if (index === undefined)
        throw new Violation('Acknowledged is committed', `${id} was acknowledged, not committed`);
      this.ackedIndex = Math.max(this.ackedIndex, index);
      this.tasks.push(id);
    }
  }

  /** @throws Violation if something is in the log although its user was told that nothing was done */
  checkRefused(): void {
    for (const [id, code] of this.refused) {
      const index = this.#ledger.submittedAt(id);
      if (index === undefined) continue;
      throw new Violation(
        'Honest refusal',
        `the submission of ${id} failed with ${code}, but it is in the log at ${index}`,
      );
    }
  }
}

export interface UserOptions {
  readonly name: string;
  readonly client: ClusterClient;
  readonly clock: Clock;
  readonly chance: Chance;
  readonly book: Book;
  readonly attempts: Attempts;
  readonly count: Count;
  readonly note: (who: string, what: string) => void;
  readonly pauseMs: { readonly min: number; readonly max: number };
  /** Lets the quorum manager change the voters. */
  readonly movesVoters: boolean;
  /** No machine is lost with its documents. */
  readonly keepsMachines: boolean;
  /** Ids of the members. */
  members(): readonly string[];
  /** A bug, or a violated promise. */
  onAlarm(error: unknown): void;
}

/** So that all of them end soon after the faults. */
const MAX_TASKS = 30;

/** Errors after which a command may still take effect. */
const AMBIGUOUS: ReadonlySet<ErrorCode> = new Set(['OUTCOME_UNKNOWN', 'TIMEOUT', 'SESSION_EXPIRED', 'STOPPED']);

const ACTS = {
  submit: 8,
  look: 4,
  claim: 3,
  reserve: 2,
  cancel: 1,
  retry: 1,
  approve: 1,
  pause: 0.5,
  snapshot: 1,
  transfer: 0.5,
  weigh: 2,
  place: 0.5,
  status: 0.5,
  plan: 0.5,
  automate: 0.5,
  count: 2,
  read: 1,
  checkpoint: 0.5,
} as const;

type Act = keyof typeof ACTS;

const ACT_LIST = (Object.keys(ACTS) as Act[]).flatMap((act) => Array.from({ length: 2 * ACTS[act] }, () => act));

/** A person or a program that uses the swarm through the product's own client. */
export class User extends Participant {
  readonly #options: UserOptions;
  readonly #acts: Readonly<Record<Act, () => Promise<void>>> = {
    submit: () => this.#submit(),
    look: () => this.#look(),
    claim: () => this.#claim(),
    reserve: () => this.#reserve(),
    cancel: () => this.#cancel(),
    retry: () => this.#retry(),
    approve: () => this.#approve(),
    pause: () => this.#pause(),
    snapshot: () => this.#snapshot(),
    transfer: () => this.#transfer(),
    weigh: () => this.#weigh(),
    place: () => this.#place(),
    status: () => this.#status(),
    plan: () => this.#plan(),
    automate: () => this.#automate(),
    count: () => this.#count(),
    read: () => this.#read(),
    checkpoint: () => this.#checkpoint(),
  };

  constructor(options: UserOptions) {
    super(options.onAlarm);
    this.#options = options;
  }

  protected async live(): Promise<void> {
    const { chance, client, clock, count, note, name, pauseMs } = this.#options;
    while (this.isOpen) {
      await pause(clock, chance.integer(pauseMs.min, pauseMs.max));
      const act = chance.pick(ACT_LIST);
      this.doing = act;
      note(name, act);
      const code = await this.#settle(this.#acts[act]);
      note(name, `${act}: ${code}`);
      count(`${act} ${code}`, 1);
    }
    this.doing = undefined;
    await client.close();
  }

  async #settle(work: () => Promise<unknown>): Promise<ErrorCode | 'ok'> {
    try {
      await work();
      return 'ok';
    } catch (error) {
      if (error instanceof SwarmError) return error.code;
      throw error;
    }
  }

  async #submit(): Promise<void> {
    const { book, chance, client } = this.#options;
    if (book.tasks.length > MAX_TASKS) return this.#look();
    const tasks = Array.from({ length: chance.integer(1, 3) }, () => this.#drawTask());
    const ids = tasks.map(({ id }) => id);
    try {
      const { taskIds } = await client.execute({ kind: 'submit', key: book.newId('k'), tasks }, this.#patience());
      if (taskIds.join() !== ids.join()) throw new Violation('Submitted as asked', `${ids.join()}: ${taskIds.join()}`);
      book.onSubmitted(ids);
    } catch (error) {
      const code = error instanceof SwarmError && !AMBIGUOUS.has(error.code) ? error.code : undefined;
      if (code !== undefined) for (const id of ids) book.refused.set(id, code);
      throw error;
    }
  }

  /** Some users give up before a new leader is elected. */
  #patience(): ExecuteOptions {
    return { timeoutMs: this.#options.chance.pick([200, 1_000, 3_000, 10_000]) };
  }

  #drawTask(): TaskSpec {
    const { book, chance } = this.#options;
    const id = book.newId('t');
    const script: Script = {
      turns: chance.integer(0, 3),
      turnMs: chance.pick([5, 50, 400]),
      failures: chance.pick([0, 0, 0, 1, 2]),
      path: chance.happens(0.2) ? chance.pick(PATHS) : undefined,
      isLarge: chance.happens(0.05),
    };
    return {
      id,
      title: id,
      run: JSON.stringify(script),
      requires: [],
      env: {},
      priority: chance.pick(['critical', 'normal', 'low'] as const),
      dependsOn: book.tasks.length > 0 && chance.happens(0.3) ? [chance.pick(book.tasks)] : [],
      ...(chance.happens(0.1) ? { gate: 'a person' } : {}),
    };
  }

  /** A read must include everything that was acknowledged before it began. */
  async #look(): Promise<void> {
    const { book, chance, client } = this.#options;
    const { ackedIndex } = book;
    const { appliedIndex } = await client.query({ kind: 'overview' });
    if (appliedIndex < ackedIndex) {
      throw new Violation('Linearizable', `a read ends at ${appliedIndex}, and ${ackedIndex} was acknowledged before`);
    }
    if (book.tasks.length === 0) return;
    const id = chance.pick(book.tasks);
    if ((await client.query({ kind: 'task', id })) === null) throw new Violation('Nothing is lost', `${id} is gone`);
  }

  /** An outside agent: it renews nothing, and sometimes never reports. */
  async #claim(): Promise<void> {
    const { attempts, book, chance, client, clock, name } = this.#options;
    const claimant = { id: name, capabilities: [] };
    const leaseMs = chance.pick([1_000, 5_000]);
    const claimed = await client.execute({ kind: 'claim', requestId: book.newId('c'), claimant, leaseMs });
    const task = { taskId: claimed.taskId, fence: claimed.fence };
    await pause(clock, chance.integer(0, leaseMs));
    const text = book.newId('note ');
    await client.execute({ kind: 'note', ...task, text });
    book.notes.push(text);
    if (chance.happens(0.3)) return;
    attempts.onClaimDone(task.taskId, task.fence);
    await client.execute({ kind: 'complete', ...task, output: 'by hand', hooks: [] });
  }

  async #reserve(): Promise<void> {
    const { book, chance, client, clock, name } = this.#options;
    const reservationId = book.newId('r');
    const mode = chance.pick(['exclusive', 'shared'] as const);
    const paths = chance.shuffle(PATHS).slice(0, chance.integer(1, 2));
    const { fence } = await client.execute({
      kind: 'reserve',
      reservationId,
      holder: name,
      paths,
      mode,
      leaseMs: chance.pick([500, 3_000]),
    });
    await pause(clock, chance.integer(0, 2_000));
    if (chance.happens(0.8)) await client.execute({ kind: 'release-reservation', reservationId, fence });
  }

  #anyTask(): string {
    const { book, chance } = this.#options;
    return book.tasks.length === 0 ? 'none' : chance.pick(book.tasks.slice(-8));
  }

  async #cancel(): Promise<void> {
    await this.#options.client.execute({ kind: 'cancel', taskId: this.#anyTask(), reason: 'not needed' });
  }

  async #retry(): Promise<void> {
    await this.#options.client.execute({ kind: 'retry', taskId: this.#anyTask() });
  }

  async #approve(): Promise<void> {
    await this.#options.client.execute({ kind: 'approve', taskId: this.#anyTask(), by: this.#options.name });
  }

  async #pause(): Promise<void> {
    const { chance, client, clock } = this.#options;
    await client.execute({ kind: 'pause', reason: 'lunch' });
    await pause(clock, chance.integer(100, 2_000));
    await client.execute({ kind: 'resume' });
  }

  async #snapshot(): Promise<void> {
    const { client } = this.#options;
    // Two at once: the second one waits for the first.
    await Promise.all([client.snapshot(), client.snapshot()]);
  }

  async #transfer(): Promise<void> {
    await this.#options.client.transfer(undefined);
  }

  async #askQuorum(request: Request): Promise<unknown> {
    return unpack(await this.#options.client.ask(REQUEST.quorum, encodeRequest(request, false)));
  }

  async #weigh(): Promise<void> {
    const { chance, members } = this.#options;
    const id = chance.pick(members()) as Extract<Request, { op: 'weigh' }>['id'];
    await this.#askQuorum({ op: 'weigh', id, weight: chance.pick([0.5, 1, 1.5, 2]) });
  }

  async #place(): Promise<void> {
    const { chance, members } = this.#options;
    const id = chance.pick(members()) as Extract<Request, { op: 'place' }>['id'];
    await this.#askQuorum({ op: 'place', id, domain: chance.pick(['x', 'y', null]) });
  }

  async #status(): Promise<void> {
    await this.#askQuorum({ op: 'status' });
  }

  async #plan(): Promise<void> {
    if (!this.#options.movesVoters) return;
    const plan = (await this.#askQuorum({ op: 'plan', wish: {} })) as Extract<Request, { op: 'apply' }>['plan'];
    await this.#askQuorum({ op: 'apply', plan });
  }

  async #automate(): Promise<void> {
    const { chance, movesVoters } = this.#options;
    if (!movesVoters) return;
    const times = { coolDownMs: 1_000, replaceAfterMs: 1_500, stableMs: 500 };
    const changes = { auto: chance.happens(0.8), voters: chance.pick([3, 5]), ...times };
    await this.#askQuorum({ op: 'auto', changes });
  }

  async #askDocuments(request: object): Promise<unknown> {
    return unpack(await this.#options.client.ask(REQUEST.crdt, pack(request)));
  }

  async #count(): Promise<void> {
    const { book, chance } = this.#options;
    const by = chance.integer(1, 5);
    book.hits.possible += by;
    const strong = chance.happens(0.5);
    await this.#askDocuments({ kind: 'mutate', operations: [{ op: 'inc', path: 'hits', by }], strong });
    book.hits.certain += by;
    if (strong) book.hits.strong += by;
  }

  async #read(): Promise<void> {
    const { book, chance, keepsMachines } = this.#options;
    const strong = chance.happens(0.7);
    const least = strong && keepsMachines ? book.hits.strong : 0;
    const { value } = (await this.#askDocuments({ kind: 'get', path: 'hits', strong })) as { readonly value: number };
    if (value < least) throw new Violation('Strong reads', `${value} hits, and ${least} were acknowledged before`);
  }

  async #checkpoint(): Promise<void> {
    await this.#askDocuments({ kind: 'checkpoint', name: 'hits' });
  }
}
