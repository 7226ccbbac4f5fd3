import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';

/** An event of Claude Code, as a hook receives it on standard input. Which fields it has depends on the event. */
export interface HookInput {
  readonly event: string;
  readonly sessionId: string;
  /** The session's current folder. */
  readonly cwd: string;
  /** The subagent that caused the event; absent in the main conversation. */
  readonly agentId?: string;
  readonly agentType?: string;
  readonly toolName: string;
  readonly toolUseId: string;
  readonly toolInput: Fields;
  readonly toolResponse: Fields;
  /** The hook's whole JSON input, from which a handler reads the fields that only its event has. */
  readonly fields: Fields;
}

export type Fields = Readonly<Record<string, unknown>>;

/** Undefined if the text is not an event of Claude Code. */
export function readInput(text: string): HookInput | undefined {
  const fields = asFields(parseJson(text));
  const event = textOf(fields, 'hook_event_name');
  if (event === undefined) return undefined;
  return {
    event,
    sessionId: textOf(fields, 'session_id') ?? '',
    cwd: textOf(fields, 'cwd') ?? process.cwd(),
    ...present({ agentId: textOf(fields, 'agent_id'), agentType: textOf(fields, 'agent_type') }),
    toolName: textOf(fields, 'tool_name') ?? '',
    toolUseId: textOf(fields, 'tool_use_id') ?? '',
    toolInput: asFields(fields.tool_input),
    toolResponse: asFields(fields.tool_response),
    fields,
  };
}

/** The field, if it is a string and not empty. */
export function textOf(fields: Fields, name: string): string | undefined {
  const value = fields[name];
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** The session's team: only some of its events name it. */
export function teamOf({ sessionId, fields }: HookInput): string {
  return textOf(fields, 'team_name') ?? `session-${sessionId.slice(0, 8)}`;
}

function asFields(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

export type Answer =
  | { readonly kind: 'nothing' }
  /** Text for the model; nothing is blocked. */
  | { readonly kind: 'context'; readonly event: 'SessionStart' | 'SubagentStart'; readonly text: string }
  /** The tool call is refused; the model reads the reason. */
  | { readonly kind: 'deny'; readonly reason: string }
  /** The event is blocked; the model reads the reason. */
  | { readonly kind: 'block'; readonly reason: string }
  /** A message for the user; nothing is blocked. */
  | { readonly kind: 'warn'; readonly text: string };

export const NOTHING: Answer = { kind: 'nothing' };

export interface Reply {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
}

/** Exit code of a hook that blocks. Its standard error is the reason. */
const BLOCKS = 2;

/** Converts an answer to Claude Code's format. */
export function replyOf(answer: Answer): Reply {
  switch (answer.kind) {
    case 'nothing':
      return { stdout: '', stderr: '', exitCode: 0 };
    case 'context':
      return json({ hookSpecificOutput: { hookEventName: answer.event, additionalContext: answer.text } });
    case 'deny':
      return json({
        hookSpecificOutput: {
          hookEventName: 'PreToolUse',
          permissionDecision: 'deny',
          permissionDecisionReason: answer.reason,
        },
      });
    case 'block':
      return { stdout: '', stderr: `${answer.reason}\n`, exitCode: BLOCKS };
    case 'warn':
      return json({ systemMessage: answer.text });
  }
}

function json(value: unknown): Reply {
  return { stdout: `${JSON.stringify(value)}\n`, stderr: '', exitCode: 0 };
}
