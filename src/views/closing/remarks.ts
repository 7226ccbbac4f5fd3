/** The remarks of a closing message: the facts whose rows a model may choose and merge, such as findings and what was not checked. */

import { sha256Of } from '#base/shell/digest.ts';
import type { Finding } from '#domain/findings/finding.ts';
import { findingRating, isSuspected } from '../finding-text.ts';
import type { Fact } from '../report-facts.ts';
import type { ReportedTask } from '../report-row.ts';

/** The subjects by which remarks are grouped, in the order in which the message shows them. */
export const TOPICS = [
  'new-risk',
  'older-risk',
  'regression',
  'unmet',
  'change',
  'older',
  'tests',
  'unchecked',
] as const;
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
  /** The evidence of a finding, or the reason for a weakened test. */
  readonly detail?: string | undefined;
  /** Whether the message may merely count it. */
  readonly isMinor: boolean;
}

export interface ChosenRows {
  readonly rows: readonly RemarkRow[];
  /** The remarks that are only counted. */
  readonly minor: readonly Remark[];
}

/** The most findings that are all shown in their own words, so that no model is asked. */
const MAX_FEW_FINDINGS = 5;

/** The remarks among `facts`, in their order. */
export function listRemarks(facts: readonly Fact[]): readonly Remark[] {
  return facts.flatMap((fact) => toRemark(fact) ?? []);
}

/** Whether there are so few findings that nothing needs to be chosen or merged. */
export function hasFewFindings(facts: readonly Fact[]): boolean {
  const counts = facts.map((fact) => (fact.kind === 'hidden-risks' ? fact.count : Number(fact.kind === 'finding')));
  return counts.reduce((sum, count) => sum + count, 0) <= MAX_FEW_FINDINGS;
}

/** The identity of a remark, which changes with its words, its items, its rating and its state. */
export function fingerprintOf({ items, rating, text, topic }: Remark): string {
  return sha256Of(JSON.stringify([topic, text, items, rating])).slice(0, 16);
}

/**
 * The rows of the message. A row of a digest stands for its remarks while none of
 * them has changed. Any other remark that is not minor has a row in its own words.
 */
export function chooseRows(facts: readonly Fact[], tasks: readonly ReportedTask[]): ChosenRows {
  const left = new Map(listRemarks(facts).map((remark) => [fingerprintOf(remark), remark]));
  const digests = tasks.flatMap(({ digest, runId }) => (digest ? [[runId, digest] as const] : []));
  const latest = new Map(digests.toSorted(([, one], [, other]) => one.verdict - other.verdict));
  const written = [...latest.values()]
    .flatMap(({ rows }) => rows)
    .flatMap(({ covers, text }): readonly RemarkRow[] => {
      const covered = covers.flatMap((key) => left.get(key) ?? []);
      if (covered[0] === undefined || covered.length < covers.length) return [];
      for (const key of covers) left.delete(key);
      const items = [...new Set(covered.flatMap((remark) => remark.items))];
      return [{ topic: covered[0].topic, text, items, isSuspected: covered.every((one) => one.isSuspected) }];
    });
  const isFew = hasFewFindings(facts);
  const isShown = ({ isMinor, rating }: Remark): boolean => !isMinor || (isFew && rating !== undefined);
  const own = [...left.values()];
  return { rows: [...written, ...own.filter(isShown)], minor: own.filter((remark) => !isShown(remark)) };
}

function toRemark(fact: Fact): Remark | undefined {
  const { items: all, rank } = fact;
  // A remark on the tests of a task with several items could be about any of them.
  const note = (text: string, items = all.length === 1 ? all : []): Remark => ({
    ...{ topic: 'tests', text, items: items.map(({ id }) => id), isSuspected: false, isMinor: rank === 'minor' },
  });
  switch (fact.kind) {
    case 'finding': {
      const { finding } = fact;
      const rated = { topic: topicOf(finding), isSuspected: isSuspected(finding), rating: findingRating(finding) };
      return { ...note(finding.summary, all), ...rated, detail: finding.evidence };
    }
    case 'weakened':
      return { ...note(fact.text), detail: fact.task.result?.testChanges };
    case 'unsearched':
      return { ...note(fact.text), topic: 'unchecked' };
    default:
      return undefined;
  }
}

function topicOf({ about, kind }: Finding): Topic {
  if (about?.isSecurity) return kind === 'older-fault' ? 'older-risk' : 'new-risk';
  if (kind === 'regression') return 'regression';
  if (kind === 'behavior-change') return 'change';
  return kind === 'older-fault' ? 'older' : 'unmet';
}
