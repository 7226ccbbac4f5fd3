/** Why the process of an instance has ended, and what that means for its supervisor. */
import { type ErrorCode, InvariantError, isCode, SwarmError } from '#base/errors/errors.ts';
import { isReplacedFile } from '#base/shell/file-identity.ts';

/**
 * Exit codes of an instance's process; docs/reference/errors.md says what to do about each. They follow sysexits(3), so that other
 * supervisors understand them.
 */
export const INSTANCE_EXIT = {
  stopped: 0,
  crashed: 1,
  /** EX_DATAERR: durable data cannot be read any more. */
  damaged: 65,
  /** EX_NOINPUT: its files were deleted or replaced while it was running. */
  replaced: 66,
  /** EX_SOFTWARE: an invariant broke. */
  bug: 70,
  /** EX_CANTCREAT: the disk is full, which may change. */
  diskFull: 73,
  /** EX_IOERR: the disk refused, or does not answer. */
  diskFailed: 74,
  /** EX_TEMPFAIL: its folder or its port is in use. */
  inUse: 75,
  /** EX_PROTOCOL: its state differs from that of the majority. */
  quarantined: 76,
  /** EX_NOPERM: its certificate was revoked, and the other members refuse it. */
  revoked: 77,
  /** EX_CONFIG: its configuration is invalid. */
  misconfigured: 78,
} as const;

const BY_CODE: Partial<Record<ErrorCode, number>> = {
  DISK_FULL: INSTANCE_EXIT.diskFull,
  DISK_FAILED: INSTANCE_EXIT.diskFailed,
  DATA_DAMAGED: INSTANCE_EXIT.damaged,
  DATA_LOCKED: INSTANCE_EXIT.inUse,
  PORT_IN_USE: INSTANCE_EXIT.inUse,
  QUARANTINED: INSTANCE_EXIT.quarantined,
  REVOKED: INSTANCE_EXIT.revoked,
  DATA_FOREIGN: INSTANCE_EXIT.misconfigured,
  BAD_INPUT: INSTANCE_EXIT.misconfigured,
  NO_AGENT_FILE: INSTANCE_EXIT.misconfigured,
  UNKNOWN_NODE: INSTANCE_EXIT.misconfigured,
  WRONG_CLUSTER: INSTANCE_EXIT.misconfigured,
  WRONG_PROTOCOL: INSTANCE_EXIT.misconfigured,
  UNAUTHORIZED: INSTANCE_EXIT.misconfigured,
};

/** Turns an error for lack of disk space into `DISK_FULL`; returns other errors unchanged. */
export function asDiskFull(error: unknown): unknown {
  if (!isCode(error, 'ENOSPC') && !isCode(error, 'EDQUOT')) return error;
  return new SwarmError('DISK_FULL', `${(error as Error).message}. Free up disk space; no other action is needed`);
}

export function instanceExitCode(error: unknown): number {
  if (error instanceof InvariantError) return INSTANCE_EXIT.bug;
  if (isReplacedFile(error)) return INSTANCE_EXIT.replaced;
  return (error instanceof SwarmError ? BY_CODE[error.code] : undefined) ?? INSTANCE_EXIT.crashed;
}

/**
 * What to do about an instance that has ended.
 *
 * - `crashed`: start it again, and report it after repeated crashes.
 * - `hindered`: the cause is outside of it and can pass: start it again from time to time, without limit.
 * - `unfit`: a restart would not help.
 */
export type Fate = { readonly kind: 'crashed' } | { readonly kind: 'hindered' | 'unfit'; readonly why: string };

const FATES: Readonly<Record<number, Fate>> = {
  [INSTANCE_EXIT.damaged]: { kind: 'unfit', why: 'its data is corrupt' },
  [INSTANCE_EXIT.diskFailed]: { kind: 'unfit', why: 'its disk failed' },
  [INSTANCE_EXIT.quarantined]: { kind: 'unfit', why: 'it is quarantined' },
  [INSTANCE_EXIT.revoked]: { kind: 'unfit', why: 'its certificate was revoked' },
  [INSTANCE_EXIT.misconfigured]: { kind: 'unfit', why: 'it is misconfigured' },
  [INSTANCE_EXIT.diskFull]: { kind: 'hindered', why: 'disk full' },
  [INSTANCE_EXIT.replaced]: { kind: 'hindered', why: 'its files were deleted or replaced' },
  [INSTANCE_EXIT.inUse]: { kind: 'hindered', why: 'its data directory or port is in use' },
};

/** `word`: the error that the instance has reported. */
export function fateOf(exitCode: number | null, word: SwarmError | undefined): Fate {
  const fate = FATES[exitCode ?? INSTANCE_EXIT.crashed];
  if (fate !== undefined) return fate;
  if (word === undefined) return { kind: 'crashed' };
  return { kind: isOfTheSwarm(word) ? 'hindered' : 'unfit', why: word.message };
}

/** True when the instance is in order but the other members could not admit it. */
export function isOfTheSwarm(word: SwarmError): boolean {
  return word.code !== 'STOPPED' && instanceExitCode(word) === INSTANCE_EXIT.crashed;
}
