import { SwarmError } from '#base/errors/errors.ts';
import { absolutePath } from '#base/shell/program.ts';
import { clipBytes } from '#base/values/text.ts';
import type { NodeStatus } from '#consensus/node/port.ts';

/** Variables that a hook gets about its task and the swarm. */
export interface HookContext {
  readonly TASK: string;
  readonly TASK_ID: string;
  readonly AGENT_ID: string;
  readonly AGENT_NAME: string;
  readonly SWARM_ID: string;
  readonly SESSION_ID: string;
  readonly RAFT_TERM: string;
  readonly RAFT_LEADER: string;
  readonly RAFT_ROLE: string;
  /** `true` while this node leads or hears from its leader. Absent in `hooks run`. */
  readonly RAFT_QUORUM?: 'true' | 'false';
  readonly FENCE: string;
  /** The swarm's folder, so that a hook's commands use the swarm that runs it. */
  readonly RAFT_MANAGER_DIR: string;
  /** The run that the task belongs to. */
  readonly RAFT_MANAGER_RUN?: string;
  /** The attempt in the trace of its task, as W3C Trace Context. Absent while no traces are sent. */
  readonly TRACEPARENT?: string;
  /** Whether the task has succeeded. Set only for a `post` hook. */
  readonly SUCCESS?: 'true' | 'false';
}

/** The silence after which a leader counts as lost. A learner starts no election, so it keeps its `leaderId`. */
const LEADER_SILENT_MS = 5_000;

/** What a node knows of its swarm, without a request. A leader without contact to a quorum steps down. */
export function raftVariables(status: Pick<NodeStatus, 'leaderContactMs' | 'leaderId' | 'role' | 'term'>) {
  const { leaderContactMs = 0, leaderId = '', role, term } = status;
  const isLed = leaderId !== '' && leaderContactMs < LEADER_SILENT_MS;
  const quorum = isLed ? 'true' : 'false';
  return { RAFT_TERM: String(term), RAFT_LEADER: leaderId, RAFT_ROLE: role, RAFT_QUORUM: quorum } as const;
}

/** Linux limits a variable to 128 KiB, and the rest of the environment needs room too. */
const MAX_TASK_BYTES = 96 * 1024;

/** Inherited from this process. */
const INHERITED = ['HOME', 'LANG', 'TERM'] as const;

/** Variables by which bash or the loader runs other code than the script, or which undo its `-eu`. */
const RUNS_BEFORE_SCRIPT =
  /^(BASH_ENV|ENV|BASH_FUNC_.*|SHELLOPTS|BASHOPTS|PS4|PROMPT_COMMAND|LD_PRELOAD|LD_AUDIT|DYLD_INSERT_LIBRARIES)$/;

/** Names that make the programs of a script load other code. Hooks do not inherit them. */
const RUNS_IN_PROGRAMS = /^(LD_.*|DYLD_.*|NODE_OPTIONS|PERL5OPT|PYTHONSTARTUP|RUBYOPT|GIT_SSH_COMMAND)$/;

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The inherited part of a child's environment: PATH without relative entries, which would run programs of the current
 * folder; HOME, LANG and TERM; and the variables `named`, unless they can run code.
 */
export function inheritedEnvironment(from: Environment, named: readonly string[] = []): Record<string, string> {
  const environment: Record<string, string> = { PATH: absolutePath(from.PATH) };
  for (const name of [...INHERITED, ...named]) {
    const value = from[name];
    if (value !== undefined && mayBeInherited(name)) environment[name] = value;
  }
  return environment;
}

const VARIABLE_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;

/**
 * True if a task may set the variable: a valid name that runs no code before the first line of `run`. Variables for
 * the programs of a task, such as `NODE_OPTIONS`, are allowed.
 */
export function mayBeSet(name: string): boolean {
  return VARIABLE_NAME.test(name) && !RUNS_BEFORE_SCRIPT.test(name);
}

/** False for a variable that makes the shell or the programs of a script load other code. */
export function mayBeInherited(name: string): boolean {
  return mayBeSet(name) && !RUNS_IN_PROGRAMS.test(name);
}

/** Credentials of the swarm itself: tasks get them only if the operator names them. */
const OWN_KEYS = /^(ANTHROPIC_.*|CLAUDE_.*|AWS_BEARER_TOKEN_BEDROCK|RAFT_MANAGER_TOKEN)$/;

/** The operator's list of variables that tasks may take from this machine, separated by commas. */
const MAY_TAKE = 'RAFT_MANAGER_ENV_FROM';

/** Why this machine cannot provide the variables of a task's `envFrom`; undefined if it can. */
export function lackingVariable(from: Environment, names: readonly string[]): string | undefined {
  const listed = from[MAY_TAKE]?.split(',').map((name) => name.trim());
  for (const name of names) {
    if (!mayBeInherited(name)) return `${name} cannot be passed to a task: it could change which code runs`;
    if (!(listed?.includes(name) ?? !OWN_KEYS.test(name))) {
      const why = listed === undefined ? 'is a swarm credential' : `is not listed in ${MAY_TAKE}`;
      return `${name} ${why}, so it is not passed to tasks; to allow it, start the swarm with ${MAY_TAKE}=${[...(listed ?? []), name].join(',')}`;
    }
    if (from[name] === undefined) {
      return `${name} is not set in the environment that started the swarm or run on this machine, but \`envFrom\` lists it; set it and restart the swarm`;
    }
  }
  return undefined;
}

/** The variables that a task takes from this machine, after `lackingVariable` allowed them. */
export function takenVariables(from: Environment, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.flatMap((name) => (from[name] === undefined ? [] : [[name, from[name]]])));
}

export interface HookEnvironment {
  readonly variables: Readonly<Record<string, string>>;
  /** The whole text of the task if it is too long for a variable. It is written to the file `TASK_FILE`. */
  readonly taskFile: string | undefined;
}

/**
 * The complete environment of a hook.
 *
 * @throws SwarmError BAD_INPUT if the task has a NUL character
 */
export function hookEnvironment(context: HookContext, inherited: Readonly<Record<string, string>>): HookEnvironment {
  if (context.TASK.includes('\0')) {
    throw new SwarmError(
      'BAD_INPUT',
      `the text of task ${context.TASK_ID} contains a NUL character, which is not allowed in environment variables; remove it`,
    );
  }
  const TASK = clipBytes(context.TASK, MAX_TASK_BYTES);
  return { variables: { ...inherited, ...context, TASK }, taskFile: TASK === context.TASK ? undefined : context.TASK };
}
