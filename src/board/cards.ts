import { terminalCommand } from '../executors/agent-cli/saved-session.ts';
import type { Notice, ReservationJson } from '../swarm/port.ts';
import type { TaskEvent } from '../tasks/change.ts';
import { choicesOf, type Choice as Decided, waitsForPerson } from '../tasks/decision.ts';
import { MERGE } from '../tasks/glob.ts';
import { isFinished, type TaskDetail, type TaskJson } from '../tasks/task.ts';
import { tokensOf, type Usage, usdOf, withUnpriced } from '../tasks/usage.ts';
import { findWork } from '../workspace/task-work.ts';
import { outputLines } from './output.ts';
import type { Card, Choice, Column, OpenedTask } from './wire.ts';

/** `run`: all its tasks have to be done, so a failed one waits for a person. */
export type SwarmKind = 'run' | 'service';

/** What is known about a task besides its record. */
interface Besides {
  readonly kind: SwarmKind;
  readonly isMerging: boolean;
  /** The latest line of its output. */
  readonly activity: string | null;
  readonly waitsFor: readonly string[];
  readonly changes: number;
}

/** The large fields are not kept for every task. */
export type KeptTask = Omit<TaskJson, 'output' | 'hooks' | 'notes' | 'history'>;

/** Where a task is on the board. */
export function columnOf(task: KeptTask, { isMerging, kind }: Pick<Besides, 'isMerging' | 'kind'>): Column {
  if (waitsForPerson(task, kind)) return 'needs-you';
  if (isFinished(task.state)) return 'done';
  if (task.state === 'assigned' || task.state === 'running') return isMerging ? 'merging' : 'at-work';
  return 'ready';
}

const CHOICES: Readonly<Record<Decided, Choice>> = {
  approve: 'approve',
  answer: 'answer',
  retry: 'retry',
  drop: 'cancel',
};

/** What the log accepts from a person now. */
export function choicesFor(task: KeptTask): readonly Choice[] {
  switch (task.state) {
    case 'parked':
      return waitsForPerson(task, 'service') ? choicesOf(task).map((choice) => CHOICES[choice]) : [];
    case 'failed':
    case 'cancelled':
      return choicesOf(task).map((choice) => CHOICES[choice]);
    case 'blocked':
      return ['retry', 'cancel'];
    case 'queued':
      // Ends the pause after a failure.
      return task.notBefore === null ? ['cancel'] : ['retry', 'cancel'];
    case 'assigned':
    case 'running':
      return ['cancel'];
    case 'completed':
      return [];
  }
}

export function cardOf(task: KeptTask, besides: Besides): Card {
  const { activity, changes, waitsFor } = besides;
  const column = columnOf(task, besides);
  const isAtWork = column === 'at-work' || column === 'merging';
  const { priority, submittedAt = null } = task;
  return {
    id: task.id,
    title: task.title,
    column,
    state: task.state,
    reason: task.reason,
    code: task.code,
    activity: isAtWork ? activity : null,
    agent: task.agent,
    attempt: task.attempts,
    priority: priority === 'normal' ? 'medium' : priority,
    waitsFor,
    waitsUntil: task.notBefore,
    since: (isAtWork ? task.startedAt : task.endedAt) ?? submittedAt,
    startedAt: task.startedAt,
    endedAt: isAtWork ? null : task.endedAt,
    ...costOf(task.usage),
    branch: task.branch,
    choices: choicesFor(task),
    changes,
  };
}

/** In dollars; null if nothing is known. */
export function costOf(usage: Usage | null): Pick<Card, 'costUsd' | 'costIsPartial' | 'tokens'> {
  if (usage === null) return { costUsd: null, costIsPartial: false, tokens: 0 };
  const { costMicros, unpricedTokens = 0 } = withUnpriced(usage);
  return {
    costUsd: costMicros === 0 ? null : usdOf(costMicros),
    costIsPartial: unpricedTokens > 0,
    tokens: tokensOf(usage),
  };
}

/** All that the board shows of one task. `repository`: in which its worktrees are. */
export async function openedTask(task: TaskDetail, card: Card, repository: string | undefined): Promise<OpenedTask> {
  const { isPrompt, notes, output, prompt, run, session, state } = task;
  const work = await findWork(task, repository);
  // Two at once would disturb each other.
  const isFree = state !== 'assigned' && state !== 'running';
  return {
    ...card,
    prompt,
    run,
    notes: notes.map(({ agent: by, at, isAnswer, text }) => ({ at, by, text, isAnswer: isAnswer === true })),
    history: historyOf(task),
    result: output === '' ? null : output,
    continueCommand: (isFree && session != null && terminalCommand(session)) || null,
    folder: work?.folder ?? null,
    takesComments: isPrompt === true && state !== 'completed',
  };
}

const ENDS = {
  completed: 'completed by',
  failed: 'failed on',
  released: 'released by',
  lost: 'lease lost by',
  cancelled: 'cancelled on',
  'over-budget': 'exceeded its budget on',
} as const;

/** The log has one time for each of these, and its fence or index as their place. */
function historyOf(task: TaskDetail): OpenedTask['history'] {
  const { endedAt, finishedIndex, history = [], merged, state, submittedAt, submittedIndex } = task;
  const steps = history.flatMap(({ agent, code, endedAt: until, fence, outcome, startedAt }, at) => [
    ...(startedAt === null ? [] : [{ at: startedAt, index: fence, text: `attempt ${at + 1} started by ${agent}` }]),
    ...(until === null || outcome === null
      ? []
      : [{ at: until, index: fence, text: `${ENDS[outcome]} ${agent}${code === null ? '' : `: ${code}`}` }]),
  ]);
  const isOver = isFinished(state) && endedAt !== null && finishedIndex !== null;
  return [
    ...(submittedAt === undefined ? [] : [{ at: submittedAt, index: submittedIndex, text: 'submitted' }]),
    ...steps,
    ...(isOver ? [{ at: endedAt, index: finishedIndex, text: merged ? 'merged' : state }] : []),
  ];
}

/** What has changed since the last look. */
export interface CardChanges {
  readonly changed: readonly Card[];
  readonly removed: readonly string[];
}

/** Of the latest line of a task's output. */
const MAX_ACTIVITY_CHARS = 200;

/** The cards of all tasks, kept up to date by the notices of the swarm. */
export class Cards {
  readonly #kind: SwarmKind;
  readonly #tasks = new Map<string, KeptTask>();
  /** Ids of the tasks that depend on one, also when that is not known yet. */
  readonly #dependents = new Map<string, Set<string>>();
  /** Tasks that have the right to merge, by reservation. */
  readonly #merging = new Map<string, string>();
  readonly #activity = new Map<string, string>();
  readonly #changes = new Map<string, number>();
  readonly #touched = new Set<string>();
  #isOver = false;
  /** The cards as they were last told, as JSON. */
  readonly #told = new Map<string, string>();

  constructor(kind: SwarmKind) {
    this.#kind = kind;
  }

  /** In order of submission. */
  all(): readonly Card[] {
    return [...this.#tasks.values()].map((task) => this.#cardOf(task));
  }

  get(id: string): Card | undefined {
    const task = this.#tasks.get(id);
    return task && this.#cardOf(task);
  }

  /** The card of a record that was read for an answer. The notices are told in the order of the log, and it may be older. */
  preview(task: TaskJson): Card {
    return this.#cardOf(task);
  }

  /** Takes what was read, after notices may have been missed. `index`: of the log, at least that of the next notice. */
  replace(tasks: readonly TaskJson[], reservations: readonly ReservationJson[], index: number): void {
    const ids = new Set(tasks.map(({ id }) => id));
    for (const id of this.#tasks.keys()) if (!ids.has(id)) this.#remove(id);
    this.#merging.clear();
    for (const { id, paths, taskId } of reservations) {
      if (paths.includes(MERGE) && taskId != null) this.#merging.set(id, taskId);
    }
    for (const task of tasks) this.#put(task, index);
  }

  /** Of a run that has ended: nothing can be decided any more. */
  end(tasks: readonly TaskJson[]): void {
    this.#isOver = true;
    this.#activity.clear();
    this.replace(tasks, [], Number.MAX_SAFE_INTEGER);
  }

  take({ events, index, tasks }: Extract<Notice, { readonly type: 'applied' }>): void {
    for (const task of tasks) this.#put(task, index);
    for (const event of events) this.#hear(event);
  }

  hearOutput(taskId: string, text: string): void {
    const line = outputLines(text).findLast((one) => one.trim() !== '');
    if (line === undefined) return;
    this.#activity.set(taskId, line.trim().slice(0, MAX_ACTIVITY_CHARS));
    this.#touched.add(taskId);
  }

  /** All that has changed since the last call. */
  changes(): CardChanges {
    const changed: Card[] = [];
    const removed: string[] = [];
    for (const id of this.#touched) {
      const card = this.get(id);
      const json = card && JSON.stringify(card);
      if (json === this.#told.get(id)) continue;
      if (card === undefined || json === undefined) {
        this.#told.delete(id);
        removed.push(id);
      } else {
        this.#told.set(id, json);
        changed.push(card);
      }
    }
    this.#touched.clear();
    return { changed, removed };
  }

  #cardOf(task: KeptTask): Card {
    const card = cardOf(task, {
      kind: this.#kind,
      isMerging: [...this.#merging.values()].includes(task.id),
      activity: this.#activity.get(task.id) ?? null,
      waitsFor: isFinished(task.state) ? [] : task.dependsOn.filter((id) => this.#isOpen(id)),
      changes: this.#changes.get(task.id) ?? 0,
    });
    return this.#isOver ? { ...card, choices: [] } : card;
  }

  #isOpen(id: string): boolean {
    const state = this.#tasks.get(id)?.state;
    return state !== undefined && state !== 'completed';
  }

  #put({ output: _output, hooks: _hooks, notes: _notes, history: _history, ...task }: TaskJson, index: number): void {
    const wasOpen = this.#isOpen(task.id);
    this.#tasks.set(task.id, task);
    this.#changes.set(task.id, index);
    this.#touched.add(task.id);
    for (const id of task.dependsOn) {
      const others = this.#dependents.get(id) ?? new Set();
      this.#dependents.set(id, others.add(task.id));
    }
    if (wasOpen !== this.#isOpen(task.id)) this.#touchDependents(task.id);
  }

  #remove(id: string): void {
    for (const other of this.#tasks.get(id)?.dependsOn ?? []) this.#dependents.get(other)?.delete(id);
    for (const known of [this.#tasks, this.#activity, this.#changes]) known.delete(id);
    this.#touched.add(id);
    this.#touchDependents(id);
  }

  #touchDependents(id: string): void {
    for (const dependent of this.#dependents.get(id) ?? []) this.#touched.add(dependent);
  }

  #hear(event: TaskEvent): void {
    switch (event.type) {
      case 'task':
        // Its next attempt begins without a word.
        if (event.to === 'assigned' || (event.to === 'running' && event.from === 'queued')) {
          this.#activity.delete(event.taskId);
        }
        return;
      case 'output':
        return this.hearOutput(event.taskId, event.text);
      case 'task-forgotten':
        return this.#remove(event.taskId);
      case 'reservation': {
        const { change, paths, reservationId, taskId } = event;
        if (taskId === undefined || !paths.includes(MERGE)) return;
        if (change === 'granted') this.#merging.set(reservationId, taskId);
        else this.#merging.delete(reservationId);
        this.#touched.add(taskId);
        return;
      }
      default:
        return;
    }
  }
}
