/** What the surfaces say about the goal of a run. Users and agents wrote the texts, so each surface escapes them. */

import { oneLine, shortened } from '#base/values/text.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { isPassing } from '#domain/goal/goal.ts';
import { isClaimed } from '#domain/item/item-state.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { isInResult } from '#domain/task/user-messages.ts';
import { countKinds } from './finding-text.ts';
import { countItems } from './item-report.ts';
import { listResultFindings } from './removed-work.ts';
import type { ReportedTask } from './report-row.ts';
import { isCheckedEarlier } from './run-result.ts';

const MAX_TITLE_CHARS = 200;

/** What a user must know before accepting or landing the result of a goal with `hasDueTests`. */
export const DUE_TESTS = 'the earlier versions of changed tests have not passed';

/** The goal's title on one short line, or else the start of its text. Undefined if it has neither. */
export function goalTitle(goal: GoalJson | undefined): string | undefined {
  return shortened(oneLine(goal?.title ?? goal?.text ?? ''), MAX_TITLE_CHARS) || undefined;
}

/** Whether a check is completed although it did not pass: more tasks have followed, or a user has accepted the result. */
export function isCompletedUnmet({ result, state }: Pick<TaskJson, 'result' | 'state'>): boolean {
  return state === 'completed' && result?.check?.criteria.every(isPassing) === false;
}

/** The verdict on a goal with the faults reproduced in `tasks`, such as `goal met: 3 of 3 criteria, but with 1 defect`. Undefined for a run without criteria. */
export function goalHeadline(goal: GoalJson | undefined, tasks: readonly ReportedTask[] = []): string | undefined {
  if (goal === undefined || goal.criteria.length === 0) return undefined;
  const faults = reproducedFaults(goal, tasks);
  const { hasDueTests, items } = goal;
  const headline = items === undefined ? criteriaHeadline(goal, faults) : backlogHeadline({ ...goal, items }, faults);
  return hasDueTests ? `${headline}; ${DUE_TESTS}` : headline;
}

/** The verdict on a goal without items. */
function criteriaHeadline(goal: GoalJson, faults: string): string {
  const { acceptedBy, check, criteria, isInRepair, isOutdated, status } = goal;
  const met = `${criteria.filter((one) => one.status === 'met').length} of ${criteria.length} criteria`;
  if (isOutdated && status !== 'off') {
    return `goal not checked since a later change${check === null ? '' : `: an earlier result met ${met}`}`;
  }
  if (isInRepair) return `goal in repair: the last check met ${met}${faults && `, and found ${faults}`}`;
  const headline = {
    met: `goal met: ${met}${faults && `, but with ${faults}`}`,
    unmet: `goal not met: ${met} met`,
    unchecked: `goal not checked${check === null ? '' : `: an earlier result met ${met}`}`,
    accepted: `goal accepted by ${acceptedBy}: ${check === null ? 'not checked' : `${met} met in the last check`}`,
    off: 'goal not checked: the tester is off',
  }[status];
  return goal.lacksSpecification && check !== null ? `${headline}; the specification was not checked` : headline;
}

/** The outcomes of the items, and then whatever qualifies them. */
function backlogHeadline(goal: GoalJson & Required<Pick<GoalJson, 'items'>>, faults: string): string {
  const { acceptedBy, isInRepair, items } = goal;
  const unmet = plainCriteria(goal).filter((one) => one.status === 'unmet' || one.status === 'blocked');
  return [
    countItems(goal),
    items.some(isClaimed) && 'claimed by the agents, and not confirmed by a tester',
    isCheckedEarlier(goal) && 'checked on an earlier result',
    unmet.length > 0 && `${unmet.length} other ${unmet.length === 1 ? 'criterion' : 'criteria'} not met`,
    faults && `with ${faults}`,
    isInRepair && 'in repair',
    acceptedBy !== null && `accepted by ${acceptedBy}`,
  ]
    .filter(Boolean)
    .join('; ');
}

/** The criteria of a goal that are no items. */
export function plainCriteria(goal: GoalJson | undefined): GoalJson['criteria'] {
  return goal?.criteria.filter(({ id }) => !goal.items?.some((item) => item.id === id)) ?? [];
}

/** The counts of the regressions and defects that are known to occur. Empty if there are none. */
export function reproducedFaults(goal: GoalJson | undefined, tasks: readonly ReportedTask[]): string {
  const reproduced = listResultFindings(goal, tasks).filter(({ state }) => state.is === 'reproduced');
  return countKinds(reproduced.filter(({ kind }) => kind === 'regression' || kind === 'defect'));
}

/** The tasks whose work is part of the result, and whose agents have received a message or an answer from a user. */
export function messagedTasks<One extends ReportedTask>(tasks: readonly One[]): readonly One[] {
  return tasks.filter((task) => isInResult(task) && task.messages?.some(({ deliveredAt }) => deliveredAt !== null));
}
