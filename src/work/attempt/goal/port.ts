/** What distinguishes the attempts of a tester and of a planner. */

import type { TaskRecord } from '#domain/task/task.ts';
import type { RoleFacts } from '#prompts/passages.ts';
import type { WorkEntry } from '../../executors/history.ts';
import type { ExecutionResult, JsonSchema } from '../../executors/port.ts';
import type { CompletedAttempt, FailedAttempt } from '../outcome.ts';

export interface RoleSetting extends Omit<RoleFacts, 'tasks'> {
  /** The tasks of the run as they are now, in order of submission. */
  tasks(): readonly TaskRecord[];
}

/** The files that have changed while the agent worked. They are restored before a correction. */
export interface CheckoutChanges {
  /** The changed tracked files and instructions. */
  readonly modified: readonly string[];
  /** The instructions and their imports among `modified`. */
  readonly instructions: readonly string[];
}

/** A question to the agent of a role. */
export interface RoleQuestion {
  readonly rules: readonly string[];
  readonly message: string;
  readonly schema: JsonSchema;
  /** How to write the answer as text, for a client without structured output. */
  readonly textFormat?: string;
  /** Variables that are added to the agent's environment. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Receives each step of the agent. */
  onEntry?(entry: WorkEntry): void;
  /**
   * Reads an answer, and returns the end of the attempt or the errors that the agent must correct. `fallback` ends the
   * attempt if no correction is left.
   */
  read(
    answer: ExecutionResult & Partial<CheckoutChanges>,
  ):
    | CompletedAttempt
    | FailedAttempt
    | { readonly errors: readonly string[]; readonly fallback?: CompletedAttempt | FailedAttempt };
}
