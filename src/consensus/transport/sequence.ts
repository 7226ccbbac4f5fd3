import { createHash } from 'node:crypto';

/** Size of a frame's number. */
export const SEQUENCE_BYTES = 8;

/** The next frame number in one direction of a link. */
export interface Sequence {
  next: number;
}

/** Both directions, from one end's view. */
export interface Sequences {
  readonly outgoing: Sequence;
  readonly incoming: Sequence;
}

/** The nonces that the two ends exchanged in their hellos. */
interface LinkNonces {
  readonly dialler: string;
  readonly listener: string;
}

/**
 * The first number of each direction, derived from both hellos: one of 2^48. A replayed frame, or one of another link
 * or direction, therefore has an unexpected number, and a single comparison detects it.
 *
 * Without TLS an eavesdropper reads both hellos and can compute the numbers; see docs/operations/security.md.
 */
export function sequencesOf(nonces: LinkNonces, end: 'dialler' | 'listener'): Sequences {
  const other = end === 'dialler' ? 'listener' : 'dialler';
  return { outgoing: startOf(nonces, other), incoming: startOf(nonces, end) };
}

function startOf({ dialler, listener }: LinkNonces, to: string): Sequence {
  const digest = createHash('sha256')
    .update(JSON.stringify([to, dialler, listener]))
    .digest();
  return { next: digest.readUIntLE(0, 6) };
}

/** The number of the next frame. */
export function takeNumber(sequence: Sequence): number {
  sequence.next += 1;
  return sequence.next - 1;
}
