/** The fields of an answer in which an agent raises findings (`findings`) and answers known ones by id (`answers`). */
import * as z from 'zod';
import { MAX_NEW_FINDINGS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { keptItems, shortened } from '#base/values/text.ts';
import {
  bySeverity,
  FINDING_KINDS,
  type Finding,
  type FindingReport,
  SEVERITIES,
} from '#consensus/tasks/findings/finding.ts';

/** The kinds that an agent can give. */
export const ANSWER_KINDS = z.enum(FINDING_KINDS).exclude(['unclassified']).options;

const text = z.string().trim();
const kind = z.enum(ANSWER_KINDS);
const severity = z.enum(SEVERITIES);

/** An item of `findings`. */
export const newFindingSchema = z.object({ summary: text, evidence: text, kind, severity });

/** An item of `answers`. Parse it after `withoutNulls`. */
export const findingAnswerSchema = z.object({
  id: text,
  state: z.enum(['reproduced', 'repaired', 'absent', 'duplicate']),
  of: text.optional(),
  evidence: text.optional(),
  kind: kind.optional(),
  severity: severity.optional(),
});

/** An answer. Only that of a tester has `fromRepair`. */
type FindingAnswer = z.output<typeof findingAnswerSchema> & { readonly fromRepair?: boolean | undefined };

/** A report as an agent has written it, before its texts are limited. */
export type DraftReport = Pick<FindingReport, 'is'> & {
  readonly [Key in keyof FindingReport]?: FindingReport[Key] | undefined;
};

/** An object without its null fields, which a model writes for those that it leaves out. Other values are unchanged. */
export function withoutNulls(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== null));
}

/** The reports of new findings, the most severe first. A defect or regression that was `reproduced` without evidence is only suspected. */
export function reportNewFindings(drafts: readonly DraftReport[]): readonly FindingReport[] {
  const reports = bySeverity(drafts.filter(({ evidence, summary }) => summary || evidence)).map((draft) => {
    const { evidence, is, summary } = draft;
    const isShown =
      is !== 'reproduced' || (draft.kind !== 'defect' && draft.kind !== 'regression') || (summary && evidence);
    return toReport({
      ...draft,
      summary: summary || evidence,
      evidence: summary && evidence,
      is: isShown ? is : 'suspected',
    });
  });
  return keptItems(reports, MAX_NEW_FINDINGS, (omitted) => ({
    is: 'suspected',
    summary: `${omitted.length} more findings were omitted`,
  }));
}

/** The order in which answers apply, so that the worse of two about one problem counts. */
const ANSWER_ORDER = ['duplicate', 'absent', 'repaired', 'reproduced'] as const;

/** The reports in the answers about the findings `given`. Answers about other ids are dropped. */
export function reportAnswers(answers: readonly FindingAnswer[], given: readonly Finding[]): readonly FindingReport[] {
  const ids = new Set<string | undefined>(given.map(({ id }) => id));
  const valid = answers.filter(
    ({ id, of, state }) => ids.has(id) && (state !== 'duplicate' || (ids.has(of) && of !== id)),
  );
  return ANSWER_ORDER.flatMap((is) =>
    valid
      .filter(({ state }) => state === is)
      .map(({ evidence, fromRepair, id, kind: corrected, of, severity: rated }) => {
        if (is === 'duplicate') return toReport({ id, is, of });
        // The command that has shown a finding stays, so that a later tester can try it again.
        const isNew = is === 'reproduced' || given.find((one) => one.id === id)?.evidence === undefined;
        const isFromRepair = (is === 'reproduced' && fromRepair) || undefined;
        return toReport({
          id,
          is,
          isFromRepair,
          kind: corrected,
          severity: rated,
          evidence: isNew ? evidence : undefined,
        });
      }),
  );
}

/** A draft as the log takes it: without empty or foreign fields, and with limited texts. */
export function toReport(draft: DraftReport): FindingReport {
  const { duplicates, evidence, id, is, isChangeRequest, isFromRepair, of, summary } = draft;
  return {
    is,
    ...present({ id, of, kind: draft.kind, severity: draft.severity, isChangeRequest, isFromRepair }),
    ...present({ summary: toStatement(summary), evidence: toStatement(evidence) }),
    ...(duplicates?.length && { duplicates }),
  };
}

/** An agent's text as the log takes it: limited, and without the lone surrogates that JSON allows. Undefined if it is empty. */
export function toStatement(whole: string | undefined): string | undefined {
  return whole ? shortened(whole.replaceAll(/\p{Cs}/gu, '\uFFFD'), MAX_STATEMENT_CHARS) : undefined;
}
