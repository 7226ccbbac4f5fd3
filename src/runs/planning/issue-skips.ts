/** What `plan` says about the issues that it skips, and those that it takes again. */

import { MAX_ITEMS } from '#base/limits/tasks.ts';
import { firstItems, listText } from '#base/values/text.ts';
import type { GithubSource } from '#integrations/import/github.ts';
import type { Issue } from '#integrations/import/github-issues.ts';
import type { SkippedItem } from '#integrations/import/source.ts';
import { describeNews } from '#views/issue-standing.ts';
import type { IssueRecords } from '../read/issue-records.ts';

/** The most issues with one reason that get a clause each. Last night's hundred would hide the others. */
const MAX_NAMED_ALIKE = 10;

const TRUST_ADVICE = "to plan anyone's issue that a person with write access has labelled, add --trust-label";

const WAKING_ADVICE = 'comment on it, edit it or set its label again, or name it with --issue';

const ADDING_ADVICE =
  'to add to our open pull request for an issue, request changes there, or name that issue with --issue and pass --pr';

interface SkipFacts {
  readonly source: GithubSource;
  readonly records: IssueRecords;
  readonly trustLabel: boolean | undefined;
}

/** The warnings about the skipped issues, with the flags that plan them, and the remark for the plan if there are any. */
export function describeSkips(
  skipped: readonly SkippedItem[],
  { records, source: { issues, permissions }, trustLabel }: SkipFacts,
): Record<'remarks' | 'warnings', readonly string[]> {
  const waiting = skipped.filter(({ isWaiting }) => isWaiting);
  const others = skipped.filter(({ isWaiting }) => !isWaiting);
  const { clauses, flags } = listClauses(others);
  const keys = new Set(skipped.map(({ key }) => key));
  const hasStranger = issues.some((issue) => keys.has(String(issue.number)) && !permissions.canWrite(issue));
  const newer = others.flatMap(({ key }) => {
    const { hasNewComment, state } = records.get(Number(key)) ?? {};
    return hasNewComment && state !== 'ready' ? `#${key} has a comment that is newer than its work` : [];
  });
  const isInReview = others.some(({ isProposed, remedy }) => isProposed && remedy === undefined);
  const waitingNames = listText(
    waiting.map(({ key }) => `#${key}`),
    MAX_NAMED_ALIKE,
  );
  const all = [...groupByReason(waiting), ...clauses, ...newer];
  return {
    remarks: all.length === 0 ? [] : [`These issues were skipped: ${[...new Set([...newer, ...all])].join('; ')}`],
    warnings: [
      ...all.map((clause) => `skipped: ${clause}`),
      ...(waiting.length === 0 ? [] : [`to bring back an issue that waits (${waitingNames}), ${WAKING_ADVICE}`]),
      ...(isInReview ? [ADDING_ADVICE] : []),
      ...(flags.length === 0 ? [] : [`to plan skipped issues too, add: ${flags.join(' ')}`]),
      ...(hasStranger && !trustLabel ? [TRUST_ADVICE] : []),
    ],
  };
}

/** The lines that say why planned issues are back after an earlier try. */
export function describeReturns(issues: readonly Issue[], records: IssueRecords): readonly string[] {
  const returned = issues.flatMap(({ number }) => {
    const record = records.get(number);
    if (record?.state !== 'ready' || record.issueTry === undefined || record.news === undefined) return [];
    return { key: String(number), why: describeNews(record.news, record.issueTry) };
  });
  return groupByReason(returned).map((clause) => `planned again: ${clause}`);
}

/** One clause for each reason, with the numbers of its issues. */
function groupByReason(issues: readonly SkippedItem[]): readonly string[] {
  return [...new Set(issues.map(({ why }) => why))].map((why) => {
    const numbers = issues.flatMap((one) => (one.why === why ? `#${one.key}` : []));
    return `${numbers.length === 1 ? '' : 'each of '}${listText(numbers, MAX_ITEMS)} ${why}`;
  });
}

/** The clauses that name the skipped issues, and the flags that plan those which have their own clause. */
function listClauses(skipped: readonly SkippedItem[]): Record<'clauses' | 'flags', readonly string[]> {
  const groups = [...new Set(skipped.map(({ why }) => why))]
    .map((why) => ({ why, issues: skipped.filter((one) => one.why === why) }))
    .filter(({ issues }) => issues.length > MAX_NAMED_ALIKE);
  const single = skipped.filter((one) => !groups.some(({ why }) => why === one.why));
  const summaries = groups.map(({ issues, why }) => {
    const numbers = issues.map(({ key }) => `#${key}`);
    const remedy = issues.every((one) => one.remedy !== undefined) ? '; to plan one of them, name it with --issue' : '';
    return `each of ${issues.length} issues (${listText(numbers, MAX_NAMED_ALIKE)}) ${why}${remedy}`;
  });
  const clauses = single.map(({ key, why }) => `#${key} ${why}`);
  return {
    clauses: [...firstItems(clauses, MAX_ITEMS), ...summaries],
    flags: single.slice(0, MAX_ITEMS).flatMap(({ key, remedy }) => (remedy === undefined ? [] : `--issue ${key}`)),
  };
}
