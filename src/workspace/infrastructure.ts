import { hasCode, isCode, SwarmError } from '../protocol/errors.ts';

/** The path of one of git's lock files, which is the same in every locale. Does not match `yarn.lock`. */
const LOCK_FILE = /[^\s'"]*(?:\/(?:index|HEAD|packed-refs|config|shallow|tables\.list)|\/refs\/[^\s'"]+)\.lock\b/;

/** True if waiting may help: an unreachable remote, a locked ref, index or directory, a full disk, or a timeout. */
export function isTransient(error: unknown): boolean {
  if (isCode(error, 'DATA_LOCKED', 'DISK_FULL', 'TIMEOUT', 'ENOSPC', 'EDQUOT')) return true;
  return hasCode(error, 'BAD_INPUT') && (error.details.isTransient === true || LOCK_FILE.test(error.message));
}

/** A transient error. Its code is BAD_INPUT, because a command that does not wait must report it as such. */
export function transientError(message: string): SwarmError {
  return new SwarmError('BAD_INPUT', message, { isTransient: true });
}

/** The transient error for git's `output` if it names a lock file. `action` is what failed, such as `update main`. */
export function lockError(action: string, output: string): SwarmError | undefined {
  const file = LOCK_FILE.exec(output)?.[0];
  if (file === undefined) return undefined;
  return transientError(`cannot ${action}: the lock ${file} exists; remove it if no git process is running`);
}

/** Git's output as one line, without its hints. */
export function gitReason(output: string): string {
  return output
    .split(/[\r\n]+/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('hint:'))
    .join(' ');
}
