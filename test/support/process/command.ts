import type { ChildProcess } from 'node:child_process';
import { testAborter } from '../runner.ts';
import { pendingWaits, waitFor } from '../waits.ts';

/** Of each output of a command that did not exit. */
const MAX_SHOWN_OUTPUT = 300;
/** Of each output of a command that has failed. */
const MAX_FAILURE_OUTPUT = 4_000;
/** Lets a test finish the step that has caused a failure, and then ask for the exit code. */
const GRACE_MS = 10_000;
/** Other signals come from the test or its scripts. */
const CRASH_SIGNALS: readonly (string | null)[] = ['SIGABRT', 'SIGBUS', 'SIGILL', 'SIGSEGV', 'SIGTRAP'];

export interface Ended {
  /** `null` when a signal ended it. */
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** One command that was started and may still be at work. */
export interface Command {
  readonly pid: number;
  /** What it has written so far. */
  stdout(): string;
  stderr(): string;
  readonly ended: Promise<Ended>;
  signal(name: NodeJS.Signals): void;
}

/**
 * Collects the output of a process. If it fails, the current test fails `graceMs` later with that output, whatever it is
 * waiting for. As with a rejected promise, that does not apply to a handled failure: one of a command whose `ended` the
 * test has read, or that it has sent a signal.
 */
export function watchProcess(child: ChildProcess, graceMs = GRACE_MS): Command {
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      output[name] += text;
    });
  }
  const ended = new Promise<Ended>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (exitCode) => resolve({ exitCode, ...output }));
  });
  const commandLine = child.spawnargs.join(' ');
  const tails = (length: number): string =>
    `--- stdout\n${output.stdout.slice(-length)}\n--- stderr\n${output.stderr.slice(-length)}`;

  const abortTest = testAborter();
  let isHandled = false;
  const reportFailure = (cause: string): void => {
    if (isHandled) return;
    const waits = pendingWaits().map((what) => `still waiting for: ${what}`);
    abortTest(new Error([`${commandLine} failed with ${cause}`, tails(MAX_FAILURE_OUTPUT), ...waits].join('\n')));
  };
  // Not `close`: the children of a failed process may keep its pipes open.
  child.once('exit', (exitCode, signal) => {
    const hasFailed = exitCode === null ? CRASH_SIGNALS.includes(signal) : exitCode !== 0;
    if (hasFailed) setTimeout(reportFailure, graceMs, signal ?? `exit code ${exitCode}`).unref();
  });

  return {
    pid: child.pid ?? 0,
    stdout: () => output.stdout,
    stderr: () => output.stderr,
    get ended() {
      isHandled = true;
      return waitFor(() => `the exit of ${commandLine}\n${tails(MAX_SHOWN_OUTPUT)}`, ended);
    },
    signal(name) {
      isHandled = true;
      child.kill(name);
    },
  };
}
