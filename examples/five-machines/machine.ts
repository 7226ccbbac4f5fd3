import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { SwarmClient } from 'raft-manager';

const PACKAGE = createRequire(import.meta.url).resolve('raft-manager/package.json');
const { bin } = JSON.parse(readFileSync(PACKAGE, 'utf8')) as {
  readonly bin: { readonly 'raft-manager': string };
};
const RAFT_MANAGER = join(dirname(PACKAGE), bin['raft-manager']);
/** The agent file of every instance. */
const AGENT_FILE = join(dirname(PACKAGE), 'agents/raft-manager.md');

const POLL_MS = 50;
const TIMEOUT_MS = 60_000;

/** A machine, simulated by a folder in which its commands run and keep their data. */
export class Machine {
  readonly name: string;
  readonly folder: string;
  #agent: ChildProcess | undefined;

  constructor(name: string, root: string) {
    this.name = name;
    this.folder = join(root, name);
    mkdirSync(this.folder);
  }

  get state(): string {
    return join(this.folder, '.raft-manager');
  }

  /** Runs `raft-manager ARGS` and returns its output. @throws Error with its error output when it fails. */
  async run(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(...args);
    if (exitCode === 0) return stdout.trim();
    throw new Error(`${this.name}: raft-manager ${args.join(' ')} exited with code ${exitCode}: ${stderr}`);
  }

  /** As `run`, but a failure is not an error. */
  async attempt(...args: readonly string[]) {
    const child = this.#spawn(args);
    let [stdout, stderr] = ['', ''];
    child.stdout?.on('data', (text) => (stdout += text));
    child.stderr?.on('data', (text) => (stderr += text));
    const [exitCode] = (await once(child, 'close')) as [number | null];
    return { exitCode, stdout, stderr };
  }

  /** Starts `raft-manager agent ARGS`; resolves with the id of its instance when that is up. */
  async startAgent(...args: readonly string[]): Promise<string> {
    const agent = this.#spawn(['agent', AGENT_FILE, '--name', this.name, ...args]);
    this.#agent = agent;
    let [stdout, stderr] = ['', ''];
    agent.stdout?.on('data', (text) => (stdout += text));
    agent.stderr?.on('data', (text) => (stderr += text));
    return until(`${this.name} to be up`, () => {
      if (agent.exitCode !== null) throw new Error(`${this.name}: ${stderr}`);
      return /^(\S+) is up/m.exec(stdout)?.[1];
    });
  }

  /** Stops the agent gracefully, or kills it as a power cut would. */
  async stopAgent(signal: 'SIGINT' | 'SIGKILL'): Promise<void> {
    const agent = this.#agent;
    if (agent === undefined || agent.exitCode !== null || agent.signalCode !== null) return;
    agent.kill(signal);
    await once(agent, 'close');
  }

  /** A client in this program that connects to the swarm through this machine. */
  connect(): Promise<SwarmClient> {
    return SwarmClient.connect({ dir: this.state, name: `five-${this.name}` });
  }

  #spawn(args: readonly string[]): ChildProcess {
    return spawn(process.execPath, [RAFT_MANAGER, ...args], {
      cwd: this.folder,
      env: { ...process.env, RAFT_MANAGER_DIR: this.state, RAFT_MANAGER_DOMAIN: this.name },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  }
}

/** Retries `look` until it returns a value. @throws Error naming `what` after a timeout. */
export async function until<T>(
  what: string,
  look: () => T | undefined | false | Promise<T | undefined | false>,
): Promise<T> {
  for (const deadline = Date.now() + TIMEOUT_MS; Date.now() < deadline;) {
    const found = await look();
    if (found !== undefined && found !== false) return found;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  throw new Error(`timed out waiting for ${what}`);
}
