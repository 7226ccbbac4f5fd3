/** What a closing message says below its table: which issues belong together, how the work was checked, and what was repaired. */

import { firstItems, joinWithAnd } from '#base/values/text.ts';
import type { Finding } from '#domain/findings/finding.ts';
import type { ItemJson, TestProof } from '#domain/item/item.ts';
import { hasState, isClaimed } from '#domain/item/item-state.ts';
import { summarizeEvidence, type VerifiedGroup } from '../evidence-summary.ts';
import { commandText, countPassed, countUnpassed } from '../evidence-text.ts';
import type { Report } from '../report-facts.ts';
import { isCheckedEarlier } from '../run-result.ts';
import type { ItemMarkup } from './names.ts';

/** The sentence on the issues whose tests have each outcome. */
const PROOFS: Readonly<Record<TestProof['outcome'], (names: string) => string>> = {
  'fail-without': (names) => `The tests for ${names} fail without the change.`,
  'pass-without': (names) => `The tests for ${names} pass without the change too.`,
  'not-run': (names) => `The new tests for ${names} did not run with the others.`,
  absent: (names) => `There are no tests for ${names}.`,
  inconclusive: (names) => `It is unknown whether the tests for ${names} fail without the change.`,
};

/** The most issues that are named where a count would do, and the most repairs. */
const MAX_NAMED = 3;

/** One line on the items that share a commit or need another. Empty if there are none. */
export function describeSharing({ facts, items: reported }: Report, markup: ItemMarkup): readonly string[] {
  const items = reported.map(({ item }) => item);
  const sentences = new Set([
    ...facts.flatMap((fact) => (fact.kind === 'shared-commit' ? `${markup.items(fact.items)} share a commit.` : [])),
    ...items.flatMap((item) => {
      const needed = items.filter(({ id }) => hasState(item, 'done') && item.needs?.some((one) => one.item === id));
      return needed.length === 0 ? [] : `${markup.items([item])} needs ${markup.items(needed)}.`;
    }),
  ]);
  return sentences.size === 0 ? [] : [[...sentences].join(' ')];
}

/** What has checked the done items. `scripts` are those for the build, the types and the like that `verify` has run. */
export function listChecks(
  { goal, items, tasks }: Report,
  scripts: readonly string[],
  markup: ItemMarkup,
): readonly string[] {
  const done = items.flatMap(({ item }) => (hasState(item, 'done') ? item : []));
  if (done.length === 0) return [];
  const { verified } = summarizeEvidence(tasks);
  const besides =
    verified.length === 1 && scripts.length > 0 ? `, including ${joinWithAnd(scripts.map(markup.code))}` : '';
  const isConfirmed = !done.some(isClaimed) && !isCheckedEarlier(goal);
  return [
    ...verified.map((group) => `${markup.code(commandText(group.command))} passes${besides}${describeCounts(group)}.`),
    ...describeProofs(done, markup),
    ...(isConfirmed ? ['An agent that wrote none of the code has tried each finished issue, and accepted it.'] : []),
  ];
}

function describeCounts({ after, before }: VerifiedGroup): string {
  if (after === undefined) return ', by its exit code';
  const growth = before === undefined || after.packages !== undefined ? 0 : after.passed - before.passed;
  const change = growth === 0 ? [] : [`${Math.abs(growth)} ${growth > 0 ? 'more' : 'fewer'} than before`];
  return `: ${[countPassed(after), ...change, ...countUnpassed(after)].join(', ')}`;
}

/** One sentence for each outcome. The most frequent comes last, and only counts its issues if the others account for the rest. */
function describeProofs(done: readonly ItemJson[], markup: ItemMarkup): readonly string[] {
  const groups = [...Map.groupBy(done, ({ tests }) => tests?.outcome)].sort(
    ([, one], [, other]) => one.length - other.length,
  );
  return groups.flatMap(([outcome, some], at) => {
    const isCounted = at === groups.length - 1 && some.length > MAX_NAMED && done.every(({ tests }) => tests);
    const names = isCounted ? `${at === 0 ? 'all' : 'the other'} ${some.length} issues` : markup.items(some);
    return outcome === undefined ? [] : PROOFS[outcome](names);
  });
}

/** The risks and regressions that the work had, and no longer has. */
export function listRepairs({ closedFindings }: Report, markup: ItemMarkup): readonly string[] {
  const isRisk = ({ about }: Finding): boolean => about?.isSecurity === true;
  const repaired = closedFindings
    .filter((one) => one.state.is === 'repaired' && (one.kind === 'regression' || isRisk(one)))
    .toSorted((one, other) => Number(isRisk(other)) - Number(isRisk(one)));
  return firstItems(
    repaired.map(({ summary }) => markup.text(summary)),
    MAX_NAMED,
  );
}
