/**
 * Restores the session of an interrupted call. At SIGTERM, Gemini CLI appends a record that discards the call's prompt and
 * all turns after it, although their edits stay. Source: `GeminiChat` and `ChatRecordingService` of the client.
 */

import { constants } from 'node:fs';
import { join } from 'node:path';
import { ifSystemError } from '#base/errors/errors.ts';
import { withFile } from '#base/shell/files.ts';
import type { ClientCall } from '../client.ts';
import { filesIn, homeOf, realPathOf } from '../settings-files.ts';
import { findSessionDirectory } from './confinement.ts';
import { directoryOf } from './descriptor.ts';

/** The largest session that is read into memory. */
const MAX_SESSION_BYTES = 128 * 1024 * 1024;

/** Matches a record that discards messages, and captures the id of the first. */
const ROLLBACK = /^\{"\$(?:rewindTo":|patch":.*"removeIds":\[)("[^"]+")/;

/** Removes a rollback from the end of the session that `call` continues. A file that cannot be changed is left to the client. */
export async function undoRollback({ environment, execution, session }: ClientCall): Promise<void> {
  if (session.kind === 'new') return;
  const directory = await findSessionDirectory(
    directoryOf(environment, homeOf(environment)),
    realPathOf(execution.cwd),
  );
  const paths = directory === undefined ? [] : await filesIn(join(directory, 'chats'));
  for (const path of paths.filter((one) => one.endsWith(`-${session.id.slice(0, 8)}.jsonl`))) {
    await truncateRollback(path).catch(ifSystemError);
  }
}

async function truncateRollback(path: string): Promise<void> {
  // A confined agent can put a link or a pipe there.
  await withFile(path, constants.O_RDWR | constants.O_NOFOLLOW | constants.O_NONBLOCK, async (file) => {
    const stats = await file.stat();
    if (!stats.isFile() || stats.size > MAX_SESSION_BYTES) return;
    // In Latin-1, the offset of a character is that of its byte.
    const text = await file.readFile('latin1');
    const last = text.split('\n').findLast((line) => line !== '' && !line.startsWith('{"$set"')) ?? '';
    const firstId = ROLLBACK.exec(last)?.[1];
    // The rollback of a prompt without any work stays, or the tries of an outage would fill the session.
    if (firstId !== undefined && text.includes('"functionResponse"', text.indexOf(firstId)))
      await file.truncate(text.lastIndexOf(last));
  });
}
