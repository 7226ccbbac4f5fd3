import { clip } from '#base/values/text.ts';
import { toolOf } from '#definitions/agents/tool-rule.ts';
import { MAX_DENIALS, MAX_GRANTED_CHARS } from '#domain/task/denial.ts';
import type { Execution, ExecutionResult } from '../port.ts';
import { covers, deniedRulesOf } from './restrictions.ts';
import { verifyCommand } from './verify-command.ts';

export type DenialReport = Pick<ExecutionResult, 'denied' | 'ungrantable'>;

type Permitted = Pick<Execution, 'agent' | 'granted' | 'worktree'>;

/** The granted commands that apply. A grant never gives a shell to an agent whose file withholds it. */
export function grantedCommands(execution: Permitted): readonly string[] {
  return hasShell(execution) ? (execution.granted ?? []) : [];
}

/** The commands that an agent with a shell may run exactly as written: `verify` and the granted ones. */
export function exactCommands(execution: Permitted): readonly string[] {
  return hasShell(execution) ? [verifyCommand(execution) ?? [], execution.granted ?? []].flat() : [];
}

/** Whether the agent file leaves the agent a shell, restricted or not. */
export function hasShell({ agent }: Permitted): boolean {
  const isListed = agent.tools.allowed?.some((rule) => toolOf(rule) === 'Bash') ?? true;
  return isListed && !covers(deniedRulesOf(agent), 'Bash');
}

/** Collects the latest `MAX_DENIALS` distinct shell commands that an agent was denied in one call of an executor. */
export class Denials {
  readonly #execution: Permitted;
  readonly #stillDenied: string;
  /** The denied commands, oldest first, each with the reason why it cannot be granted, if there is one. */
  readonly #commands = new Map<string, string | undefined>();

  /** `stillDenied`: the cause to report for a command that is denied although it was granted. */
  constructor(execution: Permitted, stillDenied: string) {
    this.#execution = execution;
    this.#stillDenied = stillDenied;
  }

  /** Records a denied command. `cause` says why a grant would not allow it, if the executor knows a reason. */
  add(command: string, cause?: string): void {
    if (command.trim() === '') return;
    const stored = command.length > MAX_GRANTED_CHARS ? `${clip(command, MAX_GRANTED_CHARS)}…` : command;
    this.#commands.delete(stored);
    this.#commands.set(stored, this.#causeOf(command, cause));
    const [oldest] = this.#commands.keys();
    if (this.#commands.size > MAX_DENIALS && oldest !== undefined) this.#commands.delete(oldest);
  }

  #causeOf(command: string, known: string | undefined): string | undefined {
    const { agent, granted = [] } = this.#execution;
    if (!hasShell(this.#execution)) return `${agent.source.path} does not allow the agent to run commands`;
    if (command.length > MAX_GRANTED_CHARS) return `it is longer than ${MAX_GRANTED_CHARS} characters`;
    if (/[\0\p{Cs}]/u.test(command)) return 'it contains a NUL character or invalid Unicode';
    return known ?? (granted.includes(command) ? this.#stillDenied : undefined);
  }

  /** The denials as fields of the execution's result. Empty if nothing was denied. */
  get report(): DenialReport {
    return reportOf(this.#commands);
  }
}

/**
 * Converts denied commands to the fields of a result. `commands` maps each command to the reason why it cannot be
 * granted, if there is one.
 */
export function reportOf(commands: ReadonlyMap<string, string | undefined>): DenialReport {
  const ungrantable = [...commands].flatMap(([command, cause]) => (cause === undefined ? [] : [{ command, cause }]));
  return {
    ...(commands.size === 0 ? {} : { denied: [...commands.keys()] }),
    ...(ungrantable.length === 0 ? {} : { ungrantable }),
  };
}
