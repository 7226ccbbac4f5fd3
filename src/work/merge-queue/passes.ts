/**
 * What this machine remembers, across runs, of checks that have passed. It is a cache: a file that cannot be read or
 * written costs a run of `verify`, and is no error.
 */

import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, rm, writeFile } from '#base/shell/files.ts';
import type { Millis } from '#base/values/ids.ts';
import { checkKey, isPerTask } from '#domain/queue/check-key.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import { gitFolder, type RunPlace } from '../git/place.ts';
import type { Checked, CheckOutcome } from './port.ts';
import { ifUnusable, storedOutcome } from './test-history.ts';
import { mayDependOnTasks } from './test-references.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** How long a pass waits for its run. One whose run never started says little about the machine on another day. */
const MAX_PASS_AGE_MS: Millis = 60 * 60_000;

const trialSchema = z.object({ commit: z.string() }).and(storedOutcome);

/** Records that the `setup` and `verify` of a task have passed on some commit. */
export async function recordPassedChecks(place: Repository, task: CheckedTask): Promise<void> {
  // Each such task would leave a file.
  if (!isPerTask(task)) await write(fileOf(place, task), '');
}

/** Whether `setup` and `verify` have ever passed here, with the commands, variables and sandbox of `task`. */
export function haveChecksPassed(place: Repository, task: CheckedTask): boolean {
  return existsSync(fileOf(place, task));
}

/** Leaves the outcome of the trial of a base to the merge queue that is about to verify it. It replaces the one before. */
export async function leaveOutcome(place: Repository, check: Checked, outcome: CheckOutcome): Promise<void> {
  if (outcome.tests?.isPartial) return;
  await write(outcomeFileOf(place, check.task), JSON.stringify({ format: 1, commit: check.commit, ...outcome }));
}

/**
 * What `leaveOutcome` has left for this commit and these checks; undefined if there is nothing. It is returned only
 * once, because a queue verifies the same files again to confirm a failure, or to learn whether the machine still works.
 */
export async function takeOutcome(place: Repository, check: Checked): Promise<CheckOutcome | undefined> {
  if (mayDependOnTasks(check.task)) return undefined;
  const file = outcomeFileOf(place, check.task);
  const take = async (): Promise<CheckOutcome | undefined> => {
    const [text, { mtimeMs }] = await Promise.all([readFile(file, 'utf8'), stat(file)]);
    const stored = trialSchema.safeParse(parseJson(text, file)).data;
    if (stored?.commit !== check.commit) return undefined;
    await rm(file);
    if (Date.now() - mtimeMs > MAX_PASS_AGE_MS) return undefined;
    const { commit: _commit, ...outcome } = stored;
    return outcome;
  };
  return take().catch(ifUnusable);
}

/** The lock that an early verification holds, so that the merge queue waits for its outcomes. */
export function earlyLockOf(place: Repository, task: CheckedTask): string {
  return `${fileOf(place, task)}-early`;
}

function outcomeFileOf(place: Repository, task: CheckedTask): string {
  return `${fileOf(place, task)}.json`;
}

function write(file: string, text: string): Promise<void> {
  return mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(() => writeFile(file, text, { mode: 0o600 }))
    .catch(ifUnusable);
}

function fileOf({ repository }: Repository, task: CheckedTask): string {
  return join(gitFolder(repository), 'raft-manager', 'passes', sha256Of(checkKey(task)).slice(0, 16));
}
