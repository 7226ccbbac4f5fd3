import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { addUsage, furthest, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { contentText, textEntries, type WorkEntry } from '../../history.ts';
import { reportText } from '../../results/agent-result.ts';
import { callLine } from '../../results/call-line.ts';
import { STRUCTURED_TOOL } from './descriptor.ts';
import { readStopFeedback, type StopFeedback } from './stop-hooks.ts';
import {
  ClaudeMeter,
  type ClaudeRequest,
  modelUsageSchema,
  requestTokensSchema,
  sessionUsage,
  usdSchema,
} from './usage.ts';

/** The events of the client's stream that this executor uses. */
export type ClaudeEvent =
  | { readonly type: 'started'; readonly model: string }
  /** A part of a response. Only the first part has `request`, and only the last has `outputTokens`. */
  | { readonly type: 'streaming'; readonly request?: ClaudeRequest | undefined; readonly outputTokens: number }
  | AssistantEvent
  | ToolResultEvent
  /**
   * The client retries a failed request. `error` is its category, such as `overloaded`. `status` is undefined if there
   * was no response.
   */
  | { readonly type: 'retrying'; readonly attempt: number; readonly status: number | undefined; readonly error: string }
  /** An ask rule of the user has denied the call `id`. */
  | { readonly type: 'asked'; readonly id: string }
  /** A `Stop` hook has answered with a text for the agent. */
  | ({ readonly type: 'stop-hook' } & StopFeedback)
  /** A usage limit is exceeded. `resetsAt` is Unix time in ms. */
  | { readonly type: 'limited'; readonly resetsAt: number }
  /** The session has received the input message `uuid`. */
  | { readonly type: 'echo'; readonly uuid: string }
  | ResultEvent;

/** Starts the message with which the client asks, once, for structured output after an answer in prose. */
const REMINDER = '[structured-output-enforce]';

// Releases of the client extend the stream. Missing and unexpected values are treated as absent.
const textSchema = z.string().catch('');
const maybeText = z.string().optional().catch(undefined);
const count = z.number().int().nonnegative().catch(0);
const maybeCount = z.number().int().nonnegative().optional().catch(undefined);

const block = z.object({
  type: textSchema,
  id: textSchema,
  text: textSchema,
  name: textSchema,
  input: z.record(z.string(), z.unknown()).catch({}),
});

const system = z.object({
  subtype: textSchema,
  model: textSchema,
  attempt: count,
  error_status: maybeCount,
  error: textSchema,
  tool_use_id: textSchema,
  decision_reason_type: textSchema,
});

/** A streamed part of a response of the session's own model. The client sends these with `--include-partial-messages`. */
const responsePart = z
  .object({
    event: z.object({
      message: z.object({ id: textSchema, model: maybeText, usage: requestTokensSchema }).optional(),
      usage: requestTokensSchema,
    }),
    parent_tool_use_id: z.null().optional(),
  })
  .transform(({ event: { message, usage } }) => ({
    request: message && { messageId: message.id, model: message.model, tokens: message.usage },
    outputTokens: usage.outputTokens,
  }));

/** The state of a plan's limits. `resetsAt` is in seconds. */
const limits = z.object({ rate_limit_info: z.object({ status: textSchema, resetsAt: z.number().positive() }) });

/** A message of the model. A long one arrives as several events with the same `messageId`. */
const assistant = z
  .object({
    message: z.object({
      id: textSchema,
      model: maybeText,
      content: z.array(block).catch([]),
      usage: requestTokensSchema,
      stop_reason: maybeText,
    }),
    parent_tool_use_id: maybeText,
    /** The client's error name, such as `rate_limit`. */
    error: maybeText,
    timestamp: textSchema,
  })
  .transform(({ message, parent_tool_use_id, error, timestamp }) => ({
    type: 'assistant' as const,
    messageId: message.id,
    /** The Unix time in ms at which the client received the message; undefined for older clients. */
    at: Date.parse(timestamp) || undefined,
    model: message.model,
    /** Sent by a subagent of the session. */
    isSubagent: parent_tool_use_id !== undefined,
    texts: message.content.filter(({ type }) => type === 'text').map(({ text }) => text),
    calls: message.content.filter(({ type }) => type === 'tool_use'),
    tokens: message.usage,
    stopReason: message.stop_reason,
    error,
  }));

export type AssistantEvent = Readonly<z.output<typeof assistant>>;

const resultBlock = z.object({
  type: textSchema,
  text: textSchema,
  tool_use_id: textSchema,
  content: z.unknown().optional(),
  is_error: z.boolean().catch(false),
});

/** Tool results. At this point the turn is complete and saved on disk. */
const user = z
  .object({
    message: z.object({ content: z.array(resultBlock) }).catch({ content: [] }),
    parent_tool_use_id: maybeText,
    /** `refused_by` is `hook` or `rule` if a user-defined hook or rule denied the call. */
    tool_result_meta: z.array(z.object({ id: textSchema, refused_by: maybeText })).catch([]),
    uuid: textSchema,
    tool_use_result: z.object({ resolvedModel: z.string(), usage: requestTokensSchema }).optional().catch(undefined),
  })
  .transform(({ message, parent_tool_use_id, tool_result_meta, tool_use_result: agent, uuid }) => ({
    type: 'tool-result' as const,
    isSubagent: parent_tool_use_id !== undefined,
    results: message.content.filter(({ type }) => type === 'tool_result'),
    /** The last request of the subagent that has ended. It has no event of its own. */
    request: agent && { messageId: uuid, model: agent.resolvedModel, tokens: agent.usage },
    isReminder: message.content.some(({ text }) => text.startsWith(REMINDER)),
    /** The reasons of the `Stop` hooks that the client counts as blocking. */
    stopBlocks: message.content.flatMap(({ text }) => /^Stop hook feedback:\n(.*)/s.exec(text)?.[1] ?? []),
    /** The calls that a hook or a permission rule has denied. `by` says which of the two. */
    refused: tool_result_meta.flatMap(({ id, refused_by: by }) => (by === undefined ? [] : { id, by })),
  }));

const echo = z
  .object({ isReplay: z.literal(true), uuid: textSchema })
  .transform(({ uuid }) => ({ type: 'echo' as const, uuid }));

type ToolResultEvent = Readonly<z.output<typeof user>>;

/** The client's result of the session. */
const result = z
  .object({
    /** `success`, `error_max_turns`, `error_during_execution`, … */
    subtype: textSchema,
    /** Also true with `success` if the last request failed; `result` has the error then. */
    is_error: z.boolean().catch(false),
    result: textSchema,
    structured_output: z.unknown().optional(),
    errors: z.array(textSchema).catch([]),
    num_turns: count,
    total_cost_usd: usdSchema,
    modelUsage: modelUsageSchema,
    usage: requestTokensSchema,
    stop_reason: maybeText,
    /** `completed`, `aborted_tools`, `aborted_streaming`, … */
    terminal_reason: maybeText,
    /** Replaces `terminal_reason` if the prompt has not reached the model. Its kinds include `blocked_by_hook`. */
    prompt_ending: z.object({ kind: textSchema }).optional().catch(undefined),
    /** Why the last request failed, such as `usage_limit_reached`. */
    api_error: maybeText,
    /** The API's own code for that failure, such as `organization_on_hold`. */
    api_error_code: maybeText,
    /** HTTP status of the failed request. */
    api_error_status: maybeCount,
    /** Calls that the session was not allowed to make. */
    permission_denials: z
      .array(
        z.object({
          tool_name: textSchema,
          tool_use_id: textSchema,
          tool_input: z
            .object({
              file_path: maybeText,
              notebook_path: maybeText,
              command: maybeText,
              dangerouslyDisableSandbox: z.unknown().optional(),
            })
            .catch({}),
        }),
      )
      .catch([]),
  })
  .transform(({ subtype, errors, ...data }) => ({
    type: 'result' as const,
    subtype,
    isError: data.is_error,
    text: data.result,
    errors,
    structured: data.structured_output ?? undefined,
    // The client counts a turn after the structured output, but makes no request.
    turns: data.structured_output == null ? data.num_turns : Math.max(0, data.num_turns - 1),
    totals: sessionUsage(data.total_cost_usd, data.modelUsage),
    tokens: data.usage,
    stopReason: data.stop_reason,
    terminalReason: data.terminal_reason ?? data.prompt_ending?.kind,
    apiError: data.api_error,
    apiErrorCode: data.api_error_code,
    status: data.api_error_status,
    denied: data.permission_denials.map(({ tool_name, tool_use_id, tool_input }) => ({
      id: tool_use_id,
      tool: tool_name,
      /** The target path, for tools that edit files. */
      file: tool_input.file_path ?? tool_input.notebook_path,
      command: tool_input.command,
      leavesSandbox: Boolean(tool_input.dangerouslyDisableSandbox),
    })),
  }));

export type ResultEvent = Readonly<z.output<typeof result>>;

/** Parses one line of the stream; undefined for invalid and irrelevant lines. */
export function readEvent(line: string): ClaudeEvent | undefined {
  const value = parseJson(line);
  if (typeof value !== 'object' || value === null || !('type' in value)) return undefined;
  switch (value.type) {
    case 'system':
      return readSystem(value);
    case 'assistant':
      return assistant.safeParse(value).data;
    case 'user':
      return ('isReplay' in value ? echo.safeParse(value).data : undefined) ?? user.safeParse(value).data;
    case 'result':
      return result.safeParse(value).data;
    case 'stream_event':
      return { type: 'streaming', outputTokens: 0, ...responsePart.safeParse(value).data };
    case 'rate_limit_event':
      return readLimits(value);
    default:
      return undefined;
  }
}

function readLimits(value: object): ClaudeEvent | undefined {
  const info = limits.safeParse(value).data?.rate_limit_info;
  return info?.status === 'rejected' ? { type: 'limited', resetsAt: info.resetsAt * 1_000 } : undefined;
}

function readSystem(value: object): ClaudeEvent | undefined {
  const { data } = system.safeParse(value);
  if (data?.subtype === 'init') return { type: 'started', model: data.model };
  const feedback = data?.subtype === 'hook_response' && readStopFeedback(value);
  if (feedback) return { type: 'stop-hook', ...feedback };
  if (data?.subtype === 'thinking_tokens') return { type: 'streaming', outputTokens: 0 };
  if (data?.subtype === 'permission_denied' && data.decision_reason_type === 'rule')
    return { type: 'asked', id: data.tool_use_id };
  if (data?.subtype !== 'api_retry') return undefined;
  return { type: 'retrying', attempt: data.attempt, status: data.error_status, error: data.error };
}

/** The transcript entries for an event with this progress output. A subagent appears as one tool call and its result. */
export function entriesOf(event: ClaudeEvent, progress: string): readonly WorkEntry[] {
  if (event.type !== 'assistant' && event.type !== 'tool-result') return textEntries('notice', progress);
  if (event.isSubagent) return [];
  if (event.type === 'tool-result') {
    return event.results.map(({ tool_use_id: id, content, is_error: isError }) => {
      return { type: 'tool-result', id, text: contentText(content), isError };
    });
  }
  return [
    ...event.texts.flatMap((text) => textEntries('text', text)),
    ...event.calls.map(({ id, name, input }): WorkEntry => ({ type: 'tool-call', id, name, input })),
  ];
}

function progressOf(call: AssistantEvent['calls'][number]): string {
  return (call.name === STRUCTURED_TOOL && reportText(call.input)) || callLine(call);
}

/** Collects the events of one process of the client in bounded memory. */
export class Transcript {
  readonly meter: ClaudeMeter;
  /** The latest request of the session's own model. */
  #request: ClaudeRequest | undefined;
  #messageId: string | undefined;
  #turns = 0;
  /** The turns and tokens up to the last result that a further turn has superseded. */
  #superseded = NO_USAGE;
  #supersededDenials: ResultEvent['denied'] = [];
  /** The last text of the session's model. */
  lastText = '';
  /** Equal to `lastText`, but empty once the model has continued to work after that text. */
  closingText = '';
  /** The final message after which the client asked for structured output, unless the model then continued to work. */
  remindedText: string | undefined;
  /** The model has finished its work, and only its structured output is pending. */
  isEnding = false;
  /** A response has started, and no tool has returned since. It may be the final one. */
  isResponding = false;
  /** The last message of the session itself, which may have the cause of an error. */
  last: Pick<AssistantEvent, 'error' | 'stopReason'> | undefined;
  end: ResultEvent | undefined;
  /** The answers of `Stop` hooks to the model's last message. */
  stopFeedback: StopFeedback[] = [];
  /** The model of the session. Its subagents may use others. */
  model: string | undefined;
  /** Unix time in ms at which the exceeded limit resets. */
  resetsAt: number | undefined;
  /** What has denied each call, `hook` or `rule`, keyed by the id of the call. */
  readonly refused = new Map<string, string>();
  /** Ids of calls that a rule of the user requires a prompt for. */
  readonly asked = new Set<string>();
  /** The tools of the calls without a result, by id, including those of subagents. */
  readonly running = new Map<string, string>();

  /** `earlier` is the usage of the session's earlier processes. */
  constructor(earlier = NO_USAGE) {
    this.meter = new ClaudeMeter(earlier);
  }

  get turns(): number {
    return this.#turns;
  }

  /** Usage of this process. */
  get usage(): Usage {
    return furthest({ ...this.meter.usage, turns: this.#turns }, this.#inResults);
  }

  /** The turns and tokens in the results, which are those of the session's own model. */
  get #inResults(): Usage {
    return addUsage(this.#superseded, { ...NO_USAGE, ...this.end?.tokens, turns: this.end?.turns ?? 0 });
  }

  /** Discards the result because a message has started another turn. Only the usage and denials of that result remain. */
  supersedeResult(): void {
    this.running.clear();
    // The client's count of turns includes an interrupt.
    this.#superseded = { ...this.#inResults, turns: this.#turns };
    this.#supersededDenials = this.end?.denied ?? this.#supersededDenials;
    [this.end, this.last, this.remindedText] = [undefined, undefined, undefined];
    [this.lastText, this.closingText, this.isEnding] = ['', '', false];
  }

  /** Adds `event` and returns its progress output; empty when there is nothing to show. */
  add(event: ClaudeEvent): string {
    switch (event.type) {
      case 'started': {
        // Each turn starts with this event.
        const isKnown = event.model === '' || event.model === this.model;
        this.model = event.model;
        return isKnown ? '' : `model ${event.model}\n`;
      }
      case 'assistant':
        return this.#addMessage(event);
      case 'retrying':
        return `request to the model failed: ${retryCause(event)}; retrying (attempt ${event.attempt})\n`;
      case 'tool-result':
        this.#addResults(event);
        return '';
      case 'stop-hook':
        this.stopFeedback.push(event);
        return `a Stop hook answers: ${event.text}\n`;
      case 'asked':
        this.asked.add(event.id);
        return '';
      case 'limited':
        this.resetsAt = event.resetsAt;
        return '';
      case 'echo':
        return '';
      case 'streaming':
        this.#addPart(event);
        return '';
      case 'result': {
        // A hook that ends the session overrides the blocks of all hooks.
        if (event.terminalReason === 'stop_hook_prevented') this.stopFeedback = [];
        this.meter.correct(event.totals);
        const earlier = this.#supersededDenials.filter(({ id }) => !event.denied.some((one) => one.id === id));
        this.end = { ...event, denied: [...earlier, ...event.denied] };
        return '';
      }
    }
  }

  #addMessage(event: AssistantEvent): string {
    this.meter.addRequest(event);
    for (const { id, name } of event.calls) this.running.set(id, name);
    if (event.isSubagent) return '';
    if (event.messageId !== this.#messageId) this.#turns += 1;
    this.#messageId = event.messageId;
    this.stopFeedback = [];
    this.last = { error: event.error, stopReason: event.stopReason };
    const texts = event.texts.filter((text) => text.trim() !== '');
    if (texts.length > 0) this.lastText = this.closingText = texts.join('\n').trim();
    if (event.calls.length > 0) this.isEnding = event.calls.every(({ name }) => name === STRUCTURED_TOOL);
    if (event.calls.length > 0 && !this.isEnding) [this.closingText, this.remindedText] = ['', undefined];
    return [...texts.map((text) => text.trim()), ...event.calls.map(progressOf)].map((line) => `${line}\n`).join('');
  }

  #addResults(event: ToolResultEvent): void {
    if (event.request) this.meter.addRequest(event.request);
    this.isResponding = false;
    for (const { tool_use_id: id } of event.results) this.running.delete(id);
    for (const { by, id } of event.refused) this.refused.set(id, by);
    if (!event.isSubagent) this.stopFeedback.push(...event.stopBlocks.map((text) => ({ text, isBlocking: true })));
    if (event.isReminder && !event.isSubagent) [this.remindedText, this.isEnding] = [this.lastText, true];
  }

  #addPart({ outputTokens, request }: Extract<ClaudeEvent, { readonly type: 'streaming' }>): void {
    if (request !== undefined) [this.#request, this.isResponding] = [request, true];
    if (this.#request) this.meter.addRequest({ ...this.#request, tokens: { ...this.#request.tokens, outputTokens } });
  }
}

function retryCause({ error, status }: Extract<ClaudeEvent, { readonly type: 'retrying' }>): string {
  const category = error === 'unknown' ? '' : error.replaceAll('_', ' ');
  if (status === undefined) return category || 'no response (connection error or timeout)';
  return category === '' ? `status ${status}` : `${category} (status ${status})`;
}
