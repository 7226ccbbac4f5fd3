import { durationText } from '../../protocol/duration.ts';
import type { Millis } from '../../protocol/ids.ts';
import { MERGE } from '../../tasks/glob.ts';
import { hasEnded, type RunJson } from '../../tasks/run.ts';
import { needsOf, PROMPT_WORK, type TaskRecord } from '../../tasks/task.ts';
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
  /** Of the task that has waited longest. */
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
  | 'pause'
  | 'budget'
  | 'limit'
  | 'quorum'
  | 'next-attempt';

/** Why work takes long: what tasks wait for, the most common cause first, and which parts are slower than the others. */
export interface WhySlow {
  readonly working: number;
  readonly waiting: readonly Wait[];
  readonly slow: readonly SlowPart[];
}

const EXAMPLES = 5;

export function whySlow(facts: SwarmFacts): WhySlow {
  const { counts } = facts.machine;
  const groups = new Map<string, Group>();
  const waits = new Waits(facts);
  for (const task of facts.machine.tasks.values()) {
    const reason = waits.of(task);
    if (reason === undefined) continue;
    const key = `${reason.cause} ${reason.on} ${reason.run?.id}`;
    const group = groups.get(key) ?? { reason, tasks: 0, examples: [], longestMs: 0 };
    groups.set(key, group);
    group.tasks += 1;
    if (group.examples.length < EXAMPLES) group.examples.push(task.id);
    group.longestMs = Math.max(group.longestMs, facts.now - waits.since(task));
  }
  const merging = facts.nodes.reduce((sum, { waitingForMerge }) => sum + waitingForMerge.length, 0);
  return {
    working: counts.assigned + counts.running - merging,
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

interface Reason {
  readonly cause: Cause;
  /** A task, capabilities, an account, or what a person has to decide; empty where the cause says all. */
  readonly on: string;
  /** For a pause, a budget and instances, which each run has separately. */
  readonly run?: RunJson | undefined;
}

/** Finds what single tasks wait for. */
class Waits {
  readonly #facts: SwarmFacts;
  readonly #merging: ReadonlySet<string>;
  /** By the id of a task that waits for others: the one at the end of the chain. */
  readonly #roots = new Map<string, TaskRecord>();
  readonly #runs: ReadonlyMap<string | undefined, RunJson>;

  constructor(facts: SwarmFacts) {
    this.#runs = new Map(facts.machine.describeRuns().map((run) => [run.id, run]));
    this.#facts = facts;
    this.#merging = new Set(facts.nodes.flatMap(({ waitingForMerge }) => waitingForMerge));
  }

  /** Undefined for a task that has ended, or is worked on. */
  of(task: TaskRecord): Reason | undefined {
    const { phase } = task;
    const run = this.#runs.get(task.runId);
    if (run !== undefined && hasEnded(run.state)) return undefined;
    switch (phase.state) {
      case 'running':
        return this.#merging.has(task.id) ? { cause: 'merge', on: '' } : undefined;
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
    if (able.length === 0) return { cause: 'capability', on: this.#lacking(task).join(', ') };
    const held = this.#heldAccount();
    const areHeld = able.every(({ account }) => account !== undefined && this.#isHeld(account));
    if (areHeld && held !== undefined && needsOf(task.spec).includes(PROMPT_WORK))
      return { cause: 'account', on: held };
    if (machine.counts.assigned + machine.counts.running >= machine.settings.maxActive) {
      return { cause: 'limit', on: '' };
    }
    return { cause: 'instance', on: needsOf(task.spec).join(', '), run };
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
      ({ capacity, id, runKey }) => runKey === run?.key && capacity > 0 && !silent.includes(id),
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
    return this.#facts.machine.holds.find(({ until }) => until > this.#facts.now)?.account;
  }

  /** Since when it waits for what it waits for now, as far as the log knows. */
  since({ last, phase, spec, submittedAt }: TaskRecord): Millis {
    if (phase.state === 'running') return phase.startedAt;
    const { tasks } = this.#facts.machine;
    const ends = spec.dependsOn.map((id) => {
      const dependency = tasks.get(id)?.phase;
      return dependency !== undefined && 'endedAt' in dependency ? dependency.endedAt : 0;
    });
    return Math.min(this.#facts.now, Math.max(submittedAt, last?.endedAt ?? 0, ...ends));
  }

  text({ cause, on, run }: Reason): Pick<Wait, 'what' | 'advice'> {
    const { machine } = this.#facts;
    switch (cause) {
      case 'dependency':
        return { what: `${on}, ${this.#standing(on)}`, advice: `raft-manager task show ${on}` };
      case 'failed-dependency':
        return { what: `${on}, which did not succeed`, advice: `raft-manager task retry ${on}` };
      case 'capability':
        return lackingText(on);
      case 'instance':
        return this.#instanceText(on, run);
      case 'account':
        return { what: `account ${on}`, advice: machine.holds.find(({ account }) => account === on)?.reason ?? '' };
      case 'person':
        return { what: `review: ${PERSON[on] ?? on}`, advice: 'raft-manager review' };
      case 'merge':
        return { what: this.#mergeText(), advice: 'merges run one at a time; speed up "verify"' };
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
    const phase = this.#facts.machine.tasks.get(id)?.phase;
    if (phase?.state === 'running') {
      return `running on ${phase.lease.holder} for ${durationText(this.#facts.now - phase.startedAt)}`;
    }
    return phase?.state === 'parked' ? 'which needs review' : 'which has not started';
  }

  #instanceText(needs: string, run: RunJson | undefined): Pick<Wait, 'what' | 'advice'> {
    const required = needs === '' ? [] : needs.split(', ');
    const able = this.#workers(run).filter(({ capabilities }) => required.every((need) => capabilities.includes(need)));
    const busy = able.filter(({ capacity, id }) => this.#facts.machine.heldBy(id).size >= capacity).length;
    const who = required.length === 0 ? '' : ` with the required capabilities (${needs})`;
    const what = `a free instance${who}: ${busy} of ${able.length} are busy`;
    return {
      what,
      advice: run === undefined ? 'add instances: raft-manager agent FILE' : 'start runs with more --agents',
    };
  }

  #mergeText(): string {
    const holder = [...this.#facts.machine.reservations.values()].find(({ paths }) => paths.includes(MERGE));
    const taskId = holder?.task?.taskId;
    return `the merge lock${taskId === undefined ? '' : `, held by ${taskId}`}`;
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

function lackingText(lacking: string): Pick<Wait, 'what' | 'advice'> {
  const named = lacking.split(', ').filter((one) => one !== PROMPT_WORK);
  if (named.length === 0) {
    return { what: 'an instance that can run prompts', advice: 'start instances with --executor, or claim the tasks' };
  }
  const prompts = lacking.includes(PROMPT_WORK) ? ' that can run prompts' : '';
  const advice = 'add the capability to an agent file and start that agent';
  return { what: `an instance with ${named.join(', ')}${prompts}`, advice };
}
