/** The public types of planning. */

import type { Millis } from '#base/values/ids.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { SandboxSpec } from '#domain/task/sandbox.ts';
import type { GoalPlan, PlanningEvent } from '#runs/planning/goal-plan.ts';
import type { ProjectOptions } from './run-port.ts';

/** `setup`, `verify`, `into`, `review`, `tester` and the keys of the sandbox are written to the task file. */
export interface PlanGoalOptions extends ProjectOptions, SandboxSpec {
  /** The executor of the tasks. Default: the installed client. */
  readonly executor?: ExecutorName;
  /** The executor of the planner, also during the run. Default: that of the project's `planner`, or else of the tasks. */
  readonly planner?: ExecutorName;
  /** The model of the tasks, and of a planner with the same executor. */
  readonly model?: string;
  /** A specification file. The goal may then be empty. */
  readonly from?: string;
  /** A shell command that prepares a worktree; empty for none. Default: detected from the project's files. */
  readonly setup?: string;
  /** A shell command that must succeed before a task is merged; empty for none. Default: detected like `setup`. */
  readonly verify?: string;
  /** The branch to merge the result into when all tasks are completed. */
  readonly into?: string;
  /**
   * Whether a reviewer agent must approve each task, or only those with findings. Default: `{ when: 'findings' }` with a
   * second pass and the packaged reviewer, otherwise true.
   */
  readonly review?: boolean | { readonly when: 'always' | 'findings' };
  /** Whether a tester agent checks the plan's criteria. Default: true, if it can run commands on this machine. */
  readonly tester?: boolean;
  /**
   * An earlier plan, whose `text` may have been edited. The first argument then says how to change its tasks, title, criteria
   * and assumptions, and is appended to its `specification`. Its other keys stay, so the options that are written to the
   * file, and `from`, are rejected.
   */
  readonly revise?: GoalPlan;
  /** Saves the task file under this path, which is checked before the planner starts. Default: no file is written. */
  readonly out?: string;
  /** Lets `out` replace an existing file. */
  readonly overwrite?: boolean;
  /** The time limit for all calls of the planner together. Default: 30 minutes. */
  readonly timeoutMs?: Millis;
  /** Stops the planner. */
  readonly signal?: AbortSignal;
  /**
   * Lets the planner of a new plan ask up to three questions, once; they are not escaped. Returns the answers in their order.
   * An empty one leaves the choice to the planner. The wait does not count towards `timeoutMs`. Default: the planner assumes.
   */
  ask?(questions: readonly string[]): Promise<readonly string[]>;
  /** Receives the planner's progress. Its texts may be the output of a model, and are not escaped. */
  onProgress?(event: PlanningProgress): void;
}

/** Warnings go to `onWarning` instead. */
export type PlanningProgress = Exclude<PlanningEvent, { readonly type: 'warning' }>;

/** The plan for a goal. It is plain data, and can be stored as JSON. */
export interface PlannedGoal extends GoalPlan {
  /** The absolute path of the task file; null without `out`. */
  readonly file: string | null;
}
