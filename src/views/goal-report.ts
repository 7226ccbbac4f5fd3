/** What the surfaces say about the goal of a run. Users and agents wrote the texts, so each surface escapes them. */

import { oneLine, shortened } from '../protocol/text.ts';
import type { Concern } from '../tasks/goal/concerns.ts';
import type { GoalJson } from '../tasks/goal/goal.ts';
import type { TaskJson } from '../tasks/task/task.ts';
import { bareId } from '../tasks/task/task-id.ts';

type Criteria = GoalJson['criteria'];

export interface GoalItem {
  /** The id of a criterion, or the task that the text comes from. */
  readonly label?: string;
  readonly text: string;
  /** Only a criterion has these two. */
  readonly status?: Criteria[number]['status'];
  readonly evidence?: string;
}

export interface GoalSection {
  readonly key: 'criteria' | 'uncovered' | 'assumptions' | 'concerns' | 'changes';
  /** In lower case. */
  readonly heading: string;
  readonly items: readonly GoalItem[];
}

export interface GoalFacts {
  readonly goal?: GoalJson | undefined;
  /** From `openConcerns`. */
  readonly concerns: readonly Concern[];
  readonly tasks: readonly Pick<TaskJson, 'id' | 'reason' | 'result' | 'role' | 'state'>[];
}

const MAX_TITLE_CHARS = 200;

/** Without a title, the start of the goal's text. */
export function goalTitle(goal: GoalJson | undefined): string | undefined {
  return shortened(oneLine(goal?.title ?? goal?.text ?? ''), MAX_TITLE_CHARS) || undefined;
}

/** Whether a check is completed although it did not pass: more tasks have followed, or a user has accepted the result. */
export function isCompletedUnmet({ result, state }: Pick<TaskJson, 'result' | 'state'>): boolean {
  return state === 'completed' && result?.check?.criteria.some(({ status }) => status !== 'met') === true;
}

/** `2 of 3 criteria` */
function metText(criteria: Criteria): string {
  return `${criteria.filter(({ status }) => status === 'met').length} of ${criteria.length} criteria`;
}

/** Such as `goal met: 3 of 3 criteria`. Undefined for a run without criteria. */
export function goalHeadline(goal: GoalJson | undefined): string | undefined {
  if (goal === undefined || goal.criteria.length === 0) return undefined;
  const { acceptedBy, check, criteria, status } = goal;
  const met = metText(criteria);
  return {
    met: `goal met: ${met}`,
    unmet: `goal not met: ${met} met`,
    unchecked: `goal not checked${check === null ? '' : `: an earlier result met ${met}`}`,
    accepted: `goal accepted by ${acceptedBy}: ${check === null ? 'not checked' : `${met} met in the last check`}`,
    off: 'goal not checked: the tester is off',
  }[status];
}

/** The sections that are not empty, in the order in which a report starts. A run without a goal can have concerns. */
export function goalSections({ concerns, goal, tasks }: GoalFacts): readonly GoalSection[] {
  const { assumptions = [], check, criteria = [], status } = goal ?? {};
  const itemsOf = (texts: readonly string[] = []) => texts.map((text) => ({ text }));
  const revisions = tasks.filter(({ reason, role, state }) => role === 'planner' && state === 'completed' && reason);
  const sections: readonly GoalSection[] = [
    {
      key: 'criteria',
      heading: status === 'unchecked' && check != null ? 'criteria, as checked on an earlier result' : 'criteria',
      items: criteria.map(({ id, ...verdict }) => ({ label: id, ...verdict })),
    },
    { key: 'uncovered', heading: 'not covered by a criterion', items: itemsOf(check?.uncovered) },
    { key: 'assumptions', heading: 'assumptions', items: itemsOf(assumptions) },
    {
      key: 'concerns',
      heading: 'open concerns',
      items: concerns.map(({ by, task, text }) => ({ label: `${task} (${by})`, text })),
    },
    {
      key: 'changes',
      heading: 'changes to the plan',
      items: revisions.map(({ id, reason, result }) => ({
        label: bareId(id),
        text: result?.proposed?.length && result.summary ? `${reason}: ${oneLine(result.summary)}` : reason,
      })),
    },
  ];
  return sections.filter(({ items }) => items.length > 0);
}
