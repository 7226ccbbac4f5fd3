/** Finds the kind of a failure in git's output. */
import { type ErrorKind, externalError, hasKind, isBadInput, type SwarmError } from '../protocol/errors.ts';

/** The path of one of git's lock files, which is the same in every locale. Does not match `yarn.lock`. */
const LOCK_FILE = /[^\s'"]*(?:\/(?:index|HEAD|packed-refs|config|shallow|tables\.list)|\/refs\/[^\s'"]+)\.lock\b/;
const DISK_FULL = /No space left on device|Disk quota exceeded/;
/** As git reports the errors of curl, and as ssh reports its own. A hook may print the same causes about other hosts. */
const NO_CONNECTION =
  /^(?:fatal: unable to access '\w+:|ssh: ).*(?:resolve host|connect to|Connection reset|timed out|Empty reply|error: 5\d\d)/m;

export const REMOTE_COMMANDS = ['fetch', 'ls-remote', 'push'];

/**
 * The kind of the failure for which git printed `output`. Only one of the `REMOTE_COMMANDS` can be `unavailable`, for which
 * callers wait without a limit: a filter may report a host that a commit has named, and that does not exist.
 */
export function gitFailureKind(output: string, subcommand = ''): ErrorKind {
  if (DISK_FULL.test(output)) return 'disk-full';
  if (LOCK_FILE.test(output)) return 'contention';
  return REMOTE_COMMANDS.includes(subcommand) && NO_CONNECTION.test(output) ? 'unavailable' : 'git';
}

/** The error `SUMMARY: OUTPUT` for a git command whose caller has checked the exit code. */
export function gitError(summary: string, { exitCode, output }: { exitCode: number; output: string }): SwarmError {
  return externalError(gitFailureKind(output), `${summary}: ${output.trim()}`, { exitCode });
}

/** The error for git's `output` if it names a lock file. `action` is what failed, such as `update main`. */
export function lockError(action: string, output: string): SwarmError | undefined {
  const file = LOCK_FILE.exec(output)?.[0];
  if (file === undefined) return undefined;
  return externalError(
    'contention',
    `cannot ${action}: the lock ${file} exists; remove it if no git process is running`,
  );
}

/** True if the content or state of a repository may have caused the error, and not the machine or the network. */
export function isGitRefusal(error: unknown): error is SwarmError {
  return isBadInput(error) || hasKind(error, 'git');
}

/** Git's output as one line, without its hints. */
export function gitReason(output: string): string {
  return output
    .split(/[\r\n]+/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('hint:'))
    .join(' ');
}
