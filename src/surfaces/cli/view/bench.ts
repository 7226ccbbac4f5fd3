import { durationText } from '#base/values/duration.ts';
import type { BenchRow, Change, ComparedRow, Comparison } from '#siblings/performance-benchmarker/bench.ts';
import { medianOf } from '#siblings/performance-benchmarker/measure.ts';
import { PHASES } from '#siblings/performance-benchmarker/requests.ts';
import type { Interruption } from '#siblings/performance-benchmarker/temporary-swarm.ts';
import type { Traces } from '#siblings/performance-benchmarker/workloads.ts';
import type { Column } from './table.ts';

export interface ReportedRow extends BenchRow {
  readonly tls: boolean;
}

/** The output of `bench --json`. */
export interface BenchReport {
  readonly format: 1;
  /** The version of this package. */
  readonly version: string;
  readonly at: string;
  /** Measured on the running swarm, with `--here`. */
  readonly here: boolean;
  readonly machine: {
    readonly processors: number;
    readonly processor: string;
    readonly memoryBytes: number;
    readonly platform: string;
    readonly node: string;
    /** Load average of the last minute, after the benchmark. */
    readonly load: number;
  };
  readonly rows: readonly ReportedRow[];
  readonly failovers: readonly Interruption[];
  readonly transfers: readonly Interruption[];
  /** Null if the swarm was temporary. */
  readonly traces: Traces | null;
}

type Table = <Row>(rows: readonly Row[], columns: readonly Column<Row>[]) => readonly string[];

/** Renders the result as text. */
export function benchLines(report: BenchReport, table: Table): readonly string[] {
  const { rows } = report;
  return [
    conditionsText(report),
    '',
    ...table(rows, [...caseColumns(rows), ...RESULTS]),
    ...rows.flatMap(({ errors, ...row }) => {
      const failed = Object.entries(errors).map(([code, count]) => `${count} × ${code}`);
      return failed.length === 0 ? [] : [`failed: ${row.workload}, ${loadText(row)}: ${failed.join(', ')}`];
    }),
    '',
    ...table(
      rows.filter(({ phasesMs }) => phasesMs.commit !== undefined),
      PHASE_COLUMNS,
    ),
    '',
    ...table(rows, PROCESS_COLUMNS),
    '',
    ...interruptionLines(report),
    tracesText(report),
  ];
}

export function conditionsText({ at, machine, rows, version }: BenchReport): string {
  const { load, node, processors } = machine;
  const common = SWARM.flatMap(({ title, value }) => {
    const values = new Set(rows.map(value));
    return values.size === 1 ? [`${title.toLowerCase()} ${[...values][0]}`] : [];
  });
  const time = at.slice(0, 16).replace('T', ' ');
  return [`raft-manager ${version}`, `Node ${node}`, `${processors} CPUs at load ${load}`, ...common, time].join(', ');
}

type Case = Pick<ComparedRow, 'workload' | 'inFlight' | 'ratePerSecond' | 'bytes' | 'voters' | 'tls'>;

export const LOAD: readonly Column<Case>[] = [
  { title: 'WORKLOAD', value: ({ workload }) => workload },
  { title: 'LOAD', value: loadText, align: 'right' },
];

export const SWARM: readonly Column<Case>[] = [
  { title: 'SIZE', value: ({ bytes }) => String(bytes), align: 'right' },
  { title: 'VOTERS', value: ({ tls, voters }) => `${voters}${tls ? ' TLS' : ''}`, align: 'right' },
];

/** Omits columns that have the same value in all rows. */
function caseColumns(rows: readonly Case[]): readonly Column<Case>[] {
  return [...LOAD, ...SWARM.filter(({ value }) => new Set(rows.map(value)).size > 1)];
}

export function loadText({ inFlight, ratePerSecond }: Pick<Case, 'inFlight' | 'ratePerSecond'>): string {
  return inFlight === null ? `${ratePerSecond}/s sent` : `${inFlight} in flight`;
}

export const RESULTS: readonly Column<ReportedRow>[] = [
  { title: 'PER SECOND', value: ({ perSecond }) => countText(perSecond), align: 'right' },
  ...(['p50', 'p99', 'p999', 'p9999', 'max'] as const).map((key): Column<ReportedRow> => {
    const title = key === 'max' ? 'MAX' : key.toUpperCase().replace(/(?<=P99)9/, '.9');
    return { title, value: ({ latencyMs }) => timeText(latencyMs?.[key]), align: 'right' };
  }),
];

export function countText(count: number): string {
  return count < 100 ? String(Math.round(10 * count) / 10) : Math.round(count).toLocaleString('en');
}

export function timeText(ms: number | null | undefined): string {
  return ms == null ? '-' : durationText(ms);
}

/** Median time that a command spends in each phase on the coordinator. */
const PHASE_COLUMNS: readonly Column<ReportedRow>[] = [
  { title: 'P50 OF', value: ({ workload }) => workload },
  { title: 'LOAD', value: loadText, align: 'right' },
  ...PHASES.map((phase): Column<ReportedRow> => {
    return { title: phase.toUpperCase(), value: ({ phasesMs }) => timeText(phasesMs[phase]?.p50), align: 'right' };
  }),
];

/** The busiest process of each role, since that one is the bottleneck. */
const PROCESS_COLUMNS: readonly Column<ReportedRow>[] = [
  { title: 'BUSIEST', value: ({ workload }) => workload },
  { title: 'LOAD', value: loadText, align: 'right' },
  { title: 'LEADER', value: (row) => processText(row, 'leader'), align: 'right' },
  { title: 'FOLLOWER', value: (row) => processText(row, 'follower'), align: 'right' },
  { title: 'CLIENT', value: ({ clientCpuPercent }) => `${clientCpuPercent} %`, align: 'right' },
  {
    title: 'MEMORY',
    value: ({ nodes }) => mebibytes(Math.max(0, ...nodes.map((one) => one.memoryBytes))),
    align: 'right',
  },
  { title: 'LOOP DELAY P99', value: ({ nodes }) => timeText(Math.max(0, ...nodes.map(delayOf))), align: 'right' },
];

function processText({ nodes }: ReportedRow, role: string): string {
  const percents = nodes.filter((node) => node.role === role).map(({ cpuPercent }) => cpuPercent);
  return percents.length === 0 ? '-' : `${Math.max(...percents)} %`;
}

const delayOf = ({ loopDelayMs }: ReportedRow['nodes'][number]): number => loopDelayMs?.p99 ?? 0;

export function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}

export function interruptionLines({ failovers, transfers }: BenchReport): readonly string[] {
  return [
    ...interruptionLine('coordinator killed', failovers),
    ...interruptionLine('leadership transferred', transfers),
  ];
}

function interruptionLine(what: string, all: readonly Interruption[]): readonly string[] {
  if (all.length === 0) return [];
  const text = (values: readonly number[]): string =>
    `after ${durationText(medianOf(values))} (worst ${durationText(Math.max(...values))})`;
  const [elected, written] = [all.map(({ electedMs }) => electedMs), all.map(({ writeMs }) => writeMs)];
  return [
    `${what}, ${all.length === 1 ? 'once' : `${all.length} times`}: new leader ${text(elected)}, next write committed ${text(written)}`,
  ];
}

function tracesText({ traces }: BenchReport): string {
  if (traces === null) return 'the temporary swarm was removed';
  const { document, tasks } = traces;
  const left = [
    ...(tasks === 0 ? [] : [`${tasks} finished tasks in the history`]),
    ...(document === null ? [] : [`the empty shared document "${document}"`]),
  ];
  return `left in the swarm: ${left.join(', ') || 'only log entries, which the next snapshots remove'}`;
}

const COMPARED: readonly Column<ComparedRow>[] = [
  { title: 'PER SECOND', value: ({ perSecond }) => changeText(perSecond, 'more', 'fewer') },
  { title: 'P50', value: ({ p50 }) => changeText(p50, 'slower', 'faster') },
  { title: 'P99', value: ({ p99 }) => changeText(p99, 'slower', 'faster') },
];

/** `12 % faster (8 to 15)`, or `same` if the change is not significant. */
function changeText({ interval, isReal, percent }: Change, up: string, down: string): string {
  if (interval === null) return 'too few rounds';
  const [low, high] = interval;
  if (!isReal) return `same (${signed(low)} to ${signed(high)} %)`;
  const [least, most] = [Math.abs(low), Math.abs(high)].sort((a, b) => a - b);
  return `${Math.abs(percent)} % ${percent > 0 ? up : down} (${least} to ${most})`;
}

function signed(value: number): string {
  return value > 0 ? `+${value}` : String(value);
}

/** The output of `bench compare`. */
export function comparisonLines({ rows, unmatched }: Comparison, table: Table): readonly string[] {
  const worse = rows.filter(({ worsePercent }) => worsePercent > 0).length;
  return [
    ...table(rows, [...caseColumns(rows), ...COMPARED]),
    '',
    `${worse} of ${rows.length} measurements are significantly worse. Parentheses show the 95 % confidence interval; "same" means no significant change.`,
    ...(unmatched === 0 ? [] : [`${unmatched} measurements appear in only one file`]),
  ];
}
