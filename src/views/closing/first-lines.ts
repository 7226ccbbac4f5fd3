/** The first lines of the closing message: what is done, where it is, and what the reader must not overlook. */

import { counted } from '#base/values/text.ts';
import { type ItemJson, isOutOfTime } from '#domain/item/item.ts';
import { hasState, type ItemState, isClaimed } from '#domain/item/item-state.ts';
import { listItemsElsewhere } from '#domain/item/later-outcomes.ts';
import { summarizeEvidence } from '../evidence-summary.ts';
import type { ReportedItem } from '../item-report.ts';
import type { Report } from '../report-facts.ts';
import { isCheckedEarlier } from '../run-result.ts';
import { type GitFacts, listResultCommits } from './git-facts.ts';
import type { ItemMarkup } from './names.ts';
import { listRemarks } from './remarks.ts';

const OUT_OF_TIME = 'left for the next night, because the time limit was reached';

/** `place` says where the commits are, as the end of the first sentence. */
export function listFirstLines(
  report: Report,
  { git, place }: { readonly git: GitFacts; readonly place: string },
  markup: ItemMarkup,
): readonly string[] {
  const items = report.items.map(({ item }) => item);
  const select = (has: (one: ReportedItem) => boolean) => report.items.filter(has).map(({ item }) => item);
  const inState = (...states: readonly ItemState['is'][]) =>
    select(({ item, needsUser }) => hasState(item, ...states) && !needsUser);
  const done = inState('done');
  const commits = listResultCommits(items, report.tasks).reduce(
    (sum, id) => sum + (git.commits.get(id)?.count ?? 1),
    0,
  );
  const first = `${done.length} of ${counted(items.length, 'issue')} ${done.length === 1 || items.length === 1 ? 'is' : 'are'} done`;
  const say = (
    some: readonly ItemJson[],
    one: string,
    several = one,
    subject = markup.items(some),
  ): readonly string[] => (some.length === 0 ? [] : [`${subject} ${some.length === 1 ? one : several}.`]);
  // These two have sections that name them.
  const [waiting, needless] = [select(({ needsUser }) => needsUser), inState('duplicate', 'no-change')];
  const others = [
    ...say(waiting, 'needs you', 'need you', String(waiting.length)),
    ...say(needless, 'can be closed', 'can be closed', String(needless.length)),
    ...say(
      select(({ isDismissed }) => isDismissed),
      'is no longer wanted',
      'are no longer wanted',
    ),
    ...say(inState('unmet', 'to-take-out'), 'is not done', 'are not done'),
    ...say(inState('left-out').filter(isOutOfTime), `is ${OUT_OF_TIME}`, `are ${OUT_OF_TIME}`),
    ...say(inState('pending'), 'is unfinished', 'are unfinished'),
    ...say(inState('reverted'), 'was reverted', 'were reverted'),
  ];
  const where = commits === 0 || done.length === 0 ? '.' : `, in ${counted(commits, 'commit')}${place}`;
  return [first + where, others.join(' '), ...listWarnings(report, markup)].filter(Boolean);
}

function listWarnings({ facts, goal, tasks }: Report, markup: ItemMarkup): readonly string[] {
  const { acceptedBy, isInRepair, items = [] } = goal ?? {};
  const risks = listRemarks(facts).filter(({ topic }) => topic === 'new-risk');
  const verb = risks.every(({ isSuspected }) => isSuspected) ? 'may add' : 'adds';
  const later = listItemsElsewhere(items, tasks);
  const doubts = [
    items.some(isClaimed) && 'The agents claim these outcomes, and no tester has confirmed them.',
    isCheckedEarlier(goal) && 'The result has changed since the tester saw it.',
    isInRepair && 'A repair is in progress.',
    acceptedBy && `${markup.text(acceptedBy)} has accepted the result as it is.`,
  ];
  return [
    risks.length > 0 && `${markup.strong('Warning:')} the work ${verb} a risk to security. See "Security" below.`,
    facts.some(({ kind }) => kind === 'unverified') &&
      `${summarizeEvidence(tasks).verified.length === 0 ? 'The' : 'A part of the'} work is not verified: no verify command was set.`,
    later.length > 0 && `The tests and the cost here leave out the later work on ${markup.items(later)}.`,
    doubts.filter(Boolean).join(' '),
  ].flatMap((line) => line || []);
}
