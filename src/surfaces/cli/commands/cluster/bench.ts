import { availableParallelism, cpus, loadavg, totalmem } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_VOTERS, MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { decodeText } from '#base/shell/encoding.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { present } from '#base/values/present.ts';
import {
  type BenchOptions,
  type BenchRun,
  comparableSchema,
  compareRuns,
} from '#siblings/performance-benchmarker/bench.ts';
import { performanceBenchmarker } from '#siblings/performance-benchmarker/client.ts';
import {
  type Interruption,
  type TemporarySwarm,
  type TemporarySwarmOptions,
  withTemporarySwarm,
} from '#siblings/performance-benchmarker/temporary-swarm.ts';
import { WORKLOADS, type Workload } from '#siblings/performance-benchmarker/workloads.ts';
import { installAuthority } from '#siblings/security-manager/authority.ts';
import { readJsonText } from '#swarm/data-dir/checked-json.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import { hasSecurity } from '#swarm/data-dir/security-folder.ts';
import { NODE_COMMAND } from '#swarm/hosting/own-program.ts';
import { EXIT, Interrupts, warn } from '../../exit.ts';
import {
  jsonOption,
  type PlaceOptions,
  parseInteger,
  parseTime,
  readGiven,
  withExamples,
  withPlace,
} from '../../options.ts';
import { packageVersion } from '../../own-package.ts';
import { clusterStatusOf, OPERATOR, printResult, reachableFolder, tableLines, withClient } from '../../reach.ts';
import { type BenchReport, benchLines, comparisonLines } from '../../view/bench.ts';
import { benchPage } from '../../view/bench-page.ts';

const MAX_IN_FLIGHT = 10_000;
const MAX_RATE = 100_000;
const MAX_ROUNDS = 20;
/** Several rounds give better results than one longer measurement. */
const MAX_DURATION_MS = 60_000;
/** The supervisor stops restarting an instance that is killed more often; see `Supervisor`. */
const FAILOVERS_PER_VOTER = 3;

/** Benchmarks a swarm. */
export function defineBench(command: Command): void {
  withPlace(
    command,
    'raft-manager bench --report bench.html',
    'raft-manager bench --workload submit --in-flight 1,64,256 --voters 1,3,5 --json >before.json',
    'raft-manager bench --rate 200 --duration 10s',
    'raft-manager bench --here',
  )
    .option(
      '--here',
      'benchmark the running swarm with a light load of 10 requests per second that leaves no data behind',
    )
    .addOption(
      new Option(
        '--workload <names>',
        `comma-separated workloads: ${WORKLOADS.join(', ')} (default: all except reserve)`,
      ).argParser(parseWorkloads),
    )
    .addOption(
      new Option('--in-flight <n,…>', 'number of concurrent requests (default: 1,64)').argParser(
        parseList(1, MAX_IN_FLIGHT),
      ),
    )
    .addOption(
      new Option(
        '--rate <n>',
        'send n requests per second without waiting for responses, instead of --in-flight',
      ).argParser(parseInteger(1, MAX_RATE)),
    )
    .addOption(
      new Option('--size <n,…>', 'size of prompts, outputs and values, in characters (default: 256)').argParser(
        parseList(0, MAX_WORK_CHARS),
      ),
    )
    .addOption(
      new Option('--duration <time>', 'duration of each measurement (default: 1s, or 2s with --here)').argParser(
        parseTime,
      ),
    )
    .addOption(
      new Option('--rounds <n>', 'number of rounds; each round runs every measurement once (default: 5)').argParser(
        parseInteger(1, MAX_ROUNDS),
      ),
    )
    .addOption(
      new Option('--voters <n,…>', 'number of voters in the temporary swarm (default: 3)').argParser(
        parseList(1, MAX_VOTERS),
      ),
    )
    .addOption(
      new Option('--tls <mode>', 'whether the instances use TLS (default: off)').choices(['off', 'on', 'both']),
    )
    .addOption(
      new Option(
        '--failovers <n>',
        'number of coordinator kills, and of leadership transfers, to measure (default: 5)',
      ).argParser(parseInteger(0, FAILOVERS_PER_VOTER * MAX_VOTERS)),
    )
    .option('--agent-file <file>', 'agent file for the instances (default: the built-in performance-benchmarker)')
    .option('--report <file>', 'write a self-contained HTML report with plots')
    .action(runBenchmark);
  const compare = new Command('compare')
    .description('compare two results and report significant differences')
    .argument('<before>', 'output file of "bench --json"')
    .argument('<after>', 'a second output file with the same workloads')
    .addOption(
      new Option(
        '--fail-above <percent>',
        'exit with code 1 if a significant regression exceeds this percentage',
      ).argParser(parsePercent),
    )
    .addOption(jsonOption())
    .action(compareResults);
  command.addCommand(withExamples(compare, 'raft-manager bench compare before.json after.json --fail-above 10'));
}

function parseWorkloads(text: string): readonly Workload[] {
  return text.split(',').map((name) => {
    const found = WORKLOADS.find((one) => one === name.trim());
    if (found !== undefined) return found;
    throw new InvalidArgumentError(`expected a comma-separated list of ${WORKLOADS.join(', ')}`);
  });
}

function parseList(min: number, max: number): (text: string) => readonly number[] {
  return (text) => [...new Set(text.split(',').map((part) => parseInteger(min, max)(part.trim())))];
}

function parsePercent(text: string): number {
  const value = Number(text.replace(/%$/, ''));
  if (text.trim() !== '' && value >= 0) return value;
  throw new InvalidArgumentError('expected a percentage such as 10');
}

interface Options extends PlaceOptions {
  readonly here?: true;
  readonly workload?: readonly Workload[];
  readonly inFlight?: readonly number[];
  readonly rate?: number;
  readonly size?: readonly number[];
  readonly duration?: number;
  readonly rounds?: number;
  readonly voters?: readonly number[];
  readonly tls?: 'off' | 'on' | 'both';
  readonly failovers?: number;
  readonly agentFile?: string;
  readonly report?: string;
}

const DEFAULT_WORKLOADS = WORKLOADS.filter((name) => name !== 'reserve');
const DEFAULT_FAILOVERS = 5;

async function runBenchmark(options: Options): Promise<void> {
  checkOptions(options);
  const interrupts = new Interrupts();
  const stopping = new AbortController();
  void interrupts.first.then(() => stopping.abort());
  const settings: BenchOptions = {
    ...present({
      ratePerSecond: options.rate,
      bytes: options.size,
      durationMs: options.duration,
      rounds: options.rounds,
    }),
    signal: stopping.signal,
    onProgress: progress,
  };
  try {
    const measured = options.here ? await measureHere(options, settings) : await measureTemporary(options, settings);
    if (stopping.signal.aborted) {
      process.stderr.write('raft-manager: interrupted; the benchmark data was removed\n');
      process.exitCode = EXIT.failed;
      return;
    }
    const report: BenchReport = { ...conditions(options), ...measured };
    if (options.report !== undefined) writeWhole(options.report, benchPage(report), 0o644);
    printResult(options, report, () => benchLines(report, (rows, columns) => tableLines(rows, columns)));
  } finally {
    interrupts.close();
  }
}

/** @throws SwarmError BAD_INPUT for options that contradict each other. */
function checkOptions({ agentFile, duration = 0, failovers, here, inFlight, rate, tls, voters }: Options): void {
  if (rate !== undefined && inFlight !== undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      '--rate and --in-flight cannot be used together: a fixed rate does not wait for responses',
    );
  }
  if (duration > MAX_DURATION_MS) {
    throw new SwarmError('BAD_INPUT', '--duration must be at most 1m; use more --rounds to measure for longer');
  }
  const bootstrap = Object.entries({
    '--voters': voters,
    '--tls': tls,
    '--failovers': failovers,
    '--agent-file': agentFile,
  });
  const [given] = bootstrap.find(([, value]) => value !== undefined) ?? [];
  if (here && given !== undefined) {
    throw new SwarmError('BAD_INPUT', `${given} only applies to a temporary swarm and cannot be used with --here`);
  }
}

/** Shown only on a terminal, and erased at the end. */
function progress(done: number, total: number): void {
  if (!process.stderr.isTTY) return;
  process.stderr.write(done < total ? `\rmeasured ${done} of ${total}` : '\r\u001B[K');
}

function conditions({ here }: Options): Pick<BenchReport, 'format' | 'version' | 'at' | 'here' | 'machine'> {
  const [processor] = cpus();
  return {
    format: 1,
    version: packageVersion(),
    at: new Date().toISOString(),
    here: here === true,
    machine: {
      processors: availableParallelism(),
      processor: processor?.model.trim() ?? 'unknown',
      memoryBytes: totalmem(),
      platform: `${process.platform} ${process.arch}`,
      node: process.version,
      load: Math.round(10 * (loadavg()[0] ?? 0)) / 10,
    },
  };
}

type Measured = Pick<BenchReport, 'rows' | 'failovers' | 'transfers' | 'traces'>;

async function measureHere(options: Options, settings: BenchOptions): Promise<Measured> {
  const folder = await reachableFolder(options);
  const { coordinator, nodes } = await clusterStatusOf(folder);
  // It may be on another machine.
  const url = nodes.find(({ id }) => id === coordinator)?.url ?? undefined;
  const { inFlight, workload: workloads } = options;
  const tls = hasSecurity(stateAround(folder.root), folder);
  return withClient({ folder, ...present({ url }) }, async (client) => {
    const run = await performanceBenchmarker(client).bench({ ...settings, ...present({ inFlight, workloads }) });
    return { ...withTls(run, tls), failovers: [], transfers: [], traces: run.traces };
  });
}

function withTls({ rows }: BenchRun, tls: boolean): Pick<Measured, 'rows'> {
  return { rows: rows.map((row) => ({ ...row, tls })) };
}

/** Runs one swarm at a time, so that they do not interfere with each other. */
async function measureTemporary(options: Options, settings: BenchOptions): Promise<Measured> {
  const { agentFile, dir, failovers = DEFAULT_FAILOVERS, tls: wanted = 'off', voters: sizes = [3] } = options;
  const measured: { -readonly [Key in keyof Measured]: Measured[Key] } = {
    rows: [],
    failovers: [],
    transfers: [],
    traces: null,
  };
  const identity = { name: OPERATOR, version: packageVersion() };
  for (const tls of wanted === 'both' ? [false, true] : [wanted === 'on']) {
    for (const voters of sizes) {
      if (settings.signal?.aborted) continue;
      const bootstrap: TemporarySwarmOptions = {
        dir,
        agentFile,
        voters,
        secure: tls ? (folder) => installAuthority(folder, new Date()) : undefined,
        nodeCommand: NODE_COMMAND,
        identity,
        onWarning: warn,
      };
      await withTemporarySwarm(bootstrap, async (swarm) => {
        const run = await performanceBenchmarker(swarm.client).bench({
          durationMs: 1_000,
          ...settings,
          ...load(options),
        });
        measured.rows = [...measured.rows, ...withTls(run, tls).rows];
        const times = Math.min(failovers, FAILOVERS_PER_VOTER * voters);
        const isMajorityLeft = voters > 2 && settings.signal?.aborted !== true;
        if (!isMajorityLeft) return;
        measured.transfers = [...measured.transfers, ...(await repeat(swarm, 'transfer', times))];
        measured.failovers = [...measured.failovers, ...(await repeat(swarm, 'fail', times))];
      });
    }
  }
  return measured;
}

function load({ inFlight = [1, 64], rate, workload: workloads = DEFAULT_WORKLOADS }: Options): BenchOptions {
  return { workloads, ...(rate === undefined ? { inFlight } : {}) };
}

async function repeat(
  swarm: TemporarySwarm,
  what: 'fail' | 'transfer',
  times: number,
): Promise<readonly Interruption[]> {
  const all: Interruption[] = [];
  while (all.length < times) all.push(await swarm[what]());
  return all;
}

interface CompareOptions extends Pick<PlaceOptions, 'json'> {
  readonly failAbove?: number;
}

function compareResults(before: string, after: string, _options: unknown, command: Command): void {
  // Commander assigns "--json" to the parent command, which also defines it.
  const options = command.optsWithGlobals<CompareOptions>();
  const comparison = compareRuns(readResult(before), readResult(after));
  if (comparison.rows.length === 0) {
    throw new SwarmError(
      'BAD_INPUT',
      `${before} and ${after} have no measurements in common; run both benchmarks with the same options`,
    );
  }
  printResult(options, comparison, () => comparisonLines(comparison, (rows, columns) => tableLines(rows, columns)));
  const { failAbove = Number.POSITIVE_INFINITY } = options;
  if (comparison.rows.some(({ worsePercent }) => worsePercent > failAbove)) process.exitCode = EXIT.failed;
}

/** @throws SwarmError BAD_INPUT with the line and column of the error. */
function readResult(file: string) {
  const read = readJsonText(decodeText(readGiven(file, 'result')), comparableSchema);
  if (read.ok) return read.value;
  throw new SwarmError('BAD_INPUT', `${file}:${read.line}:${read.column}: not a "bench --json" result: ${read.why}`);
}
