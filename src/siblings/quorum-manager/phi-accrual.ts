import type { Millis } from '#base/values/ids.ts';

/** A member with this φ or more counts as unreachable: one false positive in a hundred million heartbeats. */
export const SUSPECT_PHI = 8;

/** Number of intervals kept: about a minute and a half of a leader's heartbeats. */
const WINDOW = 1_000;

/**
 * Lower bound of the deviation, as a fraction of the mean interval. With perfectly regular heartbeats the
 * detector would otherwise declare a node with a busy event loop dead.
 */
const MIN_DEVIATION = 0.5;

/**
 * The φ accrual failure detector (Hayashibara et al., "The φ accrual failure detector", SRDS 2004). φ measures how
 * unlikely the current silence is, given the intervals between earlier heartbeats: suspecting a node at φ = 1 is wrong
 * once in ten times, at φ = 8 once in a hundred million. The caller passes in all times.
 */
export class PhiAccrual {
  readonly #intervals: number[] = [];
  #next = 0;
  #sum = 0;
  #sumOfSquares = 0;
  #last: Millis | undefined;
  readonly #expectedMs: Millis;

  /** `expectedMs`: the interval assumed until the first one was measured. */
  constructor(expectedMs: Millis) {
    this.#expectedMs = expectedMs;
  }

  /** A heartbeat arrived at `at`. One that is not later than the last is a duplicate. */
  heartbeat(at: Millis): void {
    const last = this.#last;
    if (last !== undefined && at <= last) return;
    this.#last = at;
    if (last !== undefined) this.#add(at - last);
  }

  /** Records a heartbeat without sampling the interval that preceded it. */
  resume(at: Millis): void {
    this.#last = at;
  }

  phiAfter(silentMs: Millis): number {
    const count = this.#intervals.length;
    const mean = count === 0 ? this.#expectedMs : this.#sum / count;
    const variance = count === 0 ? 0 : Math.max(0, this.#sumOfSquares / count - mean * mean);
    return phiOf((silentMs - mean) / Math.max(Math.sqrt(variance), MIN_DEVIATION * mean));
  }

  #add(interval: number): void {
    const evicted = this.#intervals[this.#next] ?? 0;
    this.#intervals[this.#next] = interval;
    this.#next = (this.#next + 1) % WINDOW;
    this.#sum += interval - evicted;
    this.#sumOfSquares += interval * interval - evicted * evicted;
  }
}

/** The probability behind a larger φ is below the smallest positive double. */
const MAX_PHI = 300;

/**
 * −log₁₀ of the probability that a normally distributed value lies at least `deviations` above its mean, by
 * the logistic approximation of the normal distribution.
 */
function phiOf(deviations: number): number {
  const exponent = deviations * (1.5976 + 0.070566 * deviations * deviations);
  // For a large exponent, 1 / (1 + e^x) is e^-x, and e^x exceeds the range of a double.
  if (exponent > 30) return Math.min(MAX_PHI, exponent / Math.LN10);
  return Math.min(MAX_PHI, Math.log10(1 + Math.exp(exponent)));
}
