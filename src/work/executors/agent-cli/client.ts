import type { Writable } from 'node:stream';
import type { ProgramRun } from '#base/shell/program.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { ProgramDescriptor } from '../../clients/descriptor.ts';
import { ANTHROPIC_MODELS } from '../../clients/model-names.ts';
import type { WorkEntry } from '../history.ts';
import type { Denials } from '../permissions/denials.ts';
import type { Execution, JsonSchema, Wait } from '../port.ts';
import type { Failure } from '../results/failures.ts';
import type { AccessRequest, ClientAccess } from './confinement/access.ts';

/** Environment variables of this process or of a client. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** A coding agent that runs as a program and reports in lines on its standard output. */
export interface AgentClient extends ProgramDescriptor {
  /** The words after `login` that say how a running worker gets the login. Default: a restart of the swarm. */
  readonly afterLogin?: string;
  /** What to try if the client fails before its first turn under `sandbox: strict`, for an unknown reason. */
  readonly strictRemedy?: string;
  /**
   * Returns what the client needs under `sandbox: strict`, and creates the directories for its sessions.
   *
   * @throws SwarmError BAD_INPUT when its settings cannot be read.
   */
  access?(request: AccessRequest): Promise<ClientAccess>;
  /** Adapts the client, and its own sandbox if it has one, to run inside ours under `sandbox: strict`. */
  nest?(request: NestingRequest): Promise<Nesting>;
  /** Whether the client receives the messages of users during a turn. If the method is absent, it never does. */
  isSteerable?(processEnv: Environment): boolean;
  /** Whether the client can return structured output for this execution. If the method is absent, it never can. */
  takesSchema?(call: Pick<ClientCall, 'environment' | 'execution'>): Promise<boolean>;
  /** Returns an error message if the client cannot run this execution. */
  validate?(execution: Execution, processEnv: Environment): string | undefined;
  /**
   * Builds the arguments, input and files for one call of the client.
   *
   * @throws SwarmError BAD_INPUT when the user's settings forbid the call or cannot be combined with the agent file.
   */
  command(call: ClientCall): Promise<ClientCommand>;
  createTranscript(call: ClientCall, command: ClientCommand): Transcript;
  /** Returns the problem and the remedy if `stderr` shows that the client did not start because of the agent file. */
  rejectionIn?(stderr: string): Record<'problem' | 'remedy', string> | undefined;
  /**
   * Returns the error of a request that the client will repeat, if this piece of its standard error has one. Default: a
   * line that mentions a retry.
   */
  retryNoticeIn?(stderr: string): string | undefined;
}

/** A request to run a client inside our sandbox. For `unasked`, see `SandboxPolicy`. */
export interface NestingRequest extends Pick<ClientCommand, 'args'>, Pick<ClientCall, 'tempDir'> {
  readonly unasked: boolean | undefined;
  readonly user: Environment;
}

/** How a client starts inside our sandbox. */
export interface Nesting extends Pick<ClientCommand, 'args'> {
  /** Whether our sandbox must forbid edits. By default the agent's tools decide. */
  readonly isReadOnly?: boolean;
  /** Whether the client's own sandbox stays on inside ours. */
  readonly isNested?: boolean;
  /** Lines of POSIX shell that run in our sandbox before the client. */
  readonly prelude: string;
}

/** One invocation of a client. */
export interface ClientCall {
  readonly execution: Execution;
  readonly session: ClientSession;
  /** The schema of the structured output to ask for. Absent: the agent ends with marker lines. */
  readonly schema?: JsonSchema;
  /** Environment of this process. */
  readonly processEnv: Environment;
  /** Environment of the client, which decides where it finds its settings. */
  readonly environment: Readonly<Record<string, string>>;
  /** Usage that earlier processes of the session have reported. Some clients include it in their numbers. */
  readonly earlier: Usage;
  /** A private temporary directory that exists until the client exits. */
  readonly tempDir: string;
  /**
   * Runs the client with `args` in the task's directory, and returns its standard output. `environment` is added to the
   * client's. With `streams.onStdout`, the output goes there instead.
   *
   * @throws SwarmError BAD_INPUT when it exits with an error; TIMEOUT when it does not exit by itself.
   */
  query(
    args: readonly string[],
    environment?: Readonly<Record<string, string>>,
    streams?: QueryStreams,
  ): Promise<string>;
  /**
   * Writes a script that has the name of the shell and runs its commands in the execution's sandbox, and returns its
   * path. Undefined if the script could not be started. Call it at most once.
   */
  confineShell?(rules: ShellRules): Promise<string | undefined>;
}

/** Access to the standard streams of a `query` while it runs. */
export type QueryStreams = Pick<ProgramRun, 'input' | 'onInput' | 'onStderr' | 'onStdout'>;

/** How a client starts its shell, and which commands skip the sandbox. Those pass the `commandGuard`. */
export interface ShellRules {
  /** The shell that the client would use: a path, or a name in `PATH`. */
  readonly shell: string;
  /** Commands that run outside the sandbox. They are literal text, not patterns. */
  readonly exact: readonly string[];
  /** Commands that also run outside with further arguments, unless those could start a command or redirect output. */
  readonly prefixes: readonly string[];
  /**
   * Lines of POSIX shell that set `command` to what the model asked for, given the argument of `-c` in that variable.
   * They may call `outside` for a shell that the client does not start for the model.
   */
  readonly unwrap?: string;
}

export interface ClientSession {
  /** How the call relates to earlier ones. `follow-up` is the first call of a task that continues a finished task's session. */
  readonly kind: 'new' | 'resumed' | 'follow-up';
  /** The id of the session. For a new or forked one, it is a UUID that clients may adopt. */
  readonly id: string;
  /** The session to fork. */
  readonly parent?: string;
  /** What earlier tasks have used in this session. */
  readonly inherited?: Usage;
  /** Turns completed by earlier processes. */
  readonly turns: number;
  /** The task's usage outside the session: before it started, and in calls aside from it. */
  readonly spent: Usage;
}

export interface ClientCommand {
  readonly args: readonly string[];
  /** Written to standard input, which is then closed unless the transcript has `openInput`. Defaults to no input. */
  readonly input?: string;
  /** How long an open input stays open if the program prints nothing at all. */
  readonly maxSilenceMs?: number;
  /** Added to the client's environment. */
  readonly environment?: Readonly<Record<string, string>>;
  /** File contents by name, written to the call's `tempDir`. */
  readonly files?: Readonly<Record<string, string>>;
  /** One-line warnings, shown before the client starts, about permissions that differ from the agent file. */
  readonly notices?: readonly string[];
  /** Whether every command that no rule denies runs without approval, in a sandbox. */
  readonly isUnasked?: boolean;
  /** The hooks that must be served while the client runs. See `TaskHooks.start`. */
  readonly hooks?: { start(): Promise<(() => Promise<void>) | undefined> };
  /** Called just before the client starts. Returns a function that is called once all its processes have ended. */
  prepare?(): () => void;
}

/** A process to start. */
export interface Launch {
  readonly program: string;
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

/** Writes further messages to the standard input of a client. */
export interface OpenInput {
  attach(input: Writable): void;
  /** Ends the input. May be called repeatedly. */
  close(): void;
}

/** An exchange of requests and answers on the standard input and output of a client. */
export interface Dialogue {
  /** Maximum length of a line. `parseLine` gets the start of a longer one at once, because it may never end. */
  readonly maxLineChars: number;
  /** Sends the first request. `report` receives what the client's lines mean, once that is known. */
  start(input: Writable, report: (line: ParsedLine) => void): void;
  /** Asks the client to end its turn, and resolves when it has. */
  interrupt(): Promise<void>;
}

/** What a client has reported, in bounded memory. */
export interface Transcript {
  /** The id of the client's session. Undefined until a later process can continue the session. */
  readonly sessionId: string | undefined;
  /** Exchanges with the model that this process has completed. */
  readonly turns: number;
  /** Usage of this process. Undefined when the client does not report it. */
  readonly usage: Usage | undefined;
  /** Whether `usage` lacks some requests even if the client has reported its result. */
  readonly isUsagePartial?: boolean;
  /** The model that the client reports. */
  readonly model?: string | undefined;
  /** Whether a command, tool or subagent may be running, so that silence is no stall. */
  readonly isBusy?: boolean;
  /** What the agent currently waits for. Absent if the client does not report when a tool starts. */
  readonly wait?: Wait;
  /** The result that the client has reported. */
  readonly end: ClientEnd | undefined;
  /** Whether the client may exit without another request, although it has no `end` yet. No limit needs to stop it then. */
  readonly isEnding?: boolean;
  /** The result if the client exits with code 0 without reporting one. */
  readonly endAtExit?: ClientEnd;
  /** The result if the client exits with another code without reporting one. Undefined if that exit is a failure. */
  readonly endAtErrorExit?: ClientEnd | undefined;
  /** The shell commands that the client has denied. Absent if it does not report them. */
  readonly denials?: Denials;
  readonly openInput?: OpenInput | undefined;
  readonly dialogue?: Dialogue;
  /** Whether the client has not opened the session that it was to continue. */
  readonly isSessionLost?: boolean;
  /** Reads a line of standard output. */
  parseLine(line: string): ParsedLine;
  /** Updates `usage` from the client's files. Called while it runs, and once more before `settle`. */
  readUsage?(): Promise<void>;
  /**
   * Corrects `end` and `usage` with what the client's output lacks. Called once after the client has ended; `exitCode` is undefined
   * if it was killed.
   */
  settle?(exitCode: number | undefined): Promise<void>;
  /** Reads the entries that the client left out of standard output, and adds to `denials`. Called after it has exited. */
  readOmitted?(): Promise<readonly WorkEntry[]>;
}

export interface ParsedLine {
  /** Progress output; empty when there is nothing to show. */
  readonly text: string;
  /** Whether the session can be resumed from this point. */
  readonly isTurn: boolean;
  /** The agent is at work, even if there is nothing to show. */
  readonly isProgress?: boolean;
  /** The entries for the task's transcript. Default: none. */
  readonly entries?: readonly WorkEntry[];
  /** A message of ours for the progress output and the transcript. */
  readonly notice?: string;
  /** The client cannot succeed and must be stopped. The transcript's `end` has the failure. */
  readonly isFatal?: boolean;
}

/** A line that produces no progress output and completes no turn. */
export const IGNORED_LINE: ParsedLine = { text: '', isTurn: false };

/** A line with no output and no completed turn, which still shows that the agent is at work. */
export const PROGRESS_LINE: ParsedLine = { ...IGNORED_LINE, isProgress: true };

export type ClientEnd =
  | {
      readonly kind: 'done';
      /** The final message in prose; may be empty beside `structured`. */
      readonly answer: string;
      readonly structured?: unknown;
      /** The model ended without a final message. `answer` is empty, or what it said before its last tool call. */
      readonly isSilent?: boolean;
      /** The client ends every turn like this, also after an error, so only a marker in `answer` is a result. */
      readonly needsMarker?: boolean;
      /** The commands that were still running at the end, and have been killed. */
      readonly abandoned?: readonly string[];
      /** See `ExecutionResult.hookFeedback`. */
      readonly hookFeedback?: string;
      /** The tools whose use the client denied. */
      readonly deniedTools?: readonly string[];
      /** The tools in `deniedTools` that a hook has blocked. */
      readonly blockedTools?: readonly string[];
    }
  | ({ readonly kind: 'failed'; readonly reason: string } & ClientFailure);

export interface ClientFailure extends Partial<Failure> {
  /** Unix time in ms at which the limit resets. */
  readonly resetsAt?: number;
}

/** The task's model, otherwise the instance's, otherwise the first in the agent file that is not specific to Claude. */
export function modelOf({ agent, model }: Pick<Execution, 'agent' | 'model'>): string | undefined {
  const chosen = model ?? agent.model.find((name) => !ANTHROPIC_MODELS.test(name));
  return chosen === 'inherit' || chosen === 'default' || chosen === '' ? undefined : chosen;
}
