/** The settings that all attempts of an instance share. */
import type { AgentDefinition } from '../../agents/definition.ts';
import type { Executor } from '../../executors/port.ts';
import type { NodeStatus } from '../../node/port.ts';
import type { TaskMachine } from '../../tasks/machine.ts';
import type { TaskTracer } from '../telemetry/task-tracer.ts';
import type { HistoryOptions } from './attempt-history.ts';

/** Whether the agent's hooks may run on this machine, decided once per process. */
export type HookPolicy =
  | { readonly kind: 'allowed' }
  | { readonly kind: 'denied'; readonly reason: string; readonly required: boolean };

export interface AttemptOptions {
  readonly instanceId: string;
  readonly swarmName: string;
  readonly swarmRoot: string;
  readonly life: string;
  readonly definition: AgentDefinition;
  readonly executor: Executor;
  /** Model of tasks that name none. */
  readonly model?: string | undefined;
  readonly maxTurns?: number | undefined;
  readonly hooks: HookPolicy;
  /** Replaces the agent for tasks in worktrees. */
  readonly worktreeAgent?: Pick<AttemptOptions, 'definition' | 'hooks'>;
  /** Working folder of tasks and hooks, except of tasks in worktrees. */
  readonly workspace: string;
  /** Folder for worktrees. Default: beside the repository. */
  readonly worktrees?: string | undefined;
  /** Runs of `verify` at a time on this machine. Default: 1. */
  readonly verifyJobs?: number | undefined;
  /** Environment of this process. Tasks and hooks get a few variables of it. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  status(): NodeStatus;
  /** Absent: no transcripts are written. */
  readonly history?: HistoryOptions;
  /** Absent: no traces are sent. */
  readonly tracer?: Pick<TaskTracer, 'attemptOf'> | undefined;
  /** Holds the budget of all tasks together, and what people tell the agent while it works. */
  readonly machine: Pick<TaskMachine, 'level' | 'runs' | 'settings' | 'tasks'>;
}
