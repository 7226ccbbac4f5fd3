/** What `plan` says about the issues that it skips. */

import { MAX_ITEMS } from '#base/limits/tasks.ts';
import { firstItems, listText } from '#base/values/text.ts';
import { type SkippedItem, sourceOf } from '#integrations/import/source.ts';

/** The most issues with one reason that get a clause each. Last night's hundred would hide the others. */
const MAX_NAMED_ALIKE = 10;

/** The clauses that name the skipped issues of the repository `origin`, and the flags that plan those which have their own clause. */
export function describeSkips(
  skipped: readonly SkippedItem[],
  origin: string,
): Record<'clauses' | 'flags', readonly string[]> {
  const groups = [...new Set(skipped.map(({ why }) => why))]
    .map((why) => ({ why, issues: skipped.filter((one) => one.why === why) }))
    .filter(({ issues }) => issues.length > MAX_NAMED_ALIKE);
  const single = skipped.filter((one) => !groups.some(({ why }) => why === one.why));
  const summaries = groups.map(({ issues, why }) => {
    const numbers = issues.map(({ key }) => `#${key}`);
    const remedy = issues.every((one) => one.remedy !== undefined) ? '; to plan one of them, name it with --issue' : '';
    return `each of ${issues.length} issues (${listText(numbers, MAX_NAMED_ALIKE)}) ${why}${remedy}`;
  });
  const clauses = single.map(({ key, why }) => `${sourceOf(origin, key)} ${why}`);
  return {
    clauses: [...firstItems(clauses, MAX_ITEMS), ...summaries],
    flags: single.slice(0, MAX_ITEMS).flatMap(({ key, remedy }) => (remedy === undefined ? [] : `--issue ${key}`)),
  };
}
