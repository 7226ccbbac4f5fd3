import { type CallToolResult, Client } from '@modelcontextprotocol/client';
import { InMemoryTransport } from '@modelcontextprotocol/server';
import { onTestFinished } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { Membership } from '#surfaces/mcp/membership.ts';
import { createServer } from '#surfaces/mcp/server.ts';
import { Session } from '#surfaces/mcp/session.ts';
import { SwarmLink } from '#surfaces/mcp/swarm-link.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { Playground } from '../claude-code/playground.ts';

interface ClientOptions {
  readonly sessionId?: string;
  readonly capabilities?: readonly string[];
  /** The variables of the server, besides PATH. */
  readonly environment?: NodeJS.ProcessEnv;
  start?(): Promise<void>;
  /** Default: the project of the playground. */
  open?(): ProjectFolder;
  /** Replaces the session that the tools use. */
  wrap?(session: Session): Session;
}

/** A client of the MCP server, and the session behind it. */
export interface TestClient {
  readonly client: Client;
  readonly session: Session;
  readonly troubles: readonly unknown[];
  /** Calls a tool that must succeed; returns its structured content. */
  call<T = Record<string, unknown>>(name: string, input?: Record<string, unknown>): Promise<T>;
  /** Calls a tool that must fail; returns the code of the error. */
  refusal(name: string, input?: Record<string, unknown>): Promise<string>;
  /** Returns the answer, whether it succeeded or failed. */
  ask(name: string, input?: Record<string, unknown>): Promise<CallToolResult>;
  /** Disconnects, as a client that exits. */
  leave(): Promise<void>;
}

const VERSION = 'test';

async function noStart(): Promise<void> {
  throw new SwarmError('NOT_RUNNING', 'nothing is started in this test');
}

/** Connects a client to the server of a session, in this process. Ends with the test. */
export async function connectClient(
  { project }: Pick<Playground, 'project'>,
  options: ClientOptions = {},
): Promise<TestClient> {
  const { capabilities = [], open = () => project, sessionId, start = noStart, wrap = (own) => own } = options;
  const environment = { PATH: process.env.PATH, ...options.environment };
  const troubles: unknown[] = [];
  const onTrouble = (error: unknown): void => {
    troubles.push(error);
  };
  const link = new SwarmLink({ open, environment, name: 'test', version: VERSION, start, onTrouble });
  const membership = new Membership({ link, sessionId, capabilities, version: VERSION, onTrouble });
  const caller = { sessionId, cwd: project.project, environment, workers: {} };
  const session = new Session({ caller, link, membership, capabilities, version: VERSION });
  const served = { session: wrap(session), version: VERSION, era: 'legacy', onTrouble } as const;
  const server = createServer(served);
  const client = new Client({ name: 'test', version: VERSION });
  const [here, there] = InMemoryTransport.createLinkedPair();
  await server.connect(there);
  await client.connect(here);
  link.open();
  let isOver = false;
  const leave = async (timeoutMs: number): Promise<void> => {
    if (isOver) return;
    isOver = true;
    await client.close();
    await session.giveBack(timeoutMs).catch(onTrouble);
    await membership.close();
    await link.close();
  };
  // The swarm may be down by then.
  onTestFinished(() => leave(1_000));
  const ask: TestClient['ask'] = async (name, input = {}) => {
    return (await client.callTool({ name, arguments: input })) as CallToolResult;
  };
  return {
    client,
    session,
    troubles,
    ask,
    leave: () => leave(60_000),
    async call<T>(name: string, input?: Record<string, unknown>) {
      const { content, isError, structuredContent } = await ask(name, input);
      if (isError) throw new Error(`${name} failed: ${JSON.stringify(content)}`);
      return structuredContent as T;
    },
    async refusal(name, input) {
      const { content, isError, _meta } = await ask(name, input);
      if (!isError) throw new Error(`${name} did not fail: ${JSON.stringify(content)}`);
      return (_meta as { readonly 'raft-manager/error': { readonly code: string } })['raft-manager/error'].code;
    },
  };
}

export interface Taken {
  readonly task: { readonly taskId: string; readonly fence: number; readonly prompt: string } | null;
}
