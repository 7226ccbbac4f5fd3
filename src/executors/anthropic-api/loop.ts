import { setTimeout as delay } from 'node:timers/promises';
import type { Message, ToolResultBlockParam } from '@anthropic-ai/sdk/resources/messages';
import { addUsage, exhaustion, NO_USAGE, tokensOf, type Usage } from '../../tasks/usage.ts';
import { callLine } from '../call-line.ts';
import type { Execution } from '../port.ts';
import {
  type Conversation,
  encodeConversation,
  hasThoughts,
  resultOf,
  withoutThoughts,
  withRemark,
  withTurn,
} from './conversation.ts';
import type { ModelAnswer, ModelClient } from './model-client.ts';
import { addTurn } from './models.ts';
import { type Failure, failureIn, outOfBudget, outOfTurns } from './outcome.ts';
import type { SeenFiles } from './tools/file-access.ts';
import type { AgentTool, ToolOutcome } from './tools/tool.ts';

/** Maximum length of one answer: enough for a large file, and supported by every current model. */
const MAX_ANSWER_TOKENS = 32_000;

/** Retries of an answer that was interrupted. The SDK retries only requests whose answer has not begun. */
const MAX_BROKEN_ANSWERS = 2;

/** Requests for a shorter answer, as many as Claude Code makes. */
const MAX_LONG_ANSWERS = 3;

const TOO_LONG = `Your last response exceeded ${MAX_ANSWER_TOKENS} tokens and was discarded. Its tool calls were not executed. Work in smaller steps, and write large files in several parts.`;

export interface LoopOptions {
  readonly execution: Pick<Execution, 'taskId' | 'budget' | 'checkpoint' | 'worktree'>;
  readonly client: Pick<ModelClient, 'ask'>;
  readonly model: string;
  readonly system: string;
  readonly tools: readonly AgentTool[];
  readonly seen: SeenFiles;
  readonly maxTurns: number;
  /** Aborted when the work must stop immediately. */
  readonly signal: AbortSignal;
  /** Delay before an interrupted answer is requested again, doubled each time. */
  readonly pauseMs: number;
  tell(text: string): void;
}

export type LoopEnd =
  | { readonly kind: 'done'; readonly answer: string }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** Works on one task: asks the model, runs its tools and saves the turn, until the model is done. */
export class AgentLoop {
  readonly #options: LoopOptions;
  #conversation: Conversation;
  #usage = NO_USAGE;
  #lastText = '';
  /** Answers in a row that exceeded their maximum length. */
  #longAnswers = 0;

  constructor(options: LoopOptions, conversation: Conversation) {
    this.#options = options;
    this.#conversation = conversation;
  }

  /** Usage of this attempt, also after an abort. */
  get usage(): Usage {
    return this.#usage;
  }

  /** @throws the reason of the signal; SwarmError when the lease is lost or the budget is used up. */
  async run(): Promise<LoopEnd> {
    const { maxTurns } = this.#options;
    while (this.#usage.turns < maxTurns) {
      const end = await this.#turn();
      if (end !== undefined) return end;
    }
    return { kind: 'failed', failure: outOfTurns(maxTurns) };
  }

  /** Undefined while the work continues. */
  async #turn(): Promise<LoopEnd | undefined> {
    const exhausted = this.#exhaustion();
    if (exhausted !== undefined) return { kind: 'failed', failure: outOfBudget(exhausted) };
    const answer = await this.#ask();
    if (answer.kind === 'failed') return answer;
    const { message } = answer;
    const text = textOf(message);
    if (text !== '') this.#lastText = text;
    const failure = this.#failureIn(message);
    if (failure?.code === 'MAX_TOKENS' && this.#longAnswers++ < MAX_LONG_ANSWERS) {
      this.#options.tell(`${failure.reason}; requesting a shorter one\n`);
      this.#conversation = withRemark(this.#conversation, { type: 'text', text: TOO_LONG });
      return undefined;
    }
    if (failure !== undefined) return { kind: 'failed', failure };
    this.#longAnswers = 0;
    const results = await this.#runTools(message);
    const goesOn = results.length > 0 || message.stop_reason === 'pause_turn';
    if (!goesOn) {
      // In a worktree the same conversation may be told what a check found. Saving the turn that uses up the budget would
      // park the task, which is no help once it is done.
      const mayFollow = this.#options.execution.worktree !== undefined && this.#exhaustion() === undefined;
      if (mayFollow) await this.#save(message, results);
      return { kind: 'done', answer: this.#lastText };
    }
    await this.#save(message, results);
    return undefined;
  }

  async #ask(): Promise<Extract<ModelAnswer, { kind: 'answered' }> | Extract<LoopEnd, { kind: 'failed' }>> {
    const { signal, pauseMs, tell } = this.#options;
    for (let broken = 0; ; ) {
      const answer = await this.#request();
      signal.throwIfAborted();
      this.#count(answer);
      if (answer.kind === 'answered') return answer;
      const { failure, stage } = answer;
      if (failure.code === 'BAD_REQUEST' && hasThoughts(this.#conversation)) {
        // The most likely cause is thinking blocks of an earlier attempt that used another account.
        tell('request rejected; retrying without earlier thinking blocks\n');
        this.#conversation = withoutThoughts(this.#conversation);
      } else if (stage === 'refused' || failure.next !== 'retry' || broken >= MAX_BROKEN_ANSWERS) {
        return { kind: 'failed', failure };
      } else {
        tell(`${failure.reason}; retrying\n`);
        await delay(pauseMs * 2 ** broken++, undefined, { signal });
      }
    }
  }

  #request(): Promise<ModelAnswer> {
    const { client, model, system, tools, signal, tell } = this.#options;
    return client.ask(
      {
        model,
        system,
        tools: tools.map(({ declaration }) => declaration),
        messages: this.#conversation.messages,
        maxTokens: this.#room(),
      },
      { signal, onText: tell },
    );
  }

  #count(answer: ModelAnswer): void {
    if (answer.usage === undefined) return;
    const turns = answer.kind === 'answered' ? 1 : 0;
    this.#usage = addTurn(this.#usage, { model: this.#options.model, usage: answer.usage, turns });
  }

  #failureIn(message: Message): Failure | undefined {
    const failure = failureIn(message);
    const exhausted = failure?.code === 'MAX_TOKENS' ? this.#exhaustion() : undefined;
    // The answer was cut short by the budget, not by its own limit.
    return exhausted === undefined ? failure : outOfBudget(exhausted);
  }

  /** Describes the limit of the task's budget that is reached; undefined when there is none. */
  #exhaustion(): string | undefined {
    const { budget } = this.#options.execution;
    return exhaustion(addUsage(budget.spent, this.#usage), budget);
  }

  /** Limits an answer to the tokens that remain in the budget. */
  #room(): number {
    const { maxTokens, spent } = this.#options.execution.budget;
    if (maxTokens == null) return MAX_ANSWER_TOKENS;
    return Math.max(1, Math.min(MAX_ANSWER_TOKENS, maxTokens - tokensOf(addUsage(spent, this.#usage))));
  }

  /** Runs the tools in sequence, because one call may depend on the effects of another. */
  async #runTools({ content }: Message): Promise<readonly ToolResultBlockParam[]> {
    const { execution, signal, tell } = this.#options;
    const turn = this.#conversation.turns + 1;
    const results: ToolResultBlockParam[] = [];
    for (const call of content) {
      if (call.type !== 'tool_use') continue;
      signal.throwIfAborted();
      tell(`${callLine(call)}\n`);
      const key = `${execution.taskId}/${turn}/${results.length}`;
      results.push(resultOf(call, await this.#runTool(call, key)));
    }
    return results;
  }

  async #runTool(call: { readonly name: string; readonly input: unknown }, key: string): Promise<ToolOutcome> {
    const { tools, signal, tell } = this.#options;
    const tool = tools.find(({ name }) => name === call.name);
    if (tool === undefined) return { kind: 'refused', text: `unknown tool: ${call.name}` };
    const outcome = await tool.call(call.input, { key, signal });
    if (outcome.kind === 'refused') tell(`  ${outcome.text.split('\n')[0] ?? ''}\n`);
    return outcome;
  }

  async #save({ content }: Message, results: readonly ToolResultBlockParam[]): Promise<void> {
    const { execution, seen, signal } = this.#options;
    this.#conversation = withTurn(this.#conversation, { content, results, seen: seen.toJSON() });
    signal.throwIfAborted();
    await execution.checkpoint.save({
      turn: this.#conversation.turns,
      usage: this.#usage,
      state: encodeConversation(this.#conversation),
    });
    signal.throwIfAborted();
  }
}

function textOf({ content }: Message): string {
  return content
    .flatMap((block) => (block.type === 'text' ? block.text : []))
    .join('\n')
    .trim();
}
