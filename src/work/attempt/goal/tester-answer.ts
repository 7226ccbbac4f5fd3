/** Turns the answer of a tester into the end of its attempt. */

import * as z from 'zod';
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_OUTPUT_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { isTruncated } from '#base/shell/output.ts';
import { asData, counted, firstItems, keptItems, shortened } from '#base/values/text.ts';
import { bySeverity, SEVERITIES } from '#consensus/tasks/findings/finding.ts';
import type { Concern } from '#consensus/tasks/findings/released.ts';
import {
  CRITERION_STATUSES,
  type Criterion,
  type CriterionVerdict,
  type Defect,
  type GoalCheck,
} from '#consensus/tasks/goal/goal.ts';
import { findingName } from '#consensus/tasks/goal/severity.ts';
import { SPECIFICATION_LEVEL } from '#consensus/tasks/goal/specification.ts';
import { defectText } from '#prompts/passages.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { type CompletedAttempt, type FailedAttempt, parked } from '../outcome.ts';
import { markedValues, NO_VERDICT_IN_END } from '../reviewer/verdict.ts';
import type { EarlierFinding } from './earlier-findings.ts';
import type { RoleQuestion } from './port.ts';
import { unbuiltVerdicts } from './unbuilt-parts.ts';

const texts = z.array(z.string().trim());
const verdicts = z.array(z.object({ id: z.string(), status: z.enum(CRITERION_STATUSES), evidence: z.string().trim() }));
const finding = z.object({
  summary: z.string().trim(),
  evidence: z.string().trim(),
  concerns: texts,
  status: z.enum(['defect', 'unbuilt', 'outside-goal', 'resolved']),
  severity: z.enum(SEVERITIES).optional(),
});
const looseFinding = finding.extend({
  evidence: finding.shape.evidence.nullish(),
  concerns: texts.readonly().nullish(),
  severity: finding.shape.severity.catch(undefined).optional(),
});

type Finding = z.output<typeof looseFinding>;

/**
 * The schema of a tester's answer. The four fields after `findings` are how testers reported up to release 0.5.0, and
 * are read as findings.
 */
const answerSchema = z
  .object({
    criteria: verdicts,
    findings: z.array(looseFinding.extend({ summary: finding.shape.summary.default('') })).nullish(),
    defects: z.array(looseFinding.omit({ status: true })).nullish(),
    uncovered: texts.nullish(),
    resolvedConcerns: texts.nullish(),
    confirmedConcerns: z.array(z.union([texts, z.string().transform((id) => [id])])).nullish(),
  })
  .transform(({ confirmedConcerns, criteria, defects, findings, resolvedConcerns, uncovered }) => ({
    criteria,
    findings: [
      ...(findings ?? []),
      ...(defects ?? []).map((one): Finding => ({ ...one, status: 'defect' })),
      ...(uncovered ?? []).map((summary): Finding => ({ summary, status: 'outside-goal' })),
      ...(confirmedConcerns ?? []).map((concerns): Finding => ({ summary: '', concerns, status: 'outside-goal' })),
      { summary: '', concerns: resolvedConcerns, status: 'resolved' } satisfies Finding,
    ],
  }));

/** The schema of a tester's structured output. It is open, so that a client does not reject the earlier fields. */
export const CHECK_SCHEMA = z.toJSONSchema(
  z.looseObject({ criteria: verdicts, findings: z.array(finding).optional() }),
  {
    target: 'openapi-3.0',
  },
);

interface Asked extends Pick<GoalCheck, 'commit' | 'tree'> {
  readonly id: string;
  /** The level of the log. Below `SPECIFICATION_LEVEL`, an unbuilt part is recorded as a defect. */
  readonly level: number;
  readonly criteria: readonly Criterion[];
  readonly concerns: readonly Concern[];
  /** The findings that the check keeps unless the answer refers to them. */
  readonly inherited?: readonly EarlierFinding[];
  /** Why the tester's answer proves nothing, such as that it ran no command. Undefined if it counts as evidence. */
  readonly whyUnproven: string | undefined;
}

/**
 * Reads a tester's answer as a goal check. A criterion without exactly one acceptable verdict is an error, and is
 * `blocked` in the fallback.
 */
export function readCheck(
  { output, structured }: Pick<ExecutionResult, 'output' | 'structured'>,
  { commit, concerns, criteria, id, inherited = [], level, whyUnproven, tree }: Asked,
): ReturnType<RoleQuestion['read']> {
  const [value, ...more] = structured === undefined ? markedValues(output, id) : [structured];
  if (value === undefined && isTruncated(output)) return { errors: [NO_VERDICT_IN_END] };
  if (value === undefined || more.length > 0)
    return { errors: ['expected exactly one verdict in the required format'] };
  const { data, error } = answerSchema.safeParse(value);
  if (data === undefined) {
    const issues = error.issues.map(({ message, path }) => `${path.join('.') || 'verdict'}: ${message}`);
    return { errors: firstItems(issues, MAX_EVIDENCE_ITEMS) };
  }
  const errors = new Set<string>();
  const verdictOn = ({ id: criterionId, text }: Criterion): CriterionVerdict => {
    const criterion = { id: criterionId, text };
    const blocked = (evidence: string): CriterionVerdict => {
      errors.add(evidence);
      return { ...criterion, status: 'blocked', evidence };
    };
    const [given, second] = data.criteria.filter((one) => one.id === criterion.id);
    if (given === undefined || second !== undefined)
      return blocked(`${asData(criterion.id)} has ${given ? 'several verdicts' : 'no verdict'}`);
    if (given.evidence === '') return blocked(`${asData(criterion.id)} has no evidence`);
    if (given.status === 'met' && whyUnproven !== undefined) return blocked(`"met" does not count: ${whyUnproven}`);
    return { ...criterion, ...given };
  };
  const tried = whyUnproven === undefined ? data.findings : [];
  const kept = inherited.filter((earlier) => !tried.some((one) => refersTo(one, earlier)));
  const findings = data.findings.map(
    (one): Finding => (one.status === 'unbuilt' && level < SPECIFICATION_LEVEL ? { ...one, status: 'defect' } : one),
  );
  const outcome = outcomeOf({
    commit,
    tree,
    criteria: [
      ...criteria.map(verdictOn).map((one) => ({ ...one, evidence: bounded(one.evidence) })),
      ...unbuiltVerdicts(findings.filter(({ status }) => status === 'unbuilt')),
    ],
    ...sortFindings(bySeverity([...findings, ...kept]), { concerns, whyUnproven }),
  });
  return errors.size > 0 && outcome.kind === 'failed' ? { errors: [...errors], fallback: outcome } : outcome;
}

function refersTo({ concerns, summary }: Finding, earlier: EarlierFinding): boolean {
  return (summary !== '' && summary === earlier.summary) || earlier.concerns.some((id) => concerns?.includes(id));
}

const bounded = (text: string): string => shortened(text, MAX_STATEMENT_CHARS);

/**
 * Sorts the findings into the lists of a `GoalCheck`. A defect without evidence is only reported. A concern counts once: as
 * a defect, else as confirmed, else as resolved.
 */
function sortFindings(
  findings: readonly Finding[],
  { concerns, whyUnproven }: Pick<Asked, 'concerns' | 'whyUnproven'>,
): Omit<GoalCheck, 'commit' | 'criteria' | 'tree'> {
  const having = (status: Finding['status']) => findings.filter((one) => one.status === status);
  const unclaimed = new Set(whyUnproven === undefined ? concerns.map(({ id }) => id) : []);
  const claim = (ids: readonly string[]): readonly string[] =>
    [...unclaimed].filter((id) => ids.includes(id) && unclaimed.delete(id));
  const defects: Defect[] = [];
  const uncovered: string[] = [];
  for (const summary of new Set(having('defect').map((one) => one.summary))) {
    const reports = having('defect').filter((one) => one.summary === summary);
    const evidence = [...new Set(reports.flatMap((one) => one.evidence || []))].join('\n');
    if (summary === '' || evidence === '' || whyUnproven !== undefined || defects.length === MAX_EVIDENCE_ITEMS) {
      uncovered.push(`${summary}\n${evidence}`.trim());
      continue;
    }
    const ids = claim(reports.flatMap((one) => one.concerns ?? []));
    defects.push({
      summary: shortened(summary, MAX_LINE_CHARS),
      evidence: bounded(evidence),
      ...(ids.length > 0 && { concerns: ids }),
    });
  }
  const confirmedConcerns: (readonly string[])[] = [];
  for (const { concerns: named, evidence, summary } of having('outside-goal')) {
    const ids = claim(named ?? []);
    // The report shows a confirmed concern in the words of its author.
    if (ids.length > 0) confirmedConcerns.push(ids);
    else uncovered.push(`${summary}\n${evidence ?? ''}`.trim());
  }
  const reported = keptItems(
    uncovered.filter(Boolean),
    MAX_EVIDENCE_ITEMS,
    (omitted) => `${omitted.length} more findings were omitted`,
  ).map(bounded);
  const unrated = new Set(
    [...defects.map(({ summary }) => summary), ...reported, ...confirmedConcerns.flat()].map(findingName),
  );
  const severities = findings.flatMap(({ concerns: ids, severity, summary }) =>
    [findingName(shortened(summary, MAX_LINE_CHARS)), ...(ids ?? [])].flatMap((name) =>
      severity !== undefined && unrated.delete(name) ? { finding: name, severity } : [],
    ),
  );
  return {
    uncovered: reported,
    resolvedConcerns: claim(having('resolved').flatMap((one) => one.concerns ?? [])),
    ...(defects.length > 0 && { defects }),
    ...(confirmedConcerns.length > 0 && { confirmedConcerns }),
    ...(severities.length > 0 && { severities }),
  };
}

function outcomeOf(check: GoalCheck): CompletedAttempt | FailedAttempt {
  const { criteria, defects = [], uncovered } = check;
  const open = criteria
    .filter(({ status }) => status !== 'met')
    .map(({ id, isUnbuilt, status, text }) => (isUnbuilt ? `not built: ${text}` : `${id} is ${status}`));
  const count = `${criteria.length - open.length} of ${criteria.length} criteria met`;
  const passed = defects.length === 0 ? count : `${count}, but with ${counted(defects.length, 'defect')}`;
  const summary = open.length === 0 ? passed : shortened(`${count}: ${open.join(', ')}`, MAX_LINE_CHARS);
  const lines = [
    ...defects.map((one) => `defect: ${defectText(one)}`),
    ...criteria.map(({ evidence, id, status }) => `${id}: ${status}\n${evidence}`),
    ...uncovered.map((text) => `not covered by a criterion: ${text}`),
  ];
  const output = shortened(lines.map((text) => text.replaceAll('\n', '\n  ')).join('\n'), MAX_OUTPUT_CHARS);
  const report = { output, result: { status: 'done', summary, check } } as const;
  return open.length === 0
    ? { kind: 'completed', ...report }
    : { ...parked({ code: 'GOAL_UNMET', reason: summary }), ...report };
}
