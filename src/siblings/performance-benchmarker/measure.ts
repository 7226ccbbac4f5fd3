import { hostname } from 'node:os';
import { build, decodeFromCompressedBase64, encodeIntoCompressedBase64, type Histogram } from 'hdr-histogram-js';
import { pause } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { CommandPhases } from '#consensus/node/phases.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import type { NodeMeasurement, Phase } from './requests.ts';

/** Times in ms. */
export interface Distribution {
  readonly count: number;
  readonly mean: Millis;
  readonly p50: Millis;
  readonly p90: Millis;
  readonly p99: Millis;
  /** 99.9 % are at most this. */
  readonly p999: Millis;
  /** 99.99 % are at most this. */
  readonly p9999: Millis;
  readonly max: Millis;
}

const MICROS = 1_000;
const HOUR_MICROS = 3_600_000_000;

/**
 * An HDR histogram of times from a microsecond to an hour, exact to three digits. Those of several nodes can be added.
 */
export class Times {
  readonly #histogram: Histogram = build({ lowestDiscernibleValue: 1, highestTrackableValue: HOUR_MICROS });

  record(ms: Millis, count = 1): void {
    const micros = Math.min(HOUR_MICROS, Math.max(1, Math.round(ms * MICROS)));
    this.#histogram.recordValueWithCount(micros, count);
  }

  /** Adds the `encoded` times of another histogram. */
  add(encoded: string): void {
    this.#histogram.add(decodeFromCompressedBase64(encoded));
  }

  get count(): number {
    return this.#histogram.totalCount;
  }

  /** The histogram in the compressed format that all HDR histogram libraries and plotters read. Values are in microseconds. */
  get encoded(): string {
    return encodeIntoCompressedBase64(this.#histogram);
  }

  /** Null without any times. */
  get distribution(): Distribution | null {
    const { maxValue, mean, totalCount } = this.#histogram;
    if (totalCount === 0) return null;
    const at = (percentile: number): Millis => this.#histogram.getValueAtPercentile(percentile) / MICROS;
    return {
      count: totalCount,
      mean: Math.round(mean) / MICROS,
      p50: at(50),
      p90: at(90),
      p99: at(99),
      p999: at(99.9),
      p9999: at(99.99),
      max: maxValue / MICROS,
    };
  }
}

/** 0 without values. */
export function medianOf(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const half = sorted.length / 2;
  return ((sorted[Math.ceil(half) - 1] ?? 0) + (sorted[Math.floor(half)] ?? 0)) / 2;
}

/** The delay of a timer with this interval shows how long the event loop was busy. */
const TICK_MS: Millis = 10;

/** Measures the process of an instance for `forMs`, and the commands that its node appends if it leads. */
export async function measureNode(host: PluginHost, forMs: Millis): Promise<NodeMeasurement> {
  const phases = new Map<Phase, Times>();
  const stopPhases = host.onPhases((one) => recordPhases(phases, one));
  const loopDelay = new Times();
  let last = performance.now();
  const ticks = setInterval(() => {
    const now = performance.now();
    loopDelay.record(Math.max(0, now - last - TICK_MS));
    last = now;
  }, TICK_MS);
  const begun = performance.now();
  const cpuBefore = process.cpuUsage();
  await pause(host.clock, forMs);
  clearInterval(ticks);
  stopPhases();
  const { system, user } = process.cpuUsage(cpuBefore);
  const { appliedIndex, lastIndex, peers, role, writeMs = null } = host.status();
  return {
    id: host.id,
    role,
    host: hostname(),
    pid: process.pid,
    cpuPercent: Math.round((system + user) / 10 / (performance.now() - begun)),
    memoryBytes: process.memoryUsage.rss(),
    writeMs,
    lag: lastIndex - appliedIndex,
    loopDelay: loopDelay.encoded,
    phases: Object.fromEntries([...phases].map(([phase, times]) => [phase, times.encoded])),
    links: peers.map(({ id, lag, roundTripMs = null }) => ({ id, lag, roundTripMs })),
    waitingForMerge: [...host.machine.heldBy(host.id)].filter((id) => isInQueue(host.machine.tasks.get(id)?.merge)),
  };
}

/** Each command counts once, although those of one append are timed together. */
function recordPhases(phases: Map<Phase, Times>, { entries, ...times }: CommandPhases): void {
  for (const [phase, ms] of Object.entries(times) as [Phase, Millis][]) {
    phases.getOrInsertComputed(phase, () => new Times()).record(ms, entries);
  }
}
