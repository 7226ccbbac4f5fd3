import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { addUsage, furthest, microsOf, NO_USAGE, tokensOf, type Usage } from '#consensus/tasks/task/usage.ts';
import { costOf, type TurnUsage } from '../../calls/anthropic-models.ts';
import { contentText, textEntries, type WorkEntry } from '../../history.ts';
import { reportText } from '../../results/agent-result.ts';
import { callLine } from '../../results/call-line.ts';
import { STRUCTURED_TOOL } from './descriptor.ts';
import { readStopFeedback, type StopFeedback } from './stop-hooks.ts';

/** The events of the client's stream that this executor uses. */
export type ClaudeEvent =
  | { readonly type: 'started'; readonly model: string }
  /** A part of a response. Only the last part has the response's `outputTokens`. */
  | { readonly type: 'streaming'; readonly outputTokens: number }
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

/** Usage of one request to the model. */
export type TokenCount = Omit<Usage, 'turns' | 'costMicros' | 'unpricedTokens'>;

/** Starts the message with which the client asks, once, for structured output after an answer in prose. */
const REMINDER = '[structured-output-enforce]';

const NO_TOKENS: TokenCount = { inputTokens: 0, outputTokens: 0, cacheReadTokens: 0, cacheWriteTokens: 0 };

// Releases of the client extend the stream. Missing and unexpected values are treated as absent.
const textSchema = z.string().catch('');
const maybeText = z.string().optional().catch(undefined);
const count = z.number().int().nonnegative().catch(0);
const maybeCount = z.number().int().nonnegative().optional().catch(undefined);

const tokensSchema = z
  .object({
    input_tokens: count,
    output_tokens: count,
    cache_read_input_tokens: count,
    cache_creation_input_tokens: count,
  })
  .transform(
    (usage): TokenCount => ({
      inputTokens: usage.input_tokens,
      outputTokens: usage.output_tokens,
      cacheReadTokens: usage.cache_read_input_tokens,
      cacheWriteTokens: usage.cache_creation_input_tokens,
    }),
  )
  .catch(NO_TOKENS);

const hourCacheWrites = z
  .object({ cache_creation: z.object({ ephemeral_1h_input_tokens: count }) })
  .transform((usage) => usage.cache_creation.ephemeral_1h_input_tokens)
  .catch(0);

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
const responsePart = z.object({ event: z.object({ usage: tokensSchema }), parent_tool_use_id: z.null().optional() });

/** The state of a plan's limits. `resetsAt` is in seconds. */
const limits = z.object({ rate_limit_info: z.object({ status: textSchema, resetsAt: z.number().positive() }) });

/** A message of the model. A long one arrives as several events with the same `messageId`. */
const assistant = z
  .object({
    message: z.object({
      id: textSchema,
      model: maybeText,
      content: z.array(block).catch([]),
      usage: z.unknown().optional(),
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
    tokens: tokensSchema.parse(message.usage),
    hourCacheWriteTokens: hourCacheWrites.parse(message.usage),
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
  })
  .transform(({ message, parent_tool_use_id, tool_result_meta }) => ({
    type: 'tool-result' as const,
    isSubagent: parent_tool_use_id !== undefined,
    results: message.content.filter(({ type }) => type === 'tool_result'),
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

const amount = z.number().nonnegative().catch(0);

/** Usage of the models without a list price. The client estimates their cost by the price of another model. */
const unpriced = z
  .record(
    z.string(),
    z.object({
      costBasis: textSchema,
      costUSD: amount,
      inputTokens: count,
      outputTokens: count,
      cacheReadInputTokens: count,
      cacheCreationInputTokens: count,
    }),
  )
  .catch({})
  .transform((models) => {
    let [costUsd, tokens] = [0, 0];
    for (const { costBasis, costUSD, ...counts } of Object.values(models)) {
      if (costBasis !== 'unknown') continue;
      costUsd += costUSD;
      for (const each of Object.values(counts)) tokens += each;
    }
    return { costUsd, tokens };
  });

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
    total_cost_usd: amount,
    modelUsage: unpriced,
    usage: tokensSchema,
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
    costUsd: Math.max(0, data.total_cost_usd - data.modelUsage.costUsd),
    unpricedTokens: data.modelUsage.tokens,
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
      return { type: 'streaming', outputTokens: responsePart.safeParse(value).data?.event.usage.outputTokens ?? 0 };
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

/** Maximum number of requests whose usage may still be updated: messages in several parts, and those of parallel subagents. */
const MAX_OPEN_REQUESTS = 64;

/** Collects the events of one process of the client in bounded memory. */
export class Transcript {
  /** Cost of the session's earlier processes, which the client includes in its total. */
  readonly #earlierCostMicros: number;
  readonly #requests = new Map<string, TokenCount>();
  #tokens = NO_TOKENS;
  #messageId: string | undefined;
  #turns = 0;
  /** Usage up to the last result that a further turn has superseded. */
  #superseded = NO_USAGE;
  #supersededDenials: ResultEvent['denied'] = [];
  /** The cost so far at list prices, without unknown models and the output of subagents. */
  estimatedMicros = 0;
  /** The last text of the session's model. */
  lastText = '';
  /** Equal to `lastText`, but empty once the model has continued to work after that text. */
  closingText = '';
  /** The final message after which the client asked for structured output, unless the model then continued to work. */
  remindedText: string | undefined;
  /** The model has finished its work, and only its structured output is pending. */
  isEnding = false;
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

  constructor(earlierCostMicros = 0) {
    this.#earlierCostMicros = earlierCostMicros;
  }

  get turns(): number {
    return this.#turns;
  }

  /** Usage of this process. The cost is known only at the end. */
  get usage(): Usage {
    const { end } = this;
    const counted = { turns: this.#turns, ...this.#tokens, costMicros: 0 };
    if (end === undefined) return furthest(counted, this.#superseded);
    // The client's total may leave out its subagents.
    const costMicros = Math.max(0, microsOf(end.costUsd) - this.#earlierCostMicros);
    // The cost of a result includes that of earlier ones, but its turns and tokens do not.
    const reported = addUsage(this.#superseded, { turns: end.turns, ...end.tokens, costMicros: 0 });
    const used = furthest(counted, { ...reported, costMicros });
    // The client's count includes earlier processes of the session.
    const unpricedTokens = Math.min(end.unpricedTokens, tokensOf(used));
    return unpricedTokens === 0 ? used : { ...used, unpricedTokens };
  }

  /** Discards the result because a message has started another turn. Only the usage and denials of that result remain. */
  supersedeResult(): void {
    this.running.clear();
    // The client's count of turns includes an interrupt.
    this.#superseded = { ...this.usage, turns: this.#turns };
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
        for (const { tool_use_id: id } of event.results) this.running.delete(id);
        for (const { by, id } of event.refused) this.refused.set(id, by);
        if (!event.isSubagent) this.stopFeedback.push(...event.stopBlocks.map((text) => ({ text, isBlocking: true })));
        if (event.isReminder && !event.isSubagent) [this.remindedText, this.isEnding] = [this.lastText, true];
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
        this.#estimate(this.model, { ...NO_TOKENS, outputTokens: event.outputTokens });
        return '';
      case 'result': {
        // A hook that ends the session overrides the blocks of all hooks.
        if (event.terminalReason === 'stop_hook_prevented') this.stopFeedback = [];
        const earlier = this.#supersededDenials.filter(({ id }) => !event.denied.some((one) => one.id === id));
        this.end = { ...event, denied: [...earlier, ...event.denied] };
        return '';
      }
    }
  }

  #addMessage(event: AssistantEvent): string {
    this.#count(event);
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

  #estimate(model: string | undefined, tokens: Omit<TurnUsage, 'isUsOnly'>): void {
    this.estimatedMicros += costOf(model?.replace(/\[1m\]$/i, '') ?? '', { ...tokens, isUsOnly: false }) ?? 0;
  }

  /**
   * Counts the tokens of a message. Every part reports the usage of the whole message so far, so it replaces the count
   * of the previous part.
   */
  #count({ hourCacheWriteTokens, messageId, model, tokens }: AssistantEvent): void {
    // The output tokens are left out, because a message reports only their count at the start of the response.
    if (!this.#requests.has(messageId)) this.#estimate(model, { ...tokens, hourCacheWriteTokens, outputTokens: 0 });
    const earlier = this.#requests.get(messageId) ?? NO_TOKENS;
    this.#tokens = sum(this.#tokens, tokens, earlier);
    this.#requests.delete(messageId);
    this.#requests.set(messageId, tokens);
    const [oldest] = this.#requests.keys();
    if (this.#requests.size > MAX_OPEN_REQUESTS && oldest !== undefined) this.#requests.delete(oldest);
  }
}

function retryCause({ error, status }: Extract<ClaudeEvent, { readonly type: 'retrying' }>): string {
  const category = error === 'unknown' ? '' : error.replaceAll('_', ' ');
  if (status === undefined) return category || 'no response (connection error or timeout)';
  return category === '' ? `status ${status}` : `${category} (status ${status})`;
}

function sum(before: TokenCount, added: TokenCount, removed: TokenCount): TokenCount {
  return {
    inputTokens: before.inputTokens + added.inputTokens - removed.inputTokens,
    outputTokens: before.outputTokens + added.outputTokens - removed.outputTokens,
    cacheReadTokens: before.cacheReadTokens + added.cacheReadTokens - removed.cacheReadTokens,
    cacheWriteTokens: before.cacheWriteTokens + added.cacheWriteTokens - removed.cacheWriteTokens,
  };
}
