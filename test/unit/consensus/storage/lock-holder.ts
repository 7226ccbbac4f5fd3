import { closeSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';

/**
 * A process that locks a folder on request, and reports the result. `take`: once, until it is killed. `contend`: a
 * thousand times, checking each time that it is the only holder.
 */
const folder = process.argv[2] ?? '';
process.on('disconnect', () => process.exit(0));
process.once('message', (order) => {
  process.send?.(order === 'contend' ? contend(1_000) : take());
});
process.send?.('ready');

function take(): string {
  try {
    lockFolder(folder);
    return 'taken';
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function contend(rounds: number): string {
  for (let taken = 0; taken < rounds;) {
    const unlock = tryLock();
    if (unlock === undefined) continue;
    taken += 1;
    const witness = join(folder, 'witness');
    // Fails if another process holds the lock.
    closeSync(openSync(witness, 'wx'));
    rmSync(witness);
    unlock();
  }
  return 'always alone';
}

function tryLock(): (() => void) | undefined {
  try {
    return lockFolder(folder);
  } catch (error) {
    if (error instanceof SwarmError && error.code === 'DATA_LOCKED') return undefined;
    throw error;
  }
}
