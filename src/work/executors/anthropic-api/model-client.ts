import type { ClientOptions } from '@anthropic-ai/sdk';
import Anthropic from '@anthropic-ai/sdk';
import type { Message, MessageParam, Tool } from '@anthropic-ai/sdk/resources/messages';
import { fetchWithProxy } from '#base/shell/proxy.ts';
import { retryAfterMs } from '#base/time/service-retry.ts';
import { type TurnUsage, thinksAdaptively, turnUsageOf } from '../calls/anthropic-models.ts';
import { withoutBlanks } from './conversation.ts';
import { type Failure, failureOf, idleTimeoutFailure } from './outcome.ts';

export interface ModelClientOptions {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Maximum time until the response starts. */
  readonly requestTimeoutMs: number;
  /** Maximum time without data during a response. The API sends pings while the model thinks. */
  readonly idleTimeoutMs: number;
}

export interface ModelRequest {
  readonly model: string;
  readonly system: string;
  readonly tools: readonly Tool[];
  readonly messages: readonly MessageParam[];
  readonly maxTokens: number;
}

export type ModelResponse =
  | { readonly kind: 'received'; readonly message: Message; readonly usage: TurnUsage }
  | {
      readonly kind: 'failed';
      readonly failure: Failure;
      /** Usage reported before the interruption. */
      readonly usage: TurnUsage | undefined;
      readonly stage: 'request' | 'streaming';
      /** The same request may succeed soon. */
      readonly isTransient: boolean;
      /** The delay that the API has requested. */
      readonly requestedMs: number | undefined;
    };

/** Sends requests to the Messages API through the SDK and reads the streamed responses. */
export class ModelClient {
  readonly #options: ModelClientOptions;
  readonly #client: Anthropic;
  /** The last request was rejected with status 401. */
  #wasRejected = false;
  /** Called for each chunk of a response, including pings. */
  #onChunk: () => void = () => undefined;

  constructor(options: ModelClientOptions) {
    this.#options = options;
    this.#client = new Anthropic({
      ...accountOf(options.environment),
      // The SDK's own retries would wait for any time that the API names, and also repeat billing errors.
      maxRetries: 0,
      timeout: options.requestTimeoutMs,
      fetch: async (url, init = {}) =>
        this.#withIdleDetection(await fetchWithProxy(String(url), init, options.environment)),
    });
  }

  /**
   * Sends a request and reads its streamed response. Aborting `signal` cancels the request immediately, which then
   * fails like a silent one, with the usage that it has reported.
   */
  async send(
    request: ModelRequest,
    { signal, onText, onEvent }: { readonly signal: AbortSignal; onText(text: string): void; onEvent?(): void },
  ): Promise<ModelResponse> {
    const { idleTimeoutMs } = this.#options;
    const idle = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    const stream = this.#client.messages.stream(paramsOf(request), {
      signal: AbortSignal.any([signal, idle.signal]),
    });
    let stage: 'request' | 'streaming' = 'request';
    let partial: Message | undefined;
    stream.on('connect', () => {
      stage = 'streaming';
    });
    stream.on('streamEvent', (_event, message) => {
      partial = message;
      onEvent?.();
    });
    stream.on('text', onText);
    stream.on('thinking', onText);
    stream.on('contentBlock', () => onText('\n'));
    this.#onChunk = () => {
      clearTimeout(timer);
      timer = setTimeout(() => idle.abort(), idleTimeoutMs);
    };
    try {
      const message = await stream.finalMessage();
      this.#wasRejected = false;
      return { kind: 'received', message, usage: turnUsageOf(message) };
    } catch (error) {
      const failure =
        idle.signal.aborted || signal.aborted ? idleTimeoutFailure(idleTimeoutMs) : failureOf(error, stage);
      const usage = partial && turnUsageOf(partial);
      return { kind: 'failed', failure, usage, stage, ...this.#retryAdvice(error, failure) };
    } finally {
      clearTimeout(timer);
      this.#onChunk = () => undefined;
    }
  }

  #retryAdvice(error: unknown, failure: Failure): { isTransient: boolean; requestedMs: number | undefined } {
    const { headers, status } = error instanceof Anthropic.APIError ? error : { headers: undefined, status: undefined };
    // After status 401 the SDK replaces the token of a profile.
    const isRefreshed = status === 401 && !this.#wasRejected && !this.#client.apiKey && !this.#client.authToken;
    this.#wasRejected = status === 401;
    const mayPass = failure.next === 'retry' && failure.code !== 'USAGE_LIMIT';
    return {
      isTransient: isRefreshed || (mayPass && headers?.get('x-should-retry') !== 'false'),
      requestedMs: retryAfterMs(headers?.get('retry-after'), Date.now()),
    };
  }

  /** Detects a stalled response. The SDK hides pings, and its timeout ends when the response starts. */
  #withIdleDetection(response: Response): Response {
    if (response.body === null || !response.ok) return response;
    this.#onChunk();
    const monitor = new TransformStream<Uint8Array, Uint8Array>({
      transform: (chunk, controller) => {
        this.#onChunk();
        controller.enqueue(chunk);
      },
    });
    return new Response(response.body.pipeThrough(monitor), response);
  }
}

function paramsOf({ model, system, tools, messages, maxTokens }: ModelRequest) {
  return {
    model,
    max_tokens: maxTokens,
    // The breakpoints cache the system prompt and the conversation so far, which are most of the next request.
    system: [{ type: 'text' as const, text: system, cache_control: { type: 'ephemeral' as const } }],
    messages: withCacheBreakpoints(messages.map(withoutBlanks)),
    ...(tools.length === 0 ? {} : { tools: [...tools] }),
    // Without a summary, newer models show nothing between two tool calls.
    ...(thinksAdaptively(model) ? { thinking: { type: 'adaptive' as const, display: 'summarized' as const } } : {}),
  };
}

/**
 * The distance between cache breakpoints, in blocks. The API looks for an earlier cache entry in the 20 blocks before a
 * breakpoint; the margin allows for blocks that cannot be marked.
 */
const BREAKPOINT_DISTANCE = 16;
/** Maximum number of cache breakpoints in the messages. The API accepts four, and one is in the system prompt. */
const MAX_BREAKPOINTS = 3;

/**
 * Sets cache breakpoints on the last block and on earlier ones, so that the cache entry of the previous request is
 * found after a turn with many tool calls. Saved conversations have no breakpoints, because they move with every turn.
 */
export function withCacheBreakpoints(messages: readonly MessageParam[]): MessageParam[] {
  const blocks = messages.flatMap(({ content }) => (typeof content === 'string' ? [] : content));
  const marked = new Set<object>();
  let next = blocks.length - 1;
  for (let at = next; at >= 0 && marked.size < MAX_BREAKPOINTS; at--) {
    const block = blocks[at];
    if (at > next || block === undefined || !/^(text|tool_use|tool_result)$/.test(block.type)) continue;
    marked.add(block);
    next = at - BREAKPOINT_DISTANCE;
  }
  return messages.map((message) => {
    if (typeof message.content === 'string' || !message.content.some((block) => marked.has(block))) return message;
    const content = message.content.map((block) =>
      marked.has(block) ? { ...block, cache_control: { type: 'ephemeral' as const } } : block,
    );
    return { ...message, content } as MessageParam;
  });
}

type Environment = Readonly<Record<string, string | undefined>>;

/** The variables of which any one lets the SDK find an account. The first two are keys, and the others refer to a key. */
const ACCOUNT_VARIABLES = [
  'ANTHROPIC_API_KEY',
  'ANTHROPIC_AUTH_TOKEN',
  'ANTHROPIC_PROFILE',
  'ANTHROPIC_FEDERATION_RULE_ID',
];

/** Returns an error message if the environment specifies no credentials. */
export function missingKeyError(environment: Environment): string | undefined {
  if (ACCOUNT_VARIABLES.some((name) => (environment[name] ?? '').trim() !== '')) return undefined;
  return (
    'executor "claude" requires an API key; set ANTHROPIC_API_KEY' +
    ' (or ANTHROPIC_AUTH_TOKEN, or ANTHROPIC_PROFILE for a profile stored on this machine)'
  );
}

/** Credentials and base URL for the SDK. It accepts one key only, and reads its other variables itself. */
function accountOf(environment: Environment): Pick<ClientOptions, 'apiKey' | 'authToken' | 'baseURL' | 'logLevel'> {
  const { ANTHROPIC_API_KEY: apiKey, ANTHROPIC_AUTH_TOKEN: authToken, ANTHROPIC_BASE_URL } = environment;
  return {
    ...(apiKey?.trim() ? { apiKey: apiKey.trim() } : authToken?.trim() ? { authToken: authToken.trim() } : {}),
    ...(ANTHROPIC_BASE_URL?.trim() ? { baseURL: ANTHROPIC_BASE_URL.trim() } : {}),
    // Errors are reported in the task's record, not in the output of this process.
    ...(environment.ANTHROPIC_LOG === undefined ? { logLevel: 'off' } : {}),
  };
}
