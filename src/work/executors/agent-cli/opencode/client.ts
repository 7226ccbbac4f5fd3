import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { addUsage, microsOf, NO_USAGE, type Usage, withUnpriced } from '#domain/task/usage.ts';
import { textEntries, type WorkEntry } from '../../history.ts';
import { Denials } from '../../permissions/denials.ts';
import { commandIn } from '../../permissions/exact-command.ts';
import { grantsOf } from '../../permissions/grants.ts';
import { callLine } from '../../results/call-line.ts';
import { classifyFinish } from '../../results/failure-table.ts';
import { checkoutPlace } from '../checkout-scripts.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientEnd,
  type ClientFailure,
  IGNORED_LINE,
  modelOf,
  type ParsedLine,
  type Transcript,
} from '../client.ts';
import { clientFailure } from '../outcome.ts';
import { promptWithRules } from '../prompt.ts';
import { isFlagEnabled, openConfigPlaces, writeCheckoutConfig } from './checkout-config.ts';
import { openCodeAccess } from './confinement.ts';
import { OPENCODE } from './descriptor.ts';
import { openCodePermissions, whyNotInOpenCode } from './permissions.ts';
import { LOG_FLAGS } from './plugin-check.ts';
import { unloadedRules } from './settings.ts';
import { requireCheckoutPlugins } from './worktree-plugins.ts';

/**
 * OpenCode, with `opencode run`. It automatically rejects calls that would need approval.
 *
 * Source: https://opencode.ai/docs/cli, https://opencode.ai/docs/permissions; tried with 1.19.5.
 */
export const openCode: AgentClient = {
  ...OPENCODE,
  access: openCodeAccess,
  command: async (call) => {
    const { execution, session } = call;
    const model = modelOf(execution);
    const place = isFlagEnabled(call.environment.OPENCODE_DISABLE_PROJECT_CONFIG) ? undefined : checkoutPlace(call);
    const places = place && (await openConfigPlaces(call, place));
    // No task can change the plugins in the checkout of another role.
    if (places && execution.consultation === undefined) await requireCheckoutPlugins(call, places);
    const config = places && (await writeCheckoutConfig(call, places.loaded));
    const { environment, ...shell } = await openCodePermissions(
      grantsOf(execution),
      { ...call, query: (args, more, streams) => call.query(args, { ...config, ...more }, streams) },
      await unloadedRules(execution, places),
    );
    return {
      ...shell,
      args: [
        'run',
        '--format=json',
        ...LOG_FLAGS,
        ...(model === undefined ? [] : [`--model=${model}`]),
        ...(session.kind === 'new' ? [] : [`--session=${session.parent ?? session.id}`]),
        ...(session.parent === undefined ? [] : ['--fork']),
      ],
      input: promptWithRules(execution, session),
      environment: { OPENCODE_DISABLE_AUTOUPDATE: '1', ...config, ...environment },
    };
  },
  createTranscript: (call, { isUnasked = false }) => new OpenCodeTranscript(call, isUnasked),
  retryNoticeIn: failedRequestIn,
};

const text = z.string().catch('');
const count = z.number().nonnegative().catch(0);

const eventSchema = z.object({
  type: z.string(),
  sessionID: text,
  part: z
    .object({
      text,
      tool: text,
      callID: text,
      state: z.object({ input: z.unknown().optional(), output: text, error: text }).optional().catch(undefined),
      reason: text,
      tokens: z
        .object({
          total: count,
          input: count,
          output: count,
          reasoning: count,
          cache: z.object({ read: count, write: count }).optional().catch(undefined),
        })
        .optional()
        .catch(undefined),
      cost: count,
    })
    .optional()
    .catch(undefined),
  error: z
    .object({
      name: text,
      data: z
        .object({ message: text, statusCode: z.number().optional().catch(undefined), responseBody: text })
        .optional()
        .catch(undefined),
    })
    .optional()
    .catch(undefined),
});

type OpenCodeEvent = z.output<typeof eventSchema>;

const BY_USER_RULE = 'a deny or ask rule in your OpenCode configuration forbids it';

/** The errors of a call that a rule denies, and of one that would need approval. */
const DENIAL = /^The user (?:has specified a rule which prevents you|rejected permission)/;

class OpenCodeTranscript implements Transcript {
  /** Whether we pass a list of allowed commands. Without one, only the user's rules can deny a command. */
  readonly #hasCommandList: boolean;
  readonly denials: Denials;
  #answer = '';
  /** The latest step has text after its tool calls. */
  #hasSpoken = false;
  /**
   * The result if the client exits now. The client has no final event, and continues after some steps that look like
   * the last: one that has called tools, one without a known finish reason, and those that summarize a full context.
   */
  #latest: ClientEnd | undefined;
  sessionId: string | undefined;
  usage: Usage = NO_USAGE;
  /** True once a subagent has run, whose steps the client does not print. */
  isUsagePartial = false;
  /** True during a whole step, because the client reports a tool only when it has ended. */
  isBusy = false;
  end: ClientEnd | undefined;

  constructor({ execution }: Pick<ClientCall, 'execution'>, isUnasked: boolean) {
    this.#hasCommandList = !isUnasked && typeof grantsOf(execution).commands !== 'string';
    this.denials = new Denials(execution, `it was granted, but ${BY_USER_RULE}`);
  }

  get turns(): number {
    return this.usage.turns;
  }

  get isEnding(): boolean {
    return this.#latest !== undefined;
  }

  async settle(exitCode: number | undefined): Promise<void> {
    if (exitCode !== undefined) this.end = this.#latest;
  }

  parseLine(line: string): ParsedLine {
    const { data: event } = eventSchema.safeParse(parseJson(line));
    switch (event?.type) {
      case 'step_start':
        this.isBusy = true;
        this.#hasSpoken = false;
        this.#latest = undefined;
        return IGNORED_LINE;
      case 'text':
        this.#answer = event.part?.text.trim() ?? '';
        this.#hasSpoken = this.#answer !== '';
        return { text: `${this.#answer}\n`, isTurn: false, entries: textEntries('text', this.#answer) };
      case 'tool_use': {
        const { callID: id = '', state, tool: name = '' } = event.part ?? {};
        this.#hasSpoken = false;
        this.isUsagePartial ||= name === 'task';
        const refusal = state?.error ? `  ${state.error.split('\n')[0]}\n` : '';
        const call = { type: 'tool-call', id, name, input: state?.input } as const;
        if (name === 'bash' && DENIAL.test(state?.error ?? '')) this.#deny(commandIn(call.input), state?.error ?? '');
        const output = state?.error || (state?.output ?? '');
        const result: WorkEntry = { type: 'tool-result', id, text: output, isError: refusal !== '' };
        return { text: `${callLine(call)}\n${refusal}`, isTurn: false, entries: [call, result] };
      }
      case 'step_finish':
        this.isBusy = false;
        this.#endStep(event);
        return { text: '', isTurn: !this.isEnding, isProgress: true };
      case 'error': {
        const { reason, ...failure } = failureOf(event.error);
        this.#latest = { kind: 'failed', reason, ...failure };
        return IGNORED_LINE;
      }
      default:
        return IGNORED_LINE;
    }
  }

  /** Records a denied command with its cause. `error` quotes the rules of the permission that was denied. */
  #deny(command: string, error: string): void {
    if (error.includes('"permission":"external_directory')) {
      this.denials.add(
        command,
        'it uses a path outside the working directory, which OpenCode is not allowed to access',
      );
    } else this.denials.add(command, this.#hasCommandList ? whyNotInOpenCode(command) : BY_USER_RULE);
  }

  #endStep({ part, sessionID }: OpenCodeEvent): void {
    this.sessionId = sessionID;
    const step = { ...NO_USAGE, ...tokensIn(part), turns: 1, costMicros: microsOf(part?.cost ?? 0) };
    this.usage = addUsage(this.usage, withUnpriced(step));
    if (part?.reason === 'tool-calls' || this.#latest?.kind === 'failed') return;
    const failure = classifyFinish(part?.reason);
    const done = { kind: 'done', answer: this.#answer, isSilent: !this.#hasSpoken } as const;
    this.#latest = failure === undefined ? done : { kind: 'failed', ...failure };
  }
}

/** The token counts of a step. Reasoning counts as output, and the step's total shows whether `output` already includes it. */
function tokensIn(part: OpenCodeEvent['part']): Partial<Usage> {
  const { cache, input: inputTokens = 0, output = 0, reasoning = 0, total = 0 } = part?.tokens ?? {};
  const { read: cacheReadTokens = 0, write: cacheWriteTokens = 0 } = cache ?? {};
  const isIncluded = total > 0 && total <= inputTokens + cacheReadTokens + cacheWriteTokens + output;
  return { inputTokens, outputTokens: isIncluded ? output : output + reasoning, cacheReadTokens, cacheWriteTokens };
}

function failureOf(error: OpenCodeEvent['error']): ClientFailure & { readonly reason: string } {
  const { message = '', responseBody = '', statusCode } = error?.data ?? {};
  const failure = clientFailure({ status: statusCode, types: [error?.name], text: `${message} ${responseBody}` });
  const seconds = /"resets_at": ?(\d{10})\b/.exec(responseBody)?.[1];
  const resetsAt = seconds === undefined ? {} : { resetsAt: Number(seconds) * 1_000 };
  // The client hides the cause of some errors, such as an unknown model.
  const more = error?.name === 'UnknownError' ? '; run "opencode run --print-logs" for details' : '';
  return { ...failure, ...resetsAt, reason: `${message || error?.name || 'unknown error'}${more}` };
}

/**
 * Matches a failed request in the log, and captures its error, which is in JSON's quotes unless it is one word. It
 * skips `small` requests, which are for the title of the session.
 */
const FAILED_REQUEST = / message="stream error" .*? small=false .*? error[\w.]*=("(?:[^"\\]|\\.)*"|\S+)/;

/** The error of a failed request to the model in these lines of the log; undefined if there is none. */
export function failedRequestIn(log: string): string | undefined {
  const value = FAILED_REQUEST.exec(log)?.[1];
  if (value === undefined) return undefined;
  const quoted = parseJson(value);
  return (typeof quoted === 'string' ? quoted : value).replace(/^AI_\w+: /, '');
}
