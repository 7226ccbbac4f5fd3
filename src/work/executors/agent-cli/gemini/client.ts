import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';
import { furthest, NO_USAGE, type Usage, withUnpriced } from '#domain/task/usage.ts';
import { textEntries, type WorkEntry } from '../../history.ts';
import { Denials } from '../../permissions/denials.ts';
import { commandIn } from '../../permissions/exact-command.ts';
import { grantsOf } from '../../permissions/grants.ts';
import type { Wait } from '../../port.ts';
import { callLine } from '../../results/call-line.ts';
import { classifyFinish, type FailureReport } from '../../results/failure-table.ts';
import { FAILED } from '../../results/failures.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientEnd,
  IGNORED_LINE,
  modelOf,
  type ParsedLine,
  type Transcript,
} from '../client.ts';
import { clientFailure, stoppedByHook } from '../outcome.ts';
import { promptWithRules } from '../prompt.ts';
import { projectDirectories } from '../settings-files.ts';
import { TaskHooks } from '../task-hooks.ts';
import { prepareGeminiSetup, worktreeHookNotices } from './call-setup.ts';
import { withLostGuards } from './checkout-setup.ts';
import { geminiAccess } from './confinement.ts';
import { GEMINI } from './descriptor.ts';
import { extensionsFlag } from './extensions.ts';
import { geminiPermissions, whyNotInGemini } from './permissions.ts';
import { nestPrivateHome } from './private-home.ts';
import { undoRollback } from './rollback.ts';
import { readGeminiSettings } from './settings.ts';
import { geminiShell } from './shell.ts';
import { GeminiTelemetry, geminiUsage, telemetryFileOf, telemetryVariables } from './telemetry.ts';

const LATE_USAGE =
  'with its own telemetry or sandbox, Gemini CLI reports tokens only at the end of a call, so a whole call can exceed the budget';

/**
 * Google's Gemini CLI. In non-interactive mode it does not offer tools that would need approval.
 *
 * Source: https://geminicli.com/docs/cli/headless, https://geminicli.com/docs/core/policy-engine; tried with 0.72.0.
 */
export const gemini: AgentClient = {
  ...GEMINI,
  access: geminiAccess,
  nest: nestPrivateHome,
  command: async (call) => {
    const { environment, execution, tempDir, processEnv, session } = call;
    await undoRollback(call);
    const model = modelOf(execution);
    const hooks = await TaskHooks.open(execution);
    const ofCheckout = await readGeminiSettings(execution, { environment, processEnv });
    // The draft of a plan has no `userDirectory`, and no run whose base could apply.
    const settings = execution.userDirectory === undefined ? ofCheckout : await withLostGuards(ofCheckout, hooks);
    const shell = await geminiShell(call, settings);
    const { args, files, notices } = geminiPermissions(grantsOf(execution), settings, tempDir, shell.isUnasked);
    const telemetry = settings.hasTelemetry || settings.hasOwnSandbox ? undefined : telemetryFileOf(call);
    const isCountedLate =
      telemetry === undefined && (execution.budget.maxTokens ?? execution.swarmBudget.maxTokens) !== undefined;
    return {
      files,
      hooks,
      notices: [
        ...notices,
        ...shell.notices,
        ...(isCountedLate ? [LATE_USAGE] : []),
        ...(await worktreeHookNotices(execution.cwd, settings)),
      ],
      isUnasked: shell.isUnasked,
      environment: {
        ...(await prepareGeminiSetup(call, settings, hooks)),
        ...shell.environment,
        ...(telemetry && telemetryVariables(telemetry)),
        ...present({ GEMINI_SANDBOX: settings.sandbox }),
      },
      args: [
        // `--skip-trust` trusts the directory's files for this call, without loading its settings.
        '--output-format=stream-json',
        '--skip-trust',
        ...args,
        ...(await extensionsFlag(execution.cwd, settings)),
        ...(await worktreeFlag(execution)),
        ...(model === undefined ? [] : [`--model=${model}`]),
        session.kind === 'new' ? `--session-id=${session.id}` : `--resume=${session.id}`,
      ],
      input: promptWithRules(execution, session),
    };
  },
  createTranscript: (call, { isUnasked = false }) => new GeminiTranscript(call, isUnasked),
};

/**
 * The flag that gives access to the whole worktree. It is omitted if an ignore file hides files, because the client
 * applies that to `cwd` only, or if the path has a comma, which separates the values of the flag.
 */
async function worktreeFlag({ cwd, worktree }: ClientCall['execution']): Promise<readonly string[]> {
  const root = worktree?.root;
  if (root === undefined || root.includes(',')) return [];
  const hidesFiles = (await projectDirectories(cwd)).some((one) => existsSync(join(one, '.geminiignore')));
  return hidesFiles ? [] : [`--include-directories=${root}`];
}

const text = z.string().catch('');
const count = z.number().nonnegative().catch(0);

const eventSchema = z.object({
  type: z.string(),
  model: text,
  role: text,
  content: text,
  message: text,
  tool_name: text,
  tool_id: text,
  output: text,
  parameters: z.unknown().optional(),
  status: text,
  severity: text,
  error: z.object({ type: text, message: text }).optional().catch(undefined),
  stats: z
    .object({ total_tokens: count, input_tokens: count, output_tokens: count, cached: count })
    .optional()
    .catch(undefined),
});

const BY_USER_RULE = 'a deny or ask rule in your Gemini CLI policies or settings forbids it';
const STILL_DENIED = 'it was granted, but a deny or ask rule in your Gemini CLI policies or settings takes precedence';

class GeminiTranscript implements Transcript {
  readonly #id: string;
  readonly #telemetry: GeminiTelemetry | undefined;
  readonly #isUnasked: boolean;
  /** The calls that have no result yet, by id: the command of a shell call, otherwise empty. */
  readonly #commands = new Map<string, string>();
  readonly denials: Denials;
  #answer = '';
  /** The last error. A failed result lacks an error if an earlier event has reported it. */
  #error: FailureReport = {};
  /** Why the client has stopped the model, unless the model has continued since. The client reports `success` regardless. */
  #stop: ClientEnd | undefined;
  #tokens = NO_USAGE;
  sessionId: string | undefined;
  model: string | undefined;
  turns = 0;
  end: ClientEnd | undefined;

  constructor({ execution, session, tempDir }: ClientCall, isUnasked: boolean) {
    this.#isUnasked = isUnasked;
    this.denials = new Denials(execution, STILL_DENIED);
    this.#id = session.id;
    const path = telemetryFileOf({ execution, tempDir });
    this.#telemetry = path ? new GeminiTelemetry({ path, sessionId: session.id }) : undefined;
  }

  get usage(): Usage {
    return withUnpriced({ ...furthest(this.#tokens, this.#telemetry?.usage ?? NO_USAGE), turns: this.turns });
  }

  get isEnding(): boolean {
    return this.#answer !== '';
  }

  async readUsage(): Promise<void> {
    await this.#telemetry?.read();
  }

  get wait(): Wait {
    return this.isBusy ? 'commands' : 'model';
  }

  get isBusy(): boolean {
    return this.#commands.size > 0;
  }

  parseLine(line: string): ParsedLine {
    const { data: event } = eventSchema.safeParse(parseJson(line));
    switch (event?.type) {
      case 'init':
        this.model = event.model;
        return IGNORED_LINE;
      case 'message':
        if (event.role !== 'assistant') return IGNORED_LINE;
        this.#stop = undefined;
        // A message arrives in chunks.
        this.#answer += event.content;
        return { text: event.content, isTurn: false };
      case 'tool_use': {
        const separator = this.#answer === '' ? '' : '\n';
        const call = { type: 'tool-call', id: event.tool_id, name: event.tool_name, input: event.parameters } as const;
        const entries = [...textEntries('text', this.#answer), call];
        this.#answer = '';
        this.#stop = undefined;
        this.#commands.set(call.id, call.name === 'run_shell_command' ? commandIn(call.input) : '');
        return { text: `${separator}${callLine(call)}\n`, isTurn: false, entries };
      }
      case 'tool_result': {
        const { error, output, status, tool_id: id } = event;
        this.#endCommand(id, error?.type);
        if (error?.type === 'stop_execution') this.#stop = stoppedByHook(error.message);
        const result: WorkEntry = {
          type: 'tool-result',
          id,
          text: error?.message ?? output,
          isError: status === 'error',
        };
        return { ...this.#endTurn(error === undefined ? '' : `  ${error.message}\n`), entries: [result] };
      }
      case 'error':
        return this.#onError(event);
      case 'result':
        this.#finish(event);
        return { text: '\n', isTurn: false, entries: textEntries('text', this.#answer) };
      default:
        return IGNORED_LINE;
    }
  }

  async settle(exitCode: number | undefined): Promise<void> {
    if (this.end?.kind === 'failed' && this.end !== this.#stop) this.#fail(statusOf(exitCode));
    await this.#telemetry?.remove();
    const failure = classifyFinish(this.#telemetry?.finishReason);
    if (failure !== undefined && this.end?.kind === 'done') this.end = { kind: 'failed', ...failure };
  }

  #onError({ message, severity }: z.output<typeof eventSchema>): ParsedLine {
    if (severity === 'error') this.#error = { text: message };
    const notice = { text: `${message}\n`, isTurn: false, entries: textEntries('notice', message) };
    const stop = stopIn(message);
    if (stop === undefined) return notice;
    // If a hook sends the model back to work, its next message replaces this one.
    const entries = [...textEntries('text', this.#answer), ...notice.entries];
    [this.#stop, this.#answer] = [stop, ''];
    return { ...notice, entries };
  }

  #fail(status?: number): void {
    const reason = this.#error.text ?? 'the turn failed';
    this.end = { kind: 'failed', reason, ...clientFailure({ ...this.#error, status }) };
  }

  /**
   * Ends the call `id`, and records its command if it was denied. The client withdraws the shell if no command is
   * allowed, and a call then fails as one of an unknown tool.
   */
  #endCommand(id: string, errorType: string | undefined): void {
    const command = this.#commands.get(id) ?? '';
    this.#commands.delete(id);
    if (errorType !== 'policy_violation' && errorType !== 'tool_not_registered') return;
    this.denials.add(command, this.#isUnasked ? BY_USER_RULE : whyNotInGemini(command));
  }

  #endTurn(output: string): ParsedLine {
    this.turns += 1;
    const isFirst = this.sessionId === undefined;
    this.sessionId = this.#id;
    return { text: output, isTurn: isFirst };
  }

  #finish({ error, stats, status }: z.output<typeof eventSchema>): void {
    this.#endTurn('');
    if (stats !== undefined) this.#tokens = geminiUsage(stats);
    if (status === 'success') {
      // A full context window and some hooks end the session without any event.
      const answer = this.#answer.trim();
      this.end = this.#stop ?? { kind: 'done', answer, isSilent: answer === '' };
      return;
    }
    if (error !== undefined) this.#error = { types: [error.type], text: error.message };
    this.#fail();
  }
}

/** The failure if `message` of an `error` event is the last thing that happens; undefined for a mere warning. */
function stopIn(message: string): ClientEnd | undefined {
  if (message.startsWith('Loop detected')) return { kind: 'failed', reason: message, ...FAILED.BROKEN_ANSWER };
  if (message.startsWith('Maximum session turns')) return { kind: 'failed', reason: message, ...FAILED.MAX_TURNS };
  return message.startsWith('Agent execution blocked') ? stoppedByHook(message) : undefined;
}

/**
 * The HTTP status that an exit code implies, if any. After a failed request the client exits with the status modulo
 * 256. Its other codes, and signals, are below 144.
 */
function statusOf(exitCode: number | undefined): number | undefined {
  return exitCode !== undefined && exitCode >= 144 ? exitCode + 256 : undefined;
}
