import { usdOf } from '#domain/task/usage.ts';
import { Denials, hasShell } from '../../permissions/denials.ts';
import { covers } from '../../permissions/restrictions.ts';
import type { Execution, Wait } from '../../port.ts';
import { systemPrompt } from '../../prompt.ts';
import { EarlierMessages } from '../../results/earlier-messages.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientCommand,
  type ClientEnd,
  IGNORED_LINE,
  type ParsedLine,
  type Transcript as Report,
} from '../client.ts';
import { promptOf, readerOf } from '../prompt.ts';
import { mergeSettings } from '../settings-files.ts';
import { agentKeys, rejectedKeys } from './agent-keys.ts';
import { claudeAgentError, clientArguments, permissionModeOf, ruleSettings } from './command-line.ts';
import { claudeCodeAccess } from './confinement.ts';
import { addDenials, SandboxDenials, STILL_DENIED } from './denials.ts';
import { CLAUDE_CODE, STRUCTURED_TOOL } from './descriptor.ts';
import { entriesOf, type ResultEvent, readEvent, Transcript } from './events.ts';
import { FOREGROUND_RULE, inForeground } from './foreground.ts';
import { reportActivity, watchHooks } from './hook-activity.ts';
import { ACCEPT_EDITS_HINT, endOf, OWN_EDIT_HINT, Rejections } from './outcome.ts';
import { createPlaceholders, PLACEHOLDER_RULE, removePlaceholders } from './placeholders.ts';
import { sessionSettings } from './session-settings.ts';
import { isRestrictive, readClaudeSettings } from './settings.ts';
import { slowCommandHook, withoutClientNotice } from './slow-commands.ts';
import { isSteeringOn, Steering, withSteering } from './steering.ts';
import { mayHaveStopHook, withStopFeedback } from './stop-hooks.ts';
import { readStoredTotals } from './usage.ts';

/**
 * The variables that turn off the instructions of the client for which a role has no use. A reviewer, planner or tester keeps
 * no notes, and neither they nor a second pass make commits. No setting removes the client's paragraphs about its sandbox and
 * about the stash of a worktree. Source: https://code.claude.com/docs/en/env-vars
 */
function withoutAdvice({ consultation, secondPass }: Execution): Record<string, string> {
  return {
    ...(consultation && { CLAUDE_CODE_DISABLE_AUTO_MEMORY: '1' }),
    ...((consultation ?? secondPass) && { CLAUDE_CODE_DISABLE_GIT_INSTRUCTIONS: '1' }),
  };
}

/** Anthropic's Claude Code, run as `claude -p`. */
export const claudeCode: AgentClient = {
  ...CLAUDE_CODE,
  access: claudeCodeAccess,
  takesSchema: async (call) =>
    !covers(call.execution.agent.tools.denied, STRUCTURED_TOOL) &&
    call.execution.isUnstructured !== true &&
    !(await mayHaveStopHook(call)),
  isSteerable: isSteeringOn,
  validate: ({ agent }, processEnv) => claudeAgentError(agent, processEnv),
  command: async ({ environment, execution, processEnv, schema, session, tempDir }) => {
    const { agent, budget, cwd, hardCostMicros, maxTurns, model, worktree } = execution;
    const maxCostMicros = Math.min(budget.maxCostMicros ?? Infinity, hardCostMicros ?? Infinity);
    // A directory in place of a settings file would be an error.
    removePlaceholders(execution);
    const settings = await readClaudeSettings(cwd, environment);
    await watchHooks({ environment, execution, session });
    const permissionMode = permissionModeOf(execution, processEnv, settings);
    const mode = permissionMode ?? settings.defaultMode;
    const keys = await agentKeys({ environment, execution, session, tempDir });
    const { placeholders = [], ...added } = await sessionSettings(
      { environment, execution, processEnv, tempDir },
      mode,
      [
        keys.settings,
        ruleSettings({ agent, permissionMode, settings, worktree }),
        hasShell(execution) ? slowCommandHook() : {},
      ].reduce(mergeSettings),
    );
    const rules = [
      ...(placeholders.length === 0 || execution.consultation ? [] : [PLACEHOLDER_RULE]),
      ...(hasShell(execution) ? [FOREGROUND_RULE] : []),
    ];
    const foreground = inForeground({ environment, execution });
    const args = clientArguments({
      agent,
      session,
      maxTurns,
      model,
      worktree,
      settings,
      schema,
      systemPrompt: [...rules, systemPrompt(execution, readerOf(schema))].join('\n\n'),
      maxCostUsd: maxCostMicros === Infinity ? undefined : usdOf(Math.max(1, maxCostMicros - budget.spent.costMicros)),
      permissionMode,
    });
    const notice = `using permission mode "${settings.defaultMode}" from your settings; set RAFT_MANAGER_CLAUDE_PERMISSION_MODE to override it`;
    const notices = permissionMode === undefined && isRestrictive(settings) ? [notice] : [];
    const command = {
      ...added,
      args: [
        ...args,
        ...keys.args,
        ...(execution.consultation ? [] : ['--include-hook-events']),
        ...foreground.args,
        // Only the parts of a response have its output tokens.
        '--include-partial-messages',
        ...added.args,
      ],
      environment: {
        ...added.environment,
        ...foreground.environment,
        ...withoutAdvice(execution),
        ...withoutClientNotice(environment),
      },
      hooks: keys.hooks,
      files: { ...added.files, ...keys.files },
      notices: [...notices, ...keys.notices, ...foreground.notices, ...(added.notices ?? [])],
      input: keys.preface + promptOf(execution, session, readerOf(schema)),
      prepare: () => {
        const returnMemory = keys.prepare();
        createPlaceholders(placeholders);
        return () => {
          returnMemory();
          removePlaceholders(execution);
        };
      },
    };
    return execution.inbox !== undefined && isSteeringOn(processEnv) ? withSteering(command, processEnv) : command;
  },
  rejectionIn: rejectedKeys,
  createTranscript: (call, command) => new ClaudeReport(call, command),
};

/** What one process of the client has reported. */
class ClaudeReport implements Report {
  readonly #call: ClientCall;
  readonly #transcript: Transcript;
  /** The hint shown to the user when an edit is denied. */
  readonly #remedy: string;
  readonly #sandboxDenials: SandboxDenials;
  readonly #rejections = new Rejections();
  readonly #messages = new EarlierMessages();
  readonly denials: Denials;
  readonly openInput: Steering | undefined;
  #end: ClientEnd | undefined;

  constructor(call: ClientCall, { args }: ClientCommand) {
    const acceptsEdits = call.execution.worktree !== undefined && args.includes('--permission-mode=acceptEdits');
    this.#remedy = acceptsEdits ? OWN_EDIT_HINT : ACCEPT_EDITS_HINT;
    this.#call = call;
    const { inbox } = call.execution;
    this.openInput = inbox !== undefined && isSteeringOn(call.processEnv) ? new Steering(inbox) : undefined;
    this.denials = new Denials(call.execution, STILL_DENIED);
    this.#sandboxDenials = new SandboxDenials(this.denials, call.execution, args);
    this.#transcript = new Transcript(call.earlier);
  }

  get end(): ClientEnd | undefined {
    return this.#rejections.failure ?? this.#end;
  }

  get sessionId(): string {
    return this.#call.session.id;
  }

  get turns(): number {
    return this.#transcript.turns;
  }

  get usage(): Transcript['usage'] {
    return this.#transcript.usage;
  }

  get isUsagePartial(): boolean {
    return this.#transcript.meter.isEstimate;
  }

  get isEnding(): boolean {
    return this.#transcript.isEnding || this.#transcript.isResponding;
  }

  get model(): string | undefined {
    return this.#transcript.model;
  }

  get wait(): Wait {
    // The calls of a subagent are listed beside the one that has started it.
    return [...this.#transcript.running.values()].some((tool) => tool !== 'Agent' && tool !== 'Task')
      ? 'commands'
      : 'model';
  }

  get isBusy(): boolean {
    return this.#transcript.running.size > 0;
  }

  parseLine(line: string): ParsedLine {
    const event = readEvent(line);
    if (event === undefined) return IGNORED_LINE;
    if (this.openInput?.startsTurn(event)) {
      this.#transcript.supersedeResult();
      this.#end = undefined;
    }
    const text = this.#transcript.add(event);
    const entries = entriesOf(event, text);
    for (const entry of entries) this.#messages.add(entry);
    this.#sandboxDenials.add(event);
    if (this.#call.execution.hookWatch) reportActivity(this.#call.execution.hookWatch, event);
    if (this.#end === undefined) this.#rejections.add(event);
    if (event.type === 'result') this.#onResult(this.#transcript.end ?? event);
    const isSteered = event.type === 'echo' && this.openInput?.onEcho(event.uuid) === true;
    // A subagent's tool result does not end the session's turn, and the last turn is saved only if more may follow.
    const hasToolResult = event.type === 'tool-result' && !event.isSubagent && !this.#transcript.isEnding;
    // An interrupt can come before the first response.
    const isTurn = (hasToolResult || isSteered) && this.turns > 0;
    const isProgress = ['assistant', 'echo', 'streaming', 'tool-result'].includes(event.type);
    return { text, isTurn, isProgress, entries, isFatal: this.#rejections.failure !== undefined };
  }

  async settle(): Promise<void> {
    const totals = this.#transcript.end === undefined && (await readStoredTotals(this.#call));
    if (totals) this.#transcript.meter.correct(totals);
  }

  #onResult(result: ResultEvent): void {
    const transcript = this.#transcript;
    addDenials(this.denials, result, transcript, this.#call.execution);
    // An interrupt is no failure. If the client exits now, its next call has the message.
    if (this.openInput?.onResult(result) === 'interrupted') {
      this.#end = { kind: 'done', answer: '' };
      return;
    }
    const text = result.isError ? result.text : result.text.trim() || transcript.lastText;
    const end = endOf({ ...result, text }, transcript, { ...this.#call.execution, remedy: this.#remedy });
    const isSilent = result.text.trim() === '' && transcript.closingText === '';
    const feedback = this.#call.execution.consultation ? [] : transcript.stopFeedback;
    this.#end = withStopFeedback(
      end.kind === 'done' && isSilent ? { ...end, isSilent } : end,
      feedback,
      this.#messages,
    );
  }
}
