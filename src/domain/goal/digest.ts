/** The rows that a model has written about the findings of a backlog, for its closing message. They decide nothing. */

/** The most rows of a digest, and the most remarks that one row covers. */
export const MAX_DIGEST_ROWS = 200;

export interface DigestRow {
  readonly text: string;
  /** The fingerprints of the remarks that it stands for. It is shown only while all of them are as they were. */
  readonly covers: readonly string[];
}

export interface Digest {
  /** The fence of the attempt that gave the last verdict. */
  readonly verdict: number;
  /** Empty if the call has failed. */
  readonly rows: readonly DigestRow[];
}
