import type { NodeId } from '#base/values/ids.ts';
import { VOTERS } from './membership.ts';
import type { Rename } from './node-state.ts';

/** All ways to exchange the names of the three initial voters. The learner keeps its name. */
const ORDERS = [
  [0, 1, 2],
  [0, 2, 1],
  [1, 0, 2],
  [1, 2, 0],
  [2, 0, 1],
  [2, 1, 0],
] as const;

const RENAMES: readonly Rename[] = ORDERS.map((order) => {
  const names = new Map<NodeId | undefined, string>(VOTERS.map((id, at) => [id, VOTERS[order[at] ?? 0] ?? '']));
  return (id) => names.get(id) ?? id ?? '-';
});

/** Of the two halves of a hash. */
export const SEEDS = [0x9e3779b1, 0x85ebca6b] as const;

export const RENAMINGS = RENAMES.length;

/** Numbers for each state or message: the upper halves under all renamings, then the lower ones. */
export const HASHES = 2 * RENAMINGS;

/** For each renaming a 64-bit hash of the description under it: first all upper halves, then all lower ones. */
export function hashes(describe: (rename: Rename) => string): Int32Array {
  const found = new Int32Array(HASHES);
  RENAMES.forEach((rename, at) => {
    const text = describe(rename);
    found[at] = hashOf(text, SEEDS[0]);
    found[at + RENAMINGS] = hashOf(text, SEEDS[1]);
  });
  return found;
}

export function hashOf(text: string, seed: number): number {
  let hash = seed;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193) ^ (hash >>> 15);
  return mix(hash);
}

/** The last step of MurmurHash3: every bit of the input changes half of the output. */
function mix(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
