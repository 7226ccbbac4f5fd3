import { present } from '#base/values/present.ts';
import { isPassing } from '#domain/goal/goal.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { choicesOf, type Choice as Decided, waitsForPerson } from '#domain/task/decision.ts';
import { markReverted } from '#domain/task/reverts.ts';
import { isFinished, isMerging, type TaskJson } from '#domain/task/task.ts';
import { isCostPartial, tokensOf, type Usage, usdOf } from '#domain/task/usage.ts';
import { withVersion } from '#domain/task/version.ts';
import type { Diffstat, RevertedTask } from '#domain/task/worktree.ts';
import type { Notice } from '#swarm/port.ts';
import { isInstructionNote } from '#views/instruction-note.ts';
import { type NamedItems, withItemNamesIn } from '#views/item-names.ts';
import { activityText } from './activity.ts';
import { outputLines } from './output.ts';
import type { Card, Choice, Column, Cost } from './wire.ts';

/** The kind of work that a board shows. In a `run` every task must complete, so a failed task needs review. */
type SwarmKind = 'run' | 'service';

/** The inputs of a card that are not part of the task record. */
interface CardContext {
  readonly kind: SwarmKind;
  /** The task's latest output line. */
  readonly activity: { readonly line: string; readonly text: string } | undefined;
  /** The start of its prompt, if it has no title. */
  readonly summary?: string | undefined;
  /** The changes in its worktree, as last measured. */
  readonly sampled?: Diffstat | undefined;
  readonly waitsFor: readonly string[];
  readonly changes: number;
}

/** A task without its large fields, which the board does not cache. It has only the last attempt, and the notes that a report reads. */
export type CachedTask = Omit<TaskJson, 'output' | 'hooks'>;

export function columnOf(task: CachedTask, kind: SwarmKind): Column {
  if (waitsForPerson(task, kind)) return 'needs-you';
  if (isFinished(task.state)) return 'done';
  if (task.interrupted) return 'ready';
  if (isMerging(task)) return 'merging';
  if (task.state === 'assigned' || task.state === 'running') return 'at-work';
  return 'ready';
}

const CHOICES: Readonly<Record<Decided, Choice>> = {
  approve: 'approve',
  grant: 'grant',
  answer: 'answer',
  retry: 'retry',
  drop: 'cancel',
};

/** The user actions that the state machine accepts in the task's current state. */
export function choicesFor(task: CachedTask): readonly Choice[] {
  switch (task.state) {
    case 'parked':
      return waitsForPerson(task, 'service') ? choicesOf(task).map((choice) => CHOICES[choice]) : [];
    case 'failed':
    case 'cancelled':
      return choicesOf(task).map((choice) => CHOICES[choice]);
    case 'blocked':
      return ['retry', 'cancel'];
    case 'queued':
      // A retry skips the backoff after a failure.
      return task.notBefore === null ? ['cancel'] : ['retry', 'cancel'];
    case 'assigned':
    case 'running':
      return ['cancel'];
    case 'completed':
      return [];
  }
}

export function cardOf(task: CachedTask, context: CardContext): Card {
  const { changes, sampled, summary, waitsFor } = context;
  const column = columnOf(task, context.kind);
  const isRunning = column === 'at-work' || column === 'merging';
  const { priority, submittedAt = null } = task;
  const activity = isRunning && task.phase !== 'queued-for-merge' ? context.activity : undefined;
  return {
    id: task.id,
    title: (isUntitled(task) && summary) || task.title,
    ...verdictOf(task),
    ...present({ role: task.role, revertedBy: task.revertedBy, version: task.version }),
    column,
    state: task.state,
    phase: task.phase ?? null,
    reason: task.reason,
    code: task.code,
    activity: activity?.line ?? null,
    activityText: activity?.text ?? null,
    diffstat: (isEditing(task) ? sampled : undefined) ?? task.diffstat ?? null,
    agent: task.agent,
    attempt: task.attempts,
    priority: priority === 'normal' ? 'medium' : priority,
    dependsOn: task.dependsOn,
    waitsFor,
    waitsUntil: task.notBefore,
    since: (isRunning ? task.startedAt : task.endedAt) ?? submittedAt,
    startedAt: task.startedAt,
    endedAt: isRunning ? null : task.endedAt,
    ...present({ attemptEndedAt: task.history?.at(-1)?.endedAt ?? undefined }),
    ...costOf(task.usage),
    branch: task.branch,
    choices: choicesFor(task),
    changes,
  };
}

function verdictOf({ result }: CachedTask): Pick<Card, 'hasOnlyOpenItems' | 'verdict'> {
  const criteria = result?.check?.criteria;
  if (criteria === undefined) return {};
  if (criteria.every(({ status }) => status === 'met')) return { verdict: 'met' };
  return { verdict: 'unmet', ...(criteria.every(isPassing) && { hasOnlyOpenItems: true }) };
}

/** The id of a shell command, such as `lint`, says more than the start of its script. */
function isUntitled({ id, isPrompt, title }: CachedTask): boolean {
  return isPrompt === true && title === id;
}

/** True while the task's worktree may have changes that the log has not recorded. */
function isEditing({ phase, role }: CachedTask): boolean {
  return role === undefined && (phase === 'working' || phase === 'review');
}

/** The cost fields of a card. `costUsd` is null if no cost is known. */
export function costOf(usage: Usage | null): Cost {
  if (usage === null) return { costUsd: null, costIsPartial: false, tokens: 0 };
  const { costMicros } = usage;
  return {
    costUsd: costMicros === 0 ? null : usdOf(costMicros),
    costIsPartial: isCostPartial(usage),
    tokens: tokensOf(usage),
    ...(usage.partialCalls !== undefined && { tokensArePartial: true }),
  };
}

/** The changes since the previous call of `Cards.changes`. */
export interface CardChanges {
  readonly changed: readonly Card[];
  readonly removed: readonly string[];
}

/** The maximum length of `Card.activity`. */
const MAX_ACTIVITY_CHARS = 200;

/** The cards of all tasks, kept up to date by the notices of the swarm. */
export class Cards {
  readonly #kind: SwarmKind;
  readonly #repository: string | undefined;
  readonly #tasks = new Map<string, CachedTask>();
  /** The ids of the dependents of each task, including tasks that have not been seen yet. */
  readonly #dependents = new Map<string, Set<string>>();
  readonly #activity = new Map<string, CardContext['activity']>();
  readonly #summaries = new Map<string, string>();
  /** The ids of the tasks without a title whose prompt is still to be read. */
  readonly #untitled = new Set<string>();
  readonly #sampled = new Map<string, Diffstat>();
  readonly #changes = new Map<string, number>();
  readonly #dirty = new Set<string>();
  #items: NamedItems = [];
  #isOver = false;
  /** The JSON of each card as `changes` last returned it. */
  readonly #published = new Map<string, string>();

  /** `repository` is the user's checkout. */
  constructor(kind: SwarmKind, repository?: string) {
    this.#kind = kind;
    this.#repository = repository;
  }

  tasks(): readonly CachedTask[] {
    return [...this.#tasks.values()];
  }

  /** Returns all cards in submission order. */
  all(): readonly Card[] {
    return this.tasks().map((task) => this.#cardOf(task));
  }

  get(id: string): Card | undefined {
    const task = this.#tasks.get(id);
    return task && this.#cardOf(task);
  }

  /** Builds a card for a response without storing it: the record may be older than the applied notices. */
  preview(task: TaskJson): Card {
    return this.#cardOf(task);
  }

  /** Replaces the state after notices may have been missed. `index` is the log index from before the state was read. */
  replace(tasks: readonly TaskJson[], index: number): void {
    const ids = new Set(tasks.map(({ id }) => id));
    for (const id of this.#tasks.keys()) if (!ids.has(id)) this.#remove(id);
    for (const task of tasks) this.#put(task, index);
  }

  /** Updates `revertedBy`, which notices lack. `known`: what later runs have reverted. */
  markReverted(known: readonly RevertedTask[] | undefined): void {
    const unmarked = this.tasks().map(({ revertedBy: _outdated, ...task }): CachedTask => task);
    for (const task of markReverted(unmarked, known)) {
      if (task.revertedBy === this.#tasks.get(task.id)?.revertedBy) continue;
      this.#tasks.set(task.id, task);
      this.#dirty.add(task.id);
    }
  }

  /** The items of the run, by whose names the cards call them. */
  get items(): NamedItems {
    return this.#items;
  }

  setItems(items: NamedItems): void {
    if (items.length !== this.#items.length) for (const id of this.#tasks.keys()) this.#dirty.add(id);
    this.#items = items;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Marks the run as finished or cancelled: no actions are available, and no task needs review. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const id of this.#tasks.keys()) this.#dirty.add(id);
  }

  apply({ events, index, tasks }: Extract<Notice, { readonly type: 'applied' }>): void {
    for (const task of tasks) this.#put(task, index);
    for (const event of events) this.#applyEvent(event);
  }

  recordOutput(taskId: string, text: string): void {
    const last = outputLines(text).findLast((one) => one.trim() !== '');
    if (last === undefined) return;
    const line = last.trim().slice(0, MAX_ACTIVITY_CHARS);
    const place = { taskId, runId: this.#tasks.get(taskId)?.runId ?? null, repository: this.#repository };
    this.#activity.set(taskId, { line, text: activityText(line, place) });
    this.#dirty.add(taskId);
  }

  /** The ids of the tasks that need `recordTitle`, because the list of tasks has no prompts. */
  untitled(): readonly string[] {
    return [...this.#untitled];
  }

  recordTitle(id: string, title: string): void {
    if (!this.#untitled.delete(id)) return;
    this.#summaries.set(id, title);
    this.#dirty.add(id);
  }

  /** Marks the titles from prompts as outdated. */
  expireTitles(): void {
    for (const id of this.#summaries.keys()) this.#untitled.add(id);
  }

  /** The ids of the tasks whose diffstat `recordDiffstat` can update. */
  editing(): readonly string[] {
    return this.tasks()
      .filter(isEditing)
      .map(({ id }) => id);
  }

  recordDiffstat(id: string, diffstat: Diffstat): void {
    const task = this.#tasks.get(id);
    if (task === undefined || !isEditing(task)) return;
    this.#sampled.set(id, diffstat);
    this.#dirty.add(id);
  }

  /** Returns the cards that were changed or removed since the previous call. */
  changes(): CardChanges {
    const changed: Card[] = [];
    const removed: string[] = [];
    // The version of a check depends on other tasks.
    for (const { id, role } of this.#tasks.values()) if (role === 'tester') this.#dirty.add(id);
    for (const id of this.#dirty) {
      const card = this.get(id);
      const json = card && JSON.stringify(card);
      if (json === this.#published.get(id)) continue;
      if (card === undefined || json === undefined) {
        this.#published.delete(id);
        removed.push(id);
      } else {
        this.#published.set(id, json);
        changed.push(card);
      }
    }
    this.#dirty.clear();
    return { changed, removed };
  }

  #cardOf(task: CachedTask): Card {
    const card = cardOf(withVersion(task, this.#tasks.values()), {
      kind: this.#isOver ? 'service' : this.#kind,
      activity: this.#activity.get(task.id),
      summary: this.#summaries.get(task.id),
      sampled: this.#sampled.get(task.id),
      waitsFor: isFinished(task.state) ? [] : task.dependsOn.filter((id) => this.#isOpen(id)),
      changes: this.#changes.get(task.id) ?? 0,
    });
    return withItemNamesIn(this.#isOver ? { ...card, choices: [] } : card, this.#items);
  }

  #isOpen(id: string): boolean {
    const state = this.#tasks.get(id)?.state;
    return state !== undefined && state !== 'completed';
  }

  #put({ output: _output, hooks: _hooks, history = [], ...task }: TaskJson, index: number): void {
    const wasOpen = this.#isOpen(task.id);
    this.#tasks.set(task.id, { ...task, history: history.slice(-1), notes: task.notes.filter(isInstructionNote) });
    if (isUntitled(task) && !this.#summaries.has(task.id)) this.#untitled.add(task.id);
    if (!isEditing(task)) this.#sampled.delete(task.id);
    // Indexes start again in a swarm that was replaced, and are unknown for a stopped one.
    this.#changes.set(task.id, Math.max(index, (this.#changes.get(task.id) ?? 0) + 1));
    this.#dirty.add(task.id);
    for (const id of task.dependsOn) {
      this.#dependents.getOrInsert(id, new Set()).add(task.id);
    }
    if (wasOpen !== this.#isOpen(task.id)) this.#markDependentsDirty(task.id);
  }

  #remove(id: string): void {
    for (const other of this.#tasks.get(id)?.dependsOn ?? []) this.#dependents.get(other)?.delete(id);
    const stores = [this.#tasks, this.#activity, this.#changes, this.#summaries, this.#untitled, this.#sampled];
    for (const store of stores) store.delete(id);
    this.#dirty.add(id);
    this.#markDependentsDirty(id);
  }

  #markDependentsDirty(id: string): void {
    for (const dependent of this.#dependents.get(id) ?? []) this.#dirty.add(dependent);
  }

  #applyEvent(event: TaskEvent): void {
    switch (event.type) {
      case 'task':
        // A new attempt starts with no output.
        if (event.to === 'assigned' || (event.to === 'running' && event.from === 'queued')) {
          this.#activity.delete(event.taskId);
        }
        return;
      // The output of the previous phase would hide the new phase or reason.
      case 'phase':
        return void this.#activity.delete(event.taskId);
      case 'output':
        return this.recordOutput(event.taskId, event.text);
      case 'task-forgotten':
        return this.#remove(event.taskId);
      default:
        return;
    }
  }
}
