/** The request for a plan, and the task file that results from it. */

import type { Readable } from 'node:stream';
import type { Millis } from '#base/values/ids.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { Fields, KeyOf } from '#definitions/task-file/fields.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import type { NightStart } from '../prepare/plan.ts';
import type { PlannedTask } from './planned-task.ts';

/**
 * The settings that are written to a new plan. By default, `planChecks` chooses `review`, and `setup` and `verify` are
 * detected; an empty command means none.
 */
export type PlanningKeys = Fields<KeyOf<'plan'>>;

/** A request for a plan. It needs `goal`, `from`, `label`, `issue` or `revise`. */
export interface GoalRequest extends PlanningKeys {
  readonly goal?: string;
  /** A specification file, relative to the working directory; `-` reads `stdin`. With `goal`, both apply. */
  readonly from?: string;
  readonly stdin?: Readable;
  /** Adds the open GitHub issues that have all these labels, as items. */
  readonly label?: readonly string[];
  /** Lets one of these labels vouch for anyone's issue, if a person with write access has set it. Default: the project's key. */
  readonly trustLabel?: boolean;
  /** Adds these GitHub issues as items, regardless of their authors. */
  readonly issue?: readonly number[];
  /** The most issues to plan, oldest first. Default, and at most: 100. */
  readonly limit?: number;
  /** Whether the run will open a pull request, so that its target is fetched first. Default: the project's key. */
  readonly pr?: boolean;
  /** Whether that pull request includes the commits of the checkout, so that the planner reads them. */
  readonly withBase?: boolean;
  /** False if the run will skip the user's pre-push hook, so that a trial push does too. */
  readonly prePush?: boolean;
  /** Whether each issue will get a pull request, which lowers `limit`. Default: the project's key. */
  readonly prPerItem?: boolean;
  /** Whether the run starts as soon as it is planned. It then needs a test command, and a sandbox if its agents do. */
  readonly willRun?: boolean;
  /**
   * Whether issues get comments before any run starts: the answers of a planner that writes no plan, and those that an earlier
   * night has failed to write. Only for a run with a pull request that the user has confirmed already. Without it, a later
   * night writes them. False is `--no-comment`, which forbids that too.
   */
  readonly comment?: boolean | undefined;
  /** Where the run will send notifications. With `willRun`, a planner that finds no work sends one. Default: the project's key. */
  readonly notify?: string;
  /** The executor of the tasks, which the file then names. Default: the installed client. */
  readonly executor?: ExecutorName;
  /** The model of the tasks, and of a planner with the same executor. */
  readonly model?: string;
  /** The executor of the planner, also during the run. Default: that of the project's `planner`, or else of the tasks. */
  readonly planner?: ExecutorName;
  /** Options of the run that the file does not record, but that decide how many agents it has, and what they may do and spend. */
  readonly runOptions?: Fields<
    'agents' | 'budgetTokens' | 'budgetUsd' | 'checkChanges' | 'hardBudget' | 'maxTurns' | 'testChanges'
  > & {
    readonly agentFile?: readonly string[];
    readonly worker?: readonly ExecutorName[];
  };
  /** The parent directory of the planner's checkout. Default: that of a run's worktrees. */
  readonly worktrees?: string;
  /** The name of the task file in its comments and in messages. Default: `plan.yaml`. */
  readonly out?: string;
  /** The time limit for all calls of the planner together. Default: 30 minutes. */
  readonly timeoutMs?: Millis;
  /**
   * Changes the tasks and the `GoalSummary` of `plan` as `text` says, and appends `text` to its specification. Its other
   * keys and comments stay, so only `planner`, `executor` and `model` (for the planner), `worktrees`, `out`,
   * `timeoutMs`, `signal` and `onEvent` apply besides.
   */
  readonly revise?: { readonly plan: PlanDraft; readonly text: string };
  readonly signal?: AbortSignal;
  onEvent?(event: PlanningEvent): void;
  /** Receives a line of progress while issues are read. */
  onReading?(text: string): void;
  /**
   * Receives the function that lets another `plan` take the issues. The claim also ends when their run starts, or with this
   * process. Default: it ends when the plan is drafted.
   */
  onClaim?(release: () => void): void;
  /**
   * Called before the issues or tickets are read, to begin a night. `draftSettings` returns a draft with the settings of the
   * plan and one placeholder task. Returns what it has done.
   */
  readonly beforePlanning?:
    | ((draftSettings: () => Promise<PlanDraft>, signal: AbortSignal) => Promise<NightStart>)
    | undefined;
  /**
   * Called before the planner of a new plan, with a draft that has all its settings and one placeholder task. An error
   * ends the planning.
   */
  onSettings?(draft: PlanDraft): Promise<void>;
  /**
   * Lets the planner of a new plan ask up to three questions, once. Returns the answers in their order; an empty one leaves
   * the choice to the planner. The wait does not count towards `timeoutMs`. Default: the planner assumes.
   */
  ask?(questions: readonly string[]): Promise<readonly string[]>;
}

/** The text of a task file, which the user may have edited, and what is known about its origin. */
export type PlanDraft = Pick<GoalPlan, 'text'> &
  Partial<Pick<GoalPlan, 'base' | 'choices' | 'executor' | 'planner' | 'specification' | 'usage'>>;

/** An event during planning. Texts may contain the output of a model; the receiver escapes them. */
export type PlanningEvent =
  | { readonly type: 'warning'; readonly text: string }
  /** The planner is about to be called for the first time. */
  | { readonly type: 'started'; readonly planner: ExecutorName; readonly choices: readonly DetectedSetting[] }
  /** Progress output of the planner, in arbitrary pieces. */
  | { readonly type: 'output'; readonly text: string }
  /** The planner's answer was invalid, and it is asked to correct these errors. */
  | { readonly type: 'rejected'; readonly errors: readonly string[] };

/** What a plan says about its goal. */
export interface GoalSummary {
  /** The name of the plan, in one short line. */
  readonly title?: string;
  /** What is true when the goal is reached. Absent if there are none. */
  readonly criteria?: readonly PlannedCriterion[];
  /** What the plan takes for granted. Absent if there are none. */
  readonly assumptions?: readonly string[];
}

/** A valid task file and its content. Plain data. */
export interface GoalPlan extends GoalSummary {
  /** The goal, as the agents receive it. */
  readonly goal: string;
  /** The task file, in YAML. */
  readonly text: string;
  readonly tasks: readonly PlannedTask[];
  /** Task ids in groups. The tasks of one group can run concurrently. */
  readonly stages: readonly (readonly string[])[];
  /** The executor of the tasks; null if the file names none and no client is installed. */
  readonly executor: ExecutorName | null;
  /** The executor that made the plan. */
  readonly planner?: ExecutorName;
  /** The client, `setup` and `verify`, as they apply to `text`. */
  readonly choices: readonly DetectedSetting[];
  readonly into?: string;
  /** The result is pushed and opened as a pull request, with `into` as its base. */
  readonly pr?: boolean;
  /** The commit of the pull request's target that the planner has read. Absent if it has read the checkout. */
  readonly base?: string;
  /** The whole request if `goal` is only its start, and the revisions. Every agent receives it with the goal. */
  readonly specification?: string;
  /** The usage of the planner, including earlier revisions. Absent if its executor reports none. */
  readonly usage?: Usage;
}

export interface SaveOptions {
  /** The file to write, relative to the working directory. */
  readonly path: string;
  /** Replace an existing file. */
  readonly overwrite?: boolean;
}

export interface SavedPlan {
  /** The absolute path of the file. */
  readonly file: string;
  /** The content of the file, with its comment for editors. */
  readonly text: string;
}
