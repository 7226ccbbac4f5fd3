// This file has no imports, because the page of the board uses it and is compiled without Node.

/** What a task gets from the agent that it names. */
export interface AgentAssignment {
  /** The absolute path of the agent's file. */
  readonly file: string;
  /** The model that the task names, or else that of the agent's file. Null if the worker's model applies. */
  readonly model: string | null;
  /** The scripts that run before and after the task. */
  readonly hooks: { readonly pre: readonly string[]; readonly post: readonly string[] };
  /** The events of Claude Code for which the file has hooks. Absent if there are none. */
  readonly hookEvents?: readonly string[];
}

export interface PlannedTask {
  readonly id: string;
  readonly title: string;
  /** The prompt, without the acceptance criteria. Empty for a command that the user has added. */
  readonly prompt: string;
  readonly acceptance: readonly string[];
  readonly dependsOn: readonly string[];
  readonly files: readonly string[];
  /** The name of its agent. Default: that of the worker. */
  readonly agent?: string;
  /** What the task gets from its agent. Present with `agent`, unless this machine lacks that agent or does not trust it. */
  readonly assignment?: AgentAssignment;
  /** The task's own commands, which only the user can add. */
  readonly run?: string;
  readonly setup?: string;
  readonly verify?: string;
  /** The task's own limits, as the file has them. */
  readonly timeout?: string;
  readonly maxTurns?: string;
}

/** The limits that the planner may raise for a task. */
export const LIMIT_KEYS = ['timeout', 'maxTurns'] as const;

/** Lists the agent's hook scripts with their phases, in the order in which they run. */
export function hooksOf({ hooks }: AgentAssignment): readonly (readonly [phase: string, script: string])[] {
  return (['pre', 'post'] as const).flatMap((phase) => hooks[phase].map((script) => [phase, script] as const));
}

export function modelText({ model }: AgentAssignment): string {
  return model === null ? "the worker's model" : `model ${model}`;
}
