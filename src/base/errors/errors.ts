/**
 * Whether a client may send a request again that failed with a code:
 * - `safe`: the request was refused and nothing was done. It may succeed in a moment.
 * - `if-idempotent`: the request may have been carried out although no answer came.
 * - `useless`: the same request would be refused again.
 */
export type RetrySafety = 'safe' | 'if-idempotent' | 'useless';

/** Every error code. Codes are part of the public contract: add new ones, never rename. */
export const RETRY_SAFETY = {
  // Consensus
  NOT_LEADER: 'safe',
  NO_QUORUM: 'safe',
  BUSY: 'safe',
  PROPOSAL_DROPPED: 'safe',
  OUTCOME_UNKNOWN: 'if-idempotent',
  PROPOSAL_TOO_LARGE: 'useless',
  TRANSFER_IN_PROGRESS: 'safe',
  TRANSFER_FAILED: 'useless',
  NOT_READY: 'safe',
  CHANGE_IN_FLIGHT: 'safe',
  JOINT_PHASE: 'safe',
  NOT_JOINT: 'useless',
  NEEDS_JOINT: 'useless',
  NO_VOTERS_LEFT: 'useless',
  UNKNOWN_MEMBER: 'useless',
  UNSAFE_CHANGE: 'useless',
  REMOVED: 'useless',
  STOPPED: 'useless',
  TIMEOUT: 'if-idempotent',
  // Tasks
  UNKNOWN_TASK: 'useless',
  UNKNOWN_RUN: 'useless',
  DUPLICATE_TASK: 'useless',
  UNKNOWN_DEPENDENCY: 'useless',
  CYCLIC_DEPENDENCY: 'useless',
  STALE_FENCE: 'useless',
  NOTHING_READY: 'useless',
  NOT_CLAIMABLE: 'useless',
  WRONG_STATE: 'useless',
  UNKNOWN_INSTANCE: 'useless',
  UNKNOWN_RESERVATION: 'useless',
  RESERVED: 'useless',
  STALE_EXPIRY: 'useless',
  SESSION_EXPIRED: 'useless',
  LIMIT_EXCEEDED: 'useless',
  PAUSED: 'useless',
  BUDGET_EXHAUSTED: 'useless',
  UNKNOWN_BLOB: 'useless',
  STALE_VERSION: 'useless',
  UNKNOWN_DOCUMENT: 'useless',
  // Work in a worktree
  SETUP_FAILED: 'useless',
  NO_CHANGES: 'useless',
  BLOCKED: 'useless',
  QUESTION: 'useless',
  GOAL_UNMET: 'useless',
  PERMISSION_DENIED: 'useless',
  AGENT_UNAVAILABLE: 'useless',
  UNFIT_FOR_RUN: 'useless',
  COMMIT_REFUSED: 'useless',
  VERIFY_FAILED: 'useless',
  BASE_FAILING: 'useless',
  TESTS_LOST: 'useless',
  MERGE_CONFLICT: 'useless',
  MERGE_FAILED: 'useless',
  NEW_COMMENTS: 'useless',
  NEEDS_APPROVAL: 'useless',
  // Planning
  PLANNING_FAILED: 'useless',
  // Storage and transport
  DATA_LOCKED: 'useless',
  DATA_DAMAGED: 'useless',
  DATA_FOREIGN: 'useless',
  DIVERGED: 'useless',
  QUARANTINED: 'useless',
  DISK_FAILED: 'useless',
  DISK_FULL: 'safe',
  PORT_IN_USE: 'useless',
  WRONG_CLUSTER: 'useless',
  WRONG_PROTOCOL: 'useless',
  UNKNOWN_NODE: 'useless',
  UNAUTHORIZED: 'useless',
  REVOKED: 'useless',
  MALFORMED: 'useless',
  OUT_OF_SEQUENCE: 'if-idempotent',
  // A git remote, GitHub or another external service. Its callers have retried, so a client does not.
  UNAVAILABLE: 'useless',
  // User input
  BAD_INPUT: 'useless',
  ALREADY_RUNNING: 'useless',
  NOT_RUNNING: 'safe',
  NO_AGENT_FILE: 'useless',
  HOOK_DENIED: 'useless',
  SANDBOX_UNAVAILABLE: 'useless',
  OWN_WORK: 'useless',
} as const satisfies Readonly<Record<string, RetrySafety>>;

/** What can go wrong in operation. */
export type ErrorCode = keyof typeof RETRY_SAFETY;

/** Where the cause of an error lies. Its code cannot say that, because BAD_INPUT also stands for failures of other programs. */
export const ERROR_KINDS = [
  // The caller's arguments, files or configuration.
  'input',
  // The state of a task, its work, a run or a member.
  'state',
  // The log cannot be reached or written for now.
  'swarm',
  // Git failed for a cause that has no kind of its own.
  'git',
  // A git remote, GitHub, a tracker, etcd or an HTTP endpoint refused a request, or its response is invalid.
  'service',
  // An external service cannot be reached, or reports a fault of its own.
  'unavailable',
  'rate-limit',
  // Another process holds a lock, or changes the same thing.
  'contention',
  'disk-full',
  'timeout',
  // A signal that we did not send ended a program.
  'killed',
] as const;

export type ErrorKind = (typeof ERROR_KINDS)[number];

type Details = Readonly<Record<string, unknown>>;

/**
 * The one error class for operation. The message says what was expected, what was found and what to do; `details`
 * holds the same facts for programs.
 */
export class SwarmError extends Error {
  override readonly name = 'SwarmError';
  readonly code: ErrorCode;
  readonly kind: ErrorKind;
  readonly details: Details;

  constructor(code: ErrorCode, message: string, details: Details = {}, kind: ErrorKind = kindOf(code)) {
    super(message);
    this.code = code;
    this.kind = kind;
    this.details = details;
  }
}

/** The kind of an error that names none. */
export function kindOf(code: ErrorCode): ErrorKind {
  if (code === 'DATA_LOCKED') return 'contention';
  if (code === 'DISK_FULL') return 'disk-full';
  if (code === 'TIMEOUT') return 'timeout';
  if (code === 'UNAVAILABLE') return 'unavailable';
  if (INPUT_ERRORS.has(code)) return 'input';
  return RETRY_SAFETY[code] === 'useless' ? 'state' : 'swarm';
}

/** The failure of another program or a service. Its code is UNAVAILABLE for an outage or a rate limit, and otherwise BAD_INPUT. */
export function externalError(kind: ErrorKind, message: string, details: Details = {}): SwarmError {
  return new SwarmError(
    kind === 'unavailable' || kind === 'rate-limit' ? 'UNAVAILABLE' : 'BAD_INPUT',
    message,
    details,
    kind,
  );
}

/** True for the codes of an `externalError`, of whatever kind. That includes BAD_INPUT that the caller has caused. */
export function hasExternalCode(error: unknown): error is SwarmError {
  return hasCode(error, 'BAD_INPUT', 'UNAVAILABLE');
}

/** `error` with another message, and the same code and kind. */
export function reworded(error: SwarmError, message: string, details: Details = error.details): SwarmError {
  return new SwarmError(error.code, message, details, error.kind);
}

/** True for an operational error of one of these kinds. */
export function hasKind(error: unknown, ...kinds: readonly ErrorKind[]): error is SwarmError {
  return error instanceof SwarmError && kinds.includes(error.kind);
}

/** True for BAD_INPUT that the caller has caused, and false for an `externalError`. */
export function isBadInput(error: unknown): error is SwarmError {
  return hasCode(error, 'BAD_INPUT') && error.kind === 'input';
}

/** A `catch` handler that returns undefined if `isBadInput` holds, and rethrows every other error. */
export function ifBadInput(error: unknown): undefined {
  if (!isBadInput(error)) throw error;
}

/** True if an operation on a repository waits and tries again after this error. */
export function isTransient(error: unknown): boolean {
  return isCode(error, 'ENOSPC', 'EDQUOT') || hasKind(error, 'contention', 'disk-full', 'timeout', 'unavailable');
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** True for an operational error with one of these codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is SwarmError {
  return error instanceof SwarmError && codes.includes(error.code);
}

/** `error` itself if it is an operational one, else one with this code and its message. */
export function asSwarmError(error: unknown, code: ErrorCode): SwarmError {
  return error instanceof SwarmError ? error : new SwarmError(code, messageOf(error));
}

/** A result or its error, where the caller cannot catch an exception. */
export type Outcome<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: SwarmError };

/** True for what the operating system refuses, such as a missing file, and false for a bug. */
export function isSystemError(error: unknown): error is Error {
  return error instanceof Error && 'syscall' in error;
}

/** True for an error with one of these codes, of this package or of the operating system. */
export function isCode(error: unknown, ...codes: readonly string[]): error is Error {
  return error instanceof Error && 'code' in error && codes.includes(String(error.code));
}

/** Makes a `catch` handler that returns undefined for an error with one of `codes`, and rethrows every other error. */
export function ifCode(...codes: readonly string[]): (error: unknown) => undefined {
  return (error): undefined => {
    if (!isCode(error, ...codes)) throw error;
  };
}

/** A `catch` handler that returns undefined for a missing file, and rethrows every other error. */
export const ifMissing = ifCode('ENOENT');

/** A `catch` handler that returns undefined for an operational error (`SwarmError`), and rethrows every other error. */
export function ifSwarmError(error: unknown): undefined {
  if (!(error instanceof SwarmError)) throw error;
}

/** A `catch` handler that returns undefined if `isSystemError` holds, and rethrows every other error. */
export function ifSystemError(error: unknown): undefined {
  if (!isSystemError(error)) throw error;
}

/** What `work` returns, or what `rescue` makes of its error: `catch` for functions without a promise. */
export function orElse<T, R>(work: () => T, rescue: (error: unknown) => R): T | R {
  try {
    return work();
  } catch (error) {
    return rescue(error);
  }
}

/** A bug in our own code. Never caught to continue: the node stops instead. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/**
 * Checks an assumption of our own code. What can go wrong in operation is a `SwarmError`.
 *
 * @throws InvariantError when `condition` is false.
 */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantError(message);
}

/** Compile-time proof that a union is exhausted. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable case: ${JSON.stringify(value)}`);
}

const INPUT_ERRORS: ReadonlySet<ErrorCode> = new Set([
  'BAD_INPUT',
  'UNKNOWN_TASK',
  'DUPLICATE_TASK',
  'UNKNOWN_DEPENDENCY',
  'CYCLIC_DEPENDENCY',
  'UNKNOWN_INSTANCE',
  'UNKNOWN_NODE',
  'UNKNOWN_MEMBER',
  'UNKNOWN_RESERVATION',
  'UNKNOWN_DOCUMENT',
  'PROPOSAL_TOO_LARGE',
  'LIMIT_EXCEEDED',
  'DATA_LOCKED',
  'DATA_DAMAGED',
  'DATA_FOREIGN',
  'QUARANTINED',
  'PORT_IN_USE',
  'ALREADY_RUNNING',
  'WRONG_CLUSTER',
  'WRONG_PROTOCOL',
  'UNAUTHORIZED',
  'REVOKED',
  'HOOK_DENIED',
  'SANDBOX_UNAVAILABLE',
  'UNKNOWN_RUN',
  'NO_AGENT_FILE',
]);

/** Whether the code, whatever the kind, is one for which a command exits as it does for wrong usage. */
export function hasUsageCode(error: unknown): boolean {
  return error instanceof SwarmError && INPUT_ERRORS.has(error.code);
}
