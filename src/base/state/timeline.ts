/** When each activity of a run began and ended on this machine. It is only for display, so a failure to write is ignored. */

import { randomUUID } from 'node:crypto';
import { constants, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ifSwarmError, isSystemError, orElse } from '../errors/errors.ts';
import { parseJson } from '../protocol/stored-format.ts';
import { mkdirSync, writeFileSync } from '../shell/files.ts';
import type { BareId } from '../values/ids.ts';
import { present } from '../values/present.ts';
import { stateAround } from './user-folder.ts';

/**
 * - `host`: the run has a host.
 * - `worktree`, `claim`: a worker, or a claimant, opens the task's worktree.
 * - `model`, `commands`: during `work` or `review`, the agent waits for its model, or for its commands and other tools.
 * - `unknown-inputs`: `setup` runs because nothing says what it reads.
 * - `seat`: `verify` waits for another one on this machine.
 * - `queued`, `batch`, `returned`: work waits in the merge queue, is being merged, or waits for an agent to revise it.
 * - `paused`: an account is paused, as at its usage limit. `aside`: a worker that cannot work stands aside.
 * - `saturated`: the processors of this machine have almost no idle time.
 * - `stall`: the moment at which a stalled agent is interrupted.
 */
export type Activity =
  | ('host' | 'worktree' | 'claim' | 'work' | 'review' | 'hook' | 'model' | 'commands')
  | ('setup' | 'unknown-inputs' | 'verify' | 'seat')
  | ('queued' | 'batch' | 'returned' | 'person' | 'outage' | 'paused' | 'aside' | 'stall' | 'saturated');

/** What is known about an activity when it starts. */
interface Details {
  /** Why the activity happens, in words for people. */
  readonly cause?: string | undefined;
  /** Wall clock in ms at which it ends by itself, which nothing records. */
  readonly until?: number | undefined;
}

export interface Period extends Details {
  readonly activity: Activity;
  /** A bare id. Absent for the host and the merge queue. */
  readonly task?: string | undefined;
  /** Wall clock in ms. `to` is absent while it lasts, and if its process was killed. */
  readonly from: number;
  readonly to?: number;
}

export const TIMELINE_FILE = 'timeline';

/** The timeline of a run, which is kept with its transcripts. */
export function timelinePath(state: string, runKey: string): string {
  return join(state, 'transcripts', encodeURIComponent(runKey), TIMELINE_FILE);
}

/** Only the first host of a run creates the file, so that no timeline lacks its beginning. */
export function createTimeline(path: string): void {
  orElse(() => {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, '', { flag: 'a', mode: 0o600 });
  }, ifUnusable);
}

/** Records the start of an activity, now or at the time `from`, and returns the function that records its end. */
export type Timeline = (activity: Activity, details?: Details & { readonly from?: number }) => () => void;

export function openTimeline(path: string, task?: string): Timeline {
  // Node accepts numeric flags, and no string appends without creating.
  const flag = (constants.O_WRONLY | constants.O_APPEND) as unknown as string;
  const append = (line: object): void =>
    orElse(() => writeFileSync(path, `${JSON.stringify(line)}\n`, { flag }), ifUnusable);
  return (activity, details) => {
    const id = randomUUID().slice(-12);
    append({ id, activity, task, from: Date.now(), ...details });
    return () => append({ id, to: Date.now() });
  };
}

/**
 * Opens the timeline of the run that a process of a swarm works for. `SWARM_ID` is the key of the run; without it, the
 * result is undefined.
 */
export function timelineIn(swarmRoot: string, { SWARM_ID }: Readonly<Record<string, string>>, task?: BareId) {
  return SWARM_ID === undefined ? undefined : openTimeline(timelinePath(stateAround(swarmRoot), SWARM_ID), task);
}

export function timed<T>(timeline: Timeline | undefined, activity: Activity, work: () => Promise<T>): Promise<T> {
  const end = timeline?.(activity);
  return end === undefined ? work() : work().finally(end);
}

/** Reads the periods of a timeline in the order of their starts. Skips damaged lines; empty if there is no file. */
export function readTimeline(path: string): readonly Period[] {
  const periods = new Map<unknown, Period>();
  for (const line of orElse(() => readFileSync(path, 'utf8'), ifUnusable)?.split('\n') ?? []) {
    const { activity, cause, from, id, task, to, until } = Object(parseJson(line));
    const begun = periods.get(id);
    if (Number.isSafeInteger(from)) periods.set(id, { activity, task, from, ...present({ cause, until }) });
    else if (begun !== undefined && Number.isSafeInteger(to)) periods.set(id, { ...begun, to });
  }
  return [...periods.values()];
}

function ifUnusable(error: unknown): undefined {
  return isSystemError(error) ? undefined : ifSwarmError(error);
}
