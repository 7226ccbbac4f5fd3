import { join } from 'node:path';
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { type BashRun, runBash } from '#base/shell/bash.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { inTemporaryFolder, writeFile } from '#base/shell/files.ts';
import { OutputTail } from '#base/shell/output.ts';
import { failureOf } from '#base/shell/program.ts';
import { OutputEnds, saveOutput } from '#base/state/saved-output.ts';
import { systemClock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { HookEnvironment } from './environment.ts';

export type HookPhase = 'pre' | 'post';

export interface HookRun extends Pick<BashRun, 'launch'> {
  readonly phase: HookPhase;
  /** Run in order until one fails, each in its own shell. */
  readonly scripts: readonly string[];
  readonly environment: HookEnvironment;
  readonly cwd: string;
  /** The time limit for all scripts together. Default: 30 s. */
  readonly timeoutMs?: Millis;
  /** How much of the output the caller keeps. Longer output is saved in a file, which the end of `stderr` names. */
  readonly keptChars?: number;
  readonly signal: AbortSignal;
  onOutput?(text: string): void;
}

/** The result of one phase's hooks. */
export interface HookReport {
  readonly phase: HookPhase;
  /** SHA-256 in hexadecimal of each script that was started, in order. Identifies the scripts without their text. */
  readonly scriptHashes: readonly string[];
  readonly outcome: 'succeeded' | 'failed' | 'timed-out' | 'cancelled';
  readonly exitCode: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
  readonly durationMs: Millis;
  /** Describes the failure; undefined on success. */
  readonly reason: string | undefined;
}

const DEFAULT_TIMEOUT_MS = 30_000;

/** Runs the hooks of one phase. The caller has checked that they are allowed, see `trust.ts`. */
export async function runHook(run: HookRun): Promise<HookReport> {
  const { taskFile, variables } = run.environment;
  if (taskFile === undefined) return runScripts(run, variables);
  return inTemporaryFolder(async (folder) => {
    const file = join(folder, 'task.txt');
    await writeFile(file, taskFile, { mode: 0o600 });
    return await runScripts(run, { ...variables, TASK_FILE: file });
  });
}

async function runScripts(run: HookRun, environment: Readonly<Record<string, string>>): Promise<HookReport> {
  const { keptChars = MAX_OUTPUT_CHARS, phase, scripts, timeoutMs = DEFAULT_TIMEOUT_MS } = run;
  const begun = systemClock.now();
  const stdout = new OutputTail();
  const stderr = new OutputTail();
  const scriptHashes: string[] = [];
  const ends = new OutputEnds();
  const onOutput = (text: string): void => {
    ends.add(text);
    run.onOutput?.(text);
  };
  const report = (verdict: Verdict): HookReport => {
    if (ends.length > keptChars) stderr.add(`\n${saveOutput(ends.text)}\n`);
    const durationMs = Math.round(systemClock.now() - begun);
    return { phase, ...verdict, scriptHashes, stdout: stdout.text, stderr: stderr.text, durationMs };
  };
  for (const script of scripts) {
    scriptHashes.push(sha256Of(script));
    const left = Math.max(1, timeoutMs - (systemClock.now() - begun));
    const result = await runBash({ ...run, script, environment, onOutput, timeoutMs: left });
    stdout.add(result.stdout);
    stderr.add(result.stderr);
    const failure = failureOf(result.end, timeoutMs);
    if (failure !== undefined) return report(failure);
  }
  return report(SUCCEEDED);
}

type Verdict = Pick<HookReport, 'outcome' | 'exitCode' | 'reason'>;

const SUCCEEDED: Verdict = { outcome: 'succeeded', exitCode: 0, reason: undefined };
