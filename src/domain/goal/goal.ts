/** What the log records about the goal of a run. It belongs to log level 7, unless it names a later level. */

import type { IssueReading } from '../item/issue-reading.ts';
import type { ItemJson, ItemOutcome, ItemProof, PlannedItem } from '../item/item.ts';
import type { FindingSeverity } from './severity.ts';

/** Something observable that is true when the goal is reached. */
export interface Criterion {
  /** Unique in its run, with the characters of a task id. */
  readonly id: string;
  readonly text: string;
}

/** A criterion as a plan states it. */
export interface PlannedCriterion extends Criterion {
  /** The ids of the tasks that make it true, without their run. Absent: it concerns every task. */
  readonly coveredBy?: readonly string[];
  /** The name of a group of criteria that has its own tester. Default: the first area that a criterion names. */
  readonly area?: string;
  /** Present if it is one of the separate wishes of a backlog. From log level 12. */
  readonly item?: PlannedItem;
}

/** A criterion as a user writes it. `item: true` is an item without further fields. */
export type WrittenCriterion =
  string | (Omit<PlannedCriterion, 'id' | 'item'> & { readonly id?: string; readonly item?: PlannedItem | boolean });

/** Chooses the agent of a role. An empty object selects the defaults. */
export interface AgentChoice {
  /** The name of an agent file. Default: the name of the role. */
  readonly agent?: string;
  /** A value of `--executor`. Default: the executor of the worker. */
  readonly executor?: string;
  readonly model?: string;
}

/** What a run is to achieve. */
export interface RunGoal {
  /** The goal in the user's words. */
  readonly text?: string;
  /** The requirements in full, which apply together with `text`. Absent below log level 10. */
  readonly specification?: string;
  /** One short line. */
  readonly title?: string;
  /** What the tester tries on the result. Without criteria, neither the tester nor the planner is called. */
  readonly criteria: readonly PlannedCriterion[];
  /** What the plan takes for granted where the goal is ambiguous. */
  readonly assumptions: readonly string[];
  /** Absent: the criteria are not checked. */
  readonly tester?: AgentChoice;
  /** Absent: unmet criteria and failed tasks go directly to the user. */
  readonly planner?: AgentChoice;
  /** Present if the finished items of a backlog land without the others. From log level 13. */
  readonly unfinished?: 'skip';
  /** One line on what the project's CI checks and a detected `verify` does not. From log level 14. */
  readonly uncheckedCi?: string;
}

export const ROLES = ['tester', 'planner'] as const;

/**
 * Marks a task that the run adds to check its goal or to revise its plan. Its agent works in a disposable checkout of the
 * result, and nothing is merged.
 */
export interface TaskRole extends AgentChoice {
  readonly name: (typeof ROLES)[number];
  /** The bare id of the check or failed task that waits for the planner's answer. Only a planner has one. */
  readonly subject?: string;
  /** The area that a tester checks. Absent if it is the only tester of its round, as is `round`. */
  readonly area?: string;
  /** The number of the tester's round in its run, from 1. */
  readonly round?: number;
  /** Present while a tester precedes its round, on work that may not be merged yet. From log level 15. */
  readonly isEarly?: true;
}

export const CRITERION_STATUSES = ['met', 'unmet', 'blocked'] as const;

/** It applies only while the criterion has this `text`. */
export interface CriterionVerdict extends Criterion {
  /** `blocked`: the tester could not find out. */
  readonly status: (typeof CRITERION_STATUSES)[number];
  /** What the tester ran and saw. */
  readonly evidence: string;
  /** Present for a requirement of the goal that has no criterion and was not built. The tester wrote its `text`. From level 10. */
  readonly isUnbuilt?: true;
  /** Present for an item that is `met` without being done, and for an open one, which is `unmet`. From log level 12. */
  readonly outcome?: ItemOutcome;
  /** The summaries of the findings that make it `unmet` because they are known damage. From log level 15. */
  readonly damage?: readonly string[];
  /** One key for each set of earlier tests that fail as part of that damage. From log level 15. */
  readonly brokenTests?: readonly string[];
  /** Present if it is carried from an earlier report: the commit on which it was reached. From log level 15. */
  readonly triedIn?: string;
}

/** A way in which the run's own work does not do what the goal says, although no criterion covers it. */
export interface Defect {
  readonly summary: string;
  /** How the tester has reproduced it. */
  readonly evidence: string;
  /** Only in old logs: the ids of the concerns that describe it. */
  readonly concerns?: readonly string[];
}

/** The report of a tester. */
export interface GoalCheck {
  /** The result that was checked, and its git tree. */
  readonly commit: string;
  readonly tree: string;
  /**
   * A hash of what the verdicts depend on besides the files: the goal's text, the users' messages, the tester and its setup.
   * They are carried only to a report with the same. From log level 15.
   */
  readonly terms?: string;
  readonly criteria: readonly CriterionVerdict[];
  /** The most severe of the findings that need repair. Absent if there are none. */
  readonly defects?: readonly Defect[];
  /** Only in old logs, like the next three lists: the problems that no criterion covers. */
  readonly uncovered?: readonly string[];
  /** The ids of the concerns that the tester has shown not to apply to this result. */
  readonly resolvedConcerns?: readonly string[];
  /** The other problems that the tester has reproduced, each as the ids of the concerns that describe it. */
  readonly confirmedConcerns?: readonly (readonly string[])[];
  /** The severities of the problems above. */
  readonly severities?: readonly FindingSeverity[];
  /** What the tests of the items prove. raft-manager adds it to the report of a round's first tester. From log level 14. */
  readonly proofs?: readonly ItemProof[];
  /** The outcome of the earlier tests for each task that has left them to this check, added like `proofs`. From log level 15. */
  readonly earlierTests?: readonly CheckedTests[];
}

/** The earlier tests of the task with the bare id `task`, as a goal check has found them. */
export interface CheckedTests {
  readonly task: string;
  readonly outcome: 'failed' | 'passed';
  readonly failing: readonly string[];
  readonly isUnaccepted?: true;
}

/** A task as the planner of a running run may write it. Ids are bare. The id of an existing task replaces its work. */
export interface ProposedTask {
  readonly id: string;
  readonly title: string;
  readonly prompt: string;
  readonly dependsOn: readonly string[];
  readonly files?: readonly string[];
  /** The name of the agent file that does the prompt. A task that already names an agent keeps it. */
  readonly agentName?: string;
  /** The ids of the items that it is for. Empty if the planner has named none. Only in a backlog, from log level 15. */
  readonly items?: readonly string[];
}

/** The goal of a run, and how far it was shown to work. */
export interface GoalJson {
  readonly text: string | null;
  readonly title: string | null;
  /**
   * - `met`: the tester found every criterion met in the present result. `check` may still have defects.
   * - `unmet`: it found one unmet or blocked in the present result, or an item is open or skipped.
   * - `unchecked`: the present result has no verdict. `criteria` may have those of an earlier one.
   * - `accepted`: a user has accepted the result although it is unmet or unchecked.
   * - `off`: there are no criteria, or the tester is turned off.
   */
  readonly status: 'met' | 'unmet' | 'unchecked' | 'accepted' | 'off';
  /** The criteria with the verdicts of `check`, then its unbuilt criteria and any damage outside items. The evidence of an `unchecked` criterion is empty. */
  readonly criteria: readonly (Omit<CriterionVerdict, 'status'> & {
    readonly status: CriterionVerdict['status'] | 'unchecked';
    /** Present if the check leaves it out, because its work has landed or is skipped. Any verdict is an earlier one. */
    readonly isExempt?: true;
  })[];
  /** The criteria that are items, with their outcomes. Absent if the goal is no backlog. */
  readonly items?: readonly ItemJson[];
  /** What has changed about the issues of its items. Absent until the host has read them again, before it lands. */
  readonly issues?: IssueReading;
  /** Present if its finished items land without the others. */
  readonly unfinished?: 'skip';
  /** What the project's CI checks and `verify` does not. Absent if that is nothing, or unknown. */
  readonly uncheckedCi?: string;
  readonly assumptions: readonly string[];
  /** The latest check that gave verdicts, with the bare id of one of its testers; null if none has. That of an abandoned repair does not count. */
  readonly check: (Pick<GoalCheck, 'commit' | 'defects' | 'tree'> & { readonly task: string }) | null;
  /** How often unmet criteria went to the planner. */
  readonly rounds: number;
  /** The user; null unless the status is `accepted`. */
  readonly acceptedBy: string | null;
  /** Present if a backlog has merged work since its last landing, and all of that was taken out or reverted. */
  readonly isUndone?: true;
  /** Present if merged work has left its earlier tests to a check, and none has run them on the result. Only a user delivers that. */
  readonly hasDueTests?: true;
  /** Present while the run repairs the defects of a result that has met its criteria. */
  readonly isInRepair?: true;
  /** Present if a later run has changed the result, as with a revert. `status` describes the result before that. */
  readonly isOutdated?: true;
  /** Present if `text` is only the start of a specification that the run lacks. `status` says nothing about the rest. */
  readonly lacksSpecification?: true;
}

/** Whether a verdict leaves nothing for the run to do: its criterion is met or exempt, or is an item that needs the user. */
export function isPassing({
  isExempt,
  outcome,
  status,
}: Pick<GoalJson['criteria'][number], 'isExempt' | 'outcome' | 'status'>): boolean {
  return status === 'met' || outcome?.is === 'open' || isExempt === true;
}

/** A verdict in one word: the outcome of an item that has one, or else the status. */
export function verdictWord({ outcome, status }: Pick<GoalJson['criteria'][number], 'outcome' | 'status'>): string {
  return outcome?.is ?? status;
}

/** Whether a tester checks the result of a run with this goal. */
export function hasTester(goal: RunGoal | undefined): boolean {
  return goal?.tester !== undefined && goal.criteria.length > 0;
}

/** Whether a goal lists separate wishes. */
export function hasItems(goal: Partial<Pick<RunGoal, 'criteria'>> | undefined): boolean {
  return goal?.criteria?.some(({ item }) => item !== undefined) === true;
}

/** The `source` of a task that reconciles a result with its target. A plan may use the same ids. */
export const LANDING_SOURCE = 'raft-manager:land';

/** What the record of a task keeps about the goal of its run. */
export interface GoalMarks {
  /** How it had ended when it last went to the planner. It returns to that state if the planner proposes nothing. */
  readonly referral?: {
    readonly index: number;
    readonly state: 'completed' | 'failed' | 'parked';
    readonly reason: string;
    /** Present if it is a check of a repair of defects, which has broken something. Only at log level 11. */
    readonly isCorrection?: true;
  };
  /**
   * The planner has added or changed it: for unmet criteria, for a task that could not be completed, or for defects. The
   * planner's own task has the last mark too.
   */
  readonly replannedFor?: 'criteria' | 'defects' | 'task';
  /** It was ended together with a repair of defects that has failed. */
  readonly abandoned?: true;
  /** The user who has accepted the result although this goal check did not approve it. Only a check has one. */
  readonly acceptedBy?: string;
  /** The items that this goal check found unmet or blocked, and the log index at which the run gave up on them. */
  readonly givenUp?: { readonly index: number; readonly items: readonly string[] };
  /** What a tester has reported before its round, with the fence of that attempt. It is no verdict of the run. */
  readonly earlyCheck?: GoalCheck & { readonly fence: number };
  /** It was completed at an early landing of its run, and so belongs to that. */
  readonly isLanded?: true;
  /** Present if that landing was a pull request: the commit of its base in which the host has found it. */
  readonly mergedIn?: string;
  /** The items whose work in this task is gone from the branch that has received it. */
  readonly goneItems?: readonly string[];
}
