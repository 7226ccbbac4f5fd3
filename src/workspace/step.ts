import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { durationText } from '../protocol/duration.ts';
import type { Millis } from '../protocol/ids.ts';
import { withSandboxCause } from '../sandbox/blocked.ts';
import { runBash } from '../shell/bash.ts';
import { failureOf, type ProgramResult } from '../shell/program.ts';
import type { Confinement } from './confinement.ts';
import { daemonMark, endDaemons, hasDaemons } from './daemons.ts';
import { removeDependencyLinks } from './dependency-links.ts';
import { runIsolated } from './isolation/environment.ts';
import { unshareFiles } from './isolation/shared-files.ts';
import { attributeRepositories } from './nested-repositories.ts';
import { gitIn, type Worktree } from './place.ts';
import { asSetup } from './provenance.ts';
import { changeRecord, readRecord } from './record.ts';
import { includeAllFiles } from './sparse-checkout.ts';
import { Checkout } from './test-results/checkout.ts';
import { TestOutputReader } from './test-results/output.ts';
import { watchReports } from './test-results/reports.ts';
import { type TestResults, totalOf } from './test-results/results.ts';
import { takeVerifySeat } from './verify-seats.ts';

/** A command of the plan that this program runs in a worktree. */
export interface Step {
  /** A script for bash. */
  readonly command: string;
  /** Where it runs, relative to the top of the worktree. Default: the top. */
  readonly directory?: string | undefined;
  /** For `verify`: a path or glob, from `directory`, of the reports that are read instead of the output. */
  readonly report?: string | undefined;
  /** The whole environment; `RAFT_SLOT` and the variables of `daemonMark` are added. */
  readonly environment: Readonly<Record<string, string>>;
  /** Undefined only for a task without `sandbox: strict`. */
  readonly confinement: Confinement | undefined;
  readonly timeoutMs: Millis;
  /** Aborting ends the command and all that it has started. */
  readonly signal: AbortSignal;
  onOutput?(text: string): void;
}

/**
 * `could-not-start`: nothing is proven, neither good nor bad: a program is missing, or the command failed
 * without finding a test. With exit code 0 the kind is `passed` even if no test passed: see `tests`.
 * `reason`: for people; undefined when it passed.
 */
export interface StepResult {
  readonly kind: 'passed' | 'failed' | 'could-not-start' | 'timed-out' | 'cancelled';
  readonly exitCode: number | undefined;
  readonly reason: string | undefined;
  /** The end of both streams. */
  readonly output: string;
  readonly durationMs: Millis;
  /** Of `verify`. Absent if the command is not a known test runner. */
  readonly tests?: TestResults;
}

/** Longer, and others could not verify their work for too long. */
export const STEP_TIMEOUT_MS: Millis = 30 * 60_000;

/** Files from which dependencies are installed. */
const DEPENDENCIES = [
  'package.json',
  'package-lock.json',
  'npm-shrinkwrap.json',
  '.npmrc',
  'yarn.lock',
  '.yarnrc*',
  '.yarn/releases/**',
  '.yarn/plugins/**',
  'pnpm-lock.yaml',
  'pnpm-workspace.yaml',
  '.pnpmfile.*',
  'patches/**',
  'bun.lock*',
  'bunfig.toml',
  'requirements*.txt',
  'requirements*.in',
  'requirements/*.txt',
  'constraints*.txt',
  'pyproject.toml',
  'setup.py',
  'setup.cfg',
  'poetry.lock',
  'uv.lock',
  'uv.toml',
  'pdm.lock',
  'pylock*.toml',
  'environment.y*ml',
  'pixi.*',
  'Pipfile*',
  'Gemfile*',
  '*.gemspec',
  'composer.*',
  'go.mod',
  'go.sum',
  'go.work*',
  'Cargo.*',
  '.cargo/config*',
  'rust-toolchain*',
  'pom.xml',
  '*.gradle*',
  '*.versions.toml',
  'gradle.lockfile',
  '*.csproj',
  'Directory.Packages.props',
  'packages.lock.json',
  'mix.*',
  'pubspec.*',
  'Package.swift',
  'Package.resolved',
  'Podfile*',
  'deno.*',
  '.gitmodules',
  '.tool-versions',
  'mise.toml',
  '.mise.toml',
  '.nvmrc',
  '.node-version',
  '.python-version',
  '.ruby-version',
];

/**
 * Runs `setup` in a worktree, unless it has succeeded there and the files that name dependencies are still the same. Call
 * it before each use: also after a merge, the packages of others may be missing. Its daemons keep running until
 * `endDaemons`, after which it is needed again.
 */
export async function runSetup(worktree: Worktree, step: Step): Promise<StepResult> {
  const paths = DEPENDENCIES.map((name) => `:(glob)**/${name}`);
  const { stdout } = await gitIn(worktree, ['ls-files', '--stage', '-z', '--', ...paths], { signal: step.signal });
  const prepared = createHash('sha256').update(`${step.command}\0${stdout}`).digest('hex');
  const { needsDaemons, prepared: earlier } = (await readRecord(worktree.record)) ?? {};
  if (earlier === prepared && (!needsDaemons || (await hasDaemons(worktree)))) return NOT_NEEDED;
  await endDaemons(worktree);
  // A setup that fails or is killed may have removed what the earlier one installed.
  if (earlier !== undefined) await changeRecord(worktree.record, { prepared: undefined });
  await removeDependencyLinks(worktree);
  const startedAt = Date.now();
  // A sandbox prevents hard links to a cache, and a copy could give the command a file that is hidden from it.
  const unshare = () => (step.confinement === undefined ? unshareFiles(worktree, startedAt) : undefined);
  const run = () => attributeRepositories(worktree, () => runStep(worktree, step, 'setup')).finally(unshare);
  const result = resultOf(await asSetup(worktree, run), step);
  if (result.kind !== 'passed') return result;
  await includeAllFiles(worktree);
  await changeRecord(worktree.record, { prepared, needsDaemons: await hasDaemons(worktree) });
  return result;
}

const NOT_NEEDED: StepResult = { kind: 'passed', exitCode: 0, reason: undefined, output: '', durationMs: 0 };

/**
 * Runs `verify` in a clean checkout, where its output stays. At most `jobs` (default 1) run at a time on this machine,
 * over all processes of this user; waiting does not count for the timeout. Its daemons end before the next one starts.
 *
 * @throws SwarmError STOPPED after `signal` while it waits.
 */
export async function runVerify(worktree: Worktree, step: Step & { readonly jobs?: number }): Promise<StepResult> {
  const { jobs = 1, signal } = step;
  const release = await takeVerifySeat(jobs, {
    signal,
    onWait: () => step.onOutput?.('waiting for another verify command to finish\n'),
  });
  try {
    return await (step.report === undefined
      ? runAndReadOutput(worktree, step)
      : runAndReadReports(worktree, step, step.report));
  } finally {
    await endDaemons(worktree, 'verify').finally(release);
  }
}

async function runAndReadReports(worktree: Worktree, step: Step, pattern: string): Promise<StepResult> {
  const readReports = await watchReports(worktree, { pattern, directory: step.directory ?? '', signal: step.signal });
  const result = resultOf(await runStep(worktree, step, 'verify'), step);
  if (result.kind !== 'passed' && result.kind !== 'failed') return result;
  const outcome = await readReports();
  if ('tests' in outcome) return withTests(result, outcome.tests);
  // A command that has failed, for example in the compiler, has a better reason than its missing report.
  return result.kind === 'failed' ? result : { ...result, kind: 'failed', reason: outcome.error };
}

async function runAndReadOutput(worktree: Worktree, step: Step): Promise<StepResult> {
  const reader = new TestOutputReader(new Checkout(worktree.path, step.directory));
  const onOutput = (text: string): void => {
    reader.write(text);
    step.onOutput?.(text);
  };
  // One pipe keeps the order of lines: cargo names a test program on standard error, and its tests on standard output.
  const command = `exec 2>&1; ${step.command}`;
  return withTests(resultOf(await runStep(worktree, { ...step, command, onOutput }, 'verify'), step), reader.end());
}

function withTests(result: StepResult, tests: TestResults | undefined): StepResult {
  if (tests === undefined) return result;
  if (result.kind !== 'failed' || totalOf(tests.counts) > 0) return { ...result, tests };
  const reason = `no tests ran (${result.reason}), so nothing was verified`;
  return { ...result, tests, kind: 'could-not-start', reason };
}

function runStep(worktree: Worktree, step: Step, kind: 'setup' | 'verify'): Promise<ProgramResult> {
  const mark = daemonMark(worktree, kind === 'setup' ? step : kind);
  return runBash({
    ...step,
    script: step.command,
    // Without a terminal, runners must neither watch for changes nor write missing snapshots.
    environment: { CI: 'true', ...step.environment, ...mark, RAFT_SLOT: String(worktree.slot) },
    cwd: join(worktree.path, step.directory ?? ''),
    launch: (run) => runIsolated(worktree, step.confinement, run),
  });
}

function resultOf({ durationMs, end, output }: ProgramResult, { confinement, timeoutMs }: Step): StepResult {
  const failure = failureOf(end, timeoutMs);
  const common = { exitCode: failure === undefined ? 0 : failure.exitCode, output, durationMs };
  if (failure === undefined) return { kind: 'passed', reason: undefined, ...common };
  const { exitCode, outcome, reason } = failure;
  if (end.kind === 'could-not-start') return { kind: 'could-not-start', reason, ...common };
  if (outcome === 'timed-out')
    return { kind: outcome, reason: `timed out after ${durationText(timeoutMs)}`, ...common };
  // As bash defines them.
  if (exitCode === 126) return { kind: 'could-not-start', reason: 'command not executable', ...common };
  if (exitCode === 127) return { kind: 'could-not-start', reason: 'command not found', ...common };
  return { kind: outcome, reason: confinement ? withSandboxCause(reason, output) : reason, ...common };
}
