import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { devNull } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { externalError, hasKind, ifSwarmError, isCode, isSystemError, SwarmError } from '../errors/errors.ts';
import type { Millis } from '../values/ids.ts';
import { withoutSequences } from '../values/terminal-sequences.ts';
import { fullDiskError, NO_SPACE } from './full-disk.ts';
import { basicVariables, connectionVariables, UNTRANSLATED, UNTRANSLATED_TRANSFER } from './git-environment.ts';
import { gitFailureKind, metIncompleteWorktree, REMOTE_COMMANDS } from './git-errors.ts';
import { isQuery, namesScripts } from './git-scripts.ts';
import {
  cachedSettings,
  type GitSetting,
  LIST_SETTINGS,
  lastValue,
  parseSettings,
  type SettingsSource,
} from './git-settings.ts';
import { absolutePath, type ProgramEnd, type ProgramResult, type ProgramRun, runProgram } from './program.ts';
import { spawnSync } from './spawn.ts';

export interface GitOptions {
  /** Default: the current folder. */
  readonly cwd?: string;
  /** `configured`: the repository's hooks run, and `rev-parse --git-path hooks` names their folder. Default: `none`. */
  readonly hooks?: 'none' | 'configured';
  /** The exit codes besides 0 that count as success. */
  readonly exitCodes?: readonly number[];
}

/** Hooks that the configuration itself defines (`hook.<name>.command`, git 2.54) are turned off by event. */
const HOOK_EVENTS = [
  'pre-commit',
  'pre-merge-commit',
  'prepare-commit-msg',
  'commit-msg',
  'post-commit',
  'pre-rebase',
  'post-checkout',
  'post-merge',
  'post-rewrite',
  'reference-transaction',
  'post-index-change',
  'pre-auto-gc',
  'pre-push',
];

/** Room for the names of all files in a large repository. */
const MAX_OUTPUT_BYTES = 256 * 1024 * 1024;

/** What a repository's configuration names as a command is off. */
function safeSettings(hooks: GitOptions['hooks']): readonly string[] {
  return [
    // Since git 2.16. Empty is "off" for every release; before 2.36 "false" would have been the name of a program.
    'core.fsmonitor=',
    // Since git 2.38, and heeded only from the command line or a person's own configuration.
    'safe.bareRepository=explicit',
    // Since git 2.9, and 2.55 for hooks of the configuration.
    ...(hooks === 'configured'
      ? []
      : [`core.hooksPath=${devNull}`, ...HOOK_EVENTS.map((event) => `hook.${event}.enabled=false`)]),
  ];
}

const asArguments = (settings: readonly string[]): string[] => settings.flatMap((setting) => ['-c', setting]);

/**
 * Runs git and returns what it prints. All git calls of this package go through this file: what a repository's
 * configuration names as a command does not run, and the `git` of a relative entry in `PATH` is not found.
 *
 * @throws SwarmError BAD_INPUT, of the kind `input` only if git is missing; `details.exitCode` is git's own.
 */
export function git(args: readonly string[], options: GitOptions = {}): string {
  const { cwd, hooks, exitCodes = [] } = options;
  const command = [...asArguments(safeSettings(hooks)), ...args];
  const { error, signal, status, stderr, stdout } = spawnSync('git', command, {
    ...(cwd === undefined ? {} : { cwd }),
    // A look at the repository must not hold a lock that a commit needs at the same moment.
    env: { ...process.env, ...UNTRANSLATED, PATH: absolutePath(process.env.PATH), GIT_OPTIONAL_LOCKS: '0' },
    encoding: 'utf8',
    maxBuffer: MAX_OUTPUT_BYTES,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const cause = error?.message;
  if (isCode(error, 'ENOENT')) throw notFound();
  if (cause === undefined && status !== null && (status === 0 || exitCodes.includes(status))) return stdout;
  // The name of a real-time signal is empty.
  const ending = status === null ? `killed by ${signal || 'a signal'}` : `exit code ${status}`;
  const kind = status === null && cause === undefined ? 'killed' : gitFailureKind(cause ?? stderr);
  throw externalError(kind, `git: ${cause ?? (stderr.trim() || ending)}`, { exitCode: status });
}

/** Runs git on the person's terminal, with the pager of the person and not of the repository. */
export function pageGit(args: readonly string[], cwd: string): void {
  const env = { ...process.env, PATH: absolutePath(process.env.PATH), GIT_PAGER: ownPager(), GIT_OPTIONAL_LOCKS: '0' };
  // Ctrl-C in a pager ends a search there, and not this process.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  spawnSync('git', [...asArguments(safeSettings('none')), ...args], { cwd, env, stdio: 'inherit' });
  // The signal is delivered only when the event loop turns.
  setImmediate(() => process.off('SIGINT', ignore));
}

/** Asked outside of any repository. */
function ownPager(): string {
  const outside = { cwd: '/', exitCodes: [1] };
  const ofDiff = process.env.GIT_PAGER === undefined ? git(['config', '--get', 'pager.diff'], outside).trim() : '';
  const isProgram = !/^(true|false|yes|no|on|off|\d*)$/i.test(ofDiff);
  return isProgram ? ofDiff : git(['var', 'GIT_PAGER'], outside).trim();
}

export interface GitRun extends GitOptions {
  readonly cwd: string;
  /** Settings of the configuration for this call, as `name=value`. */
  readonly settings?: readonly string[];
  /** Added to the environment, which git's hooks and filters inherit. */
  readonly environment?: Readonly<Record<string, string>>;
  /** `remote`: the command gets the user's connection variables, as `fetch`, `ls-remote` and `push` always do. */
  readonly access?: 'remote';
  /** Written to standard input. */
  readonly input?: string;
  /** Aborting ends git and all that it has started. */
  readonly signal?: AbortSignal | undefined;
  /** Default: ten minutes, in which a slow disk gives a large repository. */
  readonly timeoutMs?: Millis;
  /** Receives the redacted output of both streams, including that of hooks. */
  onGitOutput?(text: string): void;
  /** Starts git, for example in a sandbox. Default: `runProgram`. */
  readonly launch?: ((run: ProgramRun) => Promise<ProgramResult>) | undefined;
}

export interface GitAnswer {
  readonly exitCode: number;
  readonly stdout: string;
  /** The end of both streams. */
  readonly output: string;
}

const DEFAULT_TIMEOUT_MS = 10 * 60_000;

/** Settings of a person that would change what our calls do, or do more than they ask for. */
const PLAIN_SETTINGS = [
  // Other worktrees may be creating objects that no branch has yet.
  'gc.auto=0',
  'maintenance.auto=false',
  // All worktrees share the recorded solutions of conflicts, and an old one would be used unseen.
  'rerere.enabled=false',
  'submodule.recurse=false',
  'core.safecrlf=false',
  'merge.verifySignatures=false',
];

/** Whether a command talks to a remote, and runs no hook. */
function isTransfer(subcommand: string, { access, hooks }: GitRun): boolean {
  return hooks !== 'configured' && (access === 'remote' || REMOTE_COMMANDS.includes(subcommand));
}

/** Whether a command gets the user's credentials. It never does if the repository's hooks run. */
function mayConnect(subcommand: string, run: GitRun): boolean {
  const { cwd, environment, hooks } = run;
  if (isTransfer(subcommand, run)) return true;
  if (hooks === 'configured') return false;
  // `commit-tree` reads no file, and must not ask for the passphrase of a signing key.
  return subcommand !== 'commit-tree' && isPartialClone(environment?.GIT_DIR ?? cwd);
}

/** Whether `directory` belongs to a partial clone, in which any command that reads a file may download it. */
export function isPartialClone(directory: string): boolean {
  try {
    const shared = sharedFolder(gitFolderOf(directory) ?? directory);
    return (
      shared !== undefined && readdirSync(join(shared, 'objects', 'pack')).some((name) => name.endsWith('.promisor'))
    );
  } catch (error) {
    if (isSystemError(error)) return false;
    throw error;
  }
}

/** Whether a command that does not connect may start a hook, a filter, a driver or a signing program. */
async function mayRunScripts(subcommand: string, args: readonly string[], run: GitRun): Promise<boolean> {
  if (isQuery(subcommand)) return false;
  if (run.hooks === 'configured' || args.includes('-S')) return true;
  const source = sourceOf(run.environment?.GIT_DIR ?? run.cwd);
  // If git fails here, the command itself reports why.
  const settings = source && (await cachedSettings(source, () => listSettings(source, run)).catch(ifSwarmError));
  return settings === undefined || namesScripts(settings);
}

/** Undefined unless `directory` is the top of a checkout or a git directory. */
function sourceOf(directory: string): SettingsSource | undefined {
  try {
    const gitDir = gitFolderOf(directory) ?? directory;
    const shared = sharedFolder(gitDir);
    return shared !== undefined && isGitFolder(shared) ? { directory, gitDir, shared } : undefined;
  } catch (error) {
    if (isSystemError(error)) return undefined;
    throw error;
  }
}

async function listSettings(
  { directory, gitDir }: Pick<SettingsSource, 'directory'> & Partial<SettingsSource>,
  { signal, timeoutMs = DEFAULT_TIMEOUT_MS }: Pick<GitRun, 'signal' | 'timeoutMs'> = {},
): Promise<string> {
  const args = [...(gitDir === undefined ? [] : [`--git-dir=${gitDir}`]), ...LIST_SETTINGS];
  return (await runGit(args, { cwd: directory, hooks: 'configured', signal, timeoutMs })).stdout;
}

/**
 * The git configuration that applies in `directory`, in the order in which git reads it. For the top of a checkout or a
 * bare repository, git runs only if the configuration has changed or includes files.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function gitSettings(directory: string, signal?: AbortSignal): Promise<readonly GitSetting[]> {
  const source = sourceOf(directory);
  const list = (): Promise<string> => listSettings(source ?? { directory }, { signal });
  return (source && (await cachedSettings(source, list))) ?? parseSettings(await list());
}

/** A path in `gitSettings`, with `~` and `%(prefix)` expanded. `name` is in lower case. Undefined if it is not set. */
export async function gitPathSetting(
  directory: string,
  name: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const value = lastValue(await gitSettings(directory, signal), name);
  if (value === undefined || !/^[~%:]/.test(value)) return value;
  const run = { cwd: directory, settings: [`${name}=${value}`], exitCodes: [1], signal };
  const { exitCode, stdout } = await runGit(['config', '--type=path', '--get', name], { ...run, hooks: 'configured' });
  return exitCode === 0 ? stdout.replace(/\n$/, '') : undefined;
}

/** The pauses before a command is repeated that has met an incomplete worktree. One that stays so is damaged. */
const WORKTREE_PAUSES_MS: readonly Millis[] = [10, 50, 250, 1_000];

/**
 * Runs git without blocking this process, as safely as `git` does. It has no terminal, and no standard input but `input`.
 * Only the user's askpass program can ask for a credential. A command without hooks is repeated if it fails because
 * another process adds or removes a worktree.
 *
 * @throws SwarmError BAD_INPUT as `git` does, with its `details.output`; DISK_FULL; TIMEOUT; STOPPED after `signal`.
 */
export async function runGit(args: readonly string[], run: GitRun): Promise<GitAnswer> {
  const { cwd, exitCodes = [], hooks, timeoutMs = DEFAULT_TIMEOUT_MS } = run;
  const subcommand = args.find((arg) => !arg.startsWith('-')) ?? '';
  let result = await runOnce(subcommand, args, run);
  for (const pauseMs of hooks === 'configured' ? [] : WORKTREE_PAUSES_MS) {
    if (result.end.kind !== 'exited' || result.end.exitCode === 0 || !metIncompleteWorktree(result.stderr)) break;
    await delay(pauseMs);
    result = await runOnce(subcommand, args, run);
  }
  const { end, output, stderr, stdout } = result;
  // An expected exit code would be taken for an answer. A hook or a remote may print anything.
  const isOutOfSpace = hooks !== 'configured' && !REMOTE_COMMANDS.includes(subcommand) && NO_SPACE.test(stderr);
  if (end.kind === 'exited' && (end.exitCode === 0 || (exitCodes.includes(end.exitCode) && !isOutOfSpace))) {
    return { exitCode: end.exitCode, stdout, output };
  }
  throw failureOf(end, { subcommand, cwd, said: withoutSequences(stderr.trim() || output.trim()), timeoutMs });
}

/** Starts git once. The `stdout` of the result is complete, and not redacted. */
async function runOnce(subcommand: string, args: readonly string[], run: GitRun): Promise<ProgramResult> {
  const { cwd, hooks, launch = runProgram, settings = [], signal, timeoutMs = DEFAULT_TIMEOUT_MS } = run;
  const connects = mayConnect(subcommand, run);
  const tooMuch = new AbortController();
  const printed: string[] = [];
  let length = 0;
  const result = await launch({
    program: 'git',
    args: [...asArguments([...safeSettings(hooks), ...PLAIN_SETTINGS, ...settings]), ...args],
    environment: {
      ...basicVariables(),
      ...(connects ? connectionVariables() : {}),
      PATH: absolutePath(process.env.PATH),
      GIT_OPTIONAL_LOCKS: '0',
      GIT_TERMINAL_PROMPT: '0',
      GIT_EDITOR: 'true',
      ...run.environment,
      ...(isTransfer(subcommand, run) ? UNTRANSLATED_TRANSFER : UNTRANSLATED),
    },
    cwd,
    runsScripts: connects || (await mayRunScripts(subcommand, args, run)),
    timeoutMs,
    signal: signal === undefined ? tooMuch.signal : AbortSignal.any([signal, tooMuch.signal]),
    ...(run.input === undefined ? {} : { input: run.input }),
    onOutput: (text) => run.onGitOutput?.(text),
    onData: (text) => {
      length += text.length;
      if (length > MAX_OUTPUT_BYTES) tooMuch.abort();
      else printed.push(text);
    },
  });
  if (tooMuch.signal.aborted) {
    throw externalError('git', `git ${subcommand} in ${cwd} printed more than ${MAX_OUTPUT_BYTES} characters`);
  }
  return { ...result, stdout: printed.join('') };
}

function failureOf(
  end: ProgramEnd,
  { subcommand, cwd, said, timeoutMs }: { subcommand: string; cwd: string; said: string; timeoutMs: Millis },
): SwarmError {
  const command = `git ${subcommand}`;
  switch (end.kind) {
    case 'timed-out':
      return new SwarmError('TIMEOUT', `${command} in ${cwd} timed out after ${timeoutMs / 1000} s`, {
        output: said,
      });
    case 'cancelled':
      return new SwarmError('STOPPED', `${command} in ${cwd} was interrupted`);
    case 'could-not-start':
      return existsSync(cwd) ? notFound() : new SwarmError('BAD_INPUT', `directory ${cwd} does not exist`);
    case 'signalled':
      return externalError('killed', `${command} in ${cwd} was killed by ${end.signal}`);
    case 'exited': {
      // Git does not always say why it could not write.
      const isFull = /\b(?:write|create)\b/.test(said) && fullDiskError([cwd]) !== undefined;
      const kind = isFull ? 'disk-full' : gitFailureKind(said, subcommand);
      const message = `${command} in ${cwd}: ${said === '' ? `exit code ${end.exitCode}` : said}`;
      const details = { exitCode: end.exitCode, output: said };
      return kind === 'disk-full'
        ? new SwarmError('DISK_FULL', message, details)
        : externalError(kind, message, details);
    }
  }
}

/**
 * A `catch` handler that returns undefined if git refused the command, for example for an unknown commit. It rethrows
 * every other error.
 */
export function ifGitRefuses(error: unknown): undefined {
  if (!hasKind(error, 'git')) throw error;
}

function notFound(): SwarmError {
  return new SwarmError('BAD_INPUT', 'git was not found; install it or add it to PATH');
}

// Reads git's files as gitrepository-layout(5) describes them, because Claude Code's hooks have no time to start git.

/** Git's folder of the working tree at `top`; undefined if there is none. */
export function gitFolderOf(top: string): string | undefined {
  const path = join(top, '.git');
  const there = statSync(path, { throwIfNoEntry: false });
  if (there === undefined || there.isDirectory()) return there && path;
  // A linked working tree and a submodule have a file that names their folder.
  const named = /^gitdir: (.+)$/m.exec(readFileSync(path, 'utf8'))?.[1];
  return named === undefined ? undefined : resolve(top, named);
}

/** The folder of git that all working trees of a repository share; undefined if `gitDir` leads nowhere. */
export function sharedFolder(gitDir: string): string | undefined {
  const pointer = join(gitDir, 'commondir');
  const common = existsSync(pointer) ? resolve(gitDir, readFileSync(pointer, 'utf8').trim()) : gitDir;
  return existsSync(common) ? realpathSync.native(common) : undefined;
}

/** What git itself looks for. */
export function isGitFolder(folder: string): boolean {
  return ['HEAD', 'objects', 'refs'].every((name) => existsSync(join(folder, name)));
}
