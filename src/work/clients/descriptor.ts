/** The facts that an executor states about itself. They can be read without loading the code that runs it. */
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { Environment } from '#definitions/hooks/environment.ts';

/** The budgets, models and rules that an executor supports. */
export interface ExecutorDescriptor {
  /** The reported usage, which budgets need. `cost` includes tokens, and `unknown` means that only answers show it. */
  readonly reports: 'cost' | 'tokens' | 'nothing' | 'unknown';
  /** Set if the executor reports no cost for a model whose price it does not know. */
  readonly lacksPrices?: true;
  /** When the cost comes from our price list: always, or only until the client reports its own at the end of a call. */
  readonly priceList?: 'always' | 'during-call';
  /** Set if the executor limits the turns of a task that has no `maxTurns`. */
  readonly limitsTurns?: true;
  /** Matches the model names of the executor's vendor. Absent if it runs the models of any vendor. */
  readonly models?: RegExp;
  /** Whether an executor without a vendor can be given `model`. Default: always. */
  takesModel?(choice: Readonly<Record<'executor' | 'model', string>>): boolean;
  /** Set if the executor cannot enforce a deny rule with a pattern, or allow a tool for only some paths. */
  readonly hasCoarseRules?: true;
  /** Set if the executor runs any command without approval, in a sandbox of its own. */
  readonly confinesCommands?: true;
  /** Set if the executor loads no settings files from a repository. */
  readonly ignoresSettings?: true;
  /** The executor's rules for reading paths that `readRestrictions` does not evaluate. `unknown` if they cannot be found. */
  readonly pathRules?: PathRules | 'unknown';
  /** The first and last line that a tool has read, if the executor reports that instead of their text. */
  linesRead?(call: Readonly<Record<'tool' | 'result', string>>): readonly [number, number] | undefined;
}

/** The settings in which a client may have rules for reading paths. */
interface PathRules {
  /** Matches the text of a file or variable that has such a rule, or names a further file with rules. */
  readonly pattern: RegExp;
  /** The settings files. A relative path is in the project, and a name may start with `*`. */
  files(user: Environment, home: string): readonly string[];
}

/** A coding agent that runs as a program: how to find and start it. */
export interface ProgramDescriptor extends ExecutorDescriptor {
  /** The value of `--executor`. Also identifies the account for usage limits. */
  readonly name: ExecutorName;
  /** The name of the client in messages. */
  readonly title: string;
  /** Executable name, looked up in `PATH`. */
  readonly program: string;
  /** Environment variable that overrides the executable's name or path. */
  readonly variable?: string;
  /** Variables of this process that the client needs for its account, its settings and its connection. */
  readonly variables: RegExp;
  /** Environment variable that sets the directory of the client's settings and sessions. */
  readonly configDirVariable?: string;
  /** Login instructions for the user. Absent if they are unknown: a rejected login then pauses no account. */
  readonly login?: string;
  /** Where the client can continue a copy of a session. If absent, it can only resume the session itself, in its directory. */
  readonly forks?: 'anywhere' | 'in-same-directory';
}

/** A built-in client, whose sessions, files and variables are known. */
export interface ClientDescriptor extends ProgramDescriptor {
  readonly variable: string;
  readonly configDirVariable: string;
  /** Matches the variables with the client's own prefixes, including those that are not passed to it. */
  readonly namespace: RegExp;
  /** Matches the variables that a session of the client sets for its children. Those in `variables` are the user's. */
  readonly sessionVariables?: RegExp;
  /** The command that resumes a session in a terminal. The id of the session follows it. */
  readonly resumeCommand: string;
  /** The call that asks the client for its login without calling a model. It is skipped if the variable `key` is set. */
  readonly loginProbe?: { readonly args: readonly string[]; readonly loggedOut: RegExp; readonly key: string };
  /** Set if the client may be configured for a provider that needs no login. */
  readonly isLoginOptional?: true;
  /** The tool with which the model returns structured output. */
  readonly resultTool?: string;
  readonly files: ProjectFiles;
  readonly guards: readonly GuardFile[];
  /** The user's files and directories with the client's login, sessions and settings. Other confined clients cannot read them. */
  statePaths(user: Environment, home: string): readonly string[];
  /** The files with the client's logins, which no confined command may read. */
  credentials(user: UserPaths): readonly string[];
}

/** The files that a client reads in any directory of a repository. */
interface ProjectFiles {
  /** The name of the client's directory, which has its settings and skills. */
  readonly directory: string;
  /** The names of the settings files that may be in `directory` or beside it. */
  readonly settings?: readonly string[];
  /** The keys in `settings` that only restrict the client, and that its executor cannot pass on in another way. */
  readonly restrictingKeys?: readonly string[];
  /** Set if the client loads `directory` only in a project that the user has marked as trusted. */
  readonly needsTrust?: true;
  /** The entries of `directory` that are only instructions or restrictions, and start no program. */
  readonly passive?: readonly string[];
  /** The entries of `directory`, besides skills, that belong to the user's setup: commands, hooks and their scripts. */
  readonly setup?: readonly string[];
  /** The entries of `directory` that the client's sandbox leaves behind. */
  readonly scratch?: readonly string[];
  /** The entries of `directory` in which the client loads every Markdown file as instructions. */
  readonly rules?: readonly string[];
  /** The names of the client's instruction files, besides `AGENTS.md`. */
  readonly instructions?: readonly string[];
  /** The names of the user's private instruction files, which count as ignored by git. */
  readonly localInstructions?: readonly string[];
  /** The settings files that can name further instruction files, and the keys that do so, as they are written there. */
  readonly instructionSettings?: Readonly<Record<'paths' | 'keys', readonly string[]>>;
  /** Matches, in the text of `.env`, a variable that replaces the client's system prompt or settings. */
  readonly instructingVariables?: RegExp;
  /** The names of the files with patterns for the paths that the client's model may not read. */
  readonly ignore?: readonly string[];
}

/**
 * A kind of file in a repository that defines guards. The patterns match its settings, written as `dotted.key=JSON`. Each
 * item of a list is a setting of its own. A file without a pattern is a hook as a whole.
 */
export interface GuardFile {
  /** Matches the path, which starts with a slash. */
  readonly path: RegExp;
  /** The settings that define hooks, or turn them on or off. */
  readonly hooks?: RegExp;
  /** The deny rules. In a `.rules` file, this pattern matches their text. */
  readonly denyRules?: RegExp;
  /** What the client accepts beyond standard JSON. */
  readonly json?: { readonly disallowComments: false; readonly allowTrailingComma?: true };
}

/** The methods of the sandbox's `UserDirectories` with which a descriptor locates the user's files. */
interface UserPaths {
  under(variable: string, standard: string, ...names: readonly string[]): readonly string[];
  inHome(...names: readonly string[]): readonly string[];
  data(...names: readonly string[]): readonly string[];
}
