import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { asData, withoutMiddle } from '#base/values/text.ts';
import { joinedAnswers, lastParagraph, readFinalMessage, unclosedStop } from '#definitions/agents/final-message.ts';
import { keptMessage } from '#definitions/agents/long-message.ts';
import type { ResultMessage } from '#domain/task/planned.ts';
import { addUsage, exhaustion, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { hookRequest, joinedMessage, NEW_CONVERSATION, resultRequest } from '#prompts/feedback.ts';
import { shortenOutput } from '../../checks/failure-reader.ts';
import { afterSpending, inNewConversation } from '../../executors/calls/further-call.ts';
import type { Checkpoint, Execution, ExecutionResult, Executor } from '../../executors/port.ts';
import { FAILED, mayHelp } from '../../executors/results/failures.ts';
import type { Remarks } from '../endings/worktree-ending.ts';
import { joinRemarks, resultIn, resultWith } from '../endings/worktree-ending.ts';
import type { RoundReport } from '../steps.ts';
import type { LocalLease } from './local-lease.ts';
import { joinedSummary } from './summaries.ts';

interface RoundInputs {
  readonly lease: Pick<LocalLease, 'inbox' | 'takeComments'>;
  /** Whether the executor may take messages from the inbox during a call. */
  readonly isSteerable: boolean;
  /** Reads `Execution.baseMessages` as they are now, or as they were at the log index `upTo`. */
  baseMessages?(upTo?: number): readonly ResultMessage[];
}

/**
 * Calls an executor several times in one attempt, for example when its work did not pass a check. Each call continues the
 * session of the one before; turns, usage, summaries, remarks and denied tools add up.
 */
export class AgentRounds {
  readonly #executor: Pick<Executor, 'execute'>;
  #execution: Execution;
  readonly #inputs: RoundInputs;
  #usage: Usage | undefined;
  /** The part of the usage since the last saved turn that the totals of the agent's session lack. */
  #spentAside: Usage | undefined;
  readonly #deniedTools = new Set<string>();
  #remarks: Remarks = {};
  #summaries: string[] = [];
  #hasRun = false;
  /** The value of `Execution.baseMessages` in the previous call of the executor. */
  #baseMessages: readonly ResultMessage[] | undefined;
  /** The highest turn number saved so far. */
  #turn = 0;

  constructor(executor: Pick<Executor, 'execute'>, execution: Execution, inputs: RoundInputs) {
    this.#executor = executor;
    this.#execution = execution;
    this.#inputs = inputs;
  }

  /**
   * Sends `message` to the agent's session, and calls the executor again while new user comments arrive. The result has
   * the total usage of all calls.
   */
  async run(message?: string): Promise<ExecutionResult & RoundReport> {
    let result = this.#withSummaries(await this.#round(message));
    while (result.outcome === 'completed') {
      const comments = await this.#inputs.lease.takeComments();
      if (comments === undefined) break;
      result = this.#withSummaries(await this.#round(comments));
    }
    if (Object.keys(this.#remarks).length === 0 || result.outcome !== 'completed') return result;
    // Without a worktree, the output of a function states no status.
    const reported = this.#execution.worktree === undefined ? { ...result, output: '' } : result;
    return { ...result, ...present({ result: resultWith(reported, this.#remarks) }) };
  }

  /**
   * Makes a call outside the agent's conversation, between two rounds. Its usage counts like that of a round.
   *
   * @throws SwarmError BAD_INPUT if the task's budget is exhausted.
   */
  async callAside(executor: Pick<Executor, 'execute'>, execution: Execution): Promise<ExecutionResult> {
    const call = afterSpending(execution, this.#usage);
    const exhausted = exhaustion(call.budget.spent, call.budget);
    if (exhausted !== undefined) throw new SwarmError('BAD_INPUT', `the task's budget is exhausted: ${exhausted}`);
    const end = await executor.execute(call);
    if (end.usage === undefined) return end;
    this.#usage = addUsage(this.#usage ?? NO_USAGE, end.usage);
    this.#spentAside = addUsage(this.#spentAside ?? NO_USAGE, end.usage);
    await execution.onUsage?.(this.#usage);
    return end;
  }

  /** Makes the next call start a new conversation. */
  discardConversation(): void {
    this.#execution = inNewConversation(this.#execution);
  }

  /** Makes the next call the first of another agent. */
  changeAgent(): void {
    this.discardConversation();
    this.#hasRun = false;
  }

  /** Makes `summary` the account of all work so far, to which further rounds add theirs. */
  continueSummary(summary: string): void {
    this.#summaries = [summary];
  }

  /**
   * Replaces the summary of a round with the summaries of all rounds so far. Dependent tasks and the reviewer need to
   * know the whole change, and not only its last correction.
   */
  #withSummaries(end: ExecutionResult): ExecutionResult & RoundReport {
    const { prompt, worktree } = this.#execution;
    if (end.outcome !== 'completed' || prompt === undefined) return end;
    const result = worktree === undefined ? end.result : resultIn(end);
    if (result?.status !== 'done') return end;
    this.#summaries.push(result.summary);
    const summary = joinedSummary(this.#summaries.filter(Boolean));
    if (summary === result.summary) return end;
    return { ...end, result: { ...result, summary, answer: result.summary }, ownSummary: result.summary };
  }

  /** Runs one round. An agent that may be waiting for a user, or may not have finished, is asked once for its result. */
  async #round(message: string | undefined): Promise<ExecutionResult> {
    const first = await this.#callWithHooks(message);
    if (first.outcome !== 'completed' || (first.doubt ?? first.abandoned) === undefined) return first;
    // A comment may answer the question that the agent is waiting on.
    const comments = await this.#inputs.lease.takeComments();
    if (comments !== undefined) return this.#round(comments);
    const second = await this.#callWithHooks(resultRequest(first, lastParagraph(first.output)));
    return second.outcome === 'completed' ? combined(first, second) : second;
  }

  /** Makes a call, and a second one with its `hookFeedback`. Without structured output, the client then delivers feedback itself. */
  async #callWithHooks(message: string | undefined): Promise<ExecutionResult> {
    const first = await this.#call(message);
    if (first.hookFeedback === undefined) return first;
    this.#execution = { ...this.#execution, isUnstructured: true };
    const reply = await this.#call(hookRequest(await shortenOutput(first.hookFeedback)));
    if (reply.outcome !== 'completed') return reply;
    return combined(first, { ...(reply.result === undefined && { doubt: 'continued' }), ...reply });
  }

  /**
   * Calls the executor with `message` and the waiting comments. A conversation that the service no longer accepts is
   * replaced, once for each message.
   */
  async #call(message: string | undefined): Promise<ExecutionResult> {
    const { fence, followUp: answer, history, onOutput } = this.#execution;
    const isFirst = !this.#hasRun;
    this.#hasRun = true;
    const waiting = this.#inputs.lease.inbox.take();
    const followUp = joinedMessage(...(isFirst ? [answer, waiting, message] : [message ?? answer, waiting]));
    const execution = { ...this.#execution, ...this.#readBaseMessages(), ...(!isFirst && { answeredFence: fence }) };
    const end = await this.#execute(execution, followUp);
    const isRejected = end.outcome === 'failed' && mayHelp('new-conversation', end);
    if (!isRejected || !(await this.#hasConversation())) return end;
    const text = `${end.reason}; starting a new conversation`;
    history?.record({ type: 'notice', text });
    onOutput?.(`${text}\n`);
    return this.#execute(inNewConversation(execution), joinedMessage(followUp, NEW_CONVERSATION));
  }

  /** Users' messages to the tasks that this one builds on. Read for each call, as a conflict brings in more work. */
  #readBaseMessages(): Pick<Execution, 'baseMessages' | 'newBaseMessages'> {
    const { answeredFence = 0, prompt } = this.#execution;
    if (prompt === undefined || this.#inputs.baseMessages === undefined) return {};
    const known = this.#baseMessages ?? this.#inputs.baseMessages(answeredFence);
    const baseMessages = this.#inputs.baseMessages();
    this.#baseMessages = baseMessages;
    // All messages from the first new one on are sent, even known ones, because later messages override earlier ones.
    const firstNew = baseMessages.findIndex((one, at) => !isDeepStrictEqual(one, known[at]));
    return baseMessages.length === 0
      ? {}
      : { baseMessages, newBaseMessages: firstNew === -1 ? [] : baseMessages.slice(firstNew) };
  }

  /** Whether a conversation was saved. False if the first request failed, which a new conversation would only repeat. */
  async #hasConversation(): Promise<boolean> {
    const { checkpoint, history } = this.#execution;
    return ((await checkpoint.load()) ?? history?.earlier()) !== undefined;
  }

  async #execute(execution: Execution, followUp: string | undefined): Promise<ExecutionResult> {
    const { inbox } = this.#inputs.lease;
    const before = this.#usage;
    const end = await this.#executor.execute({
      ...afterSpending({ ...execution, checkpoint: this.#increasing(execution.checkpoint) }, before),
      ...present({ followUp }),
      ...(this.#inputs.isSteerable && { inbox }),
      notes: inbox.notes(),
    });
    if (end.outcome === 'completed') inbox.confirm();
    if (end.outcome === 'completed' && this.#execution.prompt !== undefined) {
      this.#remarks = joinRemarks(this.#remarks, end);
    }
    for (const tool of end.deniedTools ?? []) this.#deniedTools.add(tool);
    const result = this.#deniedTools.size === 0 ? end : { ...end, deniedTools: [...this.#deniedTools] };
    if (before === undefined && result.usage === undefined) return result;
    this.#usage = addUsage(before ?? NO_USAGE, result.usage ?? NO_USAGE);
    return { ...result, usage: this.#usage };
  }

  /**
   * Wraps the checkpoint for one call so that turn numbers increase throughout the attempt, as the log expects. A loaded
   * turn tells what was spent aside.
   */
  #increasing(checkpoint: Checkpoint): Checkpoint {
    let offset: number | undefined;
    return {
      load: async () => {
        const saved = await checkpoint.load();
        return saved && { ...saved, ...present({ spentAside: this.#spentAside }) };
      },
      save: async (saved) => {
        // A session that could not be continued counts from 1 again.
        offset ??= saved.turn > this.#turn ? 0 : this.#turn;
        this.#turn = saved.turn + offset;
        await checkpoint.save({ ...saved, turn: this.#turn });
        this.#spentAside = undefined;
        this.#inputs.lease.inbox.confirm();
      },
    };
  }
}

/** Maximum length of an agent's words in the reason of a failure. */
const MAX_QUOTED_CHARS = 300;

/**
 * Combines an agent's first answer with its reply when asked for its result. If the reply has no result, a question or
 * `BLOCKED` in either message is the result; without one, a silent or unmarked reply is a failure.
 */
function combined(first: ExecutionResult, reply: ExecutionResult): ExecutionResult {
  const { denied, ungrantable } = first;
  const commitMessage = first.commitMessage && (readFinalMessage(reply.output).commit ?? first.commitMessage);
  const second = { ...present({ commitMessage, denied, ungrantable }), ...reply };
  const { result } = second;
  const addsNothing = second.output === first.output || /^\W*DONE\W*$/.test(second.output);
  const both = keptMessage(joinedAnswers({ earlier: first.output, later: second.output }));
  const output = addsNothing ? first.output : both;
  if (result !== undefined) {
    const summary = result.summary || first.result?.summary || lastParagraph(first.output);
    return { ...second, output, result: { ...first.result, ...result, summary } };
  }
  const asked = [second, first].find(({ doubt }) => doubt === 'question');
  const question = asked && ({ status: 'question', summary: lastParagraph(asked.output) } as const);
  const stop = question ?? unclosedStop(second.output) ?? unclosedStop(first.output);
  if (stop !== undefined || (second.doubt !== 'silent' && second.doubt !== 'unmarked')) {
    return { ...second, output, ...present({ result: stop ?? first.result }) };
  }
  const missing = second.doubt === 'silent' ? 'a final message' : 'a marker such as DONE';
  const lastLine = withoutMiddle(second.output.trim().split('\n').at(-1) ?? '', MAX_QUOTED_CHARS);
  const quote = second.doubt === 'silent' ? '' : `; its last line: ${asData(lastLine)}`;
  const reason = `the agent stopped without ${missing}, also when asked for its result${quote}`;
  return { ...second, output, outcome: 'failed', reason, ...FAILED.BROKEN_ANSWER };
}
