import { setTimeout as delay } from 'node:timers/promises';
import type { Message, ToolResultBlockParam } from '@anthropic-ai/sdk/resources/messages';
import { nextRetry, RETRY_POLICY, type RetryPolicy } from '#base/errors/retry.ts';
import { durationText } from '#base/values/duration.ts';
import { addUsage, exhaustion, NO_USAGE, partialUsage, tokensOf, type Usage } from '#domain/task/usage.ts';
import { tooLongText } from '#prompts/feedback.ts';
import { addTurn } from '../calls/anthropic-models.ts';
import type { SeenFiles } from '../permissions/file-access.ts';
import { type Execution, SUSPENDED } from '../port.ts';
import { type Answer, endingOf, mayContinue } from '../results/agent-result.ts';
import { callLine } from '../results/call-line.ts';
import { EarlierMessages } from '../results/earlier-messages.ts';
import {
  type Conversation,
  encodeConversation,
  hasThinking,
  resultOf,
  withoutThinking,
  withTurn,
  withUserText,
} from './conversation.ts';
import type { ModelClient, ModelResponse } from './model-client.ts';
import { type Failure, failureIn, outOfBudget, outOfTurns } from './outcome.ts';
import { Steering } from './steering.ts';
import type { AgentTool, ToolOutcome } from './tools/tool.ts';

/** Maximum length of one response: enough for a large file, and supported by every current model. */
const MAX_RESPONSE_TOKENS = 32_000;

/** Maximum attempts at a response that is interrupted. They are fewer than for a request, because each is paid for. */
const MAX_STREAM_ATTEMPTS = 3;

/** The longest pause that `Retry-After` can cause. */
const MAX_RESET_MS = 24 * 60 * 60_000;

/** Maximum requests for a shorter response. Claude Code uses the same limit. */
const MAX_LENGTH_RETRIES = 3;

const INTERRUPTED = {
  running: 'interrupted by the user; the call may have had some of its effects',
  waiting: 'not run, because the user interrupted this turn',
} as const;

export interface LoopOptions {
  readonly execution: Pick<
    Execution,
    'taskId' | 'budget' | 'checkpoint' | 'history' | 'inbox' | 'onActivity' | 'onWait' | 'worktree'
  >;
  readonly client: Pick<ModelClient, 'send'>;
  readonly model: string;
  readonly system: string;
  readonly tools: readonly AgentTool[];
  readonly seen: SeenFiles;
  readonly maxTurns: number;
  /** Aborted when the work must stop immediately. */
  readonly signal: AbortSignal;
  /** The retry policy for failed requests. Only the delays count toward its time limit, because one response can take minutes. */
  readonly retryPolicy: RetryPolicy;
  /** Writes progress output. */
  report(text: string): void;
  /** Writes one line to the progress output and the transcript. */
  notify(text: string): void;
}

export type LoopEnd =
  { readonly kind: 'done'; readonly answer: Answer } | { readonly kind: 'failed'; readonly failure: Failure };

/** Runs one task: calls the model, executes its tool calls and saves the turn, until the model finishes. */
export class AgentLoop {
  readonly #options: LoopOptions;
  readonly #steering: Steering;
  readonly #messages = new EarlierMessages();
  #conversation: Conversation;
  #usage = NO_USAGE;
  #lastText = '';
  /** Number of consecutive responses that exceeded their maximum length. */
  #lengthRetries = 0;

  constructor(options: LoopOptions, conversation: Conversation) {
    this.#options = options;
    this.#steering = new Steering(options.execution.inbox);
    this.#conversation = conversation;
  }

  /** Usage of this attempt. It remains valid after an abort. */
  get usage(): Usage {
    return this.#usage;
  }

  /** The conversation up to its last completed turn. */
  get conversation(): Conversation {
    return this.#conversation;
  }

  /**
   * Runs turns until the model finishes, fails or reaches a limit.
   *
   * @throws the abort reason; SwarmError when the lease is lost or the budget is exhausted.
   */
  run(): Promise<LoopEnd> {
    return this.#steering.during(() => this.#turns());
  }

  async #turns(): Promise<LoopEnd> {
    const { maxTurns } = this.#options;
    while (this.#usage.turns < maxTurns) {
      const end = await this.#turn();
      if (end !== undefined) return end;
    }
    return { kind: 'failed', failure: outOfTurns(maxTurns) };
  }

  /** Runs one turn. Returns undefined if another turn is needed. */
  async #turn(): Promise<LoopEnd | undefined> {
    this.#options.signal.throwIfAborted();
    const exhausted = this.#exhaustion();
    if (exhausted !== undefined) return { kind: 'failed', failure: outOfBudget(exhausted) };
    const response = await this.#requestWithRetries();
    if (response.kind === 'failed') return response;
    const { message } = response;
    const text = textOf(message);
    if (text !== '') {
      this.#lastText = text;
      this.#messages.add({ type: 'text', text });
      this.#options.execution.history?.record({ type: 'text', text });
    }
    const failure = this.#failureIn(message);
    if (failure?.code === 'MAX_TOKENS' && this.#lengthRetries++ < MAX_LENGTH_RETRIES) {
      this.#options.notify(`${failure.reason}; requesting a shorter one`);
      this.#conversation = withUserText(this.#conversation, { type: 'text', text: tooLongText(MAX_RESPONSE_TOKENS) });
      return undefined;
    }
    if (failure !== undefined) return { kind: 'failed', failure };
    this.#lengthRetries = 0;
    const results = await this.#runTools(message);
    const seen = this.#options.seen.toJSON();
    this.#conversation = withTurn(this.#conversation, { content: message.content, results, seen });
    const continues = results.length > 0 || message.stop_reason === 'pause_turn';
    if (!continues) {
      const { execution } = this.#options;
      const answer = { text: this.#lastText, isSilent: text === '', earlier: this.#messages.before({ text }) };
      const expectsFollowUp = mayContinue(endingOf(answer, execution), execution);
      // Saving a turn that exhausts the budget would park a task that is already finished.
      if ((expectsFollowUp || this.#steering.hasMessages) && this.#exhaustion() === undefined) await this.#save();
      this.#steering.acknowledge();
      return { kind: 'done', answer };
    }
    this.#conversation = this.#steering.addTo(this.#conversation);
    await this.#save();
    this.#steering.acknowledge();
    return undefined;
  }

  async #requestWithRetries(): Promise<
    Extract<ModelResponse, { kind: 'received' }> | Extract<LoopEnd, { kind: 'failed' }>
  > {
    const { signal, retryPolicy, notify } = this.#options;
    for (let [failures, interruptions, elapsedMs] = [0, 0, 0]; ;) {
      this.#conversation = this.#steering.addTo(this.#conversation);
      const response = await this.#request();
      this.#recordUsage(response);
      signal.throwIfAborted();
      if (response.kind === 'received') return response;
      const { failure, isTransient, requestedMs, stage } = response;
      if (failure.code === 'BAD_REQUEST' && hasThinking(this.#conversation)) {
        // The most likely cause is thinking blocks of an earlier attempt that used another account.
        notify('request rejected; retrying without earlier thinking blocks');
        this.#conversation = withoutThinking(this.#conversation);
        continue;
      }
      if (!isTransient || (stage === 'streaming' && ++interruptions >= MAX_STREAM_ATTEMPTS)) return failed(response);
      const next = nextRetry(retryPolicy, { failures: ++failures, elapsedMs, requestedMs, random: Math.random() });
      if (next.kind === 'give-up') return failed(response, `${failure.reason} (${next.reason})`);
      notify(`${failure.reason}; retrying in ${durationText(next.delayMs)}`);
      this.#options.execution.onActivity?.({ type: 'retry', notice: failure.reason });
      await delay(next.delayMs, undefined, { signal });
      elapsedMs += next.delayMs;
    }
  }

  #request(): Promise<ModelResponse> {
    const { client, execution, model, system, tools, signal, report } = this.#options;
    execution.onWait?.('model');
    return client.send(
      {
        model,
        system,
        tools: tools.map(({ declaration }) => declaration),
        messages: this.#conversation.messages,
        maxTokens: this.#maxResponseTokens(),
      },
      { signal, onText: report, onEvent: () => execution.onActivity?.({ type: 'progress' }) },
    );
  }

  #recordUsage(response: ModelResponse): void {
    if (response.usage === undefined) return;
    const turns = response.kind === 'received' ? 1 : 0;
    this.#usage = addTurn(this.#usage, { model: this.#options.model, usage: response.usage, turns });
  }

  #failureIn(message: Message): Failure | undefined {
    const failure = failureIn(message);
    const exhausted = failure?.code === 'MAX_TOKENS' ? this.#exhaustion() : undefined;
    // An exhausted budget means that the budget truncated the response, not the response limit.
    return exhausted === undefined ? failure : outOfBudget(exhausted);
  }

  /** Describes the limit of the task's budget that is reached; undefined when there is none. */
  #exhaustion(): string | undefined {
    const { budget } = this.#options.execution;
    return exhaustion(addUsage(budget.spent, this.#usage), budget);
  }

  /** Limits a response to the tokens that remain in the budget. */
  #maxResponseTokens(): number {
    const { maxTokens, spent } = this.#options.execution.budget;
    if (maxTokens == null) return MAX_RESPONSE_TOKENS;
    return Math.max(1, Math.min(MAX_RESPONSE_TOKENS, maxTokens - tokensOf(addUsage(spent, this.#usage))));
  }

  /** Runs the tools in sequence, because one call may depend on the effects of another. */
  async #runTools({ content }: Message): Promise<readonly ToolResultBlockParam[]> {
    const { execution, signal, report } = this.#options;
    const turn = this.#conversation.turns + 1;
    const results: ToolResultBlockParam[] = [];
    for (const call of content) {
      if (call.type !== 'tool_use') continue;
      signal.throwIfAborted();
      report(`${callLine(call)}\n`);
      const key = `${execution.taskId}/${turn}/${results.length}`;
      const { id, name, input } = call;
      execution.history?.record({ type: 'tool-call', id, name, input });
      this.#messages.add({ type: 'tool-call', id, name, input });
      execution.onActivity?.({ type: 'busy' });
      execution.onWait?.('commands');
      const outcome = await this.#runTool(call, key);
      execution.onActivity?.({ type: 'progress' });
      execution.history?.record({ type: 'tool-result', id, text: outcome.text, isError: outcome.kind === 'refused' });
      results.push(resultOf(call, outcome));
    }
    return results;
  }

  async #runTool(call: { readonly name: string; readonly input: unknown }, key: string): Promise<ToolOutcome> {
    const { tools, signal, report } = this.#options;
    const tool = tools.find(({ name }) => name === call.name);
    if (tool === undefined) return { kind: 'refused', text: `unknown tool: ${call.name}` };
    const interrupt = this.#steering.signal;
    if (interrupt.aborted) return { kind: 'refused', text: INTERRUPTED.waiting };
    const outcome = await tool
      .call(call.input, { key, signal: AbortSignal.any([signal, interrupt]) })
      .catch((error: unknown): ToolOutcome => {
        if (signal.aborted || error !== interrupt.reason) throw error;
        return { kind: 'refused', text: INTERRUPTED.running };
      });
    if (outcome.kind === 'refused') report(`  ${outcome.text.split('\n')[0] ?? ''}\n`);
    return outcome;
  }

  async #save(): Promise<void> {
    const { execution, signal } = this.#options;
    signal.throwIfAborted();
    await execution.checkpoint.save({
      turn: this.#conversation.turns,
      usage: partialUsage(this.#usage),
      state: encodeConversation(this.#conversation),
    });
    // A final answer stands, even if its own cost has exhausted a hard budget.
    if (signal.reason !== SUSPENDED) signal.throwIfAborted();
  }
}

/**
 * Ends the loop after a failed request. A delay that the API requests becomes `resetsAt` only if it is long: a short
 * one has already been tried, and must not shorten the pause of the account.
 */
function failed(
  { failure, requestedMs = 0 }: Extract<ModelResponse, { kind: 'failed' }>,
  reason = failure.reason,
): Extract<LoopEnd, { kind: 'failed' }> {
  const reset = requestedMs > RETRY_POLICY.capMs ? { resetsAt: Date.now() + Math.min(requestedMs, MAX_RESET_MS) } : {};
  return { kind: 'failed', failure: { ...failure, reason, ...reset } };
}

function textOf({ content }: Message): string {
  return content
    .flatMap((block) => (block.type === 'text' ? block.text : []))
    .join('\n')
    .trim();
}
