import type { BareId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { Finding } from '../findings/finding.ts';
import type { MergedPart } from '../item/division.ts';
import type { ItemJson } from '../item/item.ts';
import type { UnresolvedReview } from './evidence.ts';

/** The plan around a task, as its agent receives it. Contains text by others. */
export interface PlanContext {
  /** What the plan achieves as a whole. Absent if it states no goal. */
  readonly goal?: string;
  /** The requirements of its run in full, which apply together with `goal`. Absent if the plan has none. */
  readonly specification?: string;
  /** The criteria of its run's goal that concern this task. Absent if there are none, as are `assumptions`. */
  readonly criteria?: readonly string[];
  /** The items that concern this task, which `criteria` leaves out. Present, possibly empty, if the goal is a backlog. */
  readonly items?: readonly TaskItem[];
  /** The ids of the items whose issues its prompts quote in full. Absent if the goal is no backlog, so that all of it is quoted. */
  readonly quotedItems?: readonly string[];
  /** What the plan takes for granted. */
  readonly assumptions?: readonly string[];
  /**
   * The titles of the first 50 other tasks for the same goal, except `dependencies`. Those for unrelated items share one entry.
   * Absent if there are none.
   */
  readonly otherTasks?: readonly string[];
  /** The first 50 completed tasks that it depends on. Absent if there are none. */
  readonly dependencies?: readonly DependencySummary[];
  /** What users have told the tasks on which it builds, oldest first. It overrides the plan. Absent if there is nothing. */
  readonly baseMessages?: readonly ResultMessage[];
  /** The open requests for changes that apply to a task which the planner wrote during the run. Absent if there are none. */
  readonly unresolvedReviews?: readonly (UnresolvedReview & { readonly task: BareId })[];
  /** Present if the planner has added it after a goal check: the commit id of the run's base, and its first 50 defects. */
  readonly repair?: { readonly base: string; readonly defects: readonly Finding[] };
  /** The summaries of the known damage in its work. Absent if there is none, or if a tester will judge the result. */
  readonly unjudgedDamage?: readonly string[];
  /** Present if the goal check runs the earlier versions of the tests that it changes. */
  readonly mayLeaveTests?: true;
  /** The commits into which its work may be folded. Present for a repair or a removal, if there are any. */
  readonly amendable?: readonly AmendableCommit[];
}

/** A commit of the result that has not landed, and the items that it keeps. `amended` replaces its message. */
export interface AmendableCommit extends Pick<MergedPart, 'amended' | 'commit'> {
  readonly items: readonly TaskItem[];
}

/** The plan around a task for a function or a claimant, which gets the whole goal. Omits the other fields of `task`. */
export function planContextIn(task: PlanContext): PlanContext {
  const { assumptions, baseMessages, criteria, dependencies, goal, unresolvedReviews, otherTasks, specification } =
    task;
  return present({
    goal,
    specification,
    criteria,
    items: task.items,
    assumptions,
    otherTasks,
    dependencies,
    baseMessages,
    unresolvedReviews,
    repair: task.repair,
  });
}

/** An item of a backlog, as the agents of a task receive it. */
export interface TaskItem extends Pick<ItemJson, 'id' | 'of' | 'source' | 'title'> {
  /** Present if it was found to need no work, or to need the user. */
  readonly state?: 'duplicate' | 'no-change' | 'open';
  /** The prompt of another task that has continued it, with the user's answer. */
  readonly followUp?: string;
}

interface DependencySummary {
  /** The id of the task, without the prefix of its run. */
  readonly id: BareId;
  readonly title: string;
  /** What its agent reported, shortened if long. Empty for a shell command. */
  readonly summary: string;
  /** Problems that its agent and its reviewers have noticed, shortened if long. Absent if there are none. */
  readonly concerns?: readonly string[];
}

/** A user's message to a task. */
export interface UserMessage {
  /** The words with which the task's agent had stopped, if the message answers them. */
  readonly inReplyTo?: string;
  readonly by: string;
  readonly text: string;
}

/** A user's message to a task whose work is in the result of its run, or that has checked the result. */
export interface ResultMessage extends UserMessage {
  readonly task: BareId;
}
