/** What distinguishes the attempts of a tester and of a planner. */
import type { ExecutionResult, JsonSchema } from '../../executors/port.ts';
import type { RunGoal } from '../../tasks/goal/goal.ts';
import type { TaskRecord } from '../../tasks/task/task.ts';
import type { Completed, Failed } from '../outcome.ts';

export interface RoleSetting {
  readonly goal: RunGoal;
  /** The task of this attempt. */
  readonly record: TaskRecord;
  /** The top of the disposable checkout of the result. */
  readonly checkout: string;
  /** The tasks of the run as they are now, in order of submission. */
  tasks(): readonly TaskRecord[];
}

/** A question to the agent of a role. */
export interface RoleQuestion {
  readonly rules: readonly string[];
  readonly message: string;
  readonly schema: JsonSchema;
  /** The end of the attempt, or the errors that the agent must correct. */
  read(answer: ExecutionResult): Completed | Failed | { readonly errors: readonly string[] };
}
