/** Runs in the process that `confine` describes: starts the proxy and the sandbox, and supervises the command. */
import { randomUUID } from 'node:crypto';
import { constants } from 'node:os';
import { join } from 'node:path';
import { type SandboxAskCallback, SandboxManager } from '@anthropic-ai/sandbox-runtime';
import { appendFileSync } from '#base/shell/files.ts';
import { endMarked, processStart, signalGroup } from '#base/shell/processes.ts';
import { loadSpawn } from '#base/shell/spawn.ts';
import { CARRIER, type Launch, REFUSED_FILE, SANDBOX_VARIABLE } from './launch.ts';
import { mavenVariables } from './maven.ts';
import { runtimeConfig } from './runtime-config.ts';
import { PROXY_PORT } from './start-script.ts';
import { removeTemporary } from './temporary.ts';

const MAX_REFUSED = 10;
const OWNER_POLL_MS = 250;
/** Time between SIGTERM and SIGKILL. Callers that allow less kill the launcher, and the sandbox dies with it. */
const GRACE_MS = 10_000;

/**
 * Runs the command and returns its exit code.
 *
 * @param stop - aborted to end the command.
 * @throws Error if the sandbox cannot be set up.
 */
export async function runLaunch(launch: Launch, stop: AbortSignal): Promise<number> {
  process.env[`${CARRIER}CWD`] = process.cwd();
  // The runtime protects names such as `.bashrc` in its current directory by creating placeholder files there.
  process.chdir(launch.folder);
  const orphaned = new AbortController();
  const { pid, start } = launch.owner;
  const watch = setInterval(() => processStart(pid) === start || orphaned.abort(), OWNER_POLL_MS);
  try {
    await SandboxManager.initialize(runtimeConfig(launch.policy, process.platform), refuser(launch));
    await configureMaven(launch);
    const command = await SandboxManager.wrapWithSandbox(launch.script);
    return await supervise(command, launch, AbortSignal.any([stop, orphaned.signal]));
  } finally {
    clearInterval(watch);
    await SandboxManager.reset();
    if (orphaned.signal.aborted) await removeTemporary(launch.folder);
  }
}

/** Returns the proxy's callback for hosts that are not allowed. It refuses each, and records the first few. */
function refuser({ folder }: Launch): SandboxAskCallback {
  const refused = new Set<string>();
  return async ({ host, port }) => {
    const line = `${host}:${port}\n`;
    if (refused.size < MAX_REFUSED && !refused.has(line)) {
      refused.add(line);
      appendFileSync(join(folder, REFUSED_FILE), line);
    }
    return false;
  };
}

/** Points Maven at the sandbox's proxy by setting variables of this process, which the command inherits. */
async function configureMaven({ folder: directory, policy }: Launch): Promise<void> {
  const port = process.platform === 'linux' ? PROXY_PORT : SandboxManager.getProxyPort();
  const password = SandboxManager.getProxyAuthToken();
  if (port === undefined || password === undefined) return;
  const request = { directory, environment: process.env, proxy: { password, port }, root: policy.writable[0] };
  Object.assign(process.env, await mavenVariables(request));
}

async function supervise(command: string, { folder, prefix }: Launch, stop: AbortSignal): Promise<number> {
  const spawn = await loadSpawn();
  const terminated = 128 + constants.signals.SIGTERM;
  if (stop.aborted) return terminated;
  const id = randomUUID();
  const isLinux = process.platform === 'linux';
  // bubblewrap dies with its parent, and kills the command without warning when it gets a signal. So it is a direct
  // child, in a session where signals to our process group do not reach it.
  const masking = prefix.flatMap((word) => (word === '--' ? ['--die-with-parent', word] : word));
  const spawned = spawn([...masking, '/bin/sh', '-c', `exec ${command}`], {
    cwd: folder,
    environment: { ...process.env, [`${CARRIER}ID`]: id },
    stdio: [0, 1, 2],
    session: isLinux ? 'new' : 'inherited',
  });
  if (spawned.kind === 'failed') throw new Error((await spawned.error).message);
  const { child, closed, pid } = spawned;
  stop.addEventListener('abort', () => {
    if (!isLinux) child.kill('SIGTERM');
    else void endMarked({ [SANDBOX_VARIABLE]: id }, GRACE_MS).finally(() => signalGroup(pid, 'SIGKILL'));
  });
  await closed;
  if (child.exitCode !== null) return child.exitCode;
  return stop.aborted ? terminated : 128 + constants.signals[child.signalCode ?? 'SIGKILL'];
}
