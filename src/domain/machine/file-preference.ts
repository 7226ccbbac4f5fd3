/**
 * Chooses among ready tasks by the `files` that they expect to change, so that fewer of them conflict. The choice is
 * only ever an order: a task that overlaps running work still starts when no other is ready.
 */
import type { FullId } from '#base/values/ids.ts';
import { compareSlots, type Slot } from './ordered-set.ts';
import type { MachineState } from './state.ts';
import { rankOf } from './task-index.ts';

/** How many of the best ready tasks are considered. Bounds the time that one log entry takes. */
const LOOK_AHEAD = 64;

/** The files of a run's leased tasks, including work that waits to be merged. Collected on first use. */
export class BusyFiles {
  readonly #state: MachineState;
  readonly #runId: string | undefined;
  #paths: { readonly listed: Set<string>; readonly parents: Set<string> } | undefined;
  /** Tasks that were assigned but are not leased yet. */
  readonly #added: string[] = [];

  constructor(state: MachineState, runId: string | undefined) {
    this.#state = state;
    this.#runId = runId;
  }

  add(taskId: FullId): void {
    this.#added.push(taskId);
  }

  /** Whether a path of the task is equal to, inside or above a busy one. */
  overlaps(taskId: FullId): boolean {
    const own = this.#pathsOf(taskId);
    if (own.length === 0) return false;
    const { listed, parents } = this.#collect();
    return own.some((path) => listed.has(path) || parents.has(path) || parentsOf(path).some((one) => listed.has(one)));
  }

  #collect(): { readonly listed: Set<string>; readonly parents: Set<string> } {
    const leased = this.#paths === undefined ? [...this.#state.index.leased()] : [];
    this.#paths ??= { listed: new Set(), parents: new Set() };
    for (const path of [...leased, ...this.#added.splice(0)].flatMap((id) => this.#pathsOf(id))) {
      this.#paths.listed.add(path);
      for (const parent of parentsOf(path)) this.#paths.parents.add(parent);
    }
    return this.#paths;
  }

  #pathsOf(taskId: FullId): readonly string[] {
    const record = this.#state.tasks.get(taskId);
    return record?.runId === this.#runId ? (record?.spec.files ?? []).map(fixedPartOf) : [];
  }
}

/** A glob counts as the directory before its first wildcard. Brackets are literal, as in `app/[id]/page.tsx`. */
function fixedPartOf(pattern: string): string {
  const wildcard = pattern.search(/[*?{]/);
  return wildcard === -1 ? pattern : pattern.slice(0, Math.max(0, pattern.lastIndexOf('/', wildcard)));
}

/** The directories above `path`, including the top, which is the empty path. */
function parentsOf(path: string): readonly string[] {
  const parents = [''];
  for (let at = path.indexOf('/'); at !== -1; at = path.indexOf('/', at + 1)) parents.push(path.slice(0, at));
  return parents;
}

/** Ready tasks, from which the preferred one is taken repeatedly. */
export class Candidates {
  readonly #rest: Iterator<Slot>;
  readonly #busy: BusyFiles;
  readonly #read: Slot[] = [];

  /** `slots`: best first. */
  constructor(slots: Iterable<Slot>, busy: BusyFiles) {
    this.#rest = slots[Symbol.iterator]();
    this.#busy = busy;
  }

  /** The best task that overlaps no busy files and has the highest priority, or else the best one. */
  peek(): Candidate | undefined {
    const best = this.#at(0);
    for (let at = 0; best !== undefined && at < LOOK_AHEAD; at++) {
      const slot = this.#at(at);
      if (slot === undefined || rankOf(slot) !== rankOf(best)) break;
      if (!this.#busy.overlaps(slot.id)) return { slot, overlaps: false };
    }
    return best && { slot: best, overlaps: true };
  }

  /** Removes a task that `peek` has returned, and counts its files as busy. */
  take(slot: Slot): void {
    this.#read.splice(this.#read.indexOf(slot), 1);
    this.#busy.add(slot.id);
  }

  #at(position: number): Slot | undefined {
    if (position === this.#read.length) {
      const next = this.#rest.next();
      if (next.done !== true) this.#read.push(next.value);
    }
    return this.#read[position];
  }
}

export interface Candidate {
  readonly slot: Slot;
  readonly overlaps: boolean;
}

/**
 * Whether `one` should start before `other`. The higher priority wins, then a task whose files do not overlap, then the
 * earlier of the ready tasks.
 */
export function isPreferred(one: Candidate, other: Candidate | undefined): boolean {
  if (other === undefined) return true;
  const byRank = rankOf(one.slot) - rankOf(other.slot);
  return (byRank || Number(one.overlaps) - Number(other.overlaps) || compareSlots(one.slot, other.slot)) < 0;
}
