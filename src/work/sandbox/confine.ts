import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { PACKAGE_ROOT } from '#base/package-root.ts';
import { isWithin, makeTemporaryFolder, mkdir, socketRoot } from '#base/shell/files.ts';
import { endMarked, processStart } from '#base/shell/processes.ts';
import { failureOf, type ProgramResult, type ProgramRun, runProgram } from '#base/shell/program.ts';
import { present } from '#base/values/present.ts';
import { refusedHostsNote } from './blocked.ts';
import { pnpmVariables } from './caches.ts';
import { LAUNCH_VARIABLE, type Launch, REFUSED_FILE } from './launch.ts';
import { maskPrefix } from './masks.ts';
import { canonical, pathEntries, readSettings, unique } from './paths.ts';
import type { SandboxPolicy } from './policy.ts';
import { startScript } from './start-script.ts';
import { removeTemporary } from './temporary.ts';
import { forSandbox, temporaryVariables } from './variables.ts';

export interface Command {
  /**
   * The program, which is looked up in the `PATH` of `environment`, inside the sandbox. If it is missing, the exit code
   * is 127.
   */
  readonly program: string;
  readonly args: readonly string[];
  /** The working directory. Default: the directory in which the launcher is started. */
  readonly cwd?: string;
  /** The whole environment of the command. The sandbox adds its proxy and replaces `TMPDIR`. */
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * The launcher to start instead of the command, any number of times. Variables that are added to `environment` reach
 * the command, but also the launcher, which is not confined.
 */
export interface Confined extends Omit<Command, 'cwd'> {
  /** The `HOST:PORT` to which connections were refused so far. Empty after `release`. */
  refusedHosts(): readonly string[];
  /** Ends what is still running, and removes the temporary files. */
  release(): Promise<void>;
}

const LAUNCHER = join(PACKAGE_ROOT, 'dist', 'bin', 'sandbox.js');

/** The variables that a confined command does not get, because they give access to the swarm, or to the user's keys. */
const WITHHELD = ['RAFT_MANAGER_TOKEN', 'SSH_AUTH_SOCK'];

/**
 * Wraps a command so that it runs under `policy`. Each command gets its own launcher process and proxy, because the
 * sandbox runtime has one configuration per process.
 *
 * The standard streams and the exit code pass through; death by signal N becomes exit code 128 + N. SIGTERM, SIGINT and
 * SIGHUP reach the command as SIGTERM. If the sandbox cannot start, the command does not run and the exit code is not 0.
 *
 * @param hostEnvironment - where the sandbox's own programs and the user's proxy are found.
 * @throws SwarmError SANDBOX_UNAVAILABLE if the policy cannot be enforced.
 */
export async function confine(
  policy: SandboxPolicy,
  { args, cwd, environment, program }: Command,
  hostEnvironment: NodeJS.ProcessEnv = process.env,
): Promise<Confined> {
  const problem = policyProblem(policy);
  if (problem !== undefined) throw new SwarmError('SANDBOX_UNAVAILABLE', problem);
  const folder = await makeTemporaryFolder(socketRoot());
  const temporary = policy.temporary ?? join(folder, 'tmp');
  await mkdir(temporary, { recursive: true, mode: 0o700 });
  const writable = [...policy.writable, temporary].map(canonical);
  const own = Object.entries(forSandbox(environment)).filter(([name]) => !WITHHELD.includes(name));
  const defaults = pnpmVariables({ ...hostEnvironment, ...environment }, writable, [cwd, policy.writable[0]]);
  const { carried, script } = startScript({
    command: [program, ...args],
    cwd,
    environment: { ...defaults, ...Object.fromEntries(own), ...temporaryVariables(temporary) },
    hosts: policy.hosts,
  });
  const owner = { pid: process.pid, start: processStart(process.pid) };
  // Writable directories are left out of `PATH`, because an earlier command could have put a `bwrap` there.
  const path = pathEntries(hostEnvironment).filter((entry) => !writable.some((one) => isWithin(one, canonical(entry))));
  const masks = policy.masks?.filter((mask) => !writable.includes(mask.path)) ?? [];
  const prefix = maskPrefix(masks, { PATH: path.join(':') });
  const launch: Launch = { policy: { ...policy, masks: [], writable }, folder, prefix, script, owner };
  return {
    program: process.execPath,
    args: [LAUNCHER],
    environment: {
      ...upstreamProxy({ ...hostEnvironment, ...environment }),
      // The user's proxy may itself use TLS.
      ...present({ NODE_EXTRA_CA_CERTS: hostEnvironment.NODE_EXTRA_CA_CERTS }),
      ...carried,
      PATH: path.join(':'),
      // The runtime makes some directories in the home directory writable.
      HOME: folder,
      TMPDIR: folder,
      [LAUNCH_VARIABLE]: JSON.stringify(launch),
    },
    refusedHosts: () => unique(readSettings(join(folder, REFUSED_FILE))?.toString().match(/.+/g) ?? []),
    release: async () => {
      // The runtime's bridge to the proxy survives a launcher that was killed without its process group.
      await endMarked({ HOME: folder, TMPDIR: folder });
      await removeTemporary(folder);
    },
  };
}

/** The user's proxy, for the runtime. It ignores `ALL_PROXY`, and an empty variable would hide its other spelling. */
function upstreamProxy(environment: NodeJS.ProcessEnv): Record<string, string> {
  const setting = (name: string): string | undefined =>
    environment[name] || environment[name.toLowerCase()] || undefined;
  // The runtime cannot use a SOCKS proxy.
  const fallback = setting('ALL_PROXY')?.startsWith('socks') ? undefined : setting('ALL_PROXY');
  return present({
    HTTP_PROXY: setting('HTTP_PROXY') ?? fallback,
    HTTPS_PROXY: setting('HTTPS_PROXY') ?? fallback,
    NO_PROXY: setting('NO_PROXY'),
  });
}

/** Why the sandbox cannot enforce `policy`; undefined if it can. */
export function policyProblem({ readOnly, unreadable, writable }: SandboxPolicy): string | undefined {
  return pathProblem([...writable, ...readOnly, ...unreadable]);
}

/** Why a policy cannot contain one of these paths; undefined if it can. */
export function pathProblem(paths: readonly string[]): string | undefined {
  // The runtime would read such a path as a pattern, which does not match the path itself.
  const path = paths.find((one) => /[*?[\]]/.test(one) && existsSync(one));
  return path && `the sandbox does not support paths that contain *, ?, [ or ]: ${path}; rename the directory`;
}

/**
 * Runs a program as `runProgram` does, but under `policy`. If the command fails, its output ends with the hosts that
 * were refused.
 */
export async function runConfined(
  policy: SandboxPolicy,
  run: ProgramRun,
  hostEnvironment?: NodeJS.ProcessEnv,
): Promise<ProgramResult> {
  const { refusedHosts, release, ...launcher } = await confine(policy, run, hostEnvironment);
  try {
    const result = await runProgram({ ...run, ...launcher });
    const refused = refusedHosts();
    if (refused.length === 0 || failureOf(result.end, run.timeoutMs) === undefined) return result;
    const note = refusedHostsNote(refused);
    run.onOutput?.(note);
    return { ...result, stderr: result.stderr + note, output: result.output + note };
  } finally {
    await release();
  }
}
