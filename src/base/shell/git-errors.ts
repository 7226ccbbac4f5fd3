/** Finds the kind of a failure in git's output. */
import { type ErrorKind, externalError, hasKind, isBadInput, type SwarmError } from '../errors/errors.ts';
import { NO_SPACE } from './full-disk.ts';
import { networkErrorIn } from './network-errors.ts';

/** The path of one of git's lock files, which is the same in every locale. Does not match `yarn.lock`. */
const LOCK_FILE = /[^\s'"]*(?:\/(?:index|HEAD|packed-refs|config|shallow|tables\.list)|\/refs\/[^\s'"]+)\.lock\b/;
/**
 * Matches the lines in which git reports an error of curl, or ssh reports its own. Other lines do not count, because a
 * hook may print the same causes about other hosts.
 */
const CONNECTION_ERROR = /^(?:fatal: unable to access '\w+:|ssh: |error: RPC failed).*/gm;
/** The connection broke before the remote had accepted or refused anything, as ssh, git and curl report that. */
const DROPPED =
  /^(?:(?:kex_exchange_identification|client_loop|ssh_dispatch_run_fatal): |Connection (?:to \S+ )?(?:closed|reset) by |Read from remote host |fatal: unable to (?:connect to|look up) |fatal: unable to access .*(?:SSL_ERROR_SYSCALL|non-properly terminated)|error: RPC failed; curl (?:18|55|56|92) )/m;
/** GitHub has received a push, and failed by itself. Git shows that like the refusal by a rule. */
const SERVER_FAULT =
  /^remote: (?:Internal Server Error|fatal error in commit_refs)\s*$|\(Internal Server Error\)$|Unable to determine if workflow can be created or updated due to timeout|^ ! \[remote failure\] /m;

export const REMOTE_COMMANDS = ['fetch', 'ls-remote', 'push'];

/**
 * The kind of the failure for which git printed `output`. Only one of the `REMOTE_COMMANDS` can be `unavailable`, for which
 * callers wait for hours: a filter may report a host that a commit has named, and that does not exist.
 */
export function gitFailureKind(output: string, subcommand = ''): ErrorKind {
  if (NO_SPACE.test(output)) return 'disk-full';
  if (LOCK_FILE.test(output)) return 'contention';
  if (!REMOTE_COMMANDS.includes(subcommand)) return 'git';
  const isSilent = DROPPED.test(output) || output.match(CONNECTION_ERROR)?.some(networkErrorIn);
  return isSilent || SERVER_FAULT.test(output) ? 'unavailable' : 'git';
}

/** How git dies when it reads the entry of a worktree that another process is adding or removing. */
const INCOMPLETE_WORKTREE =
  /^fatal: (?:failed to read .*worktrees\/[^/\n]+\/(?:commondir|locked)\b|(?:Invalid path|could not create directory of) '.*worktrees(?:\/[^/\n]+)?':|bad object worktrees\/)/m;

/**
 * True if git has failed on an incomplete entry in its list of worktrees, which it changes without a lock. `branch`,
 * `checkout`, `fetch`, `for-each-ref` and `worktree` read that list.
 */
export function metIncompleteWorktree(output: string): boolean {
  return INCOMPLETE_WORKTREE.test(output);
}

/** True if a remote has refused the login or does not have the repository, which waiting does not change. */
export function isAccessRefused(output: string): boolean {
  return /Authentication (?:failed|required)|Authorization error|could not read (?:Username|Password)|Permission (?:denied \(|to \S+ denied)|Host key verification failed|returned error: 40[134]|repository (?:'.*' )?not found/i.test(
    output,
  );
}

/** True if GitHub has refused a push because the token lacks the permission or the scope for workflows. */
export function isWorkflowRefused(output: string): boolean {
  return /refusing to allow .* to create or update (?:workflow )?`?\.github\/workflows/.test(output);
}

/**
 * True if a push has failed because of these very commits: GitHub or GitLab has named a workflow, a secret, a path or a size,
 * or git has found that the branch has moved.
 */
export function areCommitsRefused(output: string): boolean {
  const causes = /GH00[189]:|cannot contain secrets|Secrets detected|File (?:path|extension|size) |! \[rejected\]/;
  return isWorkflowRefused(output) || causes.test(output);
}

/**
 * What GitHub names when it refuses content. `commits` are those with a secret. `paths` may also have whole lines of prose,
 * because a push rule prints each path on a line of its own.
 */
export function findRefusedContent(output: string): Record<'commits' | 'paths', readonly string[]> {
  const find = (pattern: RegExp): string[] => [...output.matchAll(pattern)].map(([, found = '']) => found);
  const paths = [/\bpath: (.+):\d+\s*$/gm, /\bFile (.+) is [\d.]+ [MG]B; /g, /^remote: +(?:- )?(\S.*?)\s*$/gm];
  return { commits: find(/\bcommit: ([\da-f]{40,})/g), paths: paths.flatMap(find) };
}

/** True if a rule or a hook has refused a push for the message of a commit. */
export function isMessageRefused(output: string): boolean {
  return /commit message/i.test(output);
}

/** True if the URL of a remote is invalid, or names a path without a repository. */
export function isWrongUrl(output: string): boolean {
  return /does not appear to be a git repository|is not valid: is this a git repository|unable to find remote helper|'remote-.*' is not a git command|protocol '.*' is not supported|URL (?:rejected|using bad)/i.test(
    output,
  );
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
