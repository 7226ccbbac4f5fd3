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
import { present } from '#base/values/present.ts';
import { checkKey, isPerTask } from '#consensus/tasks/queue/check-key.ts';
import type { CheckedTask } from '#consensus/tasks/queue/queue-view.ts';
import { gitFolder, type RunPlace } from '../git/place.ts';
import type { Checked, PassedCheck } from './port.ts';
import { ifUnusable, storedResults } from './test-history.ts';
import { mayDependOnTasks } from './test-references.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** How long a pass waits for its run. One whose run never started says little about the machine on another day. */
const MAX_PASS_AGE_MS: Millis = 60 * 60_000;

const passSchema = z.object({
  commit: z.string(),
  durationMs: z.int().nonnegative().exactOptional(),
  tests: storedResults.exactOptional(),
});

/** Records that the `setup` and `verify` of a task have passed on some commit. */
export async function recordPassedChecks(place: Repository, task: CheckedTask): Promise<void> {
  // Each such task would leave a file.
  if (!isPerTask(task)) await write(fileOf(place, task), '');
}

/** Whether `setup` and `verify` have ever passed here, with the commands, variables and sandbox of `task`. */
export function haveChecksPassed(place: Repository, task: CheckedTask): boolean {
  return existsSync(fileOf(place, task));
}

/** Leaves the pass of a commit to the run that is about to start on it. */
export async function leavePass(place: Repository, { commit, task }: Checked, pass: PassedCheck): Promise<void> {
  const { durationMs, tests } = pass;
  if (tests?.isPartial) return;
  await write(`${fileOf(place, task)}.json`, JSON.stringify({ format: 1, commit, ...present({ durationMs, tests }) }));
}

/**
 * The pass that `leavePass` has left for this commit and these checks; undefined if there is none. It is returned only
 * once, because a queue verifies its base again to learn whether the machine still works.
 */
export async function takePass(place: Repository, { commit, task }: Checked): Promise<PassedCheck | undefined> {
  if (mayDependOnTasks(task)) return undefined;
  const file = `${fileOf(place, task)}.json`;
  const take = async (): Promise<PassedCheck | undefined> => {
    const [text, { mtimeMs }] = await Promise.all([readFile(file, 'utf8'), stat(file)]);
    const stored = passSchema.safeParse(parseJson(text, file)).data;
    if (stored?.commit !== commit) return undefined;
    await rm(file);
    if (Date.now() - mtimeMs > MAX_PASS_AGE_MS) return undefined;
    return { kind: 'passed', output: '', ...present({ durationMs: stored.durationMs, tests: stored.tests }) };
  };
  return take().catch(ifUnusable);
}

function write(file: string, text: string): Promise<void> {
  return mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(() => writeFile(file, text, { mode: 0o600 }))
    .catch(ifUnusable);
}

function fileOf({ repository }: Repository, task: CheckedTask): string {
  return join(gitFolder(repository), 'raft-manager', 'passes', sha256Of(checkKey(task)).slice(0, 16));
}
