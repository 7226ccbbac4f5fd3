import type { ClientOptions } from '@anthropic-ai/sdk';
import Anthropic from '@anthropic-ai/sdk';
import type { Message, MessageParam, Tool } from '@anthropic-ai/sdk/resources/messages';
import { type TurnUsage, thinksAdaptively, turnUsageOf } from './models.ts';
import { type Failure, failureOf, silenceAfter } from './outcome.ts';

export interface ModelClientOptions {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Number of retries of a request, each delayed as the API asks. */
  readonly maxRetries: number;
  /** Maximum time until an answer begins. */
  readonly requestTimeoutMs: number;
  /** Maximum time without data during an answer. The API sends pings while the model thinks. */
  readonly idleTimeoutMs: number;
}

export interface ModelRequest {
  readonly model: string;
  readonly system: string;
  readonly tools: readonly Tool[];
  readonly messages: readonly MessageParam[];
  readonly maxTokens: number;
}

export type ModelAnswer =
  | { readonly kind: 'answered'; readonly message: Message; readonly usage: TurnUsage }
  | {
      readonly kind: 'failed';
      readonly failure: Failure;
      /** Usage reported before the interruption. */
      readonly usage: TurnUsage | undefined;
      /** The SDK does not retry an answer that has begun. */
      readonly stage: 'refused' | 'begun';
    };

/** Sends requests to the Messages API through the SDK and reads the streamed answers. */
export class ModelClient {
  readonly #options: ModelClientOptions;
  readonly #client: Anthropic;
  /** Called for each piece of an answer, including pings. */
  #onPulse: () => void = () => undefined;

  constructor(options: ModelClientOptions) {
    this.#options = options;
    this.#client = new Anthropic({
      ...accountOf(options.environment),
      maxRetries: options.maxRetries,
      timeout: options.requestTimeoutMs,
      fetch: async (url, init) => this.#watched(await fetch(url, init)),
    });
  }

  /** Aborting `signal` ends the request immediately. @throws its reason. */
  async ask(
    request: ModelRequest,
    { signal, onText }: { readonly signal: AbortSignal; onText(text: string): void },
  ): Promise<ModelAnswer> {
    const { idleTimeoutMs } = this.#options;
    const idle = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    const stream = this.#client.messages.stream(paramsOf(request), {
      signal: AbortSignal.any([signal, idle.signal]),
    });
    let stage: 'refused' | 'begun' = 'refused';
    let begun: Message | undefined;
    stream.on('connect', () => {
      stage = 'begun';
    });
    stream.on('streamEvent', (_event, message) => {
      begun = message;
    });
    stream.on('text', onText);
    stream.on('thinking', onText);
    stream.on('contentBlock', () => onText('\n'));
    this.#onPulse = () => {
      clearTimeout(timer);
      timer = setTimeout(() => idle.abort(), idleTimeoutMs);
    };
    try {
      const message = await stream.finalMessage();
      return { kind: 'answered', message, usage: turnUsageOf(message) };
    } catch (error) {
      signal.throwIfAborted();
      const failure = idle.signal.aborted ? silenceAfter(idleTimeoutMs) : failureOf(error);
      return { kind: 'failed', failure, usage: begun && turnUsageOf(begun), stage };
    } finally {
      clearTimeout(timer);
      this.#onPulse = () => undefined;
    }
  }

  /** Detects a stalled answer. The SDK hides pings and limits only the time until an answer begins. */
  #watched(response: Response): Response {
    if (response.body === null || !response.ok) return response;
    this.#onPulse();
    const pulse = new TransformStream<Uint8Array, Uint8Array>({
      transform: (chunk, controller) => {
        this.#onPulse();
        controller.enqueue(chunk);
      },
    });
    return new Response(response.body.pipeThrough(pulse), response);
  }
}

function paramsOf({ model, system, tools, messages, maxTokens }: ModelRequest) {
  return {
    model,
    max_tokens: maxTokens,
    // Caches the conversation so far, which is most of the next request.
    system: [{ type: 'text' as const, text: system, cache_control: { type: 'ephemeral' as const } }],
    messages: withMarks(messages),
    ...(tools.length === 0 ? {} : { tools: [...tools] }),
    // Without a summary, newer models show nothing between two tool calls.
    ...(thinksAdaptively(model) ? { thinking: { type: 'adaptive' as const, display: 'summarized' as const } } : {}),
  };
}

/** The API looks for an earlier cache entry in the 20 blocks before a mark. Some of them cannot be marked. */
const MARK_DISTANCE = 16;
/** The API accepts four marks; one is in the system prompt. */
const MAX_MARKS = 3;

/**
 * Marks the last block for the cache, and earlier ones, so that the entry of the previous request is found after a turn
 * with many tool calls. Saved conversations have no marks, because the marks move with every turn.
 */
export function withMarks(messages: readonly MessageParam[]): MessageParam[] {
  const blocks = messages.flatMap(({ content }) => (typeof content === 'string' ? [] : content));
  const marked = new Set<object>();
  let next = blocks.length - 1;
  for (let at = next; at >= 0 && marked.size < MAX_MARKS; at--) {
    const block = blocks[at];
    if (at > next || block === undefined || !/^(text|tool_use|tool_result)$/.test(block.type)) continue;
    marked.add(block);
    next = at - MARK_DISTANCE;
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

/** Each of these variables is enough for the SDK to find an account. The first two are keys, the others refer to one. */
const ACCOUNT_VARIABLES = [
  'ANTHROPIC_API_KEY',
  'ANTHROPIC_AUTH_TOKEN',
  'ANTHROPIC_PROFILE',
  'ANTHROPIC_FEDERATION_RULE_ID',
];

/** Returns why no account can be found, for people; undefined when one may be. */
export function missingKey(environment: Environment): string | undefined {
  if (ACCOUNT_VARIABLES.some((name) => (environment[name] ?? '').trim() !== '')) return undefined;
  return (
    'executor "claude" requires an API key; set ANTHROPIC_API_KEY' +
    ' (or ANTHROPIC_AUTH_TOKEN, or ANTHROPIC_PROFILE for a profile stored on this machine)'
  );
}

/** Account and address for the SDK. It accepts one key only, and reads its other variables itself. */
function accountOf(environment: Environment): Pick<ClientOptions, 'apiKey' | 'authToken' | 'baseURL' | 'logLevel'> {
  const { ANTHROPIC_API_KEY: apiKey, ANTHROPIC_AUTH_TOKEN: authToken, ANTHROPIC_BASE_URL } = environment;
  return {
    ...(apiKey?.trim() ? { apiKey: apiKey.trim() } : authToken?.trim() ? { authToken: authToken.trim() } : {}),
    ...(ANTHROPIC_BASE_URL?.trim() ? { baseURL: ANTHROPIC_BASE_URL.trim() } : {}),
    // Errors are reported in the task's record, not in the output of this process.
    ...(environment.ANTHROPIC_LOG === undefined ? { logLevel: 'off' } : {}),
  };
}
