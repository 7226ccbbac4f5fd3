import { RETRY_POLICY, type RetryPolicy } from '#base/errors/retry.ts';
import { DEFAULT_MAX_TURNS } from '#base/limits/tasks.ts';
import { afterAwake } from '#base/shell/awake-timer.ts';
import { OutputTail } from '#base/shell/output.ts';
import { isBound, partialUsage } from '#domain/task/usage.ts';
import { AccountPauses } from '../calls/account-pauses.ts';
import { hasPrice, modelOf } from '../calls/anthropic-models.ts';
import type { DenialReport, Denials } from '../permissions/denials.ts';
import { SeenFiles } from '../permissions/file-access.ts';
import { invalidModeError, maxTurnsOf } from '../permissions/restrictions.ts';
import { type Execution, type ExecutionResult, type Executor, WORK_VARIABLE } from '../port.ts';
import { nextTaskPrompt, resumePrompt, systemPrompt, taskPrompt } from '../prompt.ts';
import { endingOf, keptAnswer } from '../results/agent-result.ts';
import { withRelativeCalls } from '../results/call-line.ts';
import {
  type Conversation,
  decodeConversation,
  encodeConversation,
  settingOf,
  withoutThinking,
  withUserText,
} from './conversation.ts';
import { AgentLoop, type LoopEnd } from './loop.ts';
import { ModelClient, type ModelClientOptions, missingKeyError } from './model-client.ts';
import { type Failure, withoutPrice } from './outcome.ts';
import { openToolbox } from './tools/toolbox.ts';

/** The options of the Messages API executor. See `DEFAULTS` for the default values. */
export interface ClaudeOptions extends Partial<Omit<ModelClientOptions, 'environment'>> {
  /** The process's own environment, with the user's API key, base URL and models. Tools never see it. */
  readonly environment: ModelClientOptions['environment'];
  /** Overrides parts of the retry policy for failed requests. */
  readonly retry?: Partial<RetryPolicy>;
}

const READER = { reservations: 'tools' } as const;

const DEFAULTS = { requestTimeoutMs: 120_000, idleTimeoutMs: 120_000 } as const;

/** Runs tasks with the Messages API: one conversation with tools for each task, saved after each turn. */
export function createClaudeExecutor(options: ClaudeOptions): Executor {
  const pauses = new AccountPauses({ login: 'set ANTHROPIC_API_KEY to a valid key' });
  return {
    name: 'claude',
    account: 'claude',
    steering: true,
    streams: true,
    preflight: async (environment) => missingKeyError(environment),
    refuse: ({ id, prompt }) =>
      prompt === undefined ? `task ${id} has no "prompt" field, which executor "claude" requires` : undefined,
    async execute(execution) {
      const { resetsAt, ...result } = await new Attempt(execution, options).run();
      return pauses.apply(result, resetsAt);
    },
  };
}

type AttemptEnd = ExecutionResult & Pick<Failure, 'resetsAt'>;

/** One attempt. Continues the conversation of an earlier attempt if there is one. */
class Attempt {
  readonly #execution: Execution;
  readonly #options: ClaudeOptions;
  readonly #model: string;
  readonly #timeout = new AbortController();
  readonly #signal: AbortSignal;
  readonly #progress = new OutputTail();
  readonly #startedAt = performance.now();
  #denials: Denials | undefined;

  constructor(execution: Execution, options: ClaudeOptions) {
    this.#execution = execution;
    this.#options = options;
    this.#model = modelOf(execution.model, execution.agent, options.environment);
    this.#signal = AbortSignal.any([execution.signal, this.#timeout.signal]);
  }

  async run(): Promise<AttemptEnd> {
    const cancelTimeout = afterAwake(this.#execution.timeoutMs, () => this.#timeout.abort());
    return this.#converse().finally(cancelTimeout);
  }

  async #converse(): Promise<AttemptEnd> {
    const { budget, swarmBudget } = this.#execution;
    const keyError = missingKeyError(this.#options.environment);
    // Another machine may have the key.
    if (keyError !== undefined) return this.#failed({ code: 'API_KEY', next: 'retry', reason: keyError });
    const modeError = invalidModeError(this.#execution.agent);
    if (modeError !== undefined) return { ...this.#end(), outcome: 'failed', reason: modeError, next: 'park' };
    if (!hasPrice(this.#model)) {
      if (isBound(budget.maxCostMicros)) return this.#failed(withoutPrice(this.#model, 'task'));
      if (isBound(swarmBudget.maxCostMicros)) return this.#failed(withoutPrice(this.#model, swarmBudget));
    }
    const loop = await this.#openLoop();
    try {
      const end = await loop.run();
      return { ...this.#resultOf(end), usage: loop.usage };
    } catch (error) {
      if (!this.#signal.aborted) throw error;
      return { ...this.#aborted(), usage: partialUsage(loop.usage) };
    } finally {
      if (loop.usage.turns > 0) this.#execution.history?.keep(encodeConversation(loop.conversation));
    }
  }

  async #openLoop(): Promise<AgentLoop> {
    const execution = this.#execution;
    const earlier = await this.#loadConversation();
    if (earlier === undefined) execution.onNewConversation?.();
    const seen = new SeenFiles(earlier?.seen ?? {});
    // The variable identifies an agent to the commands that only a user may run.
    const environment = { ...execution.environment, [WORK_VARIABLE]: execution.taskId };
    const { tools, denials, missing } = await openToolbox({ ...execution, environment }, seen);
    this.#denials = denials;
    if (missing.length > 0) this.#notify(`tools not supported by this executor: ${missing.join(', ')}`);
    if (!hasPrice(this.#model))
      this.#notify(`no price is known for ${this.#model}; the cost of this task cannot be calculated`);
    const system = systemPrompt(execution, READER);
    const declarations = tools.map(({ declaration }) => declaration);
    const setting = settingOf({ model: this.#model, system, tools: declarations });
    const conversation =
      earlier === undefined ? this.#newConversation(setting) : this.#resumeConversation(earlier, setting);
    const options = { ...DEFAULTS, ...this.#options };
    const client = new ModelClient(options);
    return new AgentLoop(
      {
        execution,
        client,
        model: this.#model,
        system,
        tools,
        seen,
        signal: this.#signal,
        maxTurns: maxTurnsOf(execution) ?? DEFAULT_MAX_TURNS,
        retryPolicy: { ...RETRY_POLICY, ...options.retry },
        report: (text) => this.#report(text),
        notify: (text) => this.#notify(text),
      },
      conversation,
    );
  }

  async #loadConversation(): Promise<Conversation | undefined> {
    const saved = await this.#execution.checkpoint.load();
    if (saved === undefined) return undefined;
    const earlier = decodeConversation(saved.state);
    if (earlier === undefined)
      this.#notify('cannot read the saved state of the previous attempt; starting a new conversation');
    else this.#notify(`resuming after turn ${earlier.turns}`);
    return earlier;
  }

  /**
   * Starts the conversation of a task. A follow-up task starts with the messages of its predecessor, without their
   * thinking blocks, which are valid only for the setting that created them.
   */
  #newConversation(setting: string): Conversation {
    const state = this.#execution.history?.earlier();
    const previous = state && decodeConversation(state);
    if (previous !== undefined) {
      const conversation = { ...withoutThinking(previous), setting, turns: 0, seen: {} };
      return withUserText(conversation, { type: 'text', text: nextTaskPrompt(this.#execution, READER) });
    }
    const messages: Conversation['messages'] = [
      { role: 'user', content: [{ type: 'text', text: taskPrompt(this.#execution, READER) }] },
    ];
    return { setting, turns: 0, messages, seen: {} };
  }

  #resumeConversation(earlier: Conversation, setting: string): Conversation {
    const conversation = earlier.setting === setting ? earlier : withoutThinking(earlier);
    const text = resumePrompt(this.#execution, READER);
    return withUserText({ ...conversation, setting }, { type: 'text', text });
  }

  #notify(text: string): void {
    this.#report(`${text}\n`);
    this.#execution.history?.record({ type: 'notice', text });
  }

  #report(text: string): void {
    if (this.#signal.aborted) return;
    const shown = withRelativeCalls(text, this.#execution.cwd);
    this.#progress.add(shown);
    this.#execution.onOutput?.(shown);
  }

  #resultOf(end: LoopEnd): AttemptEnd {
    if (end.kind === 'failed') return this.#failed(end.failure);
    const ending = endingOf(end.answer, this.#execution);
    const output = keptAnswer(ending.output, this.#execution);
    return { ...this.#end(), outcome: 'completed', exitCode: 0, reason: undefined, ...ending, output };
  }

  #failed(failure: Failure): AttemptEnd {
    return { ...this.#end(), ...failure, outcome: 'failed' };
  }

  #aborted(): ExecutionResult {
    const { signal, timeoutMs } = this.#execution;
    if (signal.aborted)
      return { ...this.#end(), outcome: 'cancelled', reason: 'the task was cancelled or its lease was lost' };
    return { ...this.#end(), outcome: 'timed-out', reason: `timed out after ${timeoutMs} ms` };
  }

  #end(): Pick<ExecutionResult, 'exitCode' | 'output' | 'durationMs'> & DenialReport {
    const durationMs = Math.round(performance.now() - this.#startedAt);
    return { exitCode: undefined, output: this.#progress.text, durationMs, ...this.#denials?.report };
  }
}
