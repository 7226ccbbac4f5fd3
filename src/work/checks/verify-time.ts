/** Remembers how long `verify` takes in a repository on this machine, so that planners and coders can allow for it. */

import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifSystemError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, writeFile } from '#base/shell/files.ts';
import type { Millis } from '#base/values/ids.ts';
import { gitFolder, type RunPlace } from '../git/place.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** A `verify` command, and the directory of the repository in which it runs. */
interface VerifyCommand {
  readonly directory?: string | undefined;
  readonly verify?: string | undefined;
}

/** Records the duration of a pass. The record is only a hint, so a failure to write it is ignored. */
export async function recordVerifyTime(place: Repository, command: VerifyCommand, durationMs: Millis): Promise<void> {
  const file = fileOf(place, command);
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(() => writeFile(file, `${Math.round(durationMs)}\n`, { mode: 0o600 }))
    .catch(ifSystemError);
}

/** The duration of the command's latest pass. Undefined if it has never passed here, or its record is damaged. */
export async function lastVerifyTime(place: Repository, command: VerifyCommand): Promise<Millis | undefined> {
  if (command.verify === undefined) return undefined;
  const text = await readFile(fileOf(place, command), 'utf8').catch(ifSystemError);
  return /^\d{1,12}\n$/.test(text ?? '') ? Number(text) : undefined;
}

function fileOf({ repository }: Repository, { directory = '', verify = '' }: VerifyCommand): string {
  const name = sha256Of(JSON.stringify([directory, verify])).slice(0, 16);
  return join(gitFolder(repository), 'raft-manager', 'verify-times', name);
}
