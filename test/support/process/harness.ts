import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, TestRunner } from 'vitest';
import { inProcessCommandsEnded, isClientCommand, prefersInProcess, runInProcess } from '../cli/in-process.ts';
import { processesWith } from '../processes.ts';
import { waitFor } from '../waits.ts';
import { type Command, type Ended, watchProcess } from './command.ts';

export type { Command, Ended };

/** This repository. */
export const ROOT = resolve(import.meta.dirname, '../../..');

/** The command as `npm run build` leaves it. */
export const MAIN = join(ROOT, 'dist/bin/main.js');

/** A file of `src/` with its imports, as an address from which a program on standard input can import it. */
export function moduleUrl(source: string): string {
  const { outputFiles } = buildSync({
    entryPoints: [join(ROOT, 'src', source)],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
  });
  return `data:text/javascript;base64,${Buffer.from(outputFiles[0]?.contents ?? []).toString('base64')}`;
}

/** No step takes so long: a test that waits longer waits for an event that will not come. */
export const PATIENCE_MS = 250_000;
const LOOK_AGAIN_MS = 20;
/** Of each log, when a test failed: the end is what tells. */
const MAX_SHOWN_LOG = 4_000;

/** Where and how a command runs. */
interface Place {
  readonly cwd: string;
  /** The words that stand for `raft-manager`. Default: this build. */
  readonly program?: readonly [string, ...(readonly string[])];
}

/** A temporary folder in which commands are run, and everything that they leave behind. */
export interface Project {
  /** Where commands and tasks run. */
  readonly folder: string;
  /** The state folder that commands use unless told otherwise. */
  readonly state: string;
  /** Of its commands. */
  readonly env: NodeJS.ProcessEnv;
  /** Writes a file into the folder and returns its path. */
  write(name: string, text: string): string;
  read(name: string): string;
  /** Starts `raft-manager ARGS` as a process. */
  start(args: readonly string[], place?: Place): Command;
  /** Runs it inside the test's process. It must not get as far as starting a swarm or a server. */
  call(args: readonly string[], options?: { readonly cwd?: string; readonly input?: string }): Promise<Ended>;
  /** Runs it to its end: with `call` if it is a client command and `prefersInProcess`, and otherwise with `start`. */
  run(args: readonly string[], place?: Place): Promise<Ended>;
  /** Live processes that this test has to answer for: commands, nodes, tasks, hooks. */
  processes(): readonly number[];
}

/**
 * Makes a project for the current test. At its end, passed or failed, no process and no file is left. `more`: what its
 * commands find in their environment besides.
 */
export function openProject(more: NodeJS.ProcessEnv = {}): Project {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  const state = join(folder, 'state');
  const temporary = join(folder, 'tmp');
  mkdirSync(temporary);
  const env: NodeJS.ProcessEnv = {
    PATH: process.env.PATH,
    RAFT_MANAGER_NO_SANDBOX: process.env.RAFT_MANAGER_NO_SANDBOX ?? '',
    HOME: process.env.HOME,
    LANG: 'C.UTF-8',
    NO_COLOR: '1',
    TMPDIR: temporary,
    RAFT_MANAGER_DIR: state,
    RAFT_MANAGER_TRUST_DIR: join(folder, 'trust'),
    ...more,
  };
  const start: Project['start'] = (args, { cwd, program = [process.execPath, MAIN] } = { cwd: folder }) =>
    watchProcess(spawn(program[0], [...program.slice(1), ...args], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] }));
  const call: Project['call'] = (args, { cwd = folder, input = '' } = {}) =>
    runInProcess(args, { cwd, environment: { ...env }, executable: MAIN, input });
  const mayCall = prefersInProcess();
  onTestFinished(async ({ task }) => {
    // First, because a running swarm removes folders while they are listed.
    await killAll(folder);
    if (task.result?.state === 'fail') console.error(logsIn(folder));
    await inProcessCommandsEnded();
    rmSync(folder, { recursive: true, force: true });
  });
  return {
    folder,
    state,
    env,
    start,
    call,
    run(args, place) {
      const needsProcess = !isClientCommand(args) || place?.program !== undefined || env.NODE_OPTIONS !== undefined;
      return mayCall && !needsProcess ? call(args, place) : start(args, place).ended;
    },
    processes: () => processesWith(folder),
    read: (name) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : ''),
    write(name, text) {
      const path = join(folder, name);
      writeFileSync(path, text);
      return path;
    },
  };
}

/** The logs of supervisors and instances, printed when a test fails. */
function logsIn(folder: string): string {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const logs = files.filter((file) => file.endsWith('.log')).sort();
  return logs.map((file) => `--- ${file}\n${lastLines(join(folder, file))}`).join('\n');
}

function lastLines(path: string): string {
  return readFileSync(path, 'utf8').slice(-MAX_SHOWN_LOG);
}

/** What a command that must succeed prints. */
export async function ok(project: Pick<Project, 'run'>, args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await project.run(args);
  expect(exitCode, stderr).toBe(0);
  return stdout.trim();
}

export async function json<T>(project: Pick<Project, 'run'>, args: readonly string[]): Promise<T> {
  return JSON.parse(await ok(project, [...args, '--json'])) as T;
}

/** Waits until `look` finds something, and says what it was waiting for when it never does. */
export function eventually<T>(what: string | (() => string), look: Look<T>): Promise<T> {
  const describe = typeof what === 'string' ? () => what : what;
  return waitFor(describe, poll(describe, look));
}

type Look<T> = () => T | undefined | false | Promise<T | undefined | false>;

async function poll<T>(describe: () => string, look: Look<T>): Promise<T> {
  const test = TestRunner.getCurrentTest();
  for (const deadline = performance.now() + PATIENCE_MS; TestRunner.getCurrentTest() === test;) {
    const began = performance.now();
    const found = await look();
    if (found !== undefined && found !== false) return found;
    const now = performance.now();
    if (now > deadline) throw new Error(`waited in vain for: ${describe()}`);
    // A look that starts a process takes a processor from what is waited for.
    await delay(Math.max(LOOK_AGAIN_MS, now - began));
  }
  // The test has ended, and its remaining steps must not run beside the next one.
  return new Promise(() => undefined);
}

/** Waits until the project has no process any more. */
export async function allGone(project: Project): Promise<void> {
  await eventually(
    () => `the end of ${project.processes().join(', ')}`,
    () => project.processes().length === 0,
  );
}

export async function killAll(folder: string): Promise<void> {
  await eventually('the processes of a test to be gone after SIGKILL', () => {
    const left = processesWith(folder);
    // Stopped first: none of them may notice the end of another and tidy up.
    for (const signal of ['SIGSTOP', 'SIGKILL'] as const) for (const pid of left) kill(pid, signal);
    return left.length === 0;
  });
}

export function kill(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if (!isGone(error)) throw error;
  }
}

/** The process has ended, or belongs to another user. */
function isGone(error: unknown): boolean {
  if (!(error instanceof Error && 'code' in error)) return false;
  return ['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(String(error.code));
}
