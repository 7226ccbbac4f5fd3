/** The settings that all attempts of an instance share. */

import type { Clock } from '#base/time/clock.ts';
import type { FullId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import type { Executor, SwarmTools } from '../../executors/port.ts';
import type { FileTrust } from '../../executors/trust/file-trust.ts';
import type { HookPolicy } from '../../executors/trust/hook-policy.ts';
import type { AttemptHost, AttemptTrace, TranscriptSink } from '../port.ts';
import type { SpareSupply } from './spare-supply.ts';
import type { TaskCheckpointOptions } from './task-checkpoint.ts';

export interface AttemptOptions
  extends Pick<AttemptHost, 'environment' | 'model' | 'swarmRoot' | 'verifyJobs' | 'workspace' | 'worktrees'> {
  readonly instanceId: string;
  readonly swarmName: string;
  readonly life: string;
  readonly definition: AgentDefinition;
  readonly executor: Executor;
  readonly maxTurns?: number | undefined;
  readonly hooks: HookPolicy;
  /** How far the file of `definition` was trusted when it was read. Default: as it is at each attempt. */
  readonly trust?: FileTrust | undefined;
  /** The model of the agent that the task names. It replaces `model`, but not for the task's reviewer. */
  readonly agentModel?: string | undefined;
  /** The agent that replaces `definition` for tasks in worktrees. */
  readonly worktreeAgent?: Pick<AttemptOptions, 'definition' | 'hooks' | 'trust'>;
  status(): NodeStatus;
  /** The supply of spare checkouts. Absent if the instance makes none. */
  readonly spares?: SpareSupply;
  /** Opens the transcript of an attempt. Absent if no transcripts are written. */
  openTranscript?(attempt: RecordedAttempt): TranscriptSink;
  /** Creates the trace of an attempt. Absent if no traces are sent. */
  readonly tracer?: { attemptOf(record: TaskRecord, fence: number): AttemptTrace } | undefined;
  readonly machine: TaskMachine;
}

/** What an instance provides to its worker. */
export interface InstanceServices extends Omit<TaskCheckpointOptions, 'machine'> {
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** Returns a random number in [0, 1). Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
  /** The swarm operations that the executor of a task may use. */
  toolsFor(task: TaskFence<FullId>): SwarmTools;
}

export interface RecordedAttempt {
  readonly record: TaskRecord;
  readonly fence: number;
  /** The value of `SWARM_ID`, which for a task of a run is the run's key. */
  readonly key: string;
  readonly agent: string;
  readonly executor: string;
}
