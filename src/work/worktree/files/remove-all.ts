import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import { grantAccess } from '#base/shell/files.ts';
import { absolutePath, runProgram } from '#base/shell/program.ts';
import { spawnPlain } from '#base/shell/spawn.ts';
import type { Millis } from '#base/values/ids.ts';

const REMOVAL_TIMEOUT_MS = 10 * 60_000;

/**
 * Deletes `paths` recursively. A child process does that, because a folder with all installed packages would keep the
 * event loop of a node busy.
 */
export async function removeAll(paths: readonly string[]): Promise<void> {
  const run = { environment: { PATH: process.env.PATH ?? '' }, cwd: '/', timeoutMs: REMOVAL_TIMEOUT_MS };
  const signal = new AbortController().signal;
  const removal = { ...run, program: 'rm', args: ['-rf', '--', ...paths], signal, runsScripts: false };
  await runProgram(removal);
  const left = paths.filter(existsSync);
  if (left.length === 0) return;
  for (const path of left) await grantAccess(path);
  const { output } = await runProgram(removal);
  const path = left.find(existsSync);
  if (path === undefined) return;
  throw new SwarmError('BAD_INPUT', `cannot remove ${path}: ${output.trim().split('\n', 1)[0]}`, { undeletable: path });
}

/** Starts to delete `paths`, and waits at most `waitMs`. The deletion may outlive this process, and a failure is not reported. */
export async function removeInBackground(paths: readonly string[], waitMs: Millis): Promise<void> {
  const environment = { PATH: absolutePath(process.env.PATH) };
  const removal = spawnPlain(['rm', '-rf', '--', ...paths], {
    cwd: '/',
    environment,
    stdio: ['ignore', 'ignore', 'ignore'],
  });
  if (removal.kind === 'failed') return;
  await Promise.race([removal.closed, delay(waitMs, undefined, { ref: false })]);
  removal.child.unref();
}

/** True if `removeAll` has had to leave something, such as the files of another user. */
export function isUndeletable(error: unknown): error is SwarmError {
  return error instanceof SwarmError && 'undeletable' in error.details;
}
