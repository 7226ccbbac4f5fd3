/**
 * The file sandbox, in which `setup` and `verify` run under `auto`. It only makes paths read-only or hides them. Unlike
 * the sandbox runtime, it leaves the network, Unix sockets and processes alone, so tests reach Docker and databases,
 * and a daemon of `setup` outlives its command. It prevents accidents, and does not hold a hostile program.
 */
import { existsSync, readlinkSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isCode, orElse } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import { ifInaccessible } from '#base/shell/restricted-paths.ts';
import { spawnSync } from '#base/shell/spawn.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { isSandboxDisabled } from './availability.ts';
import { maskPrefix } from './masks.ts';
import { entriesIn, installedPath } from './paths.ts';
import type { SandboxPolicy } from './policy.ts';

/** What a command may do with a path and all that is below it. */
interface Rule {
  readonly path: string;
  /** `search` is `read`, except that the directory itself cannot be listed. */
  readonly access: 'read' | 'search' | 'write' | 'none';
  readonly isDirectory: boolean;
  /** A writable directory that is mounted in place of the path. */
  readonly copy?: string | undefined;
}

/** The script that adapts tools to the sandbox, and then executes its arguments. */
const START_SCRIPT = [
  // Compiler daemons are not shared. A daemon keeps the sandbox in which it was started, so it could not write to the next
  // checkout, and the user's own daemon has none.
  'export GRADLE_OPTS="$GRADLE_OPTS -Dorg.gradle.daemon=false -Dorg.gradle.project.kotlin.compiler.execution.strategy=in-process"',
  'export MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false SCCACHE_SERVER_UDS="/tmp/raft-sccache-$$" SCCACHE_IDLE_TIMEOUT=60',
  // nyc writes its wrapper of `node` to the home directory, under a new name each time, so no entry of `sandboxPaths` can allow it.
  `export SPAWN_WRAP_SHIM_ROOT="\${TMPDIR:-/tmp}"`,
  'exec "$@"',
].join('; ');

/** The most entries of a directory with the access `search`. Each is a mount, and bubblewrap limits its arguments. */
const MAX_SEARCH_ENTRIES = 1_000;

/** The results of the trial start, by program. */
const probes = new Map<string, boolean>();

/** The program that enforces the file sandbox; undefined if it is missing, disabled, or may not create a sandbox here. */
function findEnforcer(environment: Environment): string | undefined {
  if (isSandboxDisabled(environment)) return undefined;
  const program = process.platform === 'darwin' ? '/usr/bin/sandbox-exec' : installedPath('bwrap', environment);
  if (program === undefined) return undefined;
  const probe = (): boolean => {
    const { error, status } = spawnSync(program, [...argumentsFor([]), '/bin/sh', '-c', ':'], { stdio: 'ignore' });
    // A brief lack of resources must not leave all later commands unconfined.
    return status === 0 || isCode(error, 'EAGAIN', 'EMFILE', 'ENFILE', 'ENOMEM');
  };
  return probes.getOrInsertComputed(program, probe) ? program : undefined;
}

export function hasFileSandbox(environment: Environment): boolean {
  return findEnforcer(environment) !== undefined;
}

/**
 * The program and arguments that run the command after them in the file sandbox. Empty if the machine has none.
 *
 * @param copies - writable directories that take the place of others, unless those are hidden. Linux only.
 */
export function fileSandboxPrefix(
  policy: SandboxPolicy,
  environment: Environment,
  copies?: ReadonlyMap<string, string>,
): readonly string[] {
  const program = findEnforcer(environment);
  if (program === undefined) return [];
  const rules = withUnlistable(rulesOf(policy, copies), policy);
  const masks = policy.masks?.filter(({ path }) => !policy.steps?.writable.includes(path)) ?? [];
  const prefix = maskPrefix(masks, environment, [program, ...argumentsFor(rules)]);
  return [...prefix, '/bin/sh', '-c', START_SCRIPT, 'sh'];
}

/**
 * The rules for the paths of `policy` that exist. A later rule overrides an earlier one, so a directory comes before the
 * paths in it. Of several rules for one path, the last in this function holds.
 */
function rulesOf(
  { masks = [], readable = [], readOnly, steps, unreadable, writable }: SandboxPolicy,
  copies: ReadonlyMap<string, string> | undefined,
): readonly Rule[] {
  const granting = (access: Rule['access'], paths: readonly string[] = []) =>
    paths.map((path) => [path, access] as const);
  // On Linux, `maskPrefix` mounts a substitute over each masked file, so those need no rule.
  const mounted = new Set(process.platform === 'darwin' ? [] : masks.map(({ path }) => path));
  const accessByPath = new Map([
    ...granting('read', [...readOnly, ...(steps?.readOnly ?? [])]),
    ...granting(
      'none',
      unreadable.filter((path) => !mounted.has(path)),
    ),
    ...granting('read', readable),
    ...granting('write', [...writable, ...(steps?.writable ?? [])]),
  ]);
  const rules = [...accessByPath].flatMap(([path, access]) => {
    const found = orElse(() => statSync(path), ifInaccessible);
    return found === undefined ? [] : [{ path, access, isDirectory: found.isDirectory(), copy: copies?.get(path) }];
  });
  rules.sort((one, other) => one.path.length - other.path.length);
  // A mount inside a writable directory would only keep tools from renaming, linking and removing files there.
  const accessAround = (path: string, at: number) =>
    rules.slice(0, at).findLast((one) => isWithin(one.path, path))?.access;
  return rules.filter(
    ({ access, copy, path }, at) =>
      access !== 'write' || copy !== undefined || (accessAround(path, at) ?? 'write') !== 'write',
  );
}

/** `rules`, with one more for each of the `unlistable` directories that they make read-only. */
function withUnlistable(rules: readonly Rule[], { unlistable = [] }: SandboxPolicy): readonly Rule[] {
  const added = [...new Set(unlistable)]
    .filter((path) => rules.findLast((one) => isWithin(one.path, path))?.access === 'read' && existsSync(path))
    .map((path): Rule => ({ path, access: 'search', isDirectory: true }));
  return [...rules, ...added].sort((one, other) => one.path.length - other.path.length);
}

function argumentsFor(rules: readonly Rule[]): readonly string[] {
  if (process.platform !== 'darwin') return ['--dev-bind', '/', '/', ...rules.flatMap(mountOf), '--'];
  // The paths are parameters, so they need no quoting.
  const parameters = rules.flatMap(({ path }, at) => ['-D', `PATH${at}=${path}`]);
  const profile = rules.map(({ access, isDirectory }, at) => {
    if (access === 'search') return `(deny file-read-data (literal (param "PATH${at}")))`;
    const filter = `(subpath (param "PATH${at}"))`;
    const [read, write] = [access === 'none' ? 'deny' : 'allow', access === 'write' ? 'allow' : 'deny'];
    // Yarn fails on a settings file that exists and cannot be read.
    return `(${read} ${isDirectory ? 'file-read-data' : 'file-read*'} ${filter})(${write} file-write* ${filter})`;
  });
  return [...parameters, '-p', `(version 1)(allow default)${profile.join('')}`];
}

/** The options of bubblewrap for a rule. A hidden directory or file is empty, and what is written to it is discarded. */
function mountOf({ access, copy, isDirectory, path }: Rule): readonly string[] {
  if (access !== 'none' && copy !== undefined) return ['--bind', copy, path];
  if (access === 'search') return unlistableMount(path);
  if (access === 'none') return isDirectory ? ['--tmpfs', path] : ['--dev-bind', '/dev/null', path];
  // With `-try`, another worktree may be removed before the command starts.
  return [access === 'read' ? '--ro-bind-try' : '--bind-try', path, path];
}

/** The options that replace `directory` with one that has the same entries, but no permission to read their names. */
function unlistableMount(directory: string): readonly string[] {
  const entries = entriesIn(directory).filter(({ name }) => existsSync(join(directory, name)));
  if (entries.length > MAX_SEARCH_ENTRIES) return [];
  const mounts = entries.flatMap((entry) => {
    const path = join(directory, entry.name);
    return entry.isSymbolicLink() ? ['--symlink', readlinkSync(path), path] : ['--ro-bind-try', path, path];
  });
  // These capabilities let root ignore permissions. It needs them to work in the files of another user.
  const dropped = statSync(directory).uid === 0 ? ['CAP_DAC_OVERRIDE', 'CAP_DAC_READ_SEARCH'] : [];
  const options = dropped.flatMap((name) => ['--cap-drop', name]);
  return [...options, '--perms', '0111', '--tmpfs', directory, ...mounts, '--remount-ro', directory];
}
