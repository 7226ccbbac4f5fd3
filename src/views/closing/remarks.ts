/** What the closing message of a backlog may say about its findings, its changed tests and what was not checked. */

import { sha256Of } from '#base/shell/digest.ts';
import { asData, listText } from '#base/values/text.ts';
import { type Finding, isGap, isOpenFinding } from '#domain/findings/finding.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { bareId } from '#domain/task/task-id.ts';
import { isInResult } from '#domain/task/user-messages.ts';
import { byImportance, findingRating } from '../finding-text.ts';
import { listItemsOf } from '../item-report.ts';
import { listResultFindings, withoutRemovedWork } from '../removed-work.ts';
import type { ReportedTask } from '../report-row.ts';

/** The subjects by which remarks are grouped, in the order in which the message shows them. */
export const TOPICS = ['new-risk', 'older-risk', 'regression', 'unmet', 'change', 'older', 'tests'] as const;
export type Topic = (typeof TOPICS)[number];

/** A row of the message about remarks. */
export interface RemarkRow {
  readonly topic: Topic;
  readonly text: string;
  /** The ids of its items. */
  readonly items: readonly string[];
  readonly isSuspected: boolean;
}

/** A finding or a note, in its own words. */
export interface Remark extends RemarkRow {
  /** The kind and severity of a finding. */
  readonly rating?: string;
  /** The evidence of a finding, or the reason for a changed test. */
  readonly detail?: string | undefined;
  /** Whether the message may merely count it. */
  readonly isMinor: boolean;
}

/** The most findings that are all shown in their own words, so that no model is asked. */
const MAX_FEW_FINDINGS = 5;
const MAX_NAMED_TESTS = 5;

/** The remarks on the result of a backlog, the worst first. */
export function listRemarks(goal: GoalJson, tasks: readonly ReportedTask[]): readonly Remark[] {
  const { items = [] } = goal;
  const findings = byImportance(listResultFindings(goal, tasks).filter(isOpenFinding));
  const kept = withoutRemovedWork(goal, tasks).filter(isInResult);
  return [...findings.map((finding) => toRemark(finding, items)), ...kept.flatMap((task) => listNotes(task, items))];
}

/** Whether the remarks have so few findings that nothing needs to be chosen or merged. */
export function hasFewFindings(remarks: readonly Remark[]): boolean {
  return remarks.filter(({ rating }) => rating !== undefined).length <= MAX_FEW_FINDINGS;
}

/** The identity of a remark, which changes with its words, its items, its rating and its state. */
export function fingerprintOf({ items, rating, text, topic }: Remark): string {
  return sha256Of(JSON.stringify([topic, text, items, rating])).slice(0, 16);
}

/**
 * The rows of the message, and the `minor` remarks that are only counted. A row of a digest stands for its remarks while none of
 * them has changed. Any other remark that is not minor has a row in its own words.
 */
export function chooseRows(
  remarks: readonly Remark[],
  tasks: readonly ReportedTask[],
): { readonly rows: readonly RemarkRow[]; readonly minor: readonly Remark[] } {
  const left = new Map(remarks.map((remark) => [fingerprintOf(remark), remark]));
  const digests = tasks.flatMap(({ digest, runId }) => (digest ? [[runId, digest] as const] : []));
  const latest = new Map(digests.toSorted(([, one], [, other]) => one.verdict - other.verdict));
  const written = [...latest.values()]
    .flatMap(({ rows }) => rows)
    .flatMap(({ covers, text }): readonly RemarkRow[] => {
      const covered = covers.flatMap((key) => left.get(key) ?? []);
      if (covered[0] === undefined || covered.length < covers.length) return [];
      for (const key of covers) left.delete(key);
      const items = [...new Set(covered.flatMap((remark) => remark.items))];
      return [{ topic: covered[0].topic, text, items, isSuspected: covered.every(({ isSuspected }) => isSuspected) }];
    });
  const isFew = hasFewFindings(remarks);
  const isShown = ({ isMinor, rating }: Remark): boolean => !isMinor || (isFew && rating !== undefined);
  const own = [...left.values()];
  return { rows: [...written, ...own.filter(isShown)], minor: own.filter((remark) => !isShown(remark)) };
}

function toRemark(finding: Finding, items: readonly ItemJson[]): Remark {
  const { evidence: detail, severity, state, summary: text } = finding;
  const [topic, own] = [topicOf(finding), listItemsOf(finding, items)];
  // Only a run shows a fault, whereas an agent knows what its change does.
  const isSuspected = state.is === 'suspected' && topic !== 'change';
  const isRequired = ['new-risk', 'older-risk', 'regression'].includes(topic) || severity === 'high' || isGap(finding);
  const isMinor = !isRequired && (topic === 'older' || severity === 'low' || isSuspected);
  return { topic, text, items: own.map(({ id }) => id), isSuspected, isMinor, detail, rating: findingRating(finding) };
}

function topicOf({ about, kind }: Finding): Topic {
  if (about?.isSecurity) return kind === 'older-fault' ? 'older-risk' : 'new-risk';
  if (kind === 'regression') return 'regression';
  if (kind === 'behavior-change') return 'change';
  return kind === 'older-fault' ? 'older' : 'unmet';
}

/** The changed tests of a task, and what no one has tried of its work. */
function listNotes({ evidence, id, result, secondPass }: ReportedTask, all: readonly ItemJson[]): readonly Remark[] {
  const { approved, earlierTests: tests, holds = [] } = evidence ?? {};
  const own = all.filter(({ tasks }) => tasks.includes(bareId(id)));
  const note = (text: string, rank: 'minor' | 'major', detail?: string): Remark => ({
    ...{ topic: 'tests', text, detail, isSuspected: false, isMinor: rank === 'minor' },
    items: own.length === 1 ? own.map((item) => item.id) : [],
  });
  const names = (tests?.failing.length ? tests.failing : (tests?.files ?? [])).map((name) => asData(name));
  const list = listText(names, MAX_NAMED_TESTS);
  const changed = {
    failed: `Tests that would now fail were changed: ${list}`,
    waived: `Tests were changed, and their earlier versions were not run: ${list}`,
    deferred: `Tests were changed, and their earlier versions have not run yet: ${list}`,
    reviewed: `Tests were changed, and a reviewer has accepted that: ${list}`,
    passed: `Tests were edited, and their earlier versions still pass: ${list}`,
  };
  const weakened = [...holds, ...(approved?.holds ?? [])].filter(({ kind }) =>
    ['weakened', 'test-loss'].includes(kind),
  );
  const isEdited = tests !== undefined && !(tests.outcome === 'passed' && tests.onlyAdded);
  const unsearched = secondPass?.state === 'done' ? secondPass.notSearched : undefined;
  const whyNoPass = secondPass?.state === 'not-done' ? secondPass.reason : 'it has not finished';
  return [
    ...(secondPass === undefined || secondPass.state === 'done'
      ? []
      : [
          {
            ...note(`Task ${bareId(id)} had no second pass: ${whyNoPass}`, 'major'),
            items: own.map((item) => item.id),
          },
        ]),
    ...(isEdited
      ? [
          {
            ...note(changed[tests.outcome], tests.outcome === 'passed' ? 'minor' : 'major', result?.testChanges),
            ...findOwners(tests.failing, own),
          },
        ]
      : []),
    ...weakened.map(({ text }) => note(text, 'major', result?.testChanges)),
    ...(unsearched ? [note(`Not tried: ${unsearched}`, 'minor')] : []),
  ];
}

/** The items whose own tests have these `names`, which may begin with those of their suites. Undefined unless each name has one. */
function findOwners(names: readonly string[], items: readonly ItemJson[]): Pick<Remark, 'items'> | undefined {
  const owners = names.map((name) => items.filter(({ tests }) => tests?.names.some((own) => name.endsWith(own))));
  const isKnown = owners.length > 0 && owners.every(({ length }) => length > 0);
  return isKnown ? { items: items.flatMap((item) => (owners.flat().includes(item) ? item.id : [])) } : undefined;
}
