/** How all surfaces word, group and order findings. */

import { counted, joinWithAnd } from '#base/values/text.ts';
import { bySeverity, type Finding, isGap, isOpenFinding, type Witness } from '#domain/findings/finding.ts';

const KIND_NOUNS: Readonly<Record<Finding['kind'] | 'gap', string>> = {
  regression: 'regression',
  defect: 'defect',
  gap: 'gap',
  unclassified: 'unclassified finding',
  'behavior-change': 'behavior change',
  'older-fault': 'older fault',
};

/** The list of a report to which a finding belongs. */
export type FindingGroup =
  'defects' | 'behavior' | 'serious' | 'minor' | Exclude<Finding['state']['is'], 'reproduced' | 'suspected'>;

export function findingGroup({ about, kind, severity, state }: Finding): FindingGroup {
  if (state.is !== 'suspected' && state.is !== 'reproduced') return state.is;
  if (kind === 'older-fault') return severity === 'high' || about?.isSecurity ? 'serious' : 'minor';
  return kind === 'behavior-change' ? 'behavior' : 'defects';
}

/** Sorts regressions first, then by severity; among equals, suspected and unclassified findings come last. */
export function byImportance(findings: readonly Finding[]): readonly Finding[] {
  const first = (has: (one: Finding) => boolean) => (a: Finding, b: Finding) => Number(has(b)) - Number(has(a));
  const classified = findings.toSorted(first(({ kind }) => kind !== 'unclassified'));
  const sorted = bySeverity(classified.toSorted(first(({ state }) => state.is === 'reproduced')));
  return sorted.toSorted(first(({ kind }) => kind === 'regression'));
}

/** Whether a finding is a fault of security that the base has too, so that its text must not become public. */
export function isOlderRisk({ about, kind }: Finding): boolean {
  return kind === 'older-fault' && about?.isSecurity === true;
}

/** The row that stands for such findings where anyone may read it. */
export function describeOlderRisks(count: number): string {
  return `${counted(count, 'older fault')} of security; for details, run raft-manager runs show`;
}

/** Whether a finding is in doubt. Only a run shows a fault, whereas an agent knows what its change does. */
export function isSuspected({ about, kind, state }: Finding): boolean {
  return state.is === 'suspected' && (kind !== 'behavior-change' || about?.isSecurity === true);
}

/** Whether even the shortest report lists the finding. */
export function isUrgentFinding(finding: Finding): boolean {
  const { about, kind, severity } = finding;
  return (
    isOpenFinding(finding) && (kind === 'regression' || severity === 'high' || about?.isSecurity || isGap(finding))
  );
}

/** The kind and severity of a finding, such as `suspected regression, high`. */
export function findingRating(finding: Finding): string {
  const [kind, { about, severity, state }] = [shownKind(finding), finding];
  const doubt = state.is === 'suspected' ? 'suspected' : '';
  const noun = kind === 'unclassified' && doubt !== '' ? '' : kind.replace('-', ' ');
  const marks = [...(severity === 'unrated' ? [] : [severity]), ...(about?.isSecurity ? ['security'] : [])];
  return [`${doubt} ${noun}`.trim(), ...marks].join(', ');
}

function shownKind(finding: Finding): keyof typeof KIND_NOUNS {
  return isGap(finding) ? 'gap' : finding.kind;
}

/** Who has established the state of a finding on which commit, and who has raised it if that was another agent. */
export function findingProvenance({ raisedBy, state }: Finding): string {
  const verb = {
    suspected: 'suspected by',
    reproduced: 'reproduced by',
    repaired: 'repaired according to',
    absent: 'refuted by',
    duplicate: `a duplicate of ${state.of} according to`,
    'not-reported-again': 'not reported again by',
  }[state.is];
  const commit = state.commit === undefined ? '' : ` on ${state.commit.slice(0, 12)}`;
  const [witness, author] = [witnessName(state), witnessName(raisedBy)];
  return `${verb} ${witness}${commit}${author === witness ? '' : `; raised by ${author}`}`;
}

/** The task and role of an agent, such as `parser (reviewer)`. */
export function witnessName({ role, task }: Witness): string {
  return `${task} (${role.replace('-', ' ')})`;
}

/** The number of findings of each kind, such as `1 regression and 2 defects`. Empty if there are none. */
export function countKinds(findings: readonly Finding[]): string {
  const counts = Object.entries(KIND_NOUNS)
    .map(([kind, noun]) => [findings.filter((one) => shownKind(one) === kind).length, noun] as const)
    .flatMap(([count, noun]) => (count === 0 ? [] : counted(count, noun)));
  return joinWithAnd(counts);
}
