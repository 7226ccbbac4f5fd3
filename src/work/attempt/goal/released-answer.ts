/** Reads the formats in which testers answered up to release 0.7.0. */
import * as z from 'zod';
import {
  deservesRepair,
  type Finding,
  type FindingReport,
  isDamage,
  isOpenFinding,
  SEVERITIES,
} from '#consensus/tasks/findings/finding.ts';
import { type DraftReport, withoutNulls } from '../../executors/results/finding-answer.ts';

const texts = z.array(z.string().trim());

/** An item of `findings`, which had a `status` instead of a kind. */
export const releasedFindingSchema = z.object({
  summary: z.string().trim().default(''),
  evidence: z.string().trim().optional(),
  concerns: texts.optional(),
  status: z.enum(['defect', 'unbuilt', 'outside-goal', 'resolved']),
  severity: z.enum(SEVERITIES).optional().catch(undefined),
});

export type ReleasedFinding = z.output<typeof releasedFindingSchema>;

/** The four lists that an answer had instead of `findings` up to release 0.5.0. */
export const releasedListsSchema = z.object({
  defects: z.array(z.preprocess(withoutNulls, releasedFindingSchema.omit({ status: true }))).default([]),
  uncovered: texts.default([]),
  resolvedConcerns: texts.default([]),
  confirmedConcerns: z.array(z.union([texts, z.string().transform((id) => [id])])).default([]),
});

/** The entries of the four lists as items of `findings`. */
export function findingsInLists(lists: z.output<typeof releasedListsSchema>): readonly ReleasedFinding[] {
  return [
    ...lists.defects.map((one): ReleasedFinding => ({ ...one, status: 'defect' })),
    ...lists.uncovered.map((summary): ReleasedFinding => ({ summary, status: 'outside-goal' })),
    ...lists.confirmedConcerns.map((concerns): ReleasedFinding => ({ summary: '', concerns, status: 'outside-goal' })),
    { summary: '', concerns: lists.resolvedConcerns, status: 'resolved' },
  ];
}

/** Converts findings with a `status`. An id of `given` counts once: as a defect, else as confirmed, else as resolved. */
export function convertReleasedFindings(
  findings: readonly ReleasedFinding[],
  given: readonly Finding[],
): readonly DraftReport[] {
  const having = (status: ReleasedFinding['status']) => findings.filter((one) => one.status === status);
  const unclaimed = new Set(given);
  const claim = (claimants: readonly ReleasedFinding[]): readonly Finding[] => {
    const ids = new Set(claimants.flatMap(({ concerns = [] }) => concerns));
    return [...unclaimed].filter((one) => ids.has(one.id) && unclaimed.delete(one));
  };
  const summaries = new Set(having('defect').map(({ summary }) => summary));
  const defects = [...summaries].map((summary): DraftReport => {
    const equal = having('defect').filter((one) => one.summary === summary);
    const evidence = [...new Set(equal.flatMap((one) => one.evidence || []))].join('\n');
    const severity = SEVERITIES.find((level) => equal.some((one) => one.severity === level));
    const duplicates = claim(summary && evidence ? equal : []).map(({ id }) => id);
    return { is: 'reproduced', kind: 'defect', isChangeRequest: true, summary, evidence, severity, duplicates };
  });
  const others = having('outside-goal').flatMap((one): DraftReport | readonly [] => {
    const [first, ...rest] = claim([one]);
    const report = { is: 'reproduced', evidence: one.evidence, severity: one.severity } as const;
    if (first === undefined)
      return summaries.has(one.summary) ? [] : { ...report, summary: one.summary, kind: 'unclassified' };
    const kind = ['defect', 'regression'].includes(first.kind) ? 'unclassified' : undefined;
    return { ...report, id: first.id, kind, duplicates: rest.map(({ id }) => id) };
  });
  const resolved = claim(having('resolved')).map(({ id, state }): DraftReport => {
    return { id, is: state.is === 'reproduced' || state.is === 'repaired' ? 'repaired' : 'absent' };
  });
  return [...resolved, ...defects, ...others];
}

/**
 * The reports that precede those of a released answer, which repeats what remains: a model its defects, and a program all
 * its findings. A model must answer damage, and a program's omission of it counts only for another commit.
 */
export function reportOmissions(
  given: readonly Finding[],
  { commit, isModel }: { readonly commit: string; readonly isModel: boolean },
): readonly FindingReport[] {
  return given
    .filter((finding) => isOpenFinding(finding) && finding.state.role === 'tester')
    .filter((finding) => !isModel || (deservesRepair(finding) && finding.state.is === 'reproduced'))
    .filter((finding) => !isDamage(finding) || (!isModel && finding.state.commit !== commit))
    .map(({ id }) => ({ id, is: 'not-reported-again' }));
}
