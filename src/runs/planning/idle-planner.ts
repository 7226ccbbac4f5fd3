/** Reports a night whose planner has found no item to work on. It has no run, which would otherwise comment and notify. */

import { basename } from 'node:path';
import { present } from '#base/values/present.ts';
import { counted } from '#base/values/text.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import { toQuestions, toWaitingPulls } from '#integrations/notifications/message.ts';
import { openNotifier } from '#integrations/notifications/notify.ts';
import { notifyTargetIn } from '../prepare/file-options.ts';
import type { NightStart } from '../prepare/plan.ts';
import { outgoingFilter } from '../read/outgoing-filter.ts';
import { type CommentContext, tellLatestTries } from '../result/issue-comments.ts';
import type { GoalRequest } from './goal-plan.ts';
import type { Backlog } from './issues.ts';

interface IdlePlanning extends CommentContext, Pick<GoalRequest, 'comment' | 'notify' | 'willRun'> {
  readonly backlog: Backlog | undefined;
  readonly night?: NightStart;
  readonly out: string;
  readonly projectKeys: ProjectKeys;
}

/** Tells the issues what the planner has said in the `criteria` of its answer, and sends the notification that a run would have. */
export async function reportIdlePlanner(criteria: readonly PlannedCriterion[], planning: IdlePlanning): Promise<void> {
  const { backlog, comment, out, projectKeys, warn, willRun } = planning;
  const items = criteria.map(({ id, item, text }) => {
    const issue = backlog?.items.find((one) => one.id === id);
    return { id, title: issue?.text ?? text, ...present({ source: issue?.item?.source }), ...item?.outcome };
  });
  if (comment) await tellLatestTries(({ source }) => items.some((item) => item.source === source), planning);
  const target = willRun ? (planning.notify ?? notifyTargetIn(projectKeys, planning)) : undefined;
  if (target === undefined) return;
  const openFilter = outgoingFilter(planning, [projectKeys], undefined);
  await openNotifier(target, { run: basename(out), items, openFilter, warn })?.end({
    state: 'not-started',
    summary: `the planner has read ${counted(items.length, 'item')}, and found none to work on`,
    ...present({ questions: toQuestions(items.filter(({ is }) => is === 'open')) }),
    ...present({ earlierPulls: toWaitingPulls(planning.night?.pulls) }),
  });
}
