import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { durationText } from '../protocol/duration.ts';
import type { Millis } from '../protocol/ids.ts';
import { runBash } from '../shell/bash.ts';
import { failureOf, type ProgramResult } from '../shell/program.ts';
import { removeDependencyLinks } from './dependency-links.ts';
import { attributeRepositories } from './nested-repositories.ts';
import { gitIn, type Worktree } from './place.ts';
import { asSetup } from './provenance.ts';
import { changeRecord, readRecord } from './record.ts';
import { takeVerifySeat } from './verify-seats.ts';

/** A command of the plan that this program runs in a worktree. */
export interface Step {
  /** A script for bash. */
  readonly command: string;
  /** Where it runs, relative to the top of the worktree. Default: the top. */
  readonly directory?: string | undefined;
  /** The whole environment; `RAFT_SLOT` is added. */
  readonly environment: Readonly<Record<string, string>>;
  readonly timeoutMs: Millis;
  /** Aborting ends the command and all that it has started. */
  readonly signal: AbortSignal;
  onOutput?(text: string): void;
}

/**
 * `could-not-start`: nothing is proven, neither good nor bad: a program is missing, or no test ran.
 * `reason`: for people; undefined when it passed.
 */
export interface StepResult {
  readonly kind: 'passed' | 'failed' | 'could-not-start' | 'timed-out' | 'cancelled';
  readonly exitCode: number | undefined;
  readonly reason: string | undefined;
  /** The end of both streams. */
  readonly output: string;
  readonly durationMs: Millis;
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
 * it before each use: also after a merge, the packages of others may be missing.
 */
export async function runSetup(worktree: Worktree, step: Step): Promise<StepResult> {
  const paths = DEPENDENCIES.map((name) => `:(glob)**/${name}`);
  const { stdout } = await gitIn(worktree, ['ls-files', '--stage', '-z', '--', ...paths], { signal: step.signal });
  const prepared = createHash('sha256').update(`${step.command}\0${stdout}`).digest('hex');
  const earlier = (await readRecord(worktree.record))?.prepared;
  if (earlier === prepared) return NOT_NEEDED;
  // A setup that fails or is killed may have removed what the earlier one installed.
  if (earlier !== undefined) await changeRecord(worktree.record, { prepared: undefined });
  await removeDependencyLinks(worktree);
  const run = () => attributeRepositories(worktree, () => runStep(worktree, step));
  const result = resultOf(await asSetup(worktree, run), step);
  if (result.kind === 'passed') await changeRecord(worktree.record, { prepared });
  return result;
}

const NOT_NEEDED: StepResult = { kind: 'passed', exitCode: 0, reason: undefined, output: '', durationMs: 0 };

/**
 * Runs `verify` in a clean checkout, where its output stays. At most `jobs` (default 1) run at a time on this machine,
 * over all processes of this user; waiting does not count for the timeout.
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
    const result = resultOf(await runStep(worktree, step), step);
    const isSilent = result.kind === 'passed' || result.kind === 'failed';
    const reason = isSilent ? whyNothingRan(result.output) : undefined;
    return reason === undefined ? result : { ...result, kind: 'could-not-start', reason };
  } finally {
    release();
  }
}

function runStep(worktree: Worktree, step: Step): Promise<ProgramResult> {
  return runBash({
    ...step,
    script: step.command,
    // Without a terminal, runners must neither watch for changes nor write missing snapshots.
    environment: { CI: 'true', ...step.environment, RAFT_SLOT: String(worktree.slot) },
    cwd: join(worktree.path, step.directory ?? ''),
  });
}

function resultOf({ durationMs, end, output }: ProgramResult, { timeoutMs }: Step): StepResult {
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
  return { kind: outcome, reason, ...common };
}

/** What test runners print when they find no test. Several exit with 0 then. */
const NO_TESTS: readonly RegExp[] = [
  // vitest, mocha · jest, playwright, gradle · pytest · unittest · node:test
  /No test files found/,
  /No tests found/i,
  /no tests ran/i,
  /^Ran 0 tests in/m,
  /^(?:#|\u2139) tests 0$/m,
  // go · cargo · phpunit · rspec · minitest · mocha · maven · dotnet
  /no tests to run|\[no test files\]/i,
  /^running 0 tests$/m,
  /No tests executed!/,
  /\b0 examples, 0 failures/,
  /\b0 runs, 0 assertions/,
  /^\s*0 passing/m,
  /No tests were (?:found|executed)/i,
  /No test is available/,
  // The script that `npm init` writes, and none at all.
  /no test specified/,
  /Missing script: "/,
];

/** Printed by the same runners when a test ran. */
const SOME_TESTS =
  /\b[1-9]\d* (?:passed|passing|failed|failing|tests?\b|examples?\b|runs?\b)|^(?:not )?ok \d|^ok\s+\S+\s+(?:[\d.]+s|\(cached\))(?!.*\[no tests)|^--- (?:FAIL|PASS)|^(?:#|\u2139) tests [1-9]|Tests(?: run)?: +[1-9]/m;

/** Undefined if a test ran, or if the command runs something else than tests. */
export function whyNothingRan(output: string): string | undefined {
  const text = stripVTControlCharacters(output);
  if (SOME_TESTS.test(text)) return undefined;
  const said = NO_TESTS.map((pattern) => pattern.exec(text)?.[0]).find((match) => match !== undefined);
  return said === undefined ? undefined : `no tests ran ("${said.trim()}"), so nothing was verified`;
}
