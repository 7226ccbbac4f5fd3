import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

/**
 * `npm run bench:compare -- --baseline DIR [--rounds N]`: this checkout against another built one, for the Claude Code
 * hook, `status`, `up` and log throughput. The two take turns, so that changing load affects both alike.
 */

const ROOT = resolve(import.meta.dirname, '..');
const { values } = parseArgs({ options: { baseline: { type: 'string' }, rounds: { type: 'string', default: '5' } } });
const ROUNDS = Number(values.rounds);
/** Calls of the hook and of `status` per round. */
const CALLS = 8;
const LOG_BENCHMARK = 'bench --workload submit --in-flight 64 --duration 2s --rounds 3 --failovers 0 --json'.split(' ');

interface Build {
  readonly checkout: string;
  /** The project in which its commands run. */
  readonly project: string;
  readonly samples: Map<string, number[]>;
}

if (values.baseline === undefined || !existsSync(join(values.baseline, 'dist/bin/main.js')) || !(ROUNDS >= 1)) {
  console.error('usage: npm run bench:compare -- --baseline BUILT_CHECKOUT [--rounds N]');
  process.exit(2);
}

const events = JSON.parse(readFileSync(join(ROOT, 'test/fixtures/claude-code/hook-events.json'), 'utf8'));
const baseline = openBuild(resolve(values.baseline));
const current = openBuild(ROOT);
try {
  for (let round = 0; round < ROUNDS; round++)
    measureRound(round % 2 === 0 ? [baseline, current] : [current, baseline]);
  printMedians();
} finally {
  for (const build of [baseline, current]) {
    run(build, ['down']);
    rmSync(build.project, { recursive: true, force: true });
  }
}

function openBuild(checkout: string): Build {
  const project = mkdtempSync(join(tmpdir(), 'raft-manager-bench-'));
  mkdirSync(join(project, '.git'));
  return { checkout, project, samples: new Map() };
}

function measureRound(builds: readonly Build[]): void {
  for (const build of builds) {
    record(build, 'up, three instances: ms', succeed(build, ['up', '--agents', '3']).wallMs);
    succeed(build, ['down']);
  }
  for (const build of builds) succeed(build, ['up']);
  for (let call = 0; call < CALLS; call++) for (const build of builds) measureCalls(build);
  for (const build of builds) {
    succeed(build, ['down']);
    rmSync(join(build.project, '.raft-manager'), { recursive: true });
  }
  for (const build of builds) {
    record(
      build,
      'log, 64 in flight: submissions/s',
      JSON.parse(succeed(build, LOG_BENCHMARK).stdout).rows[0].perSecond,
    );
  }
}

function measureCalls(build: Build): void {
  const edit = { tool_name: 'Edit', tool_input: { file_path: join(build.project, 'a.ts') }, cwd: build.project };
  const hook = succeed(build, ['hook'], JSON.stringify({ ...events.PreToolUse[0], ...edit }));
  if (hook.stdout !== '') throw new Error(`the hook did not check the edit: ${hook.stdout}`);
  for (const [name, { wallMs, cpuMs }] of Object.entries({ hook, status: succeed(build, ['status']) })) {
    record(build, `${name}: ms`, wallMs);
    record(build, `${name}: CPU ms`, cpuMs);
  }
}

function record({ samples }: Build, name: string, value: number): void {
  samples.set(name, [...(samples.get(name) ?? []), value]);
}

function printMedians(): void {
  const print = (name: string, cells: readonly string[]): void =>
    console.log(name.padEnd(36) + cells.map((cell) => cell.padStart(10)).join(''));
  print('median', ['baseline', 'current', 'ratio']);
  for (const name of current.samples.keys()) {
    const [before, after] = [medianOf(baseline, name), medianOf(current, name)];
    print(name, [before.toFixed(0), after.toFixed(0), (after / before).toFixed(2)]);
  }
}

function medianOf({ samples }: Build, name: string): number {
  const sorted = (samples.get(name) ?? []).toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}

function succeed(build: Build, args: readonly string[], input = ''): ReturnType<typeof run> {
  const result = run(build, args, input);
  if (result.status !== 0) throw new Error(`${build.checkout}: ${args.join(' ')} failed: ${result.stderr}`);
  return result;
}

/** Runs the command in bash, whose `times` prints the CPU time of its children in the last line. */
function run({ checkout, project }: Build, args: readonly string[], input = '') {
  const command = [process.execPath, join(checkout, 'bin/raft-manager'), ...args];
  const startedAt = performance.now();
  const { status, stdout, stderr } = spawnSync('bash', ['-c', '"$@"; s=$?; times >&2; exit $s', 'bash', ...command], {
    cwd: project,
    env: { PATH: process.env.PATH, HOME: project },
    encoding: 'utf8',
    input,
  });
  const wallMs = performance.now() - startedAt;
  const times = [...(stderr.trim().split('\n').at(-1) ?? '').matchAll(/(\d+)m([\d.]+)s/g)];
  const cpuMs = 1_000 * times.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
  return { status, stdout, stderr, wallMs, cpuMs };
}
