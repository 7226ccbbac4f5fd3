/** Reads what a tester's answer says about findings. */
import * as z from 'zod';
import type { Finding, FindingReport } from '#domain/findings/finding.ts';
import {
  ANSWER_KINDS,
  type DraftReport,
  findingAnswerSchema,
  newFindingSchema,
  reportAnswers,
  reportNewFindings,
  withoutNulls,
} from '../../executors/results/finding-answer.ts';

const mark = {
  fromRepair: z.boolean().describe('True only if a repair since an earlier check has caused it.').optional(),
};
const finding = newFindingSchema
  .extend({ kind: z.enum([...ANSWER_KINDS, 'unbuilt']), ...mark })
  .partial({ severity: true });
const answer = findingAnswerSchema.extend(mark);

/** The fields that a client's structured output offers. */
export const OFFERED_FIELDS = { findings: z.array(finding).optional(), answers: z.array(answer).optional() };

/** A finding as it is accepted. A missing text or an unknown severity is no reason to reject the answer. */
const givenFinding = finding
  .partial({ summary: true, evidence: true })
  .extend({ severity: finding.shape.severity.catch(undefined) });

/** The fields of an answer besides `criteria`. Any other is rejected, because it may hold a finding. */
export const findingFieldsSchema = z.strictObject({
  findings: z.array(z.preprocess(withoutNulls, givenFinding)).default([]),
  answers: z.array(z.preprocess(withoutNulls, answer)).default([]),
});

/** What decides how the findings in an answer are read. */
export interface FindingContext {
  /** The findings that the tester may answer. */
  readonly findings: readonly Finding[];
  /** Why the tester's answer proves nothing, such as that it ran no command. Undefined if it counts as evidence. */
  readonly whyUnproven: string | undefined;
}

/** Converts the fields to reports, without the unbuilt parts. An answer that proves nothing can only raise suspicions. */
export function readFindings(
  { answers, findings }: z.output<typeof findingFieldsSchema>,
  context: FindingContext,
): readonly FindingReport[] {
  const isProven = context.whyUnproven === undefined;
  const is = isProven ? 'reproduced' : 'suspected';
  const drafts = findings.flatMap(({ fromRepair, kind, ...one }): readonly DraftReport[] =>
    kind === 'unbuilt' ? [] : [{ ...one, kind, is, isFromRepair: fromRepair || undefined }],
  );
  return [...reportAnswers(answers, isProven ? context.findings : []), ...reportNewFindings(drafts)];
}
