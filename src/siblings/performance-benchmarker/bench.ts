import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import type { Millis } from '#base/values/ids.ts';
import type { Swarm } from '#swarm/port.ts';
import { type LoadResult, type Pace, sendLoad } from './load.ts';
import { type Distribution, medianOf, Times } from './measure.ts';
import type { Measurements, NodeMeasurement, Phase } from './requests.ts';
import { requestsOf, type Traces, type Workload } from './workloads.ts';

export interface BenchOptions {
  /** Default: `reserve` and `read`, which leave nothing behind. */
  readonly workloads?: readonly Workload[];
  /** Requests under way at a time; one measurement for each. Default: `ratePerSecond`. */
  readonly inFlight?: readonly number[];
  /** Requests that are sent a second, whether or not earlier ones were answered. Default 10. */
  readonly ratePerSecond?: number;
  /** Characters of a prompt, an output or a value. Default 256. */
  readonly bytes?: readonly number[];
  /** Duration of one measurement. Default 2 s. */
  readonly durationMs?: Millis;
  /** All measurements take turns so many times. Default 5. */
  readonly rounds?: number;
  readonly signal?: AbortSignal;
  onProgress?(done: number, total: number): void;
}

/** One workload at one pace and size. Times in ms. */
export interface BenchRow {
  readonly workload: Workload;
  /** Null with a fixed rate. */
  readonly inFlight: number | null;
  readonly ratePerSecond: number | null;
  readonly bytes: number;
  readonly voters: number;
  /** Answers a second: median of the rounds. */
  readonly perSecond: number;
  readonly latencyMs: Distribution | null;
  /** The same in the format of HDR histograms, in microseconds. */
  readonly latencyHistogram: string;
  /** Failed requests by error code. */
  readonly errors: Readonly<Record<string, number>>;
  readonly rounds: readonly BenchRound[];
  /** Answers in each 100 ms, round after round. */
  readonly timeline: readonly number[];
  /** Where the time of commands goes, on the coordinator. */
  readonly phasesMs: Readonly<Partial<Record<Phase, Distribution>>>;
  readonly nodes: readonly BenchNode[];
  /** CPU use of the process that sends the load, in percent of one processor. */
  readonly clientCpuPercent: number;
}

export interface BenchRound {
  readonly perSecond: number;
  readonly p50Ms: Millis;
  readonly p99Ms: Millis;
}

export interface BenchNode {
  readonly id: string;
  readonly role: string;
  /** CPU use, in percent of one processor. */
  readonly cpuPercent: number;
  readonly memoryBytes: number;
  readonly writeMs: Millis | null;
  readonly loopDelayMs: Distribution | null;
}

export interface BenchRun {
  readonly rows: readonly BenchRow[];
  readonly traces: Traces;
}

const DEFAULTS = {
  workloads: ['reserve', 'read'],
  ratePerSecond: 10,
  bytes: [256],
  durationMs: 2_000,
  rounds: 5,
} as const;
const WARM_UP_SHARE = 0.2;
/** Tasks that are made ahead for each request under way: what a quick swarm completes in a second. */
const TASKS_PER_REQUEST_AND_SECOND = 400;

type Client = Pick<Swarm, 'execute' | 'query' | 'ask'>;
type Measure = (forMs: Millis) => Promise<Measurements>;

interface Case {
  readonly workload: Workload;
  readonly bytes: number;
  readonly pace: Pace;
  readonly sum: Sum;
}

/**
 * Sends load to a swarm, and measures the client and the instances. The measurements take turns, so that a change of
 * the machine's load affects all of them.
 */
export async function runBench(client: Client, measure: Measure, options: BenchOptions): Promise<BenchRun> {
  const { bytes, durationMs, ratePerSecond, rounds, workloads } = { ...DEFAULTS, ...options };
  const { inFlight, onProgress, signal } = options;
  const paces: readonly Pace[] = inFlight?.map((count) => ({ inFlight: count })) ?? [{ ratePerSecond }];
  const cases = workloads.flatMap((workload) =>
    bytes.flatMap((size) => paces.map((pace): Case => ({ workload, bytes: size, pace, sum: new Sum() }))),
  );
  const traces: Traces = { tasks: 0, document: null };
  let done = 0;
  for (let round = 0; round < rounds; round += 1) {
    for (const one of cases) {
      if (signal?.aborted) break;
      const requests = requestsOf(one.workload, { client, bytes: one.bytes, traces });
      try {
        await requests.prepare?.(expectedRequests(one.pace, durationMs));
        const warmUpMs = durationMs * WARM_UP_SHARE;
        const cpuBefore = process.cpuUsage();
        const begun = performance.now();
        const [load, measured] = await Promise.all([
          sendLoad({ pace: one.pace, durationMs, warmUpMs, signal, request: requests.send }),
          delay(warmUpMs).then(() => measure(Math.ceil(durationMs))),
        ]);
        const { system, user } = process.cpuUsage(cpuBefore);
        one.sum.add(load, measured, (system + user) / 10 / (performance.now() - begun));
      } finally {
        await requests.cleanUp?.();
      }
      done += 1;
      onProgress?.(done, rounds * cases.length);
    }
  }
  const { configuration } = await client.query({ kind: 'status' });
  return { rows: cases.map((one) => rowOf(one, configuration.voters.length)), traces };
}

function expectedRequests(pace: Pace, durationMs: Millis): number {
  const seconds = ((1 + WARM_UP_SHARE) * durationMs) / 1_000;
  const perSecond = 'inFlight' in pace ? pace.inFlight * TASKS_PER_REQUEST_AND_SECOND : pace.ratePerSecond;
  return Math.ceil(seconds * perSecond) + 1;
}

/** The rounds of one case together. */
class Sum {
  readonly latency = new Times();
  readonly rounds: BenchRound[] = [];
  readonly timeline: number[] = [];
  readonly errors: Record<string, number> = {};
  readonly phases = new Map<Phase, Times>();
  readonly nodes = new Map<string, { readonly loopDelay: Times; readonly seen: NodeMeasurement[] }>();
  readonly clientCpu: number[] = [];

  add({ errors, latency, perSecond, timeline }: LoadResult, { nodes }: Measurements, clientCpu: number): void {
    this.latency.add(latency.encoded);
    this.timeline.push(...timeline);
    for (const [code, count] of errors) this.errors[code] = (this.errors[code] ?? 0) + count;
    const { p50 = 0, p99 = 0 } = latency.distribution ?? {};
    this.rounds.push({ perSecond: Math.round(10 * perSecond) / 10, p50Ms: p50, p99Ms: p99 });
    this.clientCpu.push(clientCpu);
    for (const node of nodes) {
      const known = this.nodes.getOrInsertComputed(node.id, () => ({ loopDelay: new Times(), seen: [] }));
      known.loopDelay.add(node.loopDelay);
      known.seen.push(node);
      for (const [phase, encoded] of Object.entries(node.phases) as [Phase, string][]) {
        this.phases.getOrInsertComputed(phase, () => new Times()).add(encoded);
      }
    }
  }
}

function rowOf({ bytes, pace, sum, workload }: Case, voters: number): BenchRow {
  const phases = [...sum.phases].flatMap(([phase, times]) => {
    return times.distribution === null ? [] : [[phase, times.distribution] as const];
  });
  return {
    workload,
    inFlight: 'inFlight' in pace ? pace.inFlight : null,
    ratePerSecond: 'inFlight' in pace ? null : pace.ratePerSecond,
    bytes,
    voters,
    perSecond: medianOf(sum.rounds.map(({ perSecond }) => perSecond)),
    latencyMs: sum.latency.distribution,
    latencyHistogram: sum.latency.encoded,
    errors: sum.errors,
    rounds: sum.rounds,
    timeline: sum.timeline,
    phasesMs: Object.fromEntries(phases),
    nodes: [...sum.nodes].map(([id, { loopDelay, seen }]): BenchNode => {
      const { role = 'unknown', writeMs = null } = seen.at(-1) ?? {};
      const cpuPercent = Math.round(medianOf(seen.map((one) => one.cpuPercent)));
      const memoryBytes = Math.max(...seen.map((one) => one.memoryBytes));
      return { id, role, cpuPercent, memoryBytes, writeMs, loopDelayMs: loopDelay.distribution };
    }),
    clientCpuPercent: Math.round(medianOf(sum.clientCpu)),
  };
}

/** The part of the output of `bench --json` that a comparison reads. */
export const comparableSchema = z.object({
  rows: z.array(
    z.object({
      workload: z.string(),
      inFlight: z.number().nullable(),
      ratePerSecond: z.number().nullable(),
      bytes: z.number(),
      voters: z.number(),
      tls: z.boolean().default(false),
      rounds: z.array(z.object({ perSecond: z.number(), p50Ms: z.number(), p99Ms: z.number() })),
    }),
  ),
});

type Comparable = z.output<typeof comparableSchema>;
type ComparableRow = Comparable['rows'][number];

/** A change in percent, with its confidence interval of 95 %. */
export interface Change {
  readonly percent: number;
  /** Null with too few rounds. */
  readonly interval: readonly [low: number, high: number] | null;
  /** The interval does not include 0: the difference is not chance. */
  readonly isReal: boolean;
}

export interface ComparedRow extends Omit<ComparableRow, 'rounds'> {
  readonly perSecond: Change;
  readonly p50: Change;
  readonly p99: Change;
  /**
   * How much worse the row became: fewer answers a second, or with a fixed rate a higher median latency. 0 unless the
   * change is significant.
   */
  readonly worsePercent: number;
}

export interface Comparison {
  readonly rows: readonly ComparedRow[];
  /** Rows that only one of the two has. */
  readonly unmatched: number;
}

/** Compares the measurements that both outputs have. */
export function compareRuns(before: Comparable, after: Comparable): Comparison {
  const rows = before.rows.flatMap((row) => {
    const other = after.rows.find((one) => keyOf(one) === keyOf(row));
    return other === undefined ? [] : [compareRows(row, other)];
  });
  return { rows, unmatched: before.rows.length + after.rows.length - 2 * rows.length };
}

const keyOf = ({ bytes, inFlight, ratePerSecond, tls, voters, workload }: ComparableRow): string =>
  JSON.stringify([workload, inFlight, ratePerSecond, bytes, voters, tls]);

function compareRows(before: ComparableRow, after: ComparableRow): ComparedRow {
  const { rounds: _rounds, ...row } = before;
  const change = (figure: (round: ComparableRow['rounds'][number]) => number): Change =>
    changeOf(before.rounds.map(figure), after.rounds.map(figure));
  const perSecond = change((round) => round.perSecond);
  const p50 = change((round) => round.p50Ms);
  const worse = row.ratePerSecond === null ? { ...perSecond, percent: -perSecond.percent } : p50;
  const worsePercent = worse.isReal ? Math.max(0, worse.percent) : 0;
  return { ...row, perSecond, p50, p99: change((round) => round.p99Ms), worsePercent };
}

/**
 * The ratio of two samples after Hodges and Lehmann: the median ratio of all pairs. Its interval ends at the pairs
 * where the rank test of Mann and Whitney just fails to tell the samples apart. Neither assumes a distribution of the
 * values.
 */
export function changeOf(before: readonly number[], after: readonly number[]): Change {
  const ratios = before.flatMap((one) => after.map((other) => other / one)).sort((a, b) => a - b);
  const percentOf = (ratio: number | undefined): number => Math.round(1_000 * ((ratio ?? 1) - 1)) / 10;
  const percent = percentOf(medianOf(ratios));
  const outside = pairsOutside(before.length, after.length);
  if (outside === undefined || !ratios.every(Number.isFinite)) return { percent, interval: null, isReal: false };
  const [low, high] = [ratios[outside], ratios[ratios.length - 1 - outside]];
  const isReal = (low ?? 1) > 1 || (high ?? 1) < 1;
  return { percent, interval: [percentOf(low), percentOf(high)], isReal };
}

/** Probability of each tail of the two-sided test. */
const TAIL = 0.025;

/** Pairs outside the interval, at each end of the sorted ratios; undefined if the samples are too small. */
function pairsOutside(n: number, m: number): number | undefined {
  const ways = waysByRankSum(n, m);
  const total = ways.reduce((sum, count) => sum + count, 0);
  let passed = 0;
  const first = ways.findIndex((count) => {
    passed += count;
    return passed / total > TAIL;
  });
  return first <= 0 ? undefined : first - 1;
}

/** How many orders of `n` and `m` different values have 0, 1, 2 … pairs in which the second is smaller. */
function waysByRankSum(n: number, m: number): readonly number[] {
  // The largest value belongs to the first sample and is above all m others, or to the second.
  let previous: number[][] = Array.from({ length: m + 1 }, () => [1]);
  for (let i = 1; i <= n; i += 1) {
    const row: number[][] = [[1]];
    for (let j = 1; j <= m; j += 1) {
      const [first, second] = [previous[j] ?? [], row[j - 1] ?? []];
      row.push(Array.from({ length: i * j + 1 }, (_, pairs) => (first[pairs - j] ?? 0) + (second[pairs] ?? 0)));
    }
    previous = row;
  }
  return previous[m] ?? [];
}
