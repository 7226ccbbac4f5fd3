import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { afterAwake } from '#base/shell/awake-timer.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { writeFile } from '#base/shell/files.ts';
import { OutputTail } from '#base/shell/output.ts';
import { endMarked } from '#base/shell/processes.ts';
import { type ProgramResult, runProgram } from '#base/shell/program.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import { denialNotice, unclosedStop } from '#definitions/agents/final-message.ts';
import { addUsage, exhaustion, isNothing, NO_USAGE, partialUsage, type Usage, usedBy } from '#domain/task/usage.ts';
import { textEntries, type WorkEntry } from '../history.ts';
import { type Activity, type ExecutionResult, SUSPENDED, WORK_VARIABLE } from '../port.ts';
import { type Ending, endingOf, keptAnswer, mayContinue } from '../results/agent-result.ts';
import { withRelativeCalls } from '../results/call-line.ts';
import { EarlierMessages } from '../results/earlier-messages.ts';
import { MAX_REASON_CHARS } from '../results/failures.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientCommand,
  type ClientFailure,
  type Dialogue,
  modelOf,
  type OpenInput,
  type ParsedLine,
  type Transcript,
} from './client.ts';
import { Lines } from './lines.ts';
import { endIn, type StopReason, type Verdict, verdictOf } from './outcome.ts';
import { encodeSession, type SessionScope } from './saved-session.ts';
import { TurnSaver } from './turn-saver.ts';

export interface SessionOptions {
  readonly client: AgentClient;
  readonly call: ClientCall;
  readonly program: string;
  readonly command: ClientCommand;
  readonly scope: SessionScope;
  readonly timeoutMs: number;
  /** How long the client may stay silent after its result before it is stopped. */
  readonly lingerMs: number;
}

export interface SessionEnd {
  readonly result: ExecutionResult;
  readonly resetsAt: ClientFailure['resetsAt'];
  /** Set if the session to resume does not exist, or the client failed to load it. The call then had no effect. */
  readonly sessionFault?: 'missing' | 'unreadable';
}

/**
 * Time between SIGTERM and SIGKILL, in which a client removes the files of its sandbox. That takes a second under load.
 * It must fit into the ten seconds that a stopping instance has.
 */
const CLIENT_GRACE_MS = 5_000;

/** How long an interrupted client may take to end its turn, and so to save its session, before it gets SIGTERM. */
const INTERRUPT_MS = 1_000;

/** How often the usage of a running client is read, and reported if it has changed. */
const USAGE_INTERVAL_MS = 1_000;

const SILENT_HINT =
  'its input is now closed, so messages reach the agent after its turn; if a wrapper reads the input to its end, set RAFT_MANAGER_STEERING=off';

const CUT_OFF_NOTE =
  'The last response was cut off at the output token limit. Work in smaller steps, and write large files in several parts.';

/** Errors that clients print for an unknown session. */
const UNKNOWN_SESSION =
  /no conversation found|no rollout found|session not found|error resuming session|no previous sessions|invalid session identifier/i;

/** Runs one process of a client, from its prompt to its result. */
export class SessionRun {
  readonly #options: SessionOptions;
  readonly #transcript: Transcript;
  readonly #lines: Lines;
  readonly #progress = new OutputTail();
  readonly #messages = new EarlierMessages();
  readonly #stop = new AbortController();
  readonly #saver: TurnSaver;
  #stopReason: StopReason | undefined;
  #lastActivity: Activity | undefined;
  #reportedUsage: Usage | undefined;
  #linger: NodeJS.Timeout | undefined;
  #silence: NodeJS.Timeout | undefined;

  constructor(options: SessionOptions) {
    const { call, client, command } = options;
    const { checkpoint } = call.execution;
    this.#options = options;
    this.#transcript = client.createTranscript(call, command);
    this.#lines = new Lines(this.#transcript.dialogue?.maxLineChars);
    this.#saver = new TurnSaver({
      save: (turn) => checkpoint.save(turn),
      onLost: () => this.#stop.abort('lost'),
      onError: (reason) => this.#notify(reason),
    });
  }

  async run(): Promise<SessionEnd> {
    const { call, command } = this.#options;
    const { files = {}, notices = [] } = command;
    for (const notice of notices) this.#notify(notice);
    for (const [name, text] of Object.entries(files)) {
      await writeFile(join(call.tempDir, name), text, { mode: 0o600 });
    }
    const mark = markOf(call);
    // An earlier attempt may have been killed together with the process that watched it.
    await endMarked(mark, CLIENT_GRACE_MS);
    const exit = new AbortController();
    const running = this.#runClient().finally(() => exit.abort());
    const [run] = await Promise.all([running, this.#watchUsage(exit.signal)]);
    clearTimeout(this.#linger);
    clearTimeout(this.#silence);
    this.#transcript.openInput?.close();
    this.#onLine(this.#lines.rest());
    await this.#transcript.readUsage?.();
    await this.#transcript.settle?.(run.end.kind === 'exited' ? run.end.exitCode : undefined);
    clearTimeout(this.#linger);
    const ending = this.#endingOf(run);
    // Saving a turn that exhausts the budget would park a task that is already finished.
    if (ending && mayContinue(ending, call.execution) && this.#exhaustion() === undefined) this.#saveTurn();
    if (!ending && this.#isInterrupted(run) && this.#transcript.turns > 0) this.#saveTurn();
    this.#record(textEntries('notice', run.stderr));
    this.#keepSession();
    // Clients run each command in a separate process session, and leave some running.
    await endMarked(mark);
    await this.#prepareRetry();
    this.#record((await this.#transcript.readOmitted?.()) ?? []);
    await this.#saver.settled();
    await this.#reportUsage();
    return this.#endOf(run, ending);
  }

  async #runClient(): Promise<ProgramResult> {
    const { call, client, command, program, timeoutMs } = this.#options;
    const { dialogue, openInput } = this.#transcript;
    const stop = AbortSignal.any([call.execution.signal, this.#stop.signal]);
    // A dialogue is interrupted at its timeout too, because its agent reports tokens only when the turn ends.
    const cancelTimeout = dialogue && afterAwake(timeoutMs, () => this.#stop.abort('timed-out'));
    const ran = await runProgram({
      program,
      args: command.args,
      cwd: call.execution.cwd,
      timeoutMs: dialogue === undefined ? timeoutMs : timeoutMs + INTERRUPT_MS,
      graceMs: CLIENT_GRACE_MS,
      ...present({ input: command.input }),
      environment: { ...call.environment, ...command.environment, ...markOf(call) },
      signal: dialogue === undefined ? stop : afterInterrupting(dialogue, stop),
      onStdout: (text) => this.#onStdout(text),
      // Any output of an `exec:` program is progress. For other clients, standard error is only searched for retries.
      ...(isPlainProgram(client.name)
        ? { onOutput: () => this.#onActivity({ type: 'progress' }) }
        : { onStderr: (text) => this.#onActivity(retryIn(text, client.retryNoticeIn)) }),
      ...(openInput && { onInput: (stdin) => this.#keepOpen(openInput, stdin) }),
      ...(dialogue && { onInput: (stdin) => dialogue.start(stdin, (parsed) => this.#onDialogue(parsed)) }),
    }).finally(cancelTimeout);
    if (dialogue === undefined || !stop.aborted) return ran;
    // A client may exit by itself when it is interrupted.
    return { ...ran, end: { kind: stop.reason === 'timed-out' ? 'timed-out' : 'cancelled' } };
  }

  /** Reports the usage until the client exits. A turn with a subagent or a slow command can take as long as a call. */
  async #watchUsage(exit: AbortSignal): Promise<void> {
    for (await sleep(USAGE_INTERVAL_MS, exit); !exit.aborted; await sleep(USAGE_INTERVAL_MS, exit)) {
      await this.#transcript.readUsage?.();
      this.#enforceLimits();
      // A report can exhaust a hard budget, which must not cut off a final answer.
      if (!this.#isFinishing() || this.#transcript.isBusy) await this.#reportUsage();
    }
  }

  async #reportUsage(): Promise<void> {
    const usage = this.#usage ?? partialUsage(NO_USAGE);
    if (isDeepStrictEqual(usage, this.#reportedUsage)) return;
    this.#reportedUsage = usage;
    await this.#options.call.execution.onUsage?.(usage).catch(ifSwarmError);
  }

  #keepOpen(input: OpenInput, stdin: Writable): void {
    const { maxSilenceMs } = this.#options.command;
    input.attach(stdin);
    if (maxSilenceMs === undefined) return;
    const closeIfSilent = (): void => {
      if (this.#silence === undefined) return;
      this.#notify(`the client printed nothing for ${maxSilenceMs / 1_000} s; ${SILENT_HINT}`);
      input.close();
    };
    // After a long turn of the event loop the timer fires before the output is read.
    this.#silence = setTimeout(() => setImmediate(closeIfSilent), maxSilenceMs);
  }

  #onStdout(text: string): void {
    clearTimeout(this.#silence);
    this.#silence = undefined;
    for (const line of this.#lines.add(text)) this.#onLine(line);
    if (this.#transcript.dialogue === undefined) this.#restartLinger();
    else if (this.#lines.isTooLong) this.#onLine(this.#lines.rest());
  }

  #onDialogue(parsed: ParsedLine): void {
    this.#onParsed(parsed);
    this.#restartLinger();
  }

  #restartLinger(): void {
    clearTimeout(this.#linger);
    if (this.#transcript.end === undefined) return;
    this.#linger = setTimeout(() => this.#abort('silent-after-result'), this.#options.lingerMs);
  }

  #onLine(line: string): void {
    if (line.trim() !== '') this.#onParsed(this.#transcript.parseLine(line));
  }

  #onParsed(parsed: ParsedLine): void {
    const { text, isFatal, isTurn, notice, entries = [] } = parsed;
    if (notice !== undefined) this.#notify(notice);
    this.#onActivity(activityOf(parsed, this.#transcript));
    if (this.#transcript.wait !== undefined) this.#options.call.execution.onWait?.(this.#transcript.wait);
    this.#report(text);
    this.#record(entries);
    for (const entry of entries) this.#messages.add(entry);
    if (isTurn) this.#saveTurn();
    if (isFatal) this.#abort('fatal');
    this.#enforceLimits();
  }

  /** Stops a client that has reached its budget or its turn limit, unless it is finishing. */
  #enforceLimits(): void {
    if (this.#isFinishing()) return;
    if (this.#exhaustion() !== undefined) this.#abort('budget');
    if (this.#isOutOfTurns()) this.#abort('turns');
  }

  #onActivity(activity: Activity | undefined): void {
    if (activity === undefined) return;
    this.#lastActivity = activity;
    this.#options.call.execution.onActivity?.(activity);
  }

  /**
   * Saves the session and adds a note if the response was cut off, so that the next attempt continues the session and
   * is told the cause.
   */
  async #prepareRetry(): Promise<void> {
    const { end } = this.#transcript;
    const { consultation, signal, swarm } = this.#options.call.execution;
    if (end?.kind !== 'failed' || end.code !== 'MAX_TOKENS' || consultation !== undefined || signal.aborted) return;
    this.#saveTurn();
    await swarm.note(CUT_OFF_NOTE).catch((error: unknown) => this.#notify(`cannot add a note: ${messageOf(error)}`));
  }

  /** The result fields from the agent's final answer; undefined if it has not given one. */
  #endingOf(run: ProgramResult): Ending | undefined {
    const { call, client } = this.#options;
    const end = endIn(this.#transcript, run);
    if (end?.kind !== 'done') return undefined;
    // A session keeps the rules of its first call, which may have had a schema.
    const hasSchema =
      call.schema !== undefined || (call.session.kind === 'resumed' && client.takesSchema !== undefined);
    const answer = { ...end, text: end.answer, hasSchema };
    const earlier = this.#messages.before(answer);
    const { doubt, output, ...ending } = endingOf({ ...answer, earlier }, call.execution);
    // Fewer doubts count for a custom agent: its output may be a log, and asking it again repeats its work.
    const isDoubted =
      doubt === 'question' || doubt === 'continued' || (doubt !== undefined && !isPlainProgram(client.name));
    const result = ending.result ?? (doubt === 'possible' && !isDoubted ? unclosedStop(output) : undefined);
    const { blockedTools, deniedTools: tools = [], hookFeedback } = end;
    const text = keptAnswer(
      tools.length === 0 ? output : `${output}\n${denialNotice(tools, blockedTools)}`,
      call.execution,
    );
    const deniedTools = tools.filter((tool) => tool !== 'Bash');
    return {
      ...ending,
      ...present({ blockedTools, hookFeedback, result }),
      output: text,
      ...(isDoubted && { doubt }),
      ...(deniedTools.length > 0 && { deniedTools }),
    };
  }

  /**
   * The usage of this process, attributed to the model that the client reports, otherwise to the requested one. Without
   * a result it is partial, because a request may be under way.
   */
  get #usage(): Usage | undefined {
    const { end, isUsagePartial, model, usage } = this.#transcript;
    const used = usage && usedBy(model || modelOf(this.#options.call.execution), usage);
    if (used === undefined) return undefined;
    // A failed request, which costs nothing, can count as the first turn.
    const isUnreported = used.turns > 1 && isNothing(used);
    return end === undefined || isUsagePartial || isUnreported ? partialUsage(used) : used;
  }

  /** Describes the budget limit that is reached; undefined when there is none. */
  #exhaustion(): string | undefined {
    const { budget } = this.#options.call.execution;
    return exhaustion(addUsage(budget.spent, this.#transcript.usage ?? NO_USAGE), budget);
  }

  /** Whether a timeout, a stall or a hard budget has stopped the client, possibly before it completed a turn. */
  #isInterrupted(run: ProgramResult): boolean {
    if (run.end.kind === 'timed-out') return true;
    const { hardCostMicros, signal } = this.#options.call.execution;
    const { end } = this.#transcript;
    return (
      signal.reason === SUSPENDED || (hardCostMicros !== undefined && end?.kind === 'failed' && end.code === 'BUDGET')
    );
  }

  #isFinishing(): boolean {
    return this.#transcript.end !== undefined || this.#transcript.isEnding === true;
  }

  #isOutOfTurns(): boolean {
    const { maxTurns } = this.#options.call.execution;
    return maxTurns !== undefined && this.#transcript.turns > maxTurns;
  }

  #saveTurn(): void {
    const { call, scope } = this.#options;
    const { sessionId, turns } = this.#transcript;
    const usage = this.#usage ?? partialUsage(NO_USAGE);
    if (sessionId === undefined) return;
    const state = encodeSession(sessionId, call.session.spent, scope, call.session.inherited);
    this.#saver.offer({ turn: call.session.turns + turns, usage, state });
  }

  /** Stores the session for a follow-up task. That task inherits all usage so far, which some clients include in their totals. */
  #keepSession(): void {
    const { call, scope } = this.#options;
    const { sessionId, turns, usage = NO_USAGE } = this.#transcript;
    if (sessionId === undefined || turns === 0) return;
    call.execution.history?.keep(encodeSession(sessionId, NO_USAGE, scope, addUsage(call.earlier, usage)));
  }

  #notify(text: string): void {
    this.#report(`${text}\n`);
    this.#record(textEntries('notice', text));
  }

  #record(entries: readonly WorkEntry[]): void {
    for (const entry of entries) this.#options.call.execution.history?.record(entry);
  }

  #abort(why: StopReason): void {
    this.#stopReason ??= why;
    this.#stop.abort(why);
  }

  #report(text: string): void {
    if (text === '') return;
    const { execution } = this.#options.call;
    const shown = withRelativeCalls(text, execution.cwd);
    this.#progress.add(shown);
    execution.onOutput?.(shown);
  }

  #endOf(run: ProgramResult, ending: Ending | undefined): SessionEnd {
    const transcript = this.#transcript;
    const { call, client, timeoutMs } = this.#options;
    const [stop, last] = [this.#stopReason, this.#lastActivity];
    const { resetsAt, ...verdict } = verdictOf(run, {
      client,
      transcript,
      stop,
      timeoutMs,
      exhausted: this.#exhaustion(),
      stalledOn: call.execution.signal.reason === SUSPENDED && last?.type === 'retry' ? last.notice : undefined,
    });
    const answer = (verdict.outcome === 'completed' && ending) || { output: this.#progress.text };
    const used = this.#usage;
    const usage = used === undefined ? {} : { usage: used };
    return {
      result: {
        ...this.#withStrictRemedy(verdict),
        ...answer,
        ...usage,
        ...transcript.denials?.report,
        durationMs: run.durationMs,
      },
      resetsAt,
      ...present({ sessionFault: this.#sessionFault(verdict, run.stderr) }),
    };
  }

  #withStrictRemedy(verdict: Verdict): Verdict {
    const { call, client } = this.#options;
    const isUnexplained = verdict.outcome === 'failed' && verdict.code === undefined && this.#transcript.turns === 0;
    const remedy = isUnexplained && call.execution.sandbox?.mode === 'strict' ? client.strictRemedy : undefined;
    return remedy === undefined ? verdict : { ...verdict, reason: `${verdict.reason}; ${remedy}` };
  }

  /**
   * Why the session to resume could not be used, if that is why the call failed. Clients have no common error for a
   * corrupt session, so any exit with an unknown error before the first turn counts as `unreadable`.
   */
  #sessionFault(verdict: Verdict, stderr: string): SessionEnd['sessionFault'] {
    const { call, client } = this.#options;
    const { code, exitCode, next, outcome, reason } = verdict;
    if (call.session.kind === 'new' || this.#transcript.turns > 0) return undefined;
    if (UNKNOWN_SESSION.test(`${reason}\n${stderr}`)) return 'missing';
    // A limit or a missing login can also keep a client from loading the session.
    if (this.#transcript.isSessionLost && outcome === 'failed' && code === undefined) return 'unreadable';
    const isUnexplained = outcome === 'failed' && exitCode !== undefined && code === undefined && next === 'retry';
    // A custom agent reports no turns, and may have worked.
    return isUnexplained && !isPlainProgram(client.name) ? 'unreadable' : undefined;
  }
}

/** A signal that follows `stop` when the client has ended its turn, or has had `INTERRUPT_MS` for that. */
function afterInterrupting(dialogue: Dialogue, stop: AbortSignal): AbortSignal {
  if (stop.aborted) return stop;
  const delayed = new AbortController();
  const abort = (): void => delayed.abort();
  stop.addEventListener('abort', () => {
    setTimeout(abort, INTERRUPT_MS).unref();
    dialogue.interrupt().then(abort, abort);
  });
  return delayed.signal;
}

/**
 * The environment variable that tags a task's processes, so that none outlives its client. Its value is the same for
 * all attempts on one machine.
 */
function markOf({ execution }: ClientCall): Readonly<Record<string, string>> {
  const { cwd, environment, taskId } = execution;
  const work = JSON.stringify([environment.RAFT_MANAGER_DIR, taskId, cwd]);
  return { [WORK_VARIABLE]: sha256Of(work) };
}

/**
 * The activity that a line of output shows. Undefined if it shows neither progress nor a retry, as with a warning or an
 * unknown event.
 */
function activityOf(line: ParsedLine, { end, isBusy }: Pick<Transcript, 'end' | 'isBusy'>): Activity | undefined {
  const { entries = [], isProgress, isTurn, text } = line;
  // A client that does not exit after its result has its own limit, which keeps the result.
  if (isBusy === true || end !== undefined) return { type: 'busy' };
  if (entries[0]?.type === 'notice') return retryIn(text);
  return isProgress === true || isTurn || text !== '' || entries.length > 0 ? { type: 'progress' } : undefined;
}

/** The retry that `text` announces, if any. `text` must be the client's own, and not that of its model or tools. */
function retryIn(text: string, noticeIn = lineWithRetry): Activity | undefined {
  const notice = noticeIn(text);
  return notice === undefined ? undefined : { type: 'retry', notice: clip(notice, MAX_REASON_CHARS) };
}

function lineWithRetry(text: string): string | undefined {
  return text.split('\n').find((line) => /\b(retrying|reconnecting)\b/i.test(line));
}
