/** The fields of an answer in which an agent raises findings (`findings`) and answers known ones by id (`answers`). */
import * as z from 'zod';
import { MAX_ITEMS, MAX_LINE_CHARS, MAX_NEW_FINDINGS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { isId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { keptItems, shortened } from '#base/values/text.ts';
import {
  bySeverity,
  FINDING_KINDS,
  type Finding,
  type FindingReport,
  type FindingSubject,
  SEVERITIES,
} from '#domain/findings/finding.ts';

/** The kinds that an agent can give. A gap is stored as a defect; for a consequence, see `readConsequence`. */
export const ANSWER_KINDS = [...z.enum(FINDING_KINDS).exclude(['unclassified']).options, 'gap', 'consequence'] as const;

const text = z.string().trim();
const kind = z.enum(ANSWER_KINDS);
const severity = z.enum(SEVERITIES);

const subject = z.object({ items: z.array(text), security: z.boolean(), quote: text }).partial();

/** An item of `findings`. */
export const newFindingSchema = z.object({ summary: text, evidence: text, kind, severity, ...subject.shape });

/** An item of `answers`. Parse it after `withoutNulls`. */
export const findingAnswerSchema = z.object({
  id: text,
  state: z.enum(['reproduced', 'repaired', 'absent', 'duplicate']),
  of: text.optional(),
  evidence: text.optional(),
  kind: kind.optional(),
  severity: severity.optional(),
  ...subject.shape,
});

/** An answer. Only that of a tester has `fromRepair`. */
type FindingAnswer = z.output<typeof findingAnswerSchema> & { readonly fromRepair?: boolean | undefined };

/** A report as an agent has written it, before its texts are limited. */
export type DraftReport = Pick<FindingReport, 'is'> &
  z.output<typeof subject> & { readonly kind?: Finding['kind'] | 'gap' | 'consequence' | undefined } & {
    readonly [Key in Exclude<keyof FindingReport, 'about' | 'kind'>]?: FindingReport[Key] | undefined;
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
    const isFault = ['consequence', 'defect', 'gap', 'regression'].includes(draft.kind ?? '');
    const isShown = is !== 'reproduced' || !isFault || (summary && evidence);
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
      .map(({ evidence, fromRepair, id, of, ...corrections }) => {
        if (is === 'duplicate') return toReport({ id, is, of });
        // The command that has shown a finding stays, so that a later tester can try it again.
        const known = given.find((one) => one.id === id);
        const isNew = is === 'reproduced' || known?.evidence === undefined;
        const isFromRepair = (is === 'reproduced' && fromRepair) || undefined;
        return toReport({ ...corrections, id, is, isFromRepair, evidence: isNew ? evidence : undefined }, known);
      }),
  );
}

/**
 * The kind of what the goal itself causes: a change of behavior, which goes into the notes for the release. If it would be
 * damage, it is a regression, because the user has not asked for it in so many words.
 */
function readConsequence({ security, severity: given }: DraftReport, known: Finding | undefined): Finding['kind'] {
  const rated = given ?? known?.severity;
  const isRisk = (security || known?.about?.isSecurity) && rated !== 'low';
  return rated === 'high' || isRisk ? 'regression' : 'behavior-change';
}

/** A draft as the log takes it: without empty or foreign fields, and with limited texts. */
function toReport(draft: DraftReport, known?: Finding): FindingReport {
  const { duplicates, evidence, id, is, isChangeRequest, isFromRepair, of, summary } = draft;
  const rating =
    draft.kind === 'gap'
      ? ({ kind: 'defect', severity: draft.severity ?? 'low' } as const)
      : { kind: draft.kind === 'consequence' ? readConsequence(draft, known) : draft.kind, severity: draft.severity };
  return {
    is,
    ...present({ id, of, ...rating, isChangeRequest, isFromRepair, about: toSubject(draft) }),
    ...present({ summary: toStatement(summary), evidence: toStatement(evidence) }),
    ...(duplicates?.length && { duplicates }),
  };
}

function toSubject(draft: DraftReport): FindingSubject | undefined {
  const items = draft.items?.filter(isId).slice(0, MAX_ITEMS);
  const about = present({
    items: items?.length ? items : undefined,
    isSecurity: draft.security || undefined,
    isGap: draft.kind === 'gap' || undefined,
    quote: toStatement(draft.quote && shortened(draft.quote, MAX_LINE_CHARS)),
  });
  return Object.keys(about).length === 0 ? undefined : about;
}

/** An agent's text within the limit of the log. Undefined if it is empty. */
export function toStatement(whole: string | undefined): string | undefined {
  return whole ? shortened(whole, MAX_STATEMENT_CHARS) : undefined;
}
