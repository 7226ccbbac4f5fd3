import { SwarmError } from '#base/errors/errors.ts';
import { asData } from '#base/values/text.ts';
import { onFileEdit } from './events/file-edit.ts';
import { onSessionEnd, onSessionStart } from './events/session.ts';
import {
  afterAgentCall,
  beforeAgentCall,
  beforeMcpCall,
  endLostSubagents,
  onSubagentStart,
  onSubagentStop,
} from './events/subagent.ts';
import {
  afterTaskUpdate,
  beforeTaskUpdate,
  onPrompt,
  onTaskCompleted,
  onTaskCreated,
  onTeammateIdle,
} from './events/task.ts';
import { type Answer, type HookInput, NOTHING, type Reply, readInput, replyOf } from './hook-format.ts';
import { type Session, sessionOf } from './session.ts';

type Handler = (input: HookInput, session: Session) => Promise<Answer>;

/** `onError`: what to do if the swarm is unavailable. `open`: allow and warn the user. `closed`: block. `silent`: allow. */
interface Route {
  readonly handle: Handler;
  readonly onError: 'open' | 'closed' | 'silent';
}

const AGENT_TOOLS = /^(Agent|Task)$/;
const MCP_TOOLS = /^mcp__.+__(task_next|task_update|files_reserve|files_release)$/;
const EDIT_TOOLS = /^(Edit|MultiEdit|Write|NotebookEdit)$/;

function routeOf({ event, toolName }: HookInput): Route | undefined {
  switch (event) {
    case 'PreToolUse':
      if (toolName === 'TaskUpdate') return { handle: beforeTaskUpdate, onError: 'closed' };
      if (MCP_TOOLS.test(toolName)) return { handle: beforeMcpCall, onError: 'open' };
      if (EDIT_TOOLS.test(toolName)) return { handle: onFileEdit, onError: 'open' };
      return AGENT_TOOLS.test(toolName) ? { handle: beforeAgentCall, onError: 'open' } : undefined;
    case 'PostToolUse':
    case 'PostToolUseFailure':
      if (toolName === 'TaskUpdate') return { handle: afterTaskUpdate, onError: 'open' };
      if (toolName === 'TaskStop') return { handle: endLostSubagents, onError: 'open' };
      return AGENT_TOOLS.test(toolName) ? { handle: afterAgentCall, onError: 'open' } : undefined;
    case 'UserPromptSubmit':
      return { handle: onPrompt, onError: 'silent' };
    case 'SessionStart':
      return { handle: onSessionStart, onError: 'silent' };
    case 'SessionEnd':
      return { handle: onSessionEnd, onError: 'silent' };
    case 'SubagentStart':
      return { handle: onSubagentStart, onError: 'open' };
    case 'SubagentStop':
      return { handle: onSubagentStop, onError: 'open' };
    case 'TaskCreated':
      return { handle: onTaskCreated, onError: 'open' };
    case 'TaskCompleted':
      return { handle: onTaskCompleted, onError: 'closed' };
    case 'TeammateIdle':
      return { handle: onTeammateIdle, onError: 'open' };
    default:
      return undefined;
  }
}

/** The reply to one event, given as JSON. Reports errors of the swarm in the reply. */
export async function replyTo(json: string, environment: Readonly<Record<string, string | undefined>>): Promise<Reply> {
  const input = readInput(json);
  if (input === undefined) {
    return { stdout: '', stderr: 'raft-manager: expected a Claude Code hook event as JSON\n', exitCode: 1 };
  }
  const route = routeOf(input);
  return replyOf(route === undefined ? NOTHING : await perform(route, input, environment));
}

async function perform(
  { handle, onError }: Route,
  input: HookInput,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<Answer> {
  try {
    return await handle(input, sessionOf(input, environment));
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const foreign = error.code === 'DATA_FOREIGN';
    switch (onError) {
      case 'silent':
        // Unlike a swarm that is down, a state directory that came with the repository is worth a warning.
        return foreign ? { kind: 'warn', text: `raft-manager: ${error.message}` } : NOTHING;
      case 'closed':
        return {
          kind: 'block',
          reason: `raft-manager: blocked ${input.toolName || input.event} because it could not be recorded: ${asData(error.message)}`,
        };
      case 'open':
        return { kind: 'warn', text: `raft-manager: skipped the ${input.event} hook: ${error.message}` };
    }
  }
}

/** Handles one event: reads it from standard input, writes the reply, and ends the process. */
export async function answerHook(): Promise<never> {
  let json = '';
  for await (const piece of process.stdin.setEncoding('utf8')) json += piece;
  const { stdout, stderr, exitCode } = await replyTo(json, process.env);
  // Open connections would keep the process running. Writes to a pipe are synchronous here.
  process.stdout.write(stdout);
  process.stderr.write(stderr);
  process.exit(exitCode);
}
