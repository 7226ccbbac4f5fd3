/** Divides a limit of size among several texts. */

/** The largest size to which the longest of `sizes` can be cut so that their sum is at most `total`. Infinity if they fit whole. */
export function findLargestShare(sizes: readonly number[], total: number): number {
  let left = total;
  for (const [at, size] of sizes.toSorted((one, other) => one - other).entries()) {
    const share = Math.floor(left / (sizes.length - at));
    if (size > share) return Math.max(0, share);
    left -= size;
  }
  return Number.POSITIVE_INFINITY;
}
