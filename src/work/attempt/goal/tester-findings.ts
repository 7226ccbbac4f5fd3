/** Reads what a tester's answer says about findings. */
import * as z from 'zod';
import type { Finding, FindingReport } from '#consensus/tasks/findings/finding.ts';
import {
  ANSWER_KINDS,
  type DraftReport,
  findingAnswerSchema,
  newFindingSchema,
  reportAnswers,
  reportNewFindings,
  toReport,
  withoutNulls,
} from '../../executors/results/finding-answer.ts';
import {
  convertReleasedFindings,
  findingsInLists,
  type ReleasedFinding,
  releasedFindingSchema,
  releasedListsSchema,
  reportOmissions,
} from './released-answer.ts';

const mark = {
  fromRepair: z.boolean().describe('True only if a repair since an earlier check has caused it.').optional(),
};
const finding = newFindingSchema
  .extend({ kind: z.enum([...ANSWER_KINDS, 'unbuilt']), ...mark })
  .partial({ kind: true, severity: true });
const answer = findingAnswerSchema.extend(mark);

/** The fields that a client's structured output offers. They are open, so that it does not reject a released format. */
export const OFFERED_FIELDS = {
  findings: z.array(finding.loose()).optional(),
  answers: z.array(answer).optional(),
};

const findingOfAnyFormat = finding
  .extend(releasedFindingSchema.partial({ status: true }).shape)
  .extend({ kind: finding.shape.kind.catch(undefined) })
  .refine(({ kind, status }) => (kind ?? status) !== undefined, {
    path: ['kind'],
    message: `expected one of ${ANSWER_KINDS.join(', ')} or unbuilt`,
  });

/** The fields of an answer besides `criteria`, in any format. */
export const findingFieldsSchema = releasedListsSchema.extend({
  findings: z.array(z.preprocess(withoutNulls, findingOfAnyFormat)).default([]),
  answers: z.array(z.preprocess(withoutNulls, answer)).optional(),
});

/** What decides how the findings in an answer are read. */
export interface FindingContext {
  /** The commit that is checked. */
  readonly commit: string;
  /** The findings that the tester may answer. */
  readonly findings: readonly Finding[];
  /** Whether the tester is a model, and not a program or a function. */
  readonly isModel: boolean;
  /** Why the tester's answer proves nothing, such as that it ran no command. Undefined if it counts as evidence. */
  readonly whyUnproven: string | undefined;
}

interface ReadFindings {
  readonly reports: readonly FindingReport[];
  readonly unbuilt: readonly ReleasedFinding[];
  /** Whether the answer has none of the fields that came after release 0.7.0. */
  readonly isReleasedFormat: boolean;
}

/** Converts the fields to reports. An answer that proves nothing can only raise suspicions. */
export function readFindings(fields: z.output<typeof findingFieldsSchema>, context: FindingContext): ReadFindings {
  const isProven = context.whyUnproven === undefined;
  const given = isProven ? context.findings : [];
  const withStatus = [...findingsInLists(fields)];
  const drafts: DraftReport[] = [];
  for (const { fromRepair, kind, status, ...one } of fields.findings) {
    if (kind === 'unbuilt' || status === 'unbuilt') withStatus.push({ ...one, status: 'unbuilt' });
    else if (status !== undefined) withStatus.push({ ...one, status });
    else drafts.push({ ...one, kind, is: 'reproduced', isFromRepair: fromRepair || undefined });
  }
  const isReleasedFormat = fields.answers === undefined && fields.findings.every(({ status }) => status !== undefined);
  const converted = convertReleasedFindings(withStatus, given);
  const raised = [...drafts, ...converted.filter(({ id }) => id === undefined)];
  const reports = [
    ...(isReleasedFormat ? reportOmissions(context.findings, context) : []),
    ...converted.filter(({ id }) => id !== undefined).map(toReport),
    ...reportAnswers(fields.answers ?? [], given),
    ...reportNewFindings(isProven ? raised : raised.map((one) => ({ ...one, is: 'suspected' }))),
  ];
  return { reports, unbuilt: withStatus.filter(({ status }) => status === 'unbuilt'), isReleasedFormat };
}
