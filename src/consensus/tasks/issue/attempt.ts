/** What one run has done with a GitHub issue. What has become of it since, only GitHub and git know. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import type { ItemJson } from '../goal/item.ts';
import { hasEnded, type RunJson } from '../run/run.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { isFixedItem, whyNotFixed } from './fixed.ts';

export interface IssueAttempt {
  /** `OWNER/NAME#NUMBER` */
  readonly source: string;
  readonly run: Pick<RunJson, 'id' | 'state'>;
  readonly isFixed: boolean;
  /** Whether the run may still work on it. */
  readonly isHeld: boolean;
  /** Wall clock in ms. */
  readonly startedAt: number;
  readonly endedAt: number;
  /** The local branch that has received its work. */
  readonly landedOn: string | undefined;
  /** The URL of the run's pull request. */
  readonly pullRequest: string | undefined;
  /** The question with which the run has left it open. */
  readonly question: string | undefined;
}

/** The attempts of a run, as items or as imported tasks. `tasks` have their reverts marked. */
export function listAttempts(run: RunJson, tasks: readonly TaskJson[]): readonly IssueAttempt[] {
  const { createdAt, endedAt, goal, id, landedPart, result, state } = run;
  const kept = tasks.filter((task) => task.state !== 'cancelled' && task.revertedBy === undefined);
  const isHeld = ({ delivery, state: outcome, tasks: own }: ItemJson): boolean =>
    outcome === 'unmet'
      ? delivery !== 'skipped' && kept.some((task) => own.includes(bareId(task.id)))
      : outcome !== 'reverted';
  const work = [
    ...(goal?.items ?? []).map((item) => ({
      source: item.source,
      isFixed: goal !== undefined && item.run === undefined && isFixedItem(item, goal),
      isKept: isHeld(item),
      isInPart: item.delivery === 'landed',
      question: item.state === 'open' ? item.reason : undefined,
    })),
    ...tasks.map((task) => ({
      source: task.source,
      isFixed: task.state === 'completed' && whyNotFixed(task) === undefined,
      isKept: kept.includes(task),
      isInPart: task.isLanded === true,
      question: undefined,
    })),
  ];
  return work.flatMap(({ isInPart, isKept, source, ...outcome }) => {
    if (source == null || parseIssueSource(source) === undefined) return [];
    return {
      ...{ source, run: { id, state }, ...outcome, isHeld: isKept && !hasEnded(state) },
      ...{ startedAt: createdAt, endedAt: endedAt ?? createdAt },
      landedOn: result?.into ?? (isInPart ? landedPart?.into : undefined),
      pullRequest: result?.pullRequest ?? undefined,
    };
  });
}
