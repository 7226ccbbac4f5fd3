/**
 * The part of the board's protocol that plans a goal; see `wire.ts`. The server stores no plan: the page keeps the plan, and
 * starts its text with `POST /api/runs`.
 *
 * | request | body → response |
 * |---|---|
 * | POST /api/plans       | `PlanRequest` → stream of `PlanMessage`. Closing the connection stops the planner |
 * | POST /api/plans/ID/answers | `{answers}` → the rest of the stream that has ended with `PlanQuestions` |
 * | POST /api/plans/ID/cancel  | `{}` → `{}`. Stops the planner instead |
 * | POST /api/plan-checks | `EditedPlan` → `DraftedPlan` |
 *
 * An invalid task file is refused with `Refused.problems`.
 */

import type { PlannedCriterion } from '#domain/goal/goal.ts';
import type { PlannedTask } from '#runs/planning/planned-task.ts';
import type { Refused } from './wire.ts';

export type PlanRequest =
  | {
      readonly goal: string;
      /** The executor of the tasks. Default: the installed client. */
      readonly executor?: string;
      /** The executor of the planner. Default: `executor`. */
      readonly planner?: string;
      readonly model?: string;
      /** Lets the planner ask questions. Default: it assumes. */
      readonly ask?: boolean;
    }
  /** Changes `plan` as `revision` says. */
  | { readonly plan: EditedPlan; readonly revision: string };

/** The planner waits for one answer to each, in order. An empty answer lets it assume. */
export interface PlanQuestions {
  readonly id: string;
  readonly questions: readonly string[];
}

/** The stream ends with `plan` or `failed`; after `ask`, also with `questions`. */
export type PlanMessage =
  | { readonly type: 'progress'; readonly text: string }
  | (PlanQuestions & { readonly type: 'questions' })
  | { readonly type: 'plan'; readonly plan: DraftedPlan }
  /** `missingClient`: the error without its advice for the CLI, if the user must name a client. */
  | (Refused & { readonly type: 'failed'; readonly missingClient?: string });

/** The response to `POST /api/runs` with `isAttended` if the base fails its checks. Nothing was started. */
export interface FailingBase {
  readonly baseFailure: readonly string[];
}

interface EditedPlan {
  /** The task file. */
  readonly text: string;
  /** How the plan was made. The page sends it back unchanged. */
  readonly origin?: object;
}

export interface DraftedPlan extends Required<EditedPlan> {
  readonly goal: string;
  /** The fetched commit that the planner has read. */
  readonly base?: string;
  readonly title?: string;
  readonly criteria?: readonly PlannedCriterion[];
  readonly assumptions?: readonly string[];
  /** Null if the file names none and no client is installed. */
  readonly executor: string | null;
  /** `value` is null if there is none; `reason` then says what was looked for. */
  readonly choices: readonly {
    readonly what: 'client' | 'setup' | 'verify';
    readonly value: string | null;
    readonly reason: string;
  }[];
  /** Which checks of CI the run will try and add to `verify`, and which it leaves out. */
  readonly ci: readonly string[];
  /** The tasks of one stage can run concurrently. */
  readonly stages: readonly (readonly PlannedTask[])[];
  /** The branch that the result lands on; null if it stays on the run's branch. */
  readonly into: string | null;
  /** The result becomes a pull request instead, with `into` as its base. */
  readonly pr?: boolean;
  /** The forge of the project. Present with `pr`. */
  readonly forge?: 'github' | 'gitlab';
  /** The planner's usage, as in `Card`. */
  readonly costUsd: number | null;
  readonly costIsPartial: boolean;
  readonly tokens: number;
  readonly warnings: readonly string[];
}
