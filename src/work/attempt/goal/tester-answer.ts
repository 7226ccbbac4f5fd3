/** Turns the answer of a tester into the end of its attempt. */

import * as z from 'zod';
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_OUTPUT_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { isTruncated } from '#base/shell/output.ts';
import { asData, counted, firstItems, shortened } from '#base/values/text.ts';
import {
  type Finding,
  type FindingReport,
  isOpenFinding,
  isTriedAgain,
  needsRepair,
  withFindingIds,
} from '#consensus/tasks/findings/finding.ts';
import { FindingSet } from '#consensus/tasks/findings/finding-set.ts';
import { toReleasedLists } from '#consensus/tasks/findings/released-lists.ts';
import {
  CRITERION_STATUSES,
  type Criterion,
  type CriterionVerdict,
  type GoalCheck,
} from '#consensus/tasks/goal/goal.ts';
import { defectText } from '#prompts/passages.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { withoutNulls } from '../../executors/results/finding-answer.ts';
import { type CompletedAttempt, type FailedAttempt, parked } from '../outcome.ts';
import { markedValues, NO_VERDICT_IN_END } from '../reviewer/verdict.ts';
import type { RoleQuestion } from './port.ts';
import { type FindingContext, findingFieldsSchema, OFFERED_FIELDS, readFindings } from './tester-findings.ts';
import { unbuiltVerdicts } from './unbuilt-parts.ts';

const verdicts = z.array(z.object({ id: z.string(), status: z.enum(CRITERION_STATUSES), evidence: z.string().trim() }));
const answerSchema = z.preprocess(withoutNulls, findingFieldsSchema.extend({ criteria: verdicts }));

/** The schema of a tester's structured output. It is open, so that a client does not reject the earlier fields. */
export const CHECK_SCHEMA = z.toJSONSchema(z.looseObject({ criteria: verdicts, ...OFFERED_FIELDS }), {
  target: 'openapi-3.0',
});

/** The task in the ids of new findings until the log has given them theirs. No task has a space in its id. */
const UNLOGGED = 'not logged';

interface Asked extends FindingContext, Pick<GoalCheck, 'commit' | 'tree'> {
  /** The random id in the marker of the verdict. */
  readonly id: string;
  /** The bare id of the tester's task. */
  readonly task: string;
  readonly criteria: readonly Criterion[];
  /** Whether an unanswered defect is an error. Otherwise it keeps its state. */
  readonly needsAllAnswers: boolean;
}

/**
 * Reads a tester's answer as a goal check. A criterion without exactly one acceptable verdict is an error, and is
 * `blocked` in the fallback.
 */
export function readCheck(
  { output, structured }: Pick<ExecutionResult, 'output' | 'structured'>,
  asked: Asked,
): ReturnType<RoleQuestion['read']> {
  const { commit, criteria, id, task, tree, whyUnproven } = asked;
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
      return { ...criterion, status: 'blocked', evidence: shortened(evidence, MAX_STATEMENT_CHARS) };
    };
    const [given, second] = data.criteria.filter((one) => one.id === criterion.id);
    if (given === undefined || second !== undefined)
      return blocked(`${asData(criterion.id)} has ${given ? 'several verdicts' : 'no verdict'}`);
    if (given.evidence === '') return blocked(`${asData(criterion.id)} has no evidence`);
    if (given.status === 'met' && whyUnproven !== undefined) return blocked(`"met" does not count: ${whyUnproven}`);
    return { ...criterion, ...given, evidence: shortened(given.evidence, MAX_STATEMENT_CHARS) };
  };
  const { isReleasedFormat, reports, unbuilt } = readFindings(data, asked);
  const findings = new FindingSet(asked.findings);
  for (const report of withFindingIds(UNLOGGED, reports)) findings.apply(report, { task, role: 'tester', commit });
  const judged = [...criteria.map(verdictOn), ...unbuiltVerdicts(unbuilt)];
  const check = { commit, tree, criteria: judged, ...toReleasedLists(findings, reports) };
  const outcome = outcomeOf(check, { findings: findings.all, reports });
  if (errors.size > 0 && outcome.kind === 'failed') return { errors: [...errors], fallback: outcome };
  const unanswered = findings.all.filter(
    (one) => isTriedAgain(one) && (one.state.role !== 'tester' || one.state.commit !== commit),
  );
  if (unanswered.length === 0 || isReleasedFormat || !asked.needsAllAnswers) return outcome;
  return { errors: [`try these defects, and add them to "answers": ${asData(unanswered.map((one) => one.id))}`] };
}

function outcomeOf(
  check: GoalCheck,
  { findings, reports }: { readonly findings: readonly Finding[]; readonly reports: readonly FindingReport[] },
): CompletedAttempt | FailedAttempt {
  const { criteria } = check;
  const defects = findings.filter(needsRepair);
  const others = findings.filter((one) => isOpenFinding(one) && !needsRepair(one) && one.raisedBy.role === 'tester');
  const open = criteria
    .filter(({ status }) => status !== 'met')
    .map(({ id, isUnbuilt, status, text }) => (isUnbuilt ? `not built: ${text}` : `${id} is ${status}`));
  const count = `${criteria.length - open.length} of ${criteria.length} criteria met`;
  const passed = defects.length === 0 ? count : `${count}, but with ${counted(defects.length, 'defect')}`;
  const summary = open.length === 0 ? passed : shortened(`${count}: ${open.join(', ')}`, MAX_LINE_CHARS);
  const lines = [
    ...defects.map(({ evidence = '', kind, summary: text }) => `${kind}: ${defectText({ evidence, summary: text })}`),
    ...criteria.map(({ evidence, id, status }) => `${id}: ${status}\n${evidence}`),
    ...others.map(({ evidence = '', summary: text }) => `not covered by a criterion: ${text}\n${evidence}`.trim()),
  ];
  const output = shortened(lines.map((text) => text.replaceAll('\n', '\n  ')).join('\n'), MAX_OUTPUT_CHARS);
  const report = { output, result: { status: 'done', summary, check, findings: reports } } as const;
  return open.length === 0
    ? { kind: 'completed', ...report }
    : { ...parked({ code: 'GOAL_UNMET', reason: summary }), ...report };
}
