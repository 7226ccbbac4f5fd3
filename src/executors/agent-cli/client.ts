import type { Usage } from '../../tasks/usage.ts';
import type { Failure } from '../failures.ts';
import type { Execution, ExecutorName } from '../port.ts';

/** Variables of this process, or of a client. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** A coding agent that runs as a program and reports in lines on its standard output. */
export interface AgentClient {
  /** As for `--executor`. Also names the account that its limits belong to. */
  readonly name: ExecutorName;
  /** For people, such as `Codex`. */
  readonly title: string;
  /** Looked for in the `PATH`. */
  readonly program: string;
  /** Variable of this process that names another program, or its path. */
  readonly variable?: string;
  /** Variables of this process that the client needs for its account, its settings and its connection. */
  readonly variables: RegExp;
  /** Names the folder of its settings and sessions. */
  readonly folderVariable?: string;
  /** What to do when no account is logged in, for people. Absent: it has no account that is known here. */
  readonly login?: string;
  /** What it says of its usage, and so which budgets can hold. */
  readonly reports: 'cost' | 'tokens' | 'nothing';
  /** Returns why the client cannot do the work, for people; undefined when it can. */
  objectionTo?(execution: Execution, ours: Environment): string | undefined;
  /** @throws SwarmError BAD_INPUT when the user's settings forbid the call, or cannot be combined with the agent file. */
  command(call: ClientCall): Promise<ClientCommand>;
  listen(call: ClientCall, command: ClientCommand): Transcript;
}

/** One start of a client. */
export interface ClientCall {
  readonly execution: Execution;
  readonly session: ClientSession;
  /** Environment of this process. */
  readonly ours: Environment;
  /** Environment of the client, which decides where it finds its settings. */
  readonly environment: Readonly<Record<string, string>>;
  /** Usage that earlier processes of the session have reported. Some clients include it in their numbers. */
  readonly earlier: Usage;
  /** A private folder that exists until the client has ended. */
  readonly folder: string;
  /**
   * Runs the client with `args` in the task's folder, and returns its standard output.
   *
   * @throws SwarmError BAD_INPUT when it exits with an error; TIMEOUT when it does not exit by itself.
   */
  query(args: readonly string[]): Promise<string>;
}

export interface ClientSession {
  readonly kind: 'new' | 'resumed';
  /** Of a new session: a UUID for clients that let others choose it. */
  readonly id: string;
  /** Turns completed by earlier processes. */
  readonly turns: number;
  /** What the task had used when the session began. */
  readonly spent: Usage;
}

export interface ClientCommand {
  readonly args: readonly string[];
  /** Written to standard input, which is closed then. Absent: it is empty. */
  readonly input?: string;
  /** Added to the client's environment. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Written into the folder of the call, by name. */
  readonly files?: Readonly<Record<string, string>>;
  /** Shown before the client starts, one line each: where its permissions differ from those of the agent file. */
  readonly notices?: readonly string[];
}

/** What a client has reported, in bounded memory. */
export interface Transcript {
  /** Undefined until a later process can continue the session. */
  readonly sessionId: string | undefined;
  /** Exchanges with the model that this process has completed. */
  readonly turns: number;
  /** Of this process. Undefined when the client does not report it. */
  readonly usage: Usage | undefined;
  /** The model that the client says it uses. */
  readonly model?: string | undefined;
  /** What the client has reported as the end of its work. */
  readonly end: ClientEnd | undefined;
  /** The end of its work if it exits with code 0 and has reported none. */
  readonly endAtExit?: ClientEnd;
  /** Reads a line of standard output. */
  hear(line: string): Heard;
}

export interface Heard {
  /** For people who watch; empty when there is nothing to show. */
  readonly text: string;
  /** The session can be continued from here. */
  readonly isTurn: boolean;
}

/** A line that says nothing of interest. */
export const NOTHING_HEARD: Heard = { text: '', isTurn: false };

export type ClientEnd =
  | { readonly kind: 'done'; readonly answer: string }
  | ({ readonly kind: 'failed'; readonly reason: string } & ClientFailure);

export interface ClientFailure extends Partial<Failure> {
  /** Wall clock in ms at which a limit ends. */
  readonly resetsAt?: number;
}

/** Names that only Claude Code and the Messages API know, or that leave the choice to the client. */
const NO_NAME_HERE = /^(inherit|default|best|opusplan|(opus|sonnet|haiku|fable)(\[1m\])?|claude-.*)$/i;

/** The task's model, otherwise the instance's, otherwise the first of the agent file that another client may know. */
export function modelOf({ agent, model }: Pick<Execution, 'agent' | 'model'>): string | undefined {
  const chosen = model ?? agent.model.find((name) => !NO_NAME_HERE.test(name));
  return chosen === 'inherit' || chosen === 'default' || chosen === '' ? undefined : chosen;
}
