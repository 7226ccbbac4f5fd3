import { join } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import type { Environment } from '../client.ts';
import { GrowingFile } from '../growing-file.ts';
import { filesIn, homeOf } from '../settings-files.ts';
import { directoryOf } from './descriptor.ts';

/** How long after a session's id its file may be created, which may be on the next day. */
const CREATION_MS = 60_000;

/**
 * Finds the session file of a thread. The client files a session under its local date, and runs with `TZ=UTC`. The date
 * comes from the id, a UUIDv7, which contains its creation time.
 */
export async function findSessionFile(environment: Environment, threadId: string): Promise<GrowingFile | undefined> {
  const [, high, low] = /^(0[\da-f]{7})-([\da-f]{4})-7/.exec(threadId) ?? [];
  if (high === undefined) return undefined;
  const createdAt = Number.parseInt(`${high}${low}`, 16);
  const sessions = join(directoryOf(environment, homeOf(environment)), 'sessions');
  for (const time of [createdAt, createdAt + CREATION_MS]) {
    const day = new Date(time).toISOString().slice(0, 10).split('-');
    const [path] = (await filesIn(join(sessions, ...day), `-${threadId}.jsonl`).catch(ifSwarmError)) ?? [];
    if (path !== undefined) return new GrowingFile(path);
  }
  return undefined;
}
