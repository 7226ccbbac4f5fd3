import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import { isAccountPause } from '#domain/machine/hold-code.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { worksFor } from '#domain/run/sharing.ts';
import { leaseOf, needsOf, PROMPT_WORK, type TaskRecord } from '#domain/task/task.ts';
import { type MergeWait, MergeWaits } from './merge-waits.ts';
import { type SlowPart, type SwarmFacts, slowParts } from './slow-parts.ts';

/** Tasks that wait for the same thing. */
export interface Wait {
  /** What they wait for, for programs. */
  readonly cause: Cause;
  /** The same for people, with names and times. */
  readonly what: string;
  readonly advice: string;
  readonly tasks: number;
  /** The first ones. */
  readonly examples: readonly string[];
  /** The longest time that one of the tasks has waited. */
  readonly longestMs: Millis;
}

type Cause =
  | 'dependency'
  | 'failed-dependency'
  | 'capability'
  | 'instance'
  | 'account'
  | 'person'
  | 'merge'
  | 'delay'
  | 'pause'
  | 'budget'
  | 'limit'
  | 'quorum'
  | 'next-attempt';

/** Why work takes long: what tasks wait for, the most common cause first, and which parts are slower than the others. */
export interface WhySlow {
  /** Tasks that an agent works on. */
  readonly working: number;
  readonly waiting: readonly Wait[];
  readonly slow: readonly SlowPart[];
}

const EXAMPLES = 5;

/** `only`: the id of the one task that `working` and `waiting` are about. */
export function whySlow(facts: SwarmFacts, only?: string): WhySlow {
  const groups = new Map<string, Group>();
  const waits = new Waits(facts);
  let working = 0;
  for (const task of facts.machine.tasks.values()) {
    if (only !== undefined && task.id !== only) continue;
    const reason = only === undefined ? waits.of(task) : waits.withPosition(task);
    if (reason === undefined && leaseOf(task) !== undefined) working += 1;
    if (reason === undefined) continue;
    const key = `${reason.cause} ${reason.on} ${reason.run?.id}`;
    const group = groups.getOrInsert(key, { reason, tasks: 0, examples: [], longestMs: 0 });
    group.tasks += 1;
    if (group.examples.length < EXAMPLES) group.examples.push(task.id);
    group.longestMs = Math.max(group.longestMs, facts.now - waits.since(task));
  }
  return {
    working,
    waiting: [...groups.values()]
      .map(({ reason, ...rest }): Wait => ({ cause: reason.cause, ...waits.text(reason), ...rest }))
      .sort((a, b) => b.tasks - a.tasks),
    slow: slowParts(facts),
  };
}

interface Group {
  readonly reason: Reason;
  readonly examples: string[];
  tasks: number;
  longestMs: Millis;
}

type Reason = SchedulingWait | (MergeWait & { readonly on: string; readonly run?: undefined });

interface SchedulingWait {
  readonly cause: Exclude<Cause, 'delay' | 'merge'>;
  /** A task, capabilities, an account, or what a person has to decide; empty where the cause says all. */
  readonly on: string;
  /** The capabilities that `on` lists. */
  readonly needs?: readonly string[];
  /** The run that the wait belongs to. Set for a pause, a budget and instances, which each run has separately. */
  readonly run?: RunJson | undefined;
}

/** Finds what single tasks wait for. */
class Waits {
  readonly #facts: SwarmFacts;
  readonly #merges: MergeWaits;
  /** Cached results of `#rootOf`: the task at the end of a chain of dependencies, by the id of a task that waits. */
  readonly #roots = new Map<string, TaskRecord>();
  readonly #runs: ReadonlyMap<string | undefined, RunJson>;

  constructor(facts: SwarmFacts) {
    this.#runs = new Map(facts.machine.describeRuns().map((run) => [run.id, run]));
    this.#facts = facts;
    this.#merges = new MergeWaits((name) => facts.machine.viewOfQueue(name));
  }

  /** Undefined for a task that has ended, or is worked on. */
  of(task: TaskRecord): Reason | undefined {
    const { phase } = task;
    const run = this.#runs.get(task.runId);
    if (run !== undefined && hasEnded(run.state)) return undefined;
    const merge = this.#merges.of(task);
    // The queue of a run that has stopped has no worker.
    if (merge !== undefined && run !== undefined && run.state !== 'running' && isInQueue(task.merge))
      return { cause: 'pause', on: '', run };
    if (merge !== undefined) return { ...merge, on: merge.what };
    switch (phase.state) {
      case 'parked':
        return { cause: 'person', on: phase.cause };
      case 'blocked':
        return { cause: 'failed-dependency', on: this.#failureBehind(phase.by) };
      case 'queued':
        return this.#ofQueued(task, phase.notBefore);
      default:
        return undefined;
    }
  }

  /** Returns what a task waits for, like `of`, and adds the position of the task in its merge queue. */
  withPosition(task: TaskRecord): Reason | undefined {
    const reason = this.of(task);
    const position = this.#merges.positionOf(task);
    if (reason?.cause !== 'merge' || position === undefined) return reason;
    return { ...reason, what: `${reason.what} (${position})` };
  }

  #ofQueued(task: TaskRecord, notBefore: Millis): Reason {
    const { hasQuorum, machine, now } = this.#facts;
    const root = this.#rootOf(task);
    if (root !== task) return { cause: 'dependency', on: root.id };
    if (!hasQuorum) return { cause: 'quorum', on: '' };
    const run = this.#runs.get(task.runId);
    const hold = this.#pauseOrBudget(run);
    if (hold !== undefined) return hold;
    if (notBefore > now) {
      const account = this.#heldAccount();
      const isHeld = task.last?.outcome === 'released' && account !== undefined;
      return isHeld ? { cause: 'account', on: account } : { cause: 'next-attempt', on: '' };
    }
    const able = this.#ableTo(task);
    const needs = able.length === 0 ? this.#lacking(task) : needsOf(task.spec);
    if (able.length === 0) return { cause: 'capability', on: needs.join(), needs };
    const held = this.#heldAccount();
    const areHeld = able.every(({ account }) => account !== undefined && this.#isHeld(account));
    if (areHeld && held !== undefined && needs.includes(PROMPT_WORK)) return { cause: 'account', on: held };
    if (machine.counts.assigned + machine.counts.running >= machine.settings.maxActive) {
      return { cause: 'limit', on: '' };
    }
    return { cause: 'instance', on: needs.join(), needs, run };
  }

  #pauseOrBudget(run: RunJson | undefined): Reason | undefined {
    const { machine } = this.#facts;
    const isPaused = run === undefined ? machine.paused !== undefined : run.state !== 'running' || run.paused !== null;
    if (isPaused) return { cause: 'pause', on: '', run };
    const exhausted = run === undefined ? machine.exhausted : run.budget.exhausted;
    return exhausted == null ? undefined : { cause: 'budget', on: exhausted, run };
  }

  /** The unfinished task that holds up `task`, or `task` itself when all that it depends on is completed. */
  #rootOf(task: TaskRecord): TaskRecord {
    const { tasks } = this.#facts.machine;
    const chain: TaskRecord[] = [];
    let at = task;
    for (;;) {
      const known = this.#roots.get(at.id);
      const id = at.spec.dependsOn.find((on) => tasks.get(on)?.phase.state !== 'completed');
      const next = known ?? (id === undefined ? undefined : tasks.get(id));
      if (next === undefined) break;
      chain.push(at);
      at = next;
      if (known !== undefined) break;
    }
    for (const { id } of chain) this.#roots.set(id, at);
    return at;
  }

  #failureBehind(id: string): string {
    let at = id;
    for (;;) {
      const phase = this.#facts.machine.tasks.get(at)?.phase;
      if (phase?.state !== 'blocked') return at;
      at = phase.by;
    }
  }

  #ableTo({ runId, spec }: TaskRecord) {
    const needs = needsOf(spec);
    return this.#workers(this.#runs.get(runId)).filter(({ capabilities }) =>
      needs.every((need) => capabilities.includes(need)),
    );
  }

  /** Instances that take the tasks of `run`, or those without a run, except instances that do not answer. */
  #workers(run: RunJson | undefined) {
    const { machine, silent } = this.#facts;
    return [...machine.instances.values()].filter(
      (one) => worksFor(one, run) && one.capacity > 0 && !silent.includes(one.id),
    );
  }

  /** What the instance lacks that comes closest. */
  #lacking({ runId, spec }: TaskRecord): readonly string[] {
    const needs = needsOf(spec);
    const lacks = this.#workers(this.#runs.get(runId)).map(({ capabilities }) =>
      needs.filter((need) => !capabilities.includes(need)),
    );
    return lacks.sort((a, b) => a.length - b.length)[0] ?? needs;
  }

  #isHeld(account: string): boolean {
    return this.#facts.machine.holds.some((hold) => hold.account === account && hold.until > this.#facts.now);
  }

  #heldAccount(): string | undefined {
    return this.#facts.machine.holds.find(({ code, until }) => isAccountPause(code) && until > this.#facts.now)
      ?.account;
  }

  /** The time at which the current wait of a task began, as far as the log knows. */
  since({ last, phase, spec, submittedAt }: TaskRecord): Millis {
    if (phase.state === 'running') return phase.startedAt;
    const { tasks } = this.#facts.machine;
    const ends = spec.dependsOn.map((id) => {
      const dependency = tasks.get(id)?.phase;
      return dependency !== undefined && 'endedAt' in dependency ? dependency.endedAt : 0;
    });
    return Math.min(this.#facts.now, Math.max(submittedAt, last?.endedAt ?? 0, ...ends));
  }

  text(reason: Reason): Pick<Wait, 'what' | 'advice'> {
    if ('what' in reason) return { what: reason.what, advice: reason.advice };
    const { cause, needs = [], on, run } = reason;
    const { machine } = this.#facts;
    switch (cause) {
      case 'dependency':
        return { what: `${on}, ${this.#standing(on)}`, advice: `raft-manager task show ${on}` };
      case 'failed-dependency':
        return { what: `${on}, which did not succeed`, advice: `raft-manager task retry ${on}` };
      case 'capability':
        return lackingText(needs);
      case 'instance':
        return this.#instanceText(needs, run);
      case 'account':
        return { what: `account ${on}`, advice: machine.holds.find(({ account }) => account === on)?.reason ?? '' };
      case 'person':
        return { what: `review: ${PERSON[on] ?? on}`, advice: 'raft-manager review' };
      case 'pause':
        return pauseText(run === undefined ? machine.paused : run.paused, run);
      case 'budget':
        return { what: `a budget increase: ${on}`, advice: `raft-manager swarm budget${runFlag(run)}` };
      case 'quorum':
        return { what: 'a quorum of voters', advice: 'raft-manager status' };
      case 'limit':
        return {
          what: `a free slot (limit: ${machine.settings.maxActive} active tasks)`,
          advice: 'wait for active tasks to finish',
        };
      case 'next-attempt':
        return { what: 'the retry delay after a failed attempt', advice: 'see the reason in raft-manager task list' };
    }
  }

  #standing(id: string): string {
    const { merge, phase } = this.#facts.machine.tasks.get(id) ?? {};
    if (isInQueue(merge)) return 'which is in the merge queue';
    if (phase?.state === 'running') {
      return `running on ${phase.lease.holder} for ${durationText(this.#facts.now - phase.startedAt)}`;
    }
    return phase?.state === 'parked' ? 'which needs review' : 'which has not started';
  }

  #instanceText(required: readonly string[], run: RunJson | undefined): Pick<Wait, 'what' | 'advice'> {
    const able = this.#workers(run).filter(({ capabilities }) => required.every((need) => capabilities.includes(need)));
    const busy = able.filter(({ capacity, id }) => this.#facts.machine.loadOf(id) >= capacity).length;
    const who = required.length === 0 ? '' : ` with the required capabilities (${required.join(', ')})`;
    const what = `a free instance${who}: ${busy} of ${able.length} are busy`;
    return {
      what,
      advice:
        run === undefined
          ? 'add instances: raft-manager agent FILE'
          : 'start runs with more --agents, if processors are idle',
    };
  }
}

const PERSON: Readonly<Record<string, string>> = {
  gate: 'approval',
  asked: 'question or decision',
  losses: 'several workers were lost while running it',
  budget: 'task budget exhausted',
};

function runFlag(run: RunJson | undefined): string {
  return run === undefined ? '' : ` --run ${run.id}`;
}

function pauseText(reason: string | null | undefined, run: RunJson | undefined): Pick<Wait, 'what' | 'advice'> {
  if (run !== undefined && run.state !== 'running') {
    return { what: `run ${run.id} to resume`, advice: `raft-manager runs resume ${run.id}` };
  }
  const what = `scheduling to resume${reason == null || reason === '' ? '' : ` (${reason})`}`;
  return { what, advice: `raft-manager swarm resume${runFlag(run)}` };
}

function lackingText(lacking: readonly string[]): Pick<Wait, 'what' | 'advice'> {
  const named = lacking.filter((one) => one !== PROMPT_WORK);
  if (named.length === 0) {
    return { what: 'an instance that can run prompts', advice: 'start instances with --executor, or claim the tasks' };
  }
  const prompts = lacking.includes(PROMPT_WORK) ? ' that can run prompts' : '';
  const advice = 'add the capability to an agent file and start that agent';
  return { what: `an instance with ${named.join(', ')}${prompts}`, advice };
}
