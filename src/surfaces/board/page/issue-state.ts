/** The issues of the displayed backlog: the rows of its report, in which those that need the user come first. */
import { computed, signal } from '@preact/signals';
import type { ReportSection } from '#views/report.ts';
import { matcherOf } from './arrange.ts';
import { filter, foot } from './state.ts';

export function listsIssues({ key }: ReportSection): boolean {
  return key === 'open-items' || key === 'items';
}

export const issues = computed(
  () => foot.value?.goal?.sections.filter(listsIssues).flatMap(({ items }) => items) ?? [],
);

/** The issues that match the filter. */
export const shownIssues = computed(() => {
  const matches = matcherOf(filter.value);
  return issues.value.filter(({ label, outcome, text }) => matches(`${label} ${text} ${outcome?.text}`.toLowerCase()));
});

export const waitingIssueCount = computed(() => issues.value.filter(({ needsUser }) => needsUser).length);

/** The label of the most recently focused issue, at which keyboard navigation continues. */
export const selectedIssue = signal<string | undefined>(undefined);
