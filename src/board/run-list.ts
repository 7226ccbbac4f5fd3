/** Builds the run selector, and chooses the run that the board shows by default. */
import { hasEnded, type RunJson } from '../tasks/run.ts';
import type { RunAction, RunEntry } from './wire.ts';

export interface Listing {
  /** Newest first. */
  readonly runs: readonly RunJson[];
  /** True if the project's swarm is running, and `up` or Claude Code started it. */
  readonly isServing: boolean;
}

/** A run id, or null for the default run. */
type Shown = string | null;

/**
 * Prefers the default run of a serving swarm, then the newest running run, then the newest run. The previous choice stays
 * while it is active, and after that until another run starts.
 */
export function chooseRun({ isServing, runs }: Listing, previous?: Pick<Listing, 'runs'> & { shown: Shown }): Shown {
  const running = runs.filter(({ state }) => state === 'running').map(({ id }) => id);
  const active: readonly Shown[] = isServing ? [null, ...running] : running;
  const newest = runs[0]?.id ?? null;
  const [first = newest] = active;
  if (previous === undefined) return first;
  const { shown } = previous;
  if (active.length > 0) return active.includes(shown) ? shown : first;
  const exists = shown === null || runs.some(({ id }) => id === shown);
  const isNew = newest !== null && !previous.runs.some(({ id }) => id === newest);
  return exists && !isNew ? shown : newest;
}

export function entryOf(run: RunJson): RunEntry {
  const { counts, id, into, state } = run;
  const needsReview = hasEnded(state) ? 0 : counts.parked + counts.failed;
  return { id, state, needsReview, into, actions: actionsOf(run) };
}

function actionsOf({ branch, counts, result, state }: RunJson): readonly RunAction[] {
  if (state === 'running') return ['cancel'];
  if (!hasEnded(state)) return ['resume', 'cancel'];
  return branch !== null && counts.completed > 0 && (result?.into ?? null) === null ? ['land'] : [];
}
