/** What `plan` says about the issues that it skips. */

import { MAX_ITEMS } from '#base/limits/tasks.ts';
import { firstItems, listText } from '#base/values/text.ts';
import type { GithubSource } from '#integrations/import/github.ts';
import type { Issue } from '#integrations/import/github-issues.ts';
import { type SkippedItem, sourceOf } from '#integrations/import/source.ts';

/** The most issues with one reason that get a clause each. Last night's hundred would hide the others. */
const MAX_NAMED_ALIKE = 10;

const TRUST_ADVICE = "to plan anyone's issue that a person with write access has labelled, add --trust-label";

interface SkipFacts {
  readonly source: GithubSource;
  /** The skipped issues that have a comment which is newer than their work. */
  readonly commented: readonly Issue[];
  readonly trustLabel: boolean | undefined;
}

/** The warnings about the skipped issues, with the flags that plan them, and the remark for the plan if there are any. */
export function describeSkips(
  skipped: readonly SkippedItem[],
  { commented, source: { issues, origin, permissions }, trustLabel }: SkipFacts,
): Record<'remarks' | 'warnings', readonly string[]> {
  const { clauses, flags } = listClauses(skipped, origin);
  const keys = new Set(skipped.map(({ key }) => key));
  const hasStranger = issues.some((issue) => keys.has(String(issue.number)) && !permissions.canWrite(issue));
  const newer = commented.map(
    ({ number }) => `${sourceOf(origin, String(number))} has a comment that is newer than its work`,
  );
  return {
    remarks: clauses.length === 0 ? [] : [`These issues were skipped: ${[...newer, ...clauses].join('; ')}`],
    warnings: [
      ...[...clauses, ...newer].map((clause) => `skipped: ${clause}`),
      ...(flags.length === 0 ? [] : [`to plan skipped issues too, add: ${flags.join(' ')}`]),
      ...(hasStranger && !trustLabel ? [TRUST_ADVICE] : []),
    ],
  };
}

/** The clauses that name the skipped issues of the repository `origin`, and the flags that plan those which have their own clause. */
function listClauses(skipped: readonly SkippedItem[], origin: string): Record<'clauses' | 'flags', readonly string[]> {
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
