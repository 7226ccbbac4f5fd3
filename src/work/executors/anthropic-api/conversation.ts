import type {
  ContentBlock,
  MessageParam,
  TextBlockParam,
  Tool,
  ToolResultBlockParam,
  ToolUseBlock,
} from '@anthropic-ai/sdk/resources/messages';
import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { sha256Of } from '#base/shell/digest.ts';
import type { ToolOutcome } from './tools/tool.ts';

/** Everything that the next turn depends on. It is saved with the task after each completed turn. */
export interface Conversation {
  /** Completed turns of all attempts. */
  readonly turns: number;
  /** Identifies the model, instructions and tools under which the messages were created; see `settingOf`. */
  readonly setting: string;
  readonly messages: readonly MessageParam[];
  /** Files that the agent has read, and the hashes of their contents. */
  readonly seen: Readonly<Record<string, string>>;
}

/** Hash of model, instructions and tools. Thinking blocks are valid only for the setting that created them. */
export function settingOf(setting: {
  readonly model: string;
  readonly system: string;
  readonly tools: readonly Tool[];
}): string {
  return sha256Of(JSON.stringify(setting));
}

/** Appends a completed turn: the model's message and the results of its tool calls. */
export function withTurn(
  conversation: Conversation,
  turn: {
    readonly content: readonly ContentBlock[];
    readonly results: readonly ToolResultBlockParam[];
    readonly seen: Readonly<Record<string, string>>;
  },
): Conversation {
  // The JSON round trip drops the properties that the SDK adds to blocks for its own use.
  const assistantMessage: MessageParam = { role: 'assistant', content: JSON.parse(JSON.stringify(turn.content)) };
  const toolResults: MessageParam[] = turn.results.length === 0 ? [] : [{ role: 'user', content: [...turn.results] }];
  return {
    ...conversation,
    turns: conversation.turns + 1,
    messages: [...conversation.messages, assistantMessage, ...toolResults],
    seen: turn.seen,
  };
}

export function resultOf({ id }: ToolUseBlock, { kind, text }: ToolOutcome): ToolResultBlockParam {
  return {
    type: 'tool_result',
    tool_use_id: id,
    content: text,
    ...(kind === 'refused' ? { is_error: true } : {}),
  };
}

/** Adds text to the next message for the model. */
export function withUserText(conversation: Conversation, textBlock: TextBlockParam): Conversation {
  const last = conversation.messages.at(-1);
  if (last?.role !== 'user') {
    return { ...conversation, messages: [...conversation.messages, { role: 'user', content: [textBlock] }] };
  }
  const before: TextBlockParam[] | typeof last.content =
    typeof last.content === 'string' ? [{ type: 'text', text: last.content }] : last.content;
  const messages = [...conversation.messages.slice(0, -1), { ...last, content: [...before, textBlock] }];
  return { ...conversation, messages };
}

/**
 * Removes thinking blocks. The API accepts them only from the account, model, instructions and tools that created them.
 * Text and tool calls remain.
 */
export function withoutThinking(conversation: Conversation): Conversation {
  const messages = conversation.messages.map((message): MessageParam => {
    if (message.role !== 'assistant' || typeof message.content === 'string') return message;
    const kept = message.content.filter(({ type }) => type !== 'thinking' && type !== 'redacted_thinking');
    return { ...message, content: kept.length === 0 ? [{ type: 'text', text: '(thinking)' }] : kept };
  });
  return { ...conversation, messages };
}

/**
 * Removes blank text from a message of the model, and gives an empty message a placeholder. A model may respond with
 * either, but the API rejects both when they are sent back.
 */
export function withoutBlanks(message: MessageParam): MessageParam {
  if (message.role !== 'assistant' || typeof message.content === 'string') return message;
  const kept = message.content.filter((one) => one.type !== 'text' || one.text.trim() !== '');
  return { ...message, content: kept.length === 0 ? [{ type: 'text', text: '(no response)' }] : kept };
}

export function hasThinking({ messages }: Conversation): boolean {
  return messages.some(
    ({ content }) =>
      typeof content !== 'string' && content.some(({ type }) => type === 'thinking' || type === 'redacted_thinking'),
  );
}

const block = z.looseObject({ type: z.string() });
const messageSchema = z.object({
  role: z.enum(['user', 'assistant']),
  content: z.union([z.string(), z.array(block)]),
});

const savedSchema = z.object({
  executor: z.literal('claude'),
  version: z.literal(1),
  turns: z.int().min(0),
  setting: z.string(),
  messages: z.array(messageSchema).min(1),
  seen: z.record(z.string(), z.string()),
});

/**
 * Serializes a conversation for the checkpoint. Later releases read this format, so new fields must be optional;
 * otherwise increment `version`.
 */
export function encodeConversation(conversation: Conversation): Uint8Array {
  const saved = { executor: 'claude', version: 1, ...conversation };
  return new TextEncoder().encode(JSON.stringify(saved));
}

/**
 * Parses a saved conversation. Returns undefined if the state is invalid, or was saved by another executor or in a
 * later format.
 */
export function decodeConversation(state: Uint8Array): Conversation | undefined {
  const { data } = savedSchema.safeParse(parseJson(new TextDecoder().decode(state)));
  if (data === undefined) return undefined;
  const { turns, setting, messages, seen } = data;
  // The API validates the blocks of a message.
  return { turns, setting, messages: messages as MessageParam[], seen };
}
