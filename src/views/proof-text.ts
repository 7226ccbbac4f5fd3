/** What the surfaces say about the tests of items. */

import { asData, listText } from '#base/values/text.ts';
import type { ItemJson, TestProof } from '#domain/item/item.ts';

/** The most tests or items that one line names. */
const MAX_NAMED = 5;

const SENTENCES: Readonly<Record<TestProof['outcome'], string>> = {
  'fail-without': 'tests fail without the change',
  'pass-without': 'tests pass without the change',
  'not-run': 'tests did not run',
  absent: 'no test was added or changed',
  inconclusive: 'inconclusive whether tests fail without the change',
};

/** One line on the tests of an item. */
export function proofText({ names, outcome }: TestProof): string {
  const sentence = SENTENCES[outcome].replace(/^./, (first) => first.toUpperCase());
  if (names.length === 0) return `${sentence}.`;
  const isAboutNames = outcome === 'fail-without' || outcome === 'not-run';
  return `${sentence}${isAboutNames ? '' : '; did not run'}: ${listText(
    names.map((name) => asData(name)),
    MAX_NAMED,
  )}`;
}

/** One line on the done `items` whose tests have this `outcome`. */
export function unprovenText(items: readonly ItemJson[], outcome: TestProof['outcome']): string {
  const ids = items.map(({ id }) => id);
  return `${listText(ids, MAX_NAMED)}: ${SENTENCES[outcome]}`;
}
