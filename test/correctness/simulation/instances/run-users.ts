/** The users of runs in a swarm of whole instances. Each run has the real host. */

import { SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import { nodeId } from '#base/values/ids.ts';
import type { RunFence, TaskSpec } from '#domain/commands/command.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { choicesOf, commandFor, waitsForPerson } from '#domain/task/decision.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { type ClientOptions, ClusterClient } from '#swarm/client/client.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import type { Count } from '../clients.ts';
import { HostProcess, type HostSite, type HostWorld } from '../hosts/host-process.ts';
import { continuedRun, runSettings } from '../hosts/planned-run.ts';
import { Violation } from '../violation.ts';
import type { Attempts, Script } from './attempts.ts';
import type { End } from './client-network.ts';
import type { Crews } from './crews.ts';
import { PATHS } from './ledger.ts';
import { Participant } from './participant.ts';

interface RunUserOptions {
  readonly name: string;
  clientOptions(end: End, clock: Clock): ClientOptions;
  readonly time: VirtualTime;
  readonly clock: Clock;
  readonly chance: Chance;
  readonly crews: Crews;
  readonly attempts: Attempts;
  /** Ids of deleted runs, shared by all users. Like their branches, they keep new runs from taking these ids. */
  readonly deleted: string[];
  readonly count: Count;
  readonly note: (who: string, what: string) => void;
  readonly pauseMs: { readonly min: number; readonly max: number };
  onAlarm(error: unknown): void;
}

/** One run, as its user knows it. */
interface Hosted {
  readonly plan: PlannedRun;
  readonly site: HostSite;
  /** The user's own client. Scoped to the run once that has an id. */
  readonly client: ClusterClient;
  /** Tasks whose submission was acknowledged. */
  readonly tasks: string[];
  host: HostProcess | undefined;
  /** The fences that the log has shown, oldest first. */
  readonly fences: Set<number>;
}

/** Every run uses these task ids, in this order. */
const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];
const TOKENS_PER_TURN = 10;

const ACTS = {
  close: 6,
  decide: 4,
  add: 3,
  look: 2,
  claim: 1,
  pause: 1,
  budget: 2,
  interrupt: 1,
  die: 1,
  linger: 2,
  cancel: 1,
} as const;

type Act = keyof typeof ACTS;

const ACT_LIST = (Object.keys(ACTS) as Act[]).flatMap((act) => Array.from({ length: ACTS[act] }, () => act));

/** Starts one run after another, steers it, and sends the commands of hosts at times at which the log must refuse them. */
export class RunUser extends Participant {
  readonly #options: RunUserOptions;
  readonly #world: HostWorld;
  readonly #acts: Readonly<Record<Act, (run: Hosted, held: RunFence) => Promise<unknown>>> = {
    close: ({ client }, held) => client.execute({ kind: 'close-run', ...held }),
    decide: (run) => this.#decide(run),
    add: (run) => this.#add(run),
    look: (run) => this.#look(run),
    claim: (run, held) => this.#claim(run, held),
    pause: (run) => this.#pause(run),
    budget: ({ client }) => client.execute({ kind: 'configure', maxTokens: this.#drawBudget() }),
    interrupt: async ({ host }) => host?.interrupt(),
    die: async (run) => this.#kill(run),
    linger: (run, held) => this.#linger(run, held),
    cancel: ({ client }, { runId }) => client.execute({ kind: 'cancel-run', runId, reason: 'not needed' }),
  };
  #sequence = 0;

  constructor(options: RunUserOptions) {
    const { chance, count, note, onAlarm, time } = options;
    super(onAlarm);
    this.#options = options;
    const noteOfHost: HostWorld['note'] = (who, event, details) => {
      count(event, 1);
      note(who, `${event} ${details?.() ?? ''}`);
    };
    this.#world = { chance, time, fail: onAlarm, note: noteOfHost };
  }

  protected async live(): Promise<void> {
    const { chance, clock, crews, pauseMs } = this.#options;
    while (this.isOpen) {
      const run: Hosted = this.#newRun();
      let ended: RunJson | undefined;
      while (ended === undefined) {
        await pause(clock, this.isOpen ? chance.integer(pauseMs.min, Math.ceil(pauseMs.max / 4)) : 200);
        ended = await this.#try('step', () => this.#step(run));
      }
      crews.dismiss(run.plan.key);
      this.#options.count(`runs ${ended.state}`, 1);
      await this.#afterEnd(run, ended.id);
      await run.client.close();
    }
    this.doing = undefined;
  }

  #newRun(): Hosted {
    const { chance, clientOptions, clock, crews, deleted, name } = this.#options;
    const key = this.#newKey();
    const ids = NAMES.slice(0, chance.integer(1, 3));
    const tasks = ids.map((id, at) => this.#drawTask(id, ids.slice(0, at)));
    const settings = runSettings({ roster: { leaseMs: chance.pick([500, 3_000, 10_000]) } });
    const site: HostSite = {
      name,
      order: undefined,
      taken: deleted,
      clientOptions: (host) => clientOptions({ id: host.id, isAlive: () => host.isAlive }, host.clock),
      startWorkers() {
        crews.hire(key, chance.integer(1, 2));
        // The workers stay until the run has ended, so that the log alone must hold its tasks back.
        return { drain: async () => undefined, stop: async () => undefined };
      },
    };
    const client = new ClusterClient(clientOptions({ id: nodeId(name), isAlive: () => true }, clock));
    // A run and a queue of the same name belong together, so the name must differ from `QUEUE`.
    const plan = { key, name: 'work', settings, tasks, changed: [] };
    return { client, plan, site, fences: new Set(), host: undefined, tasks: [] };
  }

  #newKey(): string {
    this.#sequence += 1;
    return `${this.#options.name}-${this.#sequence}`;
  }

  /** Undefined if `work` fails with an operational error. */
  async #try<T>(what: string, work: () => Promise<T>): Promise<T | undefined> {
    const { count, name, note } = this.#options;
    this.doing = what;
    let code = 'ok';
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      code = error.code;
      return undefined;
    } finally {
      note(name, `${what}: ${code}`);
      count(`run ${what} ${code}`, 1);
    }
  }

  /** Decides from the log, because any earlier command may have had an unknown outcome. Returns the run once it has ended. */
  async #step(run: Hosted): Promise<RunJson | undefined> {
    const { client, host, plan } = run;
    const isHosted = host?.isAlive === true;
    const known = (await client.query({ kind: 'runs' })).find(({ key }) => key === plan.key);
    if (known === undefined && client.runId !== undefined) {
      throw new Violation('Nothing is lost', `run ${client.runId} is gone`);
    }
    if (known !== undefined) client.scopeTo(known.id);
    if (known !== undefined) run.fences.add(known.fence);
    if (known !== undefined && hasEnded(known.state)) return isHosted ? undefined : known;
    if (!isHosted) await this.#start(run, known);
    else if (known?.state !== 'running' || run.tasks.length === 0) return undefined;
    else if (this.isOpen) await this.#act(run, { runId: known.id, fence: known.fence });
    else await this.#clearWay(run);
    return undefined;
  }

  async #act(run: Hosted, held: RunFence): Promise<void> {
    const act = this.#options.chance.pick(ACT_LIST);
    await this.#try(act, () => this.#acts[act](run, held));
  }

  async #start(run: Hosted, known: RunJson | undefined): Promise<void> {
    const { chance, count, name } = this.#options;
    if ((known?.state === 'needs-review' || known?.state === 'interrupted') && run.tasks.length > 0) {
      count(`runs ${known.state}`, 1);
      if (chance.happens(0.3)) await this.#try('add while stopped', () => this.#add(run));
      else await this.#try('decide while stopped', () => this.#decide(run));
    }
    const budget = { maxTokens: this.isOpen ? this.#drawBudget() : null };
    // Without a review, the host retries the tasks that have failed.
    const review = chance.happens(0.5) && { review: { by: name, decisions: new Map() } };
    const planned = known === undefined ? run.plan : continuedRun(known, run.site.order);
    run.host = new HostProcess(this.#world, run.site, planned, { budget, ...review });
    void run.host.started.then((hasStarted) => {
      if (hasStarted && run.tasks.length === 0) run.tasks.push(...run.plan.tasks.map(({ id }) => id));
    });
  }

  /** The host dies without a command. Its workers may outlive it. */
  #kill({ host, plan }: Hosted): void {
    host?.kill();
    if (this.#options.chance.happens(0.3)) this.#options.crews.dismiss(plan.key);
  }

  /** A command with an earlier fence arrives late. */
  async #linger({ client, fences }: Hosted, { fence, runId }: RunFence): Promise<void> {
    const { chance } = this.#options;
    const former = [...fences].filter((other) => other !== fence);
    const kind = chance.pick(['close-run', 'stop-run', 'finish-run'] as const);
    await client.execute({ kind, runId, fence: chance.pick([fence - 1, ...former]) });
  }

  #drawBudget(): number | null {
    return this.#options.chance.pick([null, null, TOKENS_PER_TURN, 4 * TOKENS_PER_TURN]);
  }

  async #add({ client, tasks }: Hosted): Promise<void> {
    const { chance } = this.#options;
    const known = (await client.query({ kind: 'tasks' })).map(({ id }) => id);
    const ids = NAMES.filter((id) => !known.includes(id)).slice(0, chance.integer(1, 3));
    if (ids.length > 0) {
      const specs = ids.map((id, at) => this.#drawTask(id, [...known, ...ids.slice(0, at)]));
      const { taskIds } = await client.execute({ kind: 'submit', key: this.#newKey(), tasks: specs });
      if (taskIds.join() !== ids.join()) throw new Violation('Submitted as asked', `${ids.join()}: ${taskIds.join()}`);
    }
    tasks.splice(0, tasks.length, ...known, ...ids);
  }

  #drawTask(id: string, earlier: readonly string[]): TaskSpec {
    const { chance } = this.#options;
    const script: Script = {
      turns: chance.integer(0, 3),
      turnMs: chance.pick([5, 50, 400]),
      failures: chance.pick([0, 0, 0, 1]),
      path: chance.happens(0.2) ? chance.pick(PATHS) : undefined,
      isLarge: false,
      tokensPerTurn: TOKENS_PER_TURN,
    };
    return {
      id,
      title: id,
      run: JSON.stringify(script),
      requires: [],
      env: {},
      priority: 'normal',
      retries: chance.pick([0, 0, 1]),
      dependsOn: earlier.length > 0 && chance.happens(0.4) ? [chance.pick(earlier)] : [],
      ...(chance.happens(0.2) ? { gate: 'a person' } : {}),
    };
  }

  /** A scoped client sees all tasks of its run, and no others. */
  async #look({ client, tasks }: Hosted): Promise<void> {
    const seen = await client.query({ kind: 'tasks' });
    const foreign = seen.find(({ id, runId }) => runId !== client.runId || !NAMES.includes(id));
    if (foreign !== undefined) throw new Violation('Scoped view', `${client.runId} shows ${foreign.id}`);
    const lost = tasks.find((id) => !seen.some((task) => task.id === id));
    if (lost !== undefined) throw new Violation('Nothing is lost', `${client.runId}/${lost} is gone`);
  }

  async #decide({ client }: Hosted): Promise<void> {
    const { chance, name } = this.#options;
    for (const task of await client.query({ kind: 'tasks' })) {
      if (!waitsForPerson(task, 'run')) continue;
      const choice = chance.pick(choicesOf(task).filter((one) => one !== 'grant'));
      await client.execute(commandFor(task.id, choice === 'answer' ? { choice, text: 'yes' } : { choice }, name));
    }
  }

  /** An outside agent works on a task of the run. */
  async #claim({ client }: Hosted, { runId }: RunFence): Promise<void> {
    const { attempts, chance, clock, name } = this.#options;
    const claimant = { id: name, capabilities: [] };
    const claim = { kind: 'claim', requestId: this.#newKey(), claimant, leaseMs: 1_000 } as const;
    const { fence, taskId } = await client.execute(claim);
    await pause(clock, chance.integer(0, 1_200));
    attempts.onClaimDone(`${runId}/${taskId}`, fence);
    await client.execute({ kind: 'complete', taskId, fence, output: 'by hand', hooks: [] });
  }

  async #pause({ client }: Hosted): Promise<void> {
    const { chance, clock } = this.#options;
    await client.execute({ kind: 'pause', reason: 'lunch' });
    await pause(clock, chance.integer(100, 1_000));
    await client.execute({ kind: 'resume' });
  }

  /** After the faults: removes whatever holds the run back. */
  async #clearWay(run: Hosted): Promise<void> {
    const { budget, paused } = await run.client.query({ kind: 'overview' });
    if (budget.maxTokens !== null) await run.client.execute({ kind: 'configure', maxTokens: null });
    if (paused !== null) await run.client.execute({ kind: 'resume' });
    await this.#try('decide', () => this.#decide(run));
  }

  /** Tries what an ended run must refuse, and sometimes deletes it. */
  async #afterEnd(run: Hosted, runId: string): Promise<void> {
    const { chance, deleted } = this.#options;
    await this.#try('add after the end', () => this.#add(run));
    await this.#try('retry after the end', () => run.client.execute({ kind: 'retry', taskId: chance.pick(NAMES) }));
    if (chance.happens(0.7)) return;
    deleted.push(runId);
    await this.#try('delete', () => run.client.execute({ kind: 'delete-run', runId }));
  }
}
