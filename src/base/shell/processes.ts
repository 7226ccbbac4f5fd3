import { readdirSync, readFile, readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ifCode, invariant, isCode, orElse } from '../errors/errors.ts';
import type { Millis } from '../values/ids.ts';
import { spawnSync } from './spawn.ts';

/** First pause between checks whether a group has ended. Each is twice as long as the one before, up to `MAX_CHECK_MS`. */
const CHECK_MS: Millis = 5;
const MAX_CHECK_MS: Millis = 40;
/** Limits the wait for killed processes, because one in an uninterruptible system call may never end. */
const KILLED_MS: Millis = 2_000;

type SessionListener = (pid: number, change: 'begun' | 'ended', graceMs?: Millis) => void;
let listener: SessionListener | undefined;

/** Reports the sessions in which programs run to `told`, so that another process can end them if this one is killed. */
export function reportSessions(told: SessionListener): void {
  listener = told;
}

/** `pid`: of the process that leads the session. `graceMs`: its time between SIGTERM and SIGKILL, unless the default. */
export function reportSession(pid: number, change: 'begun' | 'ended', graceMs?: Millis): void {
  listener?.(pid, change, graceMs);
}

/** Ends all process groups of the session that `pid` leads, as `endGroup` does. Without /proc, only its own group. */
export async function endSession(pid: number, graceMs: Millis): Promise<void> {
  await Promise.all([...new Set([pid, ...groupsOf(pid)])].map((group) => endGroup(group, graceMs)));
}

function groupsOf(session: number): readonly number[] {
  return listMembers().flatMap((member) => (member.session === session ? [member.group] : []));
}

interface GroupMember {
  readonly group: number;
  readonly session: number;
  readonly hasEnded: boolean;
}

/** The ids of all visible processes. Empty without /proc. */
export function listPids(): readonly number[] {
  return (orElse(() => readdirSync('/proc'), ifUnreadable) ?? []).filter((name) => /^\d+$/.test(name)).map(Number);
}

function listMembers(): readonly GroupMember[] {
  return listPids().flatMap((pid) => {
    const stat = readIfThere(`/proc/${pid}/stat`);
    if (stat === undefined) return [];
    const [state, , group, session] = fieldsOf(stat);
    return { group: Number(group), session: Number(session), hasEnded: hasEnded(state) };
  });
}

/** Sends SIGTERM to the group that `pid` leads, and SIGKILL after it has ended or `graceMs` have passed. */
async function endGroup(pid: number, graceMs: Millis): Promise<void> {
  signalGroup(pid, 'SIGTERM');
  await killAfter(pid, graceMs);
}

/** Resolves when all processes of the group that `pid` leads have ended. Kills those that still run after `graceMs`. */
export async function killAfter(pid: number, graceMs: Millis): Promise<void> {
  if (await endsWithin(pid, graceMs)) return;
  signalGroup(pid, 'SIGKILL');
  // A killed process ends only when it is next scheduled.
  await endsWithin(pid, KILLED_MS);
}

async function endsWithin(pid: number, ms: Millis): Promise<boolean> {
  const deadline = performance.now() + ms;
  for (let pauseMs = CHECK_MS; isRunning(pid); pauseMs = Math.min(2 * pauseMs, MAX_CHECK_MS)) {
    if (performance.now() >= deadline) return false;
    await delay(pauseMs);
  }
  return true;
}

/**
 * False when no process of the group that `pid` leads can be signalled, or all have ended. One that has ended takes signals
 * until its parent has collected it, which the first process of a container may never do.
 */
function isRunning(pid: number): boolean {
  if (!signalGroup(pid, 0)) return false;
  const members = listMembers().filter(({ group }) => group === pid);
  return members.length === 0 || members.some((member) => !member.hasEnded);
}

/** Sends a signal to all processes of the group that `pid` leads. False when none can receive one from this process. */
export function signalGroup(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    process.kill(-pid, signal);
    return true;
  } catch (error) {
    // EPERM: the remaining processes run as another user (`sudo`), and cannot be signalled.
    if (isCode(error, 'ESRCH', 'EPERM')) return false;
    throw error;
  }
}

/** Environment variables that identify processes. */
export type Mark = Readonly<Record<string, string>>;

/** The time between SIGTERM and SIGKILL, in which `git` removes its lock files. */
const GRACE_MS: Millis = 500;
/** Interval of checks whether marked processes have ended: each reads the environment of all processes. */
const SEARCH_MS: Millis = 20;
/** Limits how long new processes are looked for after the grace period, if some are started faster than they can be ended. */
const MAX_ROUNDS = 100;

/**
 * Ends all processes of this user that have these variables in their environment, whatever group, session or parent they
 * have. Linux only: elsewhere nothing happens.
 *
 * A pid namespace would end them as surely. But in one the holders of our locks look dead (`consensus/storage/folder-lock.ts`), and
 * an agent that calls `raft-manager` there could start a second swarm on the same data.
 *
 * @param spared - as for `findMarked`.
 */
export async function endMarked(mark: Mark, graceMs: Millis = GRACE_MS, spared?: RegExp): Promise<void> {
  const killAt = performance.now() + graceMs;
  const told = new Set<number>();
  for (let round = 0; round < MAX_ROUNDS; round += performance.now() < killAt ? 0 : 1) {
    const found = await findMarked(mark, spared);
    if (found.length === 0) return;
    const isOver = performance.now() >= killAt;
    for (const pid of found) {
      if (isOver) signalOne(pid, 'SIGKILL');
      else if (!told.has(pid)) signalOne(pid, 'SIGTERM');
      told.add(pid);
    }
    await delay(SEARCH_MS);
  }
}

/** `USER_HZ`, the unit of times in proc_pid_stat(5). */
const TICKS_PER_SECOND = 100;

/** Session leaders that have these variables and started within the last `withinMs`. Linux only: empty elsewhere. */
export async function recentSessions(mark: Mark, withinMs: Millis): Promise<readonly number[]> {
  if (process.platform !== 'linux') return [];
  const since = uptime() - withinMs / 1_000;
  return (await findMarked(mark)).filter((pid) => {
    const stat = readIfThere(`/proc/${pid}/stat`);
    const fields = stat === undefined ? [] : fieldsOf(stat);
    return Number(fields[3]) === pid && Number(fields[19]) / TICKS_PER_SECOND >= since;
  });
}

/**
 * The other processes of this user that have these variables; an undefined value matches any. Linux only: none elsewhere.
 *
 * @param spared - matches the command lines to leave out, in which each argument ends with NUL.
 */
export async function findMarked(mark: Partial<Mark>, spared?: RegExp): Promise<readonly number[]> {
  if (process.platform !== 'linux') return [];
  const words = Object.entries(mark).map(([name, value]) =>
    Buffer.from(`\0${name}=${value === undefined ? '' : `${value}\0`}`).toString('latin1'),
  );
  invariant(words.length > 0, 'an empty mark would match every process');
  return [...(await readEnvironments())]
    .filter(([, environment]) => words.every((word) => `\0${environment}`.includes(word)))
    .filter(([pid]) => !spared?.test(readIfThere(`/proc/${pid}/cmdline`) ?? ''))
    .map(([pid]) => pid);
}

/** Limits the search on a machine where short processes start all the time. A daemon forks twice, and its wrappers once each. */
const MAX_LISTINGS = 10;

/**
 * The environments of all other processes, by pid. A process that has ended before it was read may have left a child that
 * the listing lacks, as a daemon does when it starts, so the processes are then listed again.
 */
async function readEnvironments(): Promise<ReadonlyMap<number, string>> {
  const environments = new Map<number, string>();
  for (let listing = 0; listing < MAX_LISTINGS; listing += 1) {
    const skipped = new Set([process.pid, ...kernelThreads()]);
    const pids = listPids().filter((pid) => !skipped.has(pid) && !environments.has(pid));
    await Promise.all(pids.map(async (pid) => environments.set(pid, await readEnvironment(pid))));
    if (pids.every((pid) => environments.get(pid) !== '')) break;
  }
  return environments;
}

/** The bit that marks a kernel thread in the flags of proc_pid_stat(5). */
const PF_KTHREAD = 0x20_0000;

/** kthreadd and its children, which are often half of all processes. Empty in a PID namespace, where pid 2 is another process. */
function kernelThreads(): readonly number[] {
  const flags = Number(fieldsOf(readIfThere('/proc/2/stat') ?? '')[6]);
  if ((flags & PF_KTHREAD) === 0) return [];
  return [2, ...(readIfThere('/proc/2/task/2/children') ?? '').split(' ').map(Number)];
}

/** The variables that the ancestors of this process were started with, the parent first. Linux and macOS only. */
export async function* ancestorEnvironments(): AsyncGenerator<Readonly<Record<string, string>>> {
  const read = process.platform === 'darwin' ? variablesFromPs : variablesOf;
  for (let pid = process.ppid; pid > 0; pid = processInfo(pid)?.parent ?? 0) yield await read(pid);
}

/** The ps(1) of macOS appends the variables to the command, unquoted, so a value ends before any ` NAME=`. */
export function variablesFromPs(pid: number): Readonly<Record<string, string>> {
  // In other locales, it escapes the characters of a path that are not ASCII.
  const options = { encoding: 'utf8', env: { PATH: process.env.PATH, LC_ALL: 'en_US.UTF-8' } } as const;
  const show = (flags: string): string =>
    (spawnSync('ps', [flags, '-o', 'command=', '-p', String(pid)], options).stdout ?? '').trimEnd();
  const [, ...entries] = show('-wwE')
    .slice(show('-ww').length)
    .split(/ (?=[^\s=/]+=)/);
  return Object.fromEntries(entries.map((entry) => entry.split(/=(.*)/s, 2)));
}

/** The variables that a process was started with. Empty if it has ended or belongs to another user, and without /proc. */
export async function variablesOf(pid: number): Promise<Readonly<Record<string, string>>> {
  const entries = Buffer.from(await readEnvironment(pid), 'latin1')
    .toString()
    .split('\0');
  return Object.fromEntries(entries.map((entry) => entry.split(/=(.*)/s, 2)));
}

/** Half the cost of `readFile` in `node:fs/promises`, which counts for the files of all processes. */
const readSmallFile = promisify(readFile);

/**
 * The maximum number of reads of a process's environment. With `CHECK_MS`, it limits the wait for the process to load
 * its program to about a second.
 */
const MAX_READS = 200;

/** Empty for a process that has ended, or belongs to another user. Waits for one that is replacing its program. */
async function readEnvironment(pid: number): Promise<string> {
  for (let reads = 1; ; reads += 1) {
    const environment = await readSmallFile(`/proc/${pid}/environ`, 'latin1').catch(ifUnreadable);
    if (environment !== '' || reads === MAX_READS || !wasInExec(pid)) return environment ?? '';
    await delay(CHECK_MS);
  }
}

/**
 * Whether execve(2) explains why the environment of a process was just read as empty. The kernel sets the environment of
 * the new program late, and the end of its code after that (`load_elf_binary`). Kernel threads and zombies have no memory.
 */
function wasInExec(pid: number): boolean {
  const fields = fieldsOf(readIfThere(`/proc/${pid}/stat`) ?? '');
  const [state, memory, codeEnd, environmentStart, environmentEnd] = [0, 20, 24, 47, 48].map((at) => fields[at]);
  const isLoading = (state === 'R' || state === 'D') && memory !== '0' && codeEnd === '0';
  return isLoading || environmentStart !== environmentEnd;
}

function signalOne(pid: number, name: NodeJS.Signals): void {
  orElse(() => process.kill(pid, name), ifCode('ESRCH', 'EPERM'));
}

/** The start of this process, by the path of proc(5). Every lock needs it, and `ps` blocks the event loop. */
const ownStarts = new Map<string, string>();

/**
 * When a process started, as text that two processes with the same pid never share. From proc(5) where there is one, and
 * from ps(1) elsewhere, as on macOS.
 *
 * @returns undefined for a process that has ended, even if its parent has not collected it yet; empty if neither source
 *   can be read.
 */
export function processStart(pid: number, proc = '/proc'): string | undefined {
  if (pid === process.pid && ownStarts.has(proc)) return ownStarts.get(proc);
  const boot = readIfThere(join(proc, 'sys/kernel/random/boot_id'));
  const start = boot === undefined ? startFromPs(pid) : startFromProc(pid, boot.trim(), proc);
  if (pid === process.pid && start) ownStarts.set(proc, start);
  return start;
}

function startFromProc(pid: number, boot: string, proc: string): string | undefined {
  const stat = readIfThere(join(proc, `${pid}/stat`));
  if (stat === undefined) return undefined;
  const fields = fieldsOf(stat);
  return hasEnded(fields[0]) ? undefined : `${boot}/${fields[19]}`;
}

function startFromPs(pid: number): string | undefined {
  const { status, stderr, stdout } = spawnSync('ps', ['-o', 'stat=', '-o', 'lstart=', '-p', String(pid)], {
    encoding: 'utf8',
    env: { ...process.env, LC_ALL: 'C', TZ: 'UTC' },
  });
  // It complains where it needs /proc, or does not know these options, and says nothing on a process that has ended.
  if (status === null || (stdout === '' && stderr !== '')) return '';
  const [state, ...start] = stdout.trim().split(/\s+/);
  return state === '' || hasEnded(state) ? undefined : start.join(' ');
}

/**
 * The process that started this one. `npx` and `npm exec` stay in between, with the shell that they start, and do not end
 * with their parent.
 */
export function starterOf({ npm_command: npmCommand }: NodeJS.ProcessEnv): number {
  let pid = process.ppid;
  if (npmCommand !== 'exec') return pid;
  for (
    let at = processInfo(pid);
    at !== undefined && /^(npm |(\S*\/)?sh -c )/.test(at.command);
    at = processInfo(pid)
  ) {
    pid = at.parent;
  }
  return pid;
}

/** The command line and the parent of a process; undefined if it has ended. */
export function processInfo(pid: number): { readonly command: string; readonly parent: number } | undefined {
  const stat = readIfThere(`/proc/${pid}/stat`);
  const command = readIfThere(`/proc/${pid}/cmdline`);
  if (stat !== undefined && command !== undefined) {
    return { command: command.replaceAll('\0', ' '), parent: Number(fieldsOf(stat)[1]) };
  }
  const { stdout } = spawnSync('ps', ['-o', 'ppid=', '-o', 'command=', '-p', String(pid)], { encoding: 'utf8' });
  const found = /^\s*(\d+) (.*)/.exec(stdout ?? '');
  return found === null ? undefined : { command: found[2] ?? '', parent: Number(found[1]) };
}

/** The fields of proc(5) from the state on. The name before it is in brackets, and may contain any character. */
function fieldsOf(stat: string): readonly string[] {
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** `Z`: ended, and not collected by its parent. `X`: dead. */
function hasEnded(state: string | undefined): boolean {
  return state?.startsWith('Z') === true || state?.startsWith('X') === true;
}

/**
 * A `catch` handler for reads in /proc that returns undefined if the process has ended or belongs to another user. It
 * rethrows every other error.
 */
export const ifUnreadable = ifCode('ENOENT', 'ESRCH', 'EACCES', 'EPERM');

/** Where /proc is mounted with `hidepid`, the processes of other users are missing or cannot be read. */
function readIfThere(path: string): string | undefined {
  return orElse(() => readFileSync(path, 'utf8'), ifUnreadable);
}
