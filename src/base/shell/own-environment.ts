import { closeSync, readFileSync, readSync, realpathSync, writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import { ifMissing, orElse } from '../errors/errors.ts';
import { openSync } from './files.ts';
import { type Spawned, spawnPlain } from './spawn.ts';

/**
 * Every process of the same user, and so every task, can read the environment that a process was started with from
 * `/proc/PID/environ`, even if variables are deleted from `process.env` later. API keys must not be in it.
 */

/** Variables that Node, libc or the loader read at the start of a process. */
const READ_AT_START =
  /^(PATH|HOME|PWD|LANG|LANGUAGE|LC_.*|TERM|COLORTERM|USER|LOGNAME|SHELL|TMPDIR|TZ|CI|NO_COLOR|FORCE_COLOR|(XDG|LD|DYLD|UV|NODE|OPENSSL|SSL|MALLOC|GLIBC|RAFT_MANAGER)_.*)$/;
const NAMES_A_SECRET = /TOKEN|SECRET|KEY|PASS|AUTH|CREDENTIAL/;

/** Names the descriptor from which a process started by `spawnOwn` reads the other variables. */
const HANDED_OVER = 'RAFT_MANAGER_ENVIRONMENT_FD';
const HANDED_OVER_FD = 4;

function mayBeSeen(name: string): boolean {
  return READ_AT_START.test(name) && !NAMES_A_SECRET.test(name);
}

/**
 * Starts another process of this program with `environment`. Secrets are passed through a pipe, which it
 * reads by calling `takeEnvironment` first. It has an IPC channel, and its output goes to the descriptor `log`.
 */
export function spawnOwn(
  command: readonly string[],
  log: number | 'ignore',
  environment: NodeJS.ProcessEnv = process.env,
): Spawned {
  const entries = Object.entries(environment);
  const seen = Object.fromEntries(entries.filter(([name]) => mayBeSeen(name)));
  const secrets = Object.fromEntries(entries.filter(([name]) => !mayBeSeen(name)));
  return spawnPlain(command, {
    // A supervisor may outlive the folder in which it was started.
    cwd: orElse(() => realpathSync.native('.'), ifMissing) ?? '/',
    environment: { ...seen, [HANDED_OVER]: String(HANDED_OVER_FD) },
    stdio: ['ignore', log, log, 'ipc', new TextEncoder().encode(JSON.stringify(secrets))],
  });
}

/** Adds the variables passed by `spawnOwn` to `process.env`, and hides the secrets of a user's own environment. */
export function takeEnvironment(): void {
  const { [HANDED_OVER]: descriptor } = process.env;
  if (descriptor !== undefined) {
    delete process.env[HANDED_OVER];
    const text = readFileSync(Number(descriptor), 'utf8');
    closeSync(Number(descriptor));
    // Empty when the starting process has already ended.
    Object.assign(process.env, text === '' ? {} : JSON.parse(text));
  }
  hideEnvironment();
}

let isHidden = false;

/**
 * Blanks the secrets in the environment that this process was started with; `process.env` does not change. Linux only:
 * elsewhere, and if the kernel refuses, they stay visible.
 */
export function hideEnvironment(): void {
  // The `process.env` of a worker thread is a copy, but the blanked memory belongs to the whole process.
  if (isHidden || !isMainThread || process.platform !== 'linux') return;
  isHidden = true;
  try {
    const initial = readFileSync('/proc/self/environ');
    const secrets = secretsIn(initial);
    if (secrets.length === 0) return;
    const memory = openSync('/proc/self/mem', 'r+');
    try {
      blank(memory, initial, secrets);
    } finally {
      closeSync(memory);
    }
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
  }
}

interface Secret {
  readonly name: string;
  /** Offset of its value. */
  readonly at: number;
  /** The length of the value in bytes. */
  readonly length: number;
}

function secretsIn(initial: Buffer): readonly Secret[] {
  const secrets: Secret[] = [];
  for (let at = 0; at < initial.length;) {
    const end = initial.indexOf(0, at) === -1 ? initial.length : initial.indexOf(0, at);
    const name = initial.toString('utf8', at, end).split('=', 1)[0] ?? '';
    const value = at + Buffer.byteLength(name) + 1;
    if (value < end && !mayBeSeen(name)) secrets.push({ name, at: value, length: end - value });
    at = end + 1;
  }
  return secrets;
}

function blank(memory: number, initial: Buffer, secrets: readonly Secret[]): void {
  const start = initialAddress();
  const found = Buffer.alloc(initial.length);
  readSync(memory, found, 0, found.length, start);
  if (!found.equals(initial)) return;
  for (const { name, at, length } of secrets) {
    const { [name]: value } = process.env;
    // A variable that was set again is stored elsewhere in memory.
    delete process.env[name];
    if (value !== undefined) process.env[name] = value;
    writeSync(memory, Buffer.alloc(length), 0, length, start + at);
  }
}

/** `env_start`, the 50th field of proc_pid_stat(5). The second is the program's name, which may hold anything. */
function initialAddress(): number {
  const stat = readFileSync('/proc/self/stat', 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(fields[50 - 3]);
}
