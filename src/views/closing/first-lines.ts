/** The first lines of the closing message: what is done, where it is, and what has verified it. */

import { counted } from '#base/values/text.ts';
import { type ItemJson, isOutOfTime } from '#domain/item/item.ts';
import { hasState, type ItemState, isClaimed } from '#domain/item/item-state.ts';
import { listItemsElsewhere } from '#domain/item/later-outcomes.ts';
import { summarizeEvidence, type VerifiedGroup } from '../evidence-summary.ts';
import { commandText, countPassed, countUnpassed } from '../evidence-text.ts';
import { nameItem } from '../item-names.ts';
import type { ReportedItem } from '../item-report.ts';
import type { Report } from '../report-facts.ts';
import { isCheckedEarlier } from '../run-result.ts';
import type { ItemMarkup } from './names.ts';

const OUT_OF_TIME = 'left for the next night, because the time limit was reached';

/** `place` says where the commits are, as the end of the first sentence. */
export function listFirstLines(report: Report, place: string, markup: ItemMarkup): readonly string[] {
  const { goal } = report;
  const { acceptedBy, isInRepair, items = [] } = goal ?? {};
  const select = (has: (one: ReportedItem) => boolean) => report.items.filter(has).map(({ item }) => item);
  const waiting = select(({ needsUser }) => needsUser);
  const dismissed = select(({ isDismissed }) => isDismissed);
  const inState = (...states: readonly ItemState['is'][]) =>
    select(({ item, needsUser }) => hasState(item, ...states) && !needsUser);
  const done = inState('done');
  const commits = new Set(
    done.flatMap((item) => [...(item.commits ?? []), ...(item.needs ?? [])].map(({ commit }) => commit)),
  ).size;
  const count = `${done.length} of ${counted(items.length, 'issue')} ${done.length === 1 || items.length === 1 ? 'is' : 'are'} done`;
  const say = (some: readonly ItemJson[], one: string, several = one): readonly string[] =>
    some.length === 0 ? [] : [`${markup.items(some)} ${some.length === 1 ? one : several}.`];
  const others = [
    ...say(waiting, 'needs you', 'need you'),
    ...say(dismissed, 'is no longer wanted', 'are no longer wanted'),
    ...say(inState('unmet', 'to-take-out'), 'is not done', 'are not done'),
    ...say(inState('left-out').filter(isOutOfTime), `is ${OUT_OF_TIME}`, `are ${OUT_OF_TIME}`),
    ...say(inState('pending'), 'is unfinished', 'are unfinished'),
    ...say(inState('reverted'), 'was reverted', 'were reverted'),
    ...listSharing(report).flatMap((some) => say(some, 'share a commit')),
    ...done.flatMap((item) => {
      const needed = items.filter(({ id }) => item.needs?.some((one) => one.item === id));
      return needed.length === 0 ? [] : say([item], `needs ${markup.items(needed)}`);
    }),
    ...inState('duplicate').flatMap((item) =>
      say([item], `is a duplicate${item.of ? ` of ${markup.text(nameItem(item.of, items))}` : ''}`),
    ),
    ...say(inState('no-change'), 'needed no work and can be closed'),
  ];
  const doubts = [
    items.some(isClaimed) && 'The agents claim these outcomes, and no tester has confirmed them.',
    isCheckedEarlier(goal) && 'The result has changed since the tester saw it.',
    isInRepair && 'A repair is in progress.',
    acceptedBy && `${markup.text(acceptedBy)} has accepted the result as it is.`,
  ].filter(Boolean);
  const groups = done.length === 0 ? [] : summarizeEvidence(report.tasks).verified;
  const verified = groups.map((group) => `${markup.code(commandText(group.command))} passes${describeCounts(group)}.`);
  const unverified =
    report.facts.some(({ kind }) => kind === 'unverified') &&
    `${groups.length === 0 ? 'The' : 'A part of the'} work is not verified: no verify command was set.`;
  const later = [...Map.groupBy(listItemsElsewhere(items, report.tasks), ({ run = '' }) => run)].map(
    ([run, some]) => `run ${markup.text(run)} (${markup.items(some)})`,
  );
  const scope = later.length > 0 && `The tests and the cost here leave out the later ${later.join(' and ')}.`;
  const first = commits === 0 ? `${count}.` : `${count}, in ${counted(commits, 'commit')}${place}`;
  return [first, others.join(' '), ...verified, unverified || '', scope || '', doubts.join(' ')].filter(Boolean);
}

/** The groups of items that share a commit, each once. */
function listSharing({ facts }: Report): readonly (readonly ItemJson[])[] {
  const groups = facts.filter(({ kind }) => kind === 'shared-commit').map(({ items }) => items);
  return [...new Map(groups.map((group) => [group.map(({ id }) => id).join(), group])).values()];
}

function describeCounts({ after, before }: VerifiedGroup): string {
  if (after === undefined) return ', by its exit code';
  const growth = before === undefined || after.packages !== undefined ? 0 : after.passed - before.passed;
  const change = growth === 0 ? [] : [`${Math.abs(growth)} ${growth > 0 ? 'more' : 'fewer'} than before`];
  return `: ${[countPassed(after), ...change, ...countUnpassed(after)].join(', ')}`;
}
