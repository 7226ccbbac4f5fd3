/** The state of a followed pull request, for a terminal. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import type { CheckState, CommentState, FollowItems, FollowStatus } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import {
  EARLIER_PULLS_HEADING,
  followStateText,
  ITEM_TEXTS,
  itemCountsText,
  mergeText,
  pullSummary,
} from '#views/follow.ts';
import { wholeCostLines } from './costs.ts';
import { section } from './task-record.ts';

export function followLines(status: FollowStatus | undefined): readonly string[] {
  if (status === undefined) return [];
  const { checks, comments, head, reason, repairRuns, url } = status;
  return section(`pull request ${plain(url)}`, [
    `state     ${[followStateText(status), mergeText(status) ?? []].flat().join('; ')}`,
    ...plainLines(reason).map((line, at) => `${at === 0 ? 'reason' : '      '}    ${line}`),
    `head      ${head.slice(0, 12)}`,
    `checks    ${itemCountsText(checks) || 'none yet'}`,
    ...itemLines(checks, 'no agent could fix or read it'),
    `comments  ${itemCountsText(comments) || 'none'}`,
    ...itemLines(comments, 'no agent could settle it'),
    ...(repairRuns.length === 0 ? [] : [`repairs   ${plain(repairRuns.join(', '))}`]),
  ]);
}

/** `whyLeft`: why an item is left to the user. */
function itemLines({ items }: FollowItems<CheckState> | FollowItems<CommentState>, whyLeft: string): readonly string[] {
  return items
    .filter(({ state }) => state !== 'passed' && state !== 'resolved')
    .map(({ name, state, url }) => {
      const why = state === 'needs-decision' ? `, because ${whyLeft}` : '';
      return plain(`          ${name}: ${ITEM_TEXTS[state]}${why}  ${url}`).trimEnd();
    });
}

/** The part of a night's summary on the open pull requests of earlier nights. */
export function earlierPullLines(pulls: readonly FollowStatus[] = []): readonly string[] {
  const lines = pulls.flatMap((pull) => [
    `${plain(pull.url)}  ${pullSummary(pull)}`,
    ...(pull.reason === '' ? [] : plainLines(pull.reason).map((line) => `  ${line}`)),
  ]);
  return section(EARLIER_PULLS_HEADING.toLowerCase(), lines);
}

/** The lines that are printed at the end of `runs follow`, and of a run with `--follow`. */
export function followEndLines(run: RunJson, status: FollowStatus, command: string): readonly string[] {
  const isResumable = status.state === 'stopped' || status.state === 'needs-review';
  return [
    ...followLines(status),
    ...wholeCostLines(run),
    ...(isResumable ? ['', `to continue: ${command} runs follow ${run.id}`] : []),
  ];
}
