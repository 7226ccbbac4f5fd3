import { fork } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { SEED } from '../../support/seed.ts';
import { simulateBacklog } from './backlog/simulation.ts';
import { simulateMachines } from './machines/simulation.ts';
import { simulateQueue } from './merge-queue/simulation.ts';
import { type SimulationReport, simulate } from './simulation.ts';
import { SteeringStats } from './steering-stats.ts';

const USAGE = `usage: npm run suite sim -- [--instances | --quorum | --queue | --outages | --machines | --hosts | --backlog] [--seeds N] [--start S] [--minutes M] | --seed X [--trace]

  --seeds N     how many seeds to live through (default 1000)
  --start S     the first of them (default: TEST_SEED, or 1)
  --minutes M   end after this time, however many seeds are left
  --seed X      one seed only
  --trace       print its whole story
  --instances   whole instances with tasks, users and siblings, instead of bare nodes
  --quorum      bare nodes whose voters the quorum manager chooses, and machines that fail for good
  --queue       the merge queue on a model of git
  --outages     the same, with outages of the model API, registries, remotes and disks
  --machines    a shared run whose members get broken agents, a broken verify, holds, or a dead host
  --hosts       a shared run whose machines die, return and are cut off, while the target moves and the user intervenes
  --backlog     a backlog with bad items, whose finished ones land while the user decides on the rest`;

const MODES = ['instances', 'quorum', 'queue', 'outages', 'machines', 'hosts', 'backlog'] as const;

type Options = NonNullable<ReturnType<typeof parse>>;

/** What a process of its own reports of one seed, and its processor time since the first. */
interface Lived {
  readonly report: SimulationReport;
  readonly cpuMs: number;
}

async function main(args: readonly string[]): Promise<number> {
  const options = parse(args);
  if (options === undefined) {
    console.error(USAGE);
    return 2;
  }
  if (process.send !== undefined) {
    await live(options, (lived) => process.send?.(lived));
    process.disconnect();
    return 0;
  }
  const totals = new Totals(options);
  const began = performance.now();
  if (options.workers === 1) await live(options, (lived) => totals.add(0, lived));
  else await liveInParallel(options, args, totals);
  totals.print((performance.now() - began) / 1000);
  return totals.failures === 0 ? 0 : 1;
}

/** Lives through every `workers`-th seed, up to the first failure. */
async function live(options: Options, onLived: (lived: Lived) => void): Promise<void> {
  const { minutes, seeds, start, worker, workers } = options;
  const deadline = performance.now() + 60_000 * minutes;
  const before = process.cpuUsage();
  for (let seed = start + worker; seed < start + seeds && performance.now() < deadline; seed += workers) {
    const report = await simulateSeed(options, seed);
    const { system, user } = process.cpuUsage(before);
    onLived({ report, cpuMs: (system + user) / 1000 });
    if (report.failure !== undefined) return;
  }
}

function simulateSeed(options: Options, seed: number): Promise<SimulationReport> {
  const { backlog, hosts, instances, machines, outages, queue, quorum, trace } = options;
  const print = trace ? { print: (line: string) => console.log(line) } : {};
  if (backlog) return simulateBacklog({ seed, ...print });
  if (machines || hosts) return simulateMachines({ seed, isNight: hosts, ...print });
  if (queue || outages) return simulateQueue({ seed, hasOutages: outages, ...print });
  return simulate({ seed, instances, steered: quorum, ...print });
}

/** One process a core. The first failure ends all. */
async function liveInParallel({ workers }: Options, args: readonly string[], totals: Totals): Promise<void> {
  const children = Array.from({ length: workers }, (_, worker) => {
    const own = ['--start', `${totals.start}`, '--worker', `${worker}`, '--workers', `${workers}`];
    return fork(fileURLToPath(import.meta.url), [...args, ...own], { serialization: 'advanced' });
  });
  const ended = children.map((child, worker) => {
    child.on('message', (lived: Lived) => {
      totals.add(worker, lived);
      if (lived.report.failure !== undefined) for (const other of children) other.kill();
    });
    return new Promise<void>((resolve, reject) => {
      child.on('error', reject);
      child.on('exit', (code) => {
        if (code === 0 || totals.failures > 0) resolve();
        else reject(new Error(`a simulating process ended with code ${code}`));
      });
    });
  });
  await Promise.all(ended);
}

/** What all processes have lived through. */
class Totals {
  failures = 0;
  readonly start: number;
  readonly #options: Options;
  readonly #steering = new SteeringStats();
  readonly #cpuMs = new Map<number, number>();
  #lived = 0;
  #events = 0;

  constructor(options: Options) {
    this.#options = options;
    this.start = options.start;
  }

  add(worker: number, { cpuMs, report }: Lived): void {
    this.#steering.add(report);
    this.#cpuMs.set(worker, cpuMs);
    this.#lived += 1;
    this.#events += report.events;
    if (report.failure === undefined) return;
    this.failures += 1;
    const { trace } = this.#options;
    const { failure, seed } = report;
    // The trace has already shown the failure.
    if (!trace) console.log(failure.tail.join('\n'));
    const mode = MODES.map((name) => (this.#options[name] ? `--${name} ` : '')).join('');
    console.log(`\nseed ${seed} violated a property\n${failure.message}`);
    console.log(`reproduce: npm run suite sim -- ${mode}--seed ${seed} --trace`);
  }

  print(seconds: number): void {
    const cpuSeconds = [...this.#cpuMs.values()].reduce((sum, ms) => sum + ms, 0) / 1000;
    const outcome = this.failures === 0 ? 'all properties hold' : 'a property is violated';
    const each = Math.round(this.#events / this.#lived);
    const speed = Math.round(this.#events / cpuSeconds);
    console.log(
      `${this.#lived} seeds from ${this.start} on: ${outcome}; ${each} events a seed; ${seconds.toFixed(0)} s, ` +
        `${cpuSeconds.toFixed(0)} s of processor time, ${speed} events a processor second`,
    );
    if (this.#options.quorum) console.log(this.#steering.summary);
  }
}

function parse(args: readonly string[]) {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        seeds: { type: 'string' },
        start: { type: 'string', default: String(SEED) },
        seed: { type: 'string' },
        minutes: { type: 'string' },
        trace: { type: 'boolean', default: false },
        quorum: { type: 'boolean', default: false },
        queue: { type: 'boolean', default: false },
        outages: { type: 'boolean', default: false },
        machines: { type: 'boolean', default: false },
        hosts: { type: 'boolean', default: false },
        backlog: { type: 'boolean', default: false },
        instances: { type: 'boolean', default: false },
        // Set for the processes that this one starts.
        worker: { type: 'string', default: '0' },
        workers: { type: 'string' },
      },
    });
    const { backlog, hosts, instances, machines, outages, queue, quorum, trace } = values;
    const start = Number(values.seed ?? values.start);
    const minutes = Number(values.minutes ?? Number.POSITIVE_INFINITY);
    const usual = values.minutes === undefined ? 1_000 : Number.MAX_SAFE_INTEGER - start;
    const seeds = values.seed === undefined ? Number(values.seeds ?? usual) : 1;
    if (!Number.isSafeInteger(start) || !Number.isSafeInteger(seeds) || seeds < 1) return undefined;
    if (!(minutes > 0) || MODES.filter((name) => values[name]).length > 1) return undefined;
    const workers = Number(values.workers ?? Math.min(seeds, availableParallelism()));
    return {
      start,
      seeds,
      minutes,
      trace,
      outages,
      queue,
      quorum,
      instances,
      machines,
      hosts,
      backlog,
      worker: Number(values.worker),
      workers,
    };
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    return undefined;
  }
}

process.exitCode = await main(process.argv.slice(2));
