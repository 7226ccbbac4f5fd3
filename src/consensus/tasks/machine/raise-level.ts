/** Raises the level of the log, up to the highest that this release understands. */
import { SwarmError } from '#base/errors/errors.ts';
import type { CommandOf } from '../commands/command.ts';
import { LATEST_LEVEL } from '../commands/level.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change } from './change.ts';

export function raiseLevel(change: Change, { level }: CommandOf<'raise-level'>): TaskResult<'raise-level'> {
  const { state, hash, events } = change;
  checkLevel(level);
  if (level > state.level) {
    state.level = level;
    hash.integer(level);
    events.push({ type: 'level', level });
  }
  return accept({ level: state.level });
}

/**
 * Refuses a level above `LATEST_LEVEL`: this release would ignore commands that the others apply.
 *
 * @throws SwarmError WRONG_PROTOCOL
 */
export function checkLevel(level: number): void {
  if (level <= LATEST_LEVEL) return;
  throw new SwarmError(
    'WRONG_PROTOCOL',
    `the log is at level ${level}, but this release supports up to level ${LATEST_LEVEL}; install the same release as the other nodes`,
  );
}
