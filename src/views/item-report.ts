/** What the surfaces say about the items of a backlog. Users and agents wrote the texts, so each surface escapes them. */

import { present } from '#base/values/present.ts';
import { oneLine } from '#base/values/text.ts';
import type { Finding } from '#consensus/tasks/findings/finding.ts';
import { isOpenFinding } from '#consensus/tasks/findings/finding.ts';
import type { ItemCommit, ItemJson } from '#consensus/tasks/goal/item.ts';
import { listWords, needsNoWork } from '#consensus/tasks/goal/item.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { findingRating } from './finding-text.ts';
import type { ReportItem } from './report-item.ts';

/** The states in the order of a report: what needs attention comes first. */
const STATES: readonly ItemJson['state'][] = ['open', 'unmet', 'reverted', 'pending', 'no-change', 'duplicate', 'done'];

/** The items by outcome, such as `11 of 16 done, 2 needed no work, 3 need you`. */
export function countItems(items: readonly ItemJson[]): string {
  const count = (...states: readonly ItemJson['state'][]) => items.filter(({ state }) => states.includes(state)).length;
  const others = [
    [count('no-change', 'duplicate'), 'needed no work'],
    [count('unmet'), 'not done'],
    [count('reverted'), 'reverted'],
    [count('pending'), 'unfinished'],
    [count('open'), count('open') === 1 ? 'needs you' : 'need you'],
  ] as const;
  const parts = others.flatMap(([number, words]) => (number === 0 ? [] : `${number} ${words}`));
  return [`${count('done')} of ${items.length} done`, ...parts].join(', ');
}

/** Whether an item has an outcome that no tester has confirmed. */
export function isClaimed({ evidence, state }: ItemJson): boolean {
  return evidence === undefined && (state === 'done' || needsNoWork(state));
}

/** The open items of a run that no follow-up has taken over. */
export function listWaitingItems({ goal }: Pick<RunJson, 'goal'>): readonly ItemJson[] {
  return (goal?.items ?? []).filter(({ run, state }) => state === 'open' && run === undefined);
}

/** One row for each item, with the open findings that name it or that a task for it alone has raised. */
export function listItemRows(
  items: readonly ItemJson[],
  findings: readonly Finding[],
  runId: string,
): readonly ReportItem[] {
  const named = findings.filter(isOpenFinding).map((finding) => {
    const words = new Set(listWords(finding.summary));
    const ofTask = items.filter(({ run, tasks }) => run === undefined && tasks.includes(finding.raisedBy.task));
    return { finding, about: (item: ItemJson) => words.has(item.id) || (ofTask.length === 1 && ofTask[0] === item) };
  });
  const sorted = items.toSorted((one, other) => STATES.indexOf(one.state) - STATES.indexOf(other.state));
  return sorted.map((item) => {
    const own = named.flatMap(({ about, finding }) => (about(item) ? finding : []));
    const notes = [...own.map((one) => `[${findingRating(one)}] ${oneLine(one.summary)}`), ...nextStepOf(item, runId)];
    const commits = item.commits && { run: item.run ?? runId, list: item.commits };
    return { ...toRow(item), ...present({ commits }), ...(notes.length > 0 && { notes }) };
  });
}

function nextStepOf({ id, run, state }: ItemJson, runId: string): readonly string[] {
  if (state === 'open') return [`to continue: raft-manager task follow-up ${run ?? runId}/${id} "ANSWER"`];
  return run === undefined ? [] : [`continued in run ${run}`];
}

function toRow(item: ItemJson): ReportItem {
  const { evidence, id, of, reason, state, title } = item;
  const details = new Set(state === 'open' ? [reason] : [reason, evidence]);
  const relation = state === 'duplicate' ? ' of' : ', waits for';
  const words =
    state.replace('-', ' ') +
    (of !== undefined && (state === 'duplicate' || state === 'open') ? `${relation} ${of}` : '');
  return {
    label: id,
    text: title,
    outcome: { state, text: isClaimed(item) ? `${words}, claimed` : words },
    ...present({ evidence: [...details].filter(Boolean).join('\n') || undefined }),
    isUrgent: state === 'open' || (state === 'unmet' && evidence !== undefined),
  };
}

/** Why an item without commits has none, as a clause. */
export function whyNoCommit({ of, state }: ItemJson): string {
  return `it has no commit, and ${state === 'duplicate' ? `is a duplicate of ${of}` : `its state is ${state}`}`;
}

/** The abbreviated ids of an item's commits. */
export function formatCommits(commits: readonly ItemCommit[]): string {
  return commits.map(({ commit }) => commit.slice(0, 8)).join(', ');
}
