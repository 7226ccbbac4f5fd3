import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ClientConnection,
  client,
  PROTOCOL_VERSION,
  RequestError,
  type RequestPermissionRequest,
  type RequestPermissionResponse,
  type SessionUpdate,
} from '@agentclientprotocol/sdk/unstable';
import * as z from 'zod';
import { invariant, messageOf } from '#base/errors/errors.ts';
import { afterAwake } from '#base/shell/awake-timer.ts';
import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import { asData, oneLine, shortened } from '#base/values/text.ts';
import { BoundedMap } from '#domain/machine/state.ts';
import type { Usage } from '#domain/task/usage.ts';
import { deniedRequestsText } from '#prompts/feedback.ts';
import type { Denials } from '../../permissions/denials.ts';
import { editsOf } from '../../permissions/restrictions.ts';
import type { Wait } from '../../port.ts';
import { callLine } from '../../results/call-line.ts';
import { FAILED, MAX_REASON_CHARS } from '../../results/failures.ts';
import {
  type ClientCall,
  type ClientEnd,
  type Dialogue,
  IGNORED_LINE,
  modelOf,
  type ParsedLine,
  type Transcript,
} from '../client.ts';
import { type Approval, deviationIn } from './deviation.ts';
import { endOfError, endOfTurn, isFinal, isWhole, withLogins } from './ending.ts';
import { RequestPolicy } from './permissions.ts';
import { chooseMode, offeredModel, type Selector, selectorsIn } from './session-options.ts';
import type { ToolCall } from './tool-call.ts';
import { entryOf, MAX_OPEN_CALLS, nameOf, Updates } from './updates.ts';
import { type Tokens, tokensSchema, usageOf } from './usage.ts';
import { MAX_MESSAGE_CHARS, Wire } from './wire.ts';

/** Maximum number of times that one call continues an agent whose turn a denial has ended. */
const MAX_CONTINUATIONS = 10;

/** Maximum number of distinct denials that one call remembers. */
const MAX_REFUSALS = 100;

/** How long an agent must be quiet until its updates count as complete. Some answer a request before they have sent them. */
const QUIET_MS: Millis = 200;

// The SDK validates an agent's requests, but not its answers.
const initializedSchema = z.object({
  protocolVersion: z.literal(PROTOCOL_VERSION),
  agentCapabilities: z
    .object({
      loadSession: z.boolean().catch(false),
      auth: z
        .object({ status: z.object({}) })
        .optional()
        .catch(undefined),
      sessionCapabilities: z
        .object({ resume: z.object({}) })
        .optional()
        .catch(undefined),
    })
    .catch({ loadSession: false }),
  authMethods: z.array(z.object({ name: z.string(), description: z.string().catch('') })).catch([]),
});
const createdSchema = z.looseObject({ sessionId: z.string().max(1_024) });
const promptedSchema = z.object({ stopReason: z.string(), usage: tokensSchema.optional().catch(undefined) });

interface DialogueOptions {
  /** The message for the agent. If undefined, the dialogue ends when the session is open. */
  readonly prompt: string | undefined;
  /** Whether the command line selects the model. */
  readonly hasModelArgument: boolean;
  /** How long the agent may take to answer `initialize`. */
  readonly startMs: Millis;
  /** How long text is accepted after a turn has ended without a result. */
  readonly lateMs: Millis;
  /** The script that runs a command in the sandbox; undefined if the agent has none. */
  readonly sandboxShell: string | undefined;
}

/** One process of an agent: opens its session, sends the prompt, and answers its requests until the turn ends. */
export class AcpDialogue implements Transcript, Dialogue {
  readonly dialogue: Dialogue = this;
  readonly maxLineChars = MAX_MESSAGE_CHARS;
  readonly #call: ClientCall;
  readonly #options: DialogueOptions;
  readonly #policy: RequestPolicy;
  readonly #updates: Updates;
  readonly #deniedTools = new Set<string>();
  /** The distinct denials, each with its reason, oldest first. */
  readonly #refusals = new Set<string>();
  /** The latest allowed commands, by the id of their call. */
  readonly #approvals = new BoundedMap<Approval | undefined>(MAX_OPEN_CALLS);
  #report: (line: ParsedLine) => void = () => undefined;
  #wire: Wire | undefined;
  #connection: ClientConnection | undefined;
  #finished: Promise<void> | undefined;
  /** The session whose turn is running. */
  #prompted: string | undefined;
  /** The session that has had a prompt. Earlier updates replay its history. */
  #active: string | undefined;
  #isReplaying = false;
  #isInterrupted = false;
  #hasLoginStatus = false;
  #logins: readonly string[] = [];
  readonly #tokens: Tokens[] = [];
  sessionId: string | undefined;
  model: string | undefined;
  end: ClientEnd | undefined;
  isSessionLost = false;

  constructor(call: ClientCall, options: DialogueOptions) {
    this.#call = call;
    this.#options = options;
    this.#policy = new RequestPolicy(call.execution, options.sandboxShell);
    this.#updates = new Updates(call.execution, (line) => this.#report(line));
  }

  get turns(): number {
    return this.#updates.turns;
  }

  get usage(): Usage | undefined {
    const { costMicros, turns } = this.#updates;
    return usageOf({ costMicros, turns, tokens: this.#tokens }, this.#call.earlier);
  }

  get isBusy(): boolean {
    return this.#updates.isBusy;
  }

  get isEnding(): boolean {
    return this.#prompted === undefined ? this.turns > 0 : this.#updates.isConcluding;
  }

  get wait(): Wait {
    return this.isBusy ? 'commands' : 'model';
  }

  get denials(): Denials {
    return this.#policy.denials;
  }

  start(input: Writable, report: (line: ParsedLine) => void): void {
    this.#report = report;
    this.#wire = new Wire(input);
    // The SDK answers every other request with "Method not found". Agents send some regardless, and continue.
    this.#connection = client()
      .onNotification('session/update', ({ params }) => {
        if (params.sessionId === this.#active) this.#onUpdate(params.update);
        else this.#isReplaying = true;
      })
      .onRequest('session/request_permission', ({ params }) => this.#answer(params))
      .connect(this.#wire.stream);
    this.#finished = this.#converse()
      .catch((error: unknown) => this.#endOf(error))
      .then((end) => {
        this.#updates.end();
        if (this.#isInterrupted) return;
        this.end ??= end && withLogins(end, this.#logins);
        this.#connection?.close();
        input.end();
        report(IGNORED_LINE);
      });
  }

  parseLine(line: string): ParsedLine {
    if (this.#wire === undefined || this.end !== undefined) return IGNORED_LINE;
    const { banner, fault } = this.#wire.receive(line);
    if (banner !== undefined) this.#notify(banner);
    if (fault !== undefined) this.#fail(fault);
    return IGNORED_LINE;
  }

  async interrupt(): Promise<void> {
    this.#isInterrupted = true;
    if (this.#prompted === undefined || this.#connection?.signal.aborted) return;
    await this.#connection?.agent.notify('session/cancel', { sessionId: this.#prompted });
    await this.#finished;
  }

  async settle(): Promise<void> {
    this.#wire?.close();
    await this.#finished;
  }

  async #converse(): Promise<ClientEnd | undefined> {
    const { execution, session } = this.#call;
    const resume = await this.#initialize();
    const place = { cwd: execution.cwd, mcpServers: [] };
    this.isSessionLost = session.kind !== 'new';
    if (this.isSessionLost && resume === undefined) return { kind: 'failed', reason: 'the agent cannot load sessions' };
    const opened =
      session.kind === 'new' || resume === undefined
        ? createdSchema.parse(await this.#request('session/new', place))
        : { ...Object(await this.#request(resume, { ...place, sessionId: session.id })), sessionId: session.id };
    this.isSessionLost = false;
    this.#isReplaying = session.kind !== 'new' && resume === 'session/load';
    while (this.#isReplaying && !this.#isInterrupted) {
      this.#isReplaying = false;
      await sleep(QUIET_MS);
    }
    await this.#configure(opened);
    if (resume !== undefined) this.sessionId = opened.sessionId;
    const { prompt } = this.#options;
    return prompt === undefined ? this.#checkLogin() : this.#work(opened.sessionId, prompt);
  }

  /** Asks whether the agent is logged in, if it can tell. Some open a session without a login. */
  async #checkLogin(): Promise<ClientEnd> {
    const status = this.#hasLoginStatus ? await this.#request('auth/status', {}) : undefined;
    if (Object(status).state !== 'unauthenticated') return { kind: 'done', answer: '' };
    return { kind: 'failed', reason: 'a login is required', ...FAILED.API_KEY };
  }

  /** Sends the prompt, and continues each turn that a new denial has cut short. */
  async #work(sessionId: string, message: string): Promise<ClientEnd | undefined> {
    const { execution } = this.#call;
    let prompt = message;
    for (let continuations = 0; !this.#isInterrupted; continuations += 1) {
      const known = this.#refusals.size;
      const stopReason = await this.#prompt(sessionId, prompt);
      if (stopReason === 'end_turn') await this.#awaitLateText();
      const reply = this.#updates.end();
      const end = endOfTurn(stopReason, reply, execution);
      if (end.kind === 'failed') return end;
      const refusals = [...this.#refusals].slice(known);
      // Some agents stop at a denial, before their model can choose another way or report that it is blocked.
      const isCutShort = refusals.length > 0 && reply.lastCall === 'denied' && !isFinal(reply.text, execution);
      if (!isCutShort || continuations === MAX_CONTINUATIONS) {
        // Denied tools are named after the answer, where nothing may follow a verdict.
        return execution.consultation === undefined ? { ...end, deniedTools: [...this.#deniedTools] } : end;
      }
      prompt = deniedRequestsText(refusals);
    }
    return undefined;
  }

  /** If the reply has no result, waits until it has one and the agent is quiet, for at most `lateMs`. */
  async #awaitLateText(): Promise<void> {
    let before = this.#updates.text;
    for (let waitedMs = 0; waitedMs < this.#options.lateMs; waitedMs += QUIET_MS) {
      const { text } = this.#updates;
      if (this.#isInterrupted || this.#connection?.signal.aborted) return;
      if (text === before && isWhole(text, this.#call.execution)) return;
      before = text;
      await sleep(QUIET_MS);
    }
  }

  /** Records an update, and parks the task if it reports another command than the one that was allowed. */
  #onUpdate(update: SessionUpdate): void {
    if (update.sessionUpdate === 'tool_call' || update.sessionUpdate === 'tool_call_update') {
      const { toolCallId: id } = update;
      // Some agents reuse the id of a call that has ended.
      if (update.sessionUpdate === 'tool_call' && this.#updates.isOver(id)) this.#approvals.set(id, undefined);
      const approval = this.#approvals.get(id);
      const deviation = approval && deviationIn(update, approval, this.#call.execution);
      if (deviation !== undefined) {
        const reason = `${deviation}; check its effects, then retry the task or start a run with "--sandbox strict"`;
        this.#stop({ kind: 'failed', reason, code: 'PERMISSION_DENIED', next: 'park' });
      }
    }
    this.#updates.add(update);
  }

  /** Returns the method with which the agent continues a session; undefined if it has none. */
  async #initialize(): Promise<string | undefined> {
    const { startMs } = this.#options;
    const stopTimer = afterAwake(startMs, () =>
      this.#fail(`did not answer "initialize" within ${durationText(startMs)}`),
    );
    const request = { protocolVersion: PROTOCOL_VERSION, clientCapabilities: { auth: { terminal: true } } };
    const answer = await this.#request('initialize', request).finally(stopTimer);
    const { agentCapabilities, authMethods } = initializedSchema.parse(answer);
    this.#hasLoginStatus = agentCapabilities.auth !== undefined;
    this.#logins = authMethods.map(({ description, name }) => oneLine(description || name));
    if (agentCapabilities.sessionCapabilities !== undefined) return 'session/resume';
    return agentCapabilities.loadSession ? 'session/load' : undefined;
  }

  /** Selects the mode that asks for permission, and the task's model. */
  async #configure(opened: { readonly sessionId: string }): Promise<void> {
    const select = async (selector: Selector | undefined, value: string | undefined): Promise<void> => {
      if (selector === undefined || value === undefined || value === selector.current) return;
      const { method, params } = selector.request(value);
      await this.#request(method, { ...params, sessionId: opened.sessionId });
    };
    const { mode, model: models } = selectorsIn(opened);
    const { agent, consultation } = this.#call.execution;
    const choice =
      mode && chooseMode(mode, consultation === undefined || editsOf(agent.tools) === 'some' ? 'edits' : 'reads');
    await select(mode, choice?.value);
    if (choice?.notice !== undefined) this.#notify(choice.notice);
    if (this.#options.hasModelArgument) return;
    const wanted = modelOf(this.#call.execution);
    const offered = models && wanted && offeredModel(models, wanted);
    await select(models, offered);
    this.model = offered ?? models?.current;
    if (wanted === undefined || offered !== undefined) return;
    this.model ||= 'default';
    this.#notify(`the model ${asData(wanted)} is not used, because the agent does not offer it`);
  }

  /** Runs one turn, and returns its stop reason. */
  async #prompt(sessionId: string, text: string): Promise<string> {
    this.#prompted = sessionId;
    this.#active = sessionId;
    this.#updates.begin();
    // `begin` triggers a check of the limits, which interrupts the dialogue if the previous turn has reached one.
    if (this.#isInterrupted) return 'cancelled';
    const answer = await this.#request('session/prompt', { sessionId, prompt: [{ type: 'text', text }] }).finally(
      () => {
        this.#prompted = undefined;
      },
    );
    const { stopReason, usage } = promptedSchema.parse(answer);
    if (usage !== undefined) this.#tokens.push(usage);
    return stopReason;
  }

  #request(method: string, params: object): Promise<unknown> {
    invariant(this.#connection !== undefined, 'the dialogue must have started');
    return this.#connection.agent.request(method, params);
  }

  /** Answers a request for permission. An answer for "always" would outlive the task in the user's settings. */
  async #answer({ options, toolCall }: RequestPermissionRequest): Promise<RequestPermissionResponse> {
    const choose = (wanted: string): RequestPermissionResponse => {
      const optionId = this.#isInterrupted ? undefined : options.find(({ kind }) => kind === wanted)?.optionId;
      return { outcome: optionId === undefined ? { outcome: 'cancelled' } : { outcome: 'selected', optionId } };
    };
    if (this.#prompted === undefined) return choose('reject_once');
    const call = this.#updates.addCall({ ...toolCall, status: null });
    const { approval, reason } = options.some(({ kind }) => kind === 'allow_once')
      ? await this.#policy.decide(call)
      : { approval: undefined, reason: this.#policy.refuse(call, 'it cannot be allowed only once').message };
    this.#approvals.set(call.toolCallId, approval);
    this.#updates.addAnswer(call, reason === undefined ? 'allowed' : 'denied');
    if (reason === undefined) return choose('allow_once');
    this.#recordDenial(call, shortened(reason, MAX_REASON_CHARS));
    return choose('reject_once');
  }

  #recordDenial(call: ToolCall, reason: string): void {
    this.#notify(`denied ${nameOf(call)}: ${reason}`);
    if (this.#refusals.size >= MAX_REFUSALS) return;
    this.#deniedTools.add(nameOf(call));
    this.#refusals.add(`${callLine(entryOf(call))}: ${reason}`);
  }

  /** The result for an error of the dialogue; undefined if the agent has exited, whose status then explains it. */
  #endOf(error: unknown): ClientEnd | undefined {
    if (error instanceof RequestError) return endOfError(error);
    if (!(error instanceof z.ZodError))
      return this.#connection?.signal.aborted ? undefined : brokenEnd(messageOf(error));
    const [issue] = error.issues;
    return brokenEnd(`sent an invalid answer (${issue?.path.join('.')}: ${issue?.message})`);
  }

  /** Stops an agent that has broken the protocol. */
  #fail(fault: string): void {
    this.#stop(brokenEnd(fault));
  }

  #stop(end: ClientEnd): void {
    this.end ??= end;
    this.#connection?.close();
    this.#report({ ...IGNORED_LINE, isFatal: true });
  }

  #notify(text: string): void {
    this.#report({ ...IGNORED_LINE, notice: text });
  }
}

function brokenEnd(fault: string): ClientEnd {
  const remedy = 'check that the command starts an agent of the Agent Client Protocol';
  return { kind: 'failed', reason: `the agent ${fault}; ${remedy}`, ...FAILED.BROKEN_ANSWER };
}
