import { SwarmError } from '#base/errors/errors.ts';
import { failureOf } from '#base/shell/program.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { runConfined } from './confine.ts';
import { installedPath, readSettings } from './paths.ts';
import type { SandboxPolicy } from './policy.ts';

export const NO_SANDBOX = 'RAFT_MANAGER_NO_SANDBOX';

/** Whether the user wants this machine to count as having no sandbox, and no warnings about that. */
export function isSandboxDisabled(environment: Environment): boolean {
  return (environment[NO_SANDBOX] ?? process.env[NO_SANDBOX]) === '1';
}

/** The packages that the sandbox needs and their programs, by platform. */
const NEEDED: Partial<Record<NodeJS.Platform, Readonly<Record<string, string>>>> = {
  linux: { bubblewrap: 'bwrap', socat: 'socat', ripgrep: 'rg' },
  darwin: {},
};

const PROBE_TIMEOUT_MS = 60_000;
const NOTHING: SandboxPolicy = {
  mode: 'strict',
  unasked: false,
  writable: [],
  readOnly: [],
  unreadable: [],
  hosts: [],
};

/** The result of the trial start of a sandbox, by `PATH`. */
const probes = new Map<string | undefined, Promise<string | undefined>>();

/**
 * Why no sandbox can run on this machine, and what to install or allow; undefined if one can. It starts a sandbox, once
 * per process, because containers and AppArmor can forbid one although its programs are installed.
 */
export async function sandboxProblem(environment: Environment): Promise<string | undefined> {
  if (isSandboxDisabled(environment)) return `the sandbox is disabled by ${NO_SANDBOX}=1; unset it`;
  const needed = NEEDED[process.platform];
  if (needed === undefined) return `the sandbox does not support ${process.platform}; use Linux, WSL 2 or macOS`;
  const missing = Object.keys(needed).filter((name) => !installedPath(needed[name] ?? name, environment));
  if (missing.length > 0) {
    return `the sandbox needs ${missing.join(', ')}; on Debian and Ubuntu, run: sudo apt-get install ${missing.join(' ')}`;
  }
  return probes.getOrInsertComputed(environment.PATH, () => trySandbox(environment));
}

/**
 * Checks that a sandbox can run on this machine.
 *
 * @throws SwarmError SANDBOX_UNAVAILABLE with what to install or allow.
 */
export async function requireSandbox(environment: Environment): Promise<void> {
  const problem = await sandboxProblem(environment);
  if (problem !== undefined) throw new SwarmError('SANDBOX_UNAVAILABLE', `cannot use "sandbox: strict": ${problem}`);
}

async function trySandbox(environment: Environment): Promise<string | undefined> {
  const { signal } = new AbortController();
  const run = { program: '/bin/sh', args: ['-c', ':'], cwd: '/', environment: {}, timeoutMs: PROBE_TIMEOUT_MS, signal };
  const { end, stderr } = await runConfined(NOTHING, run, environment);
  const failure = failureOf(end, PROBE_TIMEOUT_MS);
  if (failure === undefined) return undefined;
  // An overloaded machine may recover.
  if (failure.outcome === 'timed-out') probes.delete(environment.PATH);
  const lines = stderr.trim().split('\n');
  const cause = lines.find((line) => /^\w*Error\b/.test(line)) ?? (lines[0] || failure.reason);
  return `the sandbox cannot start (${cause}); ${remedy(cause)}`;
}

function remedy(cause: string): string {
  if (/\.sock\b|bridge sockets/.test(cause))
    return 'it could not create its sockets; set TMPDIR to a writable directory with a short path';
  const isRestricted =
    readSettings('/proc/sys/kernel/apparmor_restrict_unprivileged_userns')?.toString().trim() === '1';
  if (isRestricted)
    return 'AppArmor restricts user namespaces; see "Requirements" in docs/guides/sandbox.md to allow them';
  return 'it needs unprivileged user namespaces, which containers often forbid; see "Requirements" in docs/guides/sandbox.md';
}
