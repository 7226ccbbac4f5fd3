import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { writeFile } from '../../shell/files.ts';
import { OutputTail } from '../../shell/output.ts';
import { endMarked } from '../../shell/processes.ts';
import { type ProgramResult, runProgram } from '../../shell/program.ts';
import { addUsage, exhaustion, NO_USAGE, type Usage, usedBy } from '../../tasks/usage.ts';
import { type ExecutionResult, WORK_VARIABLE } from '../port.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientCommand,
  type ClientFailure,
  modelOf,
  type Transcript,
} from './client.ts';
import { Lines } from './lines.ts';
import { endIn, type OwnStop, verdictOf } from './outcome.ts';
import { encodeSession, type SessionPlace } from './saved-session.ts';
import { TurnSaver } from './turn-saver.ts';

export interface SessionOptions {
  readonly client: AgentClient;
  readonly call: ClientCall;
  readonly program: string;
  readonly command: ClientCommand;
  readonly place: SessionPlace;
  readonly timeoutMs: number;
  /** How long the client may stay silent after its result before it is stopped. */
  readonly lingerMs: number;
}

export interface SessionEnd {
  readonly result: ExecutionResult;
  readonly resetsAt: ClientFailure['resetsAt'];
  /** False when the session to continue does not exist. The call has had no effects then. */
  readonly wasFound: boolean;
}

/** Errors that clients print for an unknown session. */
const UNKNOWN_SESSION =
  /no conversation found|no rollout found|session not found|error resuming session|no previous sessions|invalid session identifier/i;

/** Runs one process of a client, from its prompt to its result. */
export class SessionRun {
  readonly #options: SessionOptions;
  readonly #transcript: Transcript;
  readonly #lines = new Lines();
  readonly #progress = new OutputTail();
  readonly #stop = new AbortController();
  readonly #saver: TurnSaver;
  #ownStop: OwnStop | undefined;
  #linger: NodeJS.Timeout | undefined;

  constructor(options: SessionOptions) {
    const { call, client, command } = options;
    const { checkpoint } = call.execution;
    this.#options = options;
    this.#transcript = client.createTranscript(call, command);
    this.#saver = new TurnSaver({
      save: (turn) => checkpoint.save(turn),
      onLost: () => this.#stop.abort('lost'),
      onError: (reason) => this.#report(`${reason}\n`),
    });
  }

  async run(): Promise<SessionEnd> {
    const { call, command, program, timeoutMs } = this.#options;
    const { cwd, signal } = call.execution;
    const { args, environment: more, files = {}, input, notices = [] } = command;
    for (const notice of notices) this.#report(`${notice}\n`);
    for (const [name, text] of Object.entries(files)) {
      await writeFile(join(call.folder, name), text, { mode: 0o600 });
    }
    const mark = markOf(call);
    // An earlier attempt may have been killed together with the process that watched it.
    await endMarked(mark);
    const run = await runProgram({
      program,
      args,
      cwd,
      timeoutMs,
      ...(input === undefined ? {} : { input }),
      environment: { ...call.environment, ...more, ...mark },
      signal: AbortSignal.any([signal, this.#stop.signal]),
      onStdout: (text) => this.#onStdout(text),
    });
    clearTimeout(this.#linger);
    this.#onLine(this.#lines.rest());
    if (this.#mayFollow(run)) this.#saveTurn();
    // Clients give each command a session of its own, and leave some running.
    await endMarked(mark);
    await this.#saver.settled();
    return this.#endOf(run);
  }

  #onStdout(text: string): void {
    for (const line of this.#lines.add(text)) this.#onLine(line);
    clearTimeout(this.#linger);
    if (this.#transcript.end === undefined) return;
    this.#linger = setTimeout(() => this.#abort('silent-after-result'), this.#options.lingerMs);
  }

  #onLine(line: string): void {
    if (line.trim() === '') return;
    const { text, isTurn } = this.#transcript.parseLine(line);
    const isOver = this.#transcript.end !== undefined;
    this.#report(text);
    if (isTurn) this.#saveTurn();
    if (!isOver && this.#exhaustion() !== undefined) this.#abort('budget');
    if (!isOver && this.#isOutOfTurns()) this.#abort('turns');
  }

  /**
   * In a worktree the same session may receive feedback from a check. Saving the turn that uses up the budget would park the
   * task, which is no help once it is done.
   */
  #mayFollow(run: ProgramResult): boolean {
    const isDone = endIn(this.#transcript, run)?.kind === 'done';
    return isDone && this.#options.call.execution.worktree !== undefined && this.#exhaustion() === undefined;
  }

  /** Attributed to the model that the client reports, otherwise to the requested one. */
  get #usage(): Usage | undefined {
    const { model, usage } = this.#transcript;
    return usage && usedBy(model || modelOf(this.#options.call.execution), usage);
  }

  /** Describes the limit that is reached. */
  #exhaustion(): string | undefined {
    const { budget } = this.#options.call.execution;
    return exhaustion(addUsage(budget.spent, this.#transcript.usage ?? NO_USAGE), budget);
  }

  #isOutOfTurns(): boolean {
    const { maxTurns } = this.#options.call.execution;
    return maxTurns !== undefined && this.#transcript.turns > maxTurns;
  }

  #saveTurn(): void {
    const { call, place } = this.#options;
    const { sessionId, turns } = this.#transcript;
    const usage = this.#usage ?? NO_USAGE;
    if (sessionId === undefined) return;
    const state = encodeSession(sessionId, call.session.spent, place);
    this.#saver.offer({ turn: call.session.turns + turns, usage, state });
  }

  #abort(why: OwnStop): void {
    this.#ownStop ??= why;
    this.#stop.abort(why);
  }

  #report(text: string): void {
    if (text === '') return;
    this.#progress.add(text);
    this.#options.call.execution.onOutput?.(text);
  }

  #endOf(run: ProgramResult): SessionEnd {
    const transcript = this.#transcript;
    const { call, client, timeoutMs } = this.#options;
    const stop = this.#ownStop;
    const { answer, resetsAt, ...verdict } = verdictOf(run, {
      client,
      transcript,
      stop,
      timeoutMs,
      exhausted: this.#exhaustion(),
    });
    const output = answer === undefined ? this.#progress.text : tailOf(answer);
    const used = this.#usage;
    const usage = used === undefined ? {} : { usage: used };
    const said = `${verdict.reason}\n${run.stderr}`;
    const isUnknown = call.session.kind === 'resumed' && transcript.turns === 0 && UNKNOWN_SESSION.test(said);
    return { result: { ...verdict, output, ...usage, durationMs: run.durationMs }, resetsAt, wasFound: !isUnknown };
  }
}

function tailOf(text: string): string {
  const tail = new OutputTail();
  tail.add(text);
  return tail.text;
}

/** The same for all attempts at a task on one machine, so that none of their processes outlives its client. */
function markOf({ execution }: ClientCall): Readonly<Record<string, string>> {
  const { cwd, environment, taskId } = execution;
  const work = JSON.stringify([environment.RAFT_MANAGER_DIR, taskId, cwd]);
  return { [WORK_VARIABLE]: createHash('sha256').update(work).digest('hex') };
}
