import { type CallToolResult, McpServer, type ServerContext } from '@modelcontextprotocol/server';
import { SwarmError } from '#base/errors/errors.ts';
import { registerPrompts } from './prompts.ts';
import { registerResources, registerSubscriptions } from './resources.ts';
import type { Session } from './session.ts';
import { definitionOf, errorResult, resultOf, type Tool, type ToolDefinition } from './tool.ts';
import { documentTools } from './tools/documents.ts';
import { fileTools } from './tools/files.ts';
import { performanceTools } from './tools/performance.ts';
import { runControlTools, runStatusTool } from './tools/runs.ts';
import { submitTool } from './tools/submit.ts';
import { swarmTools } from './tools/swarm.ts';
import { taskTools } from './tools/tasks.ts';

/** `work`: runs, tasks, files and the status, which are what most sessions use. */
export type ToolSet = 'all' | 'work';

export interface ServerOptions {
  readonly session: Session;
  readonly version: string;
  readonly tools?: ToolSet;
  /** The family of protocol revisions that the client uses. */
  readonly era: 'legacy' | 'modern';
  onTrouble(error: unknown): void;
}

const RUN_INSTRUCTIONS =
  'To do coding tasks in parallel, verified and merged: call run_start with goal, criteria, secondPass true and reviewWhen "findings", wait with run_status, answer parked tasks with task_review, then call run_land. Runs outlive the session; run_status lists earlier ones.';

const QUEUE_INSTRUCTIONS =
  'Tasks are in a durable queue shared with other agents. Claim a task with task_next, and report the result with task_update and the fence that task_next returned. Reserve files before editing them if other agents might edit them too. Every error includes a next step.';

/** The server of one connection. A client that probes revisions opens several for one session. */
export function createServer(options: ServerOptions): McpServer {
  const { session, version } = options;
  const instructions = session.isWorker ? QUEUE_INSTRUCTIONS : `${RUN_INSTRUCTIONS} ${QUEUE_INSTRUCTIONS}`;
  const server = new McpServer({ name: 'raft-manager', title: 'Raft manager', version }, { instructions });
  const tools = toolsOf(options.tools).filter((tool) => !(session.isWorker && runControlTools.includes(tool)));
  for (const tool of tools) registerTool(server, tool, options);
  registerSubscriptions(server, session, options);
  registerResources(server, session);
  registerPrompts(server);
  return server;
}

function registerTool(server: McpServer, tool: Tool, { onTrouble, session }: ServerOptions): void {
  const { annotations, description, input, name, output, title } = tool;
  const config = { title, description, annotations, inputSchema: input, outputSchema: output };
  server.registerTool(name, config, async (given, context): Promise<CallToolResult> => {
    try {
      const { _meta, signal } = context.mcpReq;
      const toolUseId = _meta?.['claudecode/toolUseId']?.toString();
      return resultOf(
        await tool.call(given, { session, signal, toolUseId, reportProgress: progressReporter(context, onTrouble) }),
      );
    } catch (error) {
      // A `SwarmError` is only returned to the model. Anything else is a bug, and is logged with its stack.
      if (!(error instanceof SwarmError) && !context.mcpReq.signal.aborted) onTrouble(error);
      return errorResult(error);
    }
  });
}

/** Progress is the number of seconds elapsed. */
function progressReporter(
  { mcpReq }: ServerContext,
  onTrouble: (error: unknown) => void,
): (message: string, outOfSeconds: number) => void {
  const progressToken = mcpReq._meta?.progressToken;
  const startedAt = performance.now();
  return (message, total) => {
    if (progressToken === undefined || mcpReq.signal.aborted) return;
    const progress = Math.min(total, (performance.now() - startedAt) / 1_000);
    const params = { progressToken, progress, total, message };
    mcpReq.notify({ method: 'notifications/progress', params }).catch(onTrouble);
  };
}

/** A new tool is one more entry in one of these lists. Every session has all definitions in its context. */
const WORK_TOOLS: readonly Tool[] = [...runControlTools, runStatusTool, submitTool, ...taskTools, ...fileTools];
const TOOLS: readonly Tool[] = [...WORK_TOOLS, ...swarmTools, ...documentTools, ...performanceTools];

function toolsOf(set: ToolSet = 'all'): readonly Tool[] {
  if (set === 'all') return TOOLS;
  return [...WORK_TOOLS, ...swarmTools.filter(({ name }) => name === 'swarm_status')];
}

/** What every session loads into its context: the definitions of all tools, as `tools/list` sends them. */
export interface Price {
  readonly tools: readonly ToolDefinition[];
  readonly characters: number;
  readonly tokens: number;
}

/** An upper bound: tokenizers need fewer tokens for English JSON, about one per four characters. */
const CHARACTERS_PER_TOKEN = 3.5;

export function priceOf(set?: ToolSet): Price {
  const definitions = toolsOf(set).map(definitionOf);
  const characters = JSON.stringify({ tools: definitions }).length;
  return { tools: definitions, characters, tokens: Math.ceil(characters / CHARACTERS_PER_TOKEN) };
}
