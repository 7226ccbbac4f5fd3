import { Console } from 'node:console';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, ifSwarmError, messageOf, orElse, SwarmError } from '#base/errors/errors.ts';
import { stopSignals } from '#base/shell/hangup.ts';
import { processStart, starterOf } from '#base/shell/processes.ts';
import type { Millis } from '#base/values/ids.ts';
import { ancestorTaskVariables, isInsideTask } from '#runs/record/own-work.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { Membership } from './membership.ts';
import type { Price, ToolSet } from './server.ts';
import { type Caller, Session, sessionName } from './session.ts';
import { SwarmLink } from './swarm-link.ts';

export interface ServeOptions extends Caller {
  /** Capabilities of the session, besides prompts. */
  readonly capabilities: readonly string[];
  readonly version: string;
  /** The tools that the server offers. Default: all. */
  readonly tools?: ToolSet;
  /** The client's project. @throws SwarmError DATA_FOREIGN if its state folder belongs to another user */
  open(): ProjectFolder;
  /** Starts the project's swarm, without output on standard output. */
  start(): Promise<void>;
}

/** The definitions of the tools and their size. */
export async function priceOfTools(set?: ToolSet): Promise<Price> {
  const { priceOf } = await import('./server.ts');
  return priceOf(set);
}

/**
 * Clients kill a server about four seconds after they close it, so leases are released first. If the client waits
 * longer, a busy machine gets more time; the limit applies when there is no quorum.
 */
const GIVE_BACK_MS: Millis = 10_000;
const LEAVING_MS: Millis = 15_000;
const LOOK_FOR_CLIENT_MS: Millis = 1_000;

/** Serves MCP on standard input and output until the client goes away. */
export async function serveMcp(options: ServeOptions): Promise<void> {
  // Libraries that log to the console must not write into the protocol.
  globalThis.console = new Console(process.stderr, process.stderr);
  const { capabilities, sessionId, tools = 'all', version } = options;
  const environment = await callerEnvironment(options);
  const link = new SwarmLink({
    environment,
    open: options.open,
    name: sessionName(sessionId ?? String(process.pid)),
    version,
    start: options.start,
    onTrouble: complain,
  });
  const membership = new Membership({ link, sessionId, capabilities, version, onTrouble: complain });
  const session = new Session({ caller: { ...options, environment }, link, membership, capabilities, version });
  const ended = endOfSession();
  // Starts the swarm while the protocol library is loaded.
  link.open();
  const { serveStdio } = await import('@modelcontextprotocol/server/stdio');
  const { createServer } = await import('./server.ts');
  const connection = serveStdio(({ era }) => createServer({ session, version, tools, era, onTrouble: complain }), {
    onerror: complain,
  });
  membership.open();
  await ended;
  await Promise.race([leave({ connection, link, membership, session }), delay(LEAVING_MS)]);
  process.exit(isRefused(options) ? REFUSED : 0);
}

/** The caller's environment, plus the variables that mark a task if the client runs in one and did not pass them on. */
async function callerEnvironment({ environment, open }: ServeOptions): Promise<NodeJS.ProcessEnv> {
  const project = isInsideTask(environment) ? undefined : orElse(open, ifSwarmError);
  return project === undefined ? environment : { ...environment, ...(await ancestorTaskVariables(project.state)) };
}

/** Exit code of every command that may not use the state folder. */
const REFUSED = 2;

function isRefused({ open }: ServeOptions): boolean {
  try {
    open();
    return false;
  } catch (error) {
    return hasCode(error, 'DATA_FOREIGN');
  }
}

interface Parts {
  readonly connection: { close(): Promise<void> };
  readonly link: SwarmLink;
  readonly membership: Membership;
  readonly session: Session;
}

/** Leases that are not released in time expire; the project's next session removes the node. */
async function leave({ connection, link, membership, session }: Parts): Promise<void> {
  await connection.close();
  await session.giveBack(GIVE_BACK_MS).catch(complain);
  await membership.close().catch(complain);
  await link.close();
}

/** Resolves when the client closes standard input or output, ends the process, or has ended itself. */
function endOfSession(): Promise<void> {
  const parent = process.ppid;
  const client = starterOf(process.env);
  const begun = processStart(client);
  const isGone = (): boolean => process.ppid !== parent || (client !== parent && processStart(client) !== begun);
  return new Promise((resolve) => {
    const end = (): void => resolve();
    // Another process may hold standard input open.
    setInterval(() => isGone() && end(), LOOK_FOR_CLIENT_MS);
    process.stdin.once('end', end).once('close', end);
    // The command line's own handler would exit at once, without releasing leases.
    process.stdout.removeAllListeners('error').on('error', end);
    for (const signal of stopSignals()) process.on(signal, end);
  });
}

function complain(error: unknown): void {
  const bug = (error instanceof Error && error.stack) || messageOf(error);
  const text = error instanceof SwarmError ? `${error.message} [${error.code}]` : bug;
  process.stderr.write(`raft-manager mcp: ${text}\n`);
}
