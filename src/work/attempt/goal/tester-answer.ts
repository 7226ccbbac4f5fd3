/** Turns the answer of a tester into the end of its attempt. */

import * as z from 'zod';
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_OUTPUT_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { isTruncated } from '#base/shell/output.ts';
import { present } from '#base/values/present.ts';
import { asData, counted, firstItems, oneLine, shortened } from '#base/values/text.ts';
import {
  bySeverity,
  type Finding,
  type FindingReport,
  isDamage,
  isOpenFinding,
  isTriedAgain,
  needsRepair,
  withFindingIds,
} from '#domain/findings/finding.ts';
import { FindingSet } from '#domain/findings/finding-set.ts';
import { NO_DAMAGE } from '#domain/goal/damage.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import {
  CRITERION_STATUSES,
  type Criterion,
  type CriterionVerdict,
  type Defect,
  type GoalCheck,
  hasItems,
  isPassing,
  verdictWord,
} from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { defectText } from '#prompts/passages.ts';
import type { ExecutionResult, JsonSchema } from '../../executors/port.ts';
import { withoutNulls } from '../../executors/results/finding-answer.ts';
import { outcomeSchema, toItemOutcome } from '../../executors/results/item-answer.ts';
import { type CompletedAttempt, type FailedAttempt, parked } from '../outcome.ts';
import { markedValues, NO_VERDICT_IN_END } from '../reviewer/verdict.ts';
import { asAccepted, asRegressions, type IsUnasked } from './asked-changes.ts';
import type { RoleQuestion } from './port.ts';
import { withDamage } from './tester-damage.ts';
import { type FindingContext, findingFieldsSchema, OFFERED_FIELDS, readFindings } from './tester-findings.ts';
import type { ItemVerdict } from './tester-items.ts';
import { judgeItem } from './tester-items.ts';
import { unbuiltVerdicts } from './unbuilt-parts.ts';

const verdict = z.object({ id: z.string(), status: z.enum(CRITERION_STATUSES), evidence: z.string().trim() });

const verdicts = z.array(
  z.preprocess(withoutNulls, verdict.extend({ outcome: z.preprocess(withoutNulls, outcomeSchema).optional() })),
);
const answerSchema = z.preprocess(withoutNulls, findingFieldsSchema.extend({ criteria: verdicts }));

/** The schema of a tester's structured output. */
export function checkSchema(goal: RunGoal): JsonSchema {
  const offered = hasItems(goal) ? verdict.extend({ outcome: outcomeSchema.optional() }) : verdict;
  return z.toJSONSchema(z.object({ criteria: z.array(offered), ...OFFERED_FIELDS }), { target: 'openapi-3.0' });
}

/** The task in the ids of new findings until the log has given them theirs. No task has a space in its id. */
const UNLOGGED = 'not logged';

/** What a report is about. */
interface Reported extends Pick<FindingContext, 'findings'>, Pick<GoalCheck, 'commit' | 'terms' | 'tree'> {
  /** The bare id of the tester's task. */
  readonly task: string;
  /** The items of the run, with what was claimed about them. */
  readonly items?: readonly ItemJson[];
  /** The summaries of the damage that the user has accepted. */
  readonly accepted?: readonly string[];
}

interface Asked extends FindingContext, Reported {
  /** The random id in the marker of the verdict. */
  readonly id: string;
  readonly criteria: readonly Criterion[];
  /** The verdicts on those of `criteria` about which the tester was not asked. */
  readonly carried?: readonly CriterionVerdict[];
  /** Whether an unanswered defect is an error. Otherwise it keeps its state. */
  readonly needsAllAnswers: boolean;
  /** Absent if the tester need not quote the goal for a behavior change. */
  readonly isUnasked?: IsUnasked | undefined;
}

/**
 * Reads a tester's answer as a goal check. A criterion without exactly one acceptable verdict is an error, and is
 * `blocked` in the fallback.
 */
export function readCheck(
  { output, structured }: Pick<ExecutionResult, 'output' | 'structured'>,
  asked: Asked,
): ReturnType<RoleQuestion['read']> {
  const { accepted = [], carried = [], commit, criteria, id } = asked;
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
  const verdictOn = (criterion: Criterion): CriterionVerdict => {
    const kept = carried.find((one) => one.id === criterion.id);
    // A tester that sees such a criterion fail is believed, although it was not asked.
    const isRefuted = data.criteria.some((one) => one.id === criterion.id && one.status === 'unmet');
    if (kept !== undefined && !(isRefuted && kept.status === 'met')) return kept;
    const read = readVerdict(criterion.id, data.criteria, asked);
    if (typeof read === 'string') errors.add(read);
    const said =
      typeof read === 'string'
        ? ({ status: 'blocked', evidence: shortened(read, MAX_STATEMENT_CHARS) } as const)
        : read;
    return { id: criterion.id, text: criterion.text, ...said };
  };
  const given = readFindings(data, asked);
  const reported = withReports(given, asked);
  const isAccepted = ({ summary }: Finding): boolean => accepted.includes(summary);
  const unasked = reported.filter((one) => asked.isUnasked?.(one) && !isAccepted(one));
  const reports = asAccepted(asRegressions(given, unasked), reported.filter(isAccepted));
  const unbuilt = data.findings.filter(({ kind }) => kind === 'unbuilt');
  const outcome = concludeCheck(
    { verdicts: [...criteria.map(verdictOn), ...unbuiltVerdicts(unbuilt)], reports },
    asked,
  );
  if (errors.size > 0 && outcome.kind === 'failed') return { errors: [...errors], fallback: outcome };
  const unanswered = withReports(reports, asked).filter(
    (one) => isTriedAgain(one) && (one.state.role !== 'tester' || one.state.commit !== commit),
  );
  const omissions = [
    ...(unanswered.length === 0
      ? []
      : [`try these defects, and add them to "answers": ${asData(unanswered.map((one) => one.id))}`]),
    ...(unasked.length === 0
      ? []
      : [`${UNQUOTED} ${asData(unasked.map((one) => (one.id.startsWith(UNLOGGED) ? one.summary : one.id)))}`]),
  ];
  return omissions.length === 0 || !asked.needsAllAnswers ? outcome : { errors: omissions };
}

/** The end of a tester's attempt with these verdicts and reports, to which it adds the known damage and defects. */
export function concludeCheck(
  {
    reports,
    verdicts: given,
  }: { readonly verdicts: readonly CriterionVerdict[]; readonly reports: readonly FindingReport[] },
  reported: Reported,
): CompletedAttempt | FailedAttempt {
  const { accepted = [], commit, terms, tree } = reported;
  const findings = withReports(reports, reported);
  const damage = findings.filter((one) => isDamage(one) && !accepted.includes(one.summary));
  const [criteria, defects] = [withDamage(given, damage, reported), listDefects(findings)];
  const check = { commit, tree, ...present({ terms }), criteria, ...(defects.length > 0 && { defects }) };
  return outcomeOf(check, { findings, reports });
}

const UNQUOTED =
  'give each of these behavior changes a "quote" with the exact words of the goal that ask for it, or else the kind "regression":';

/** The findings of a tester after its `reports`. */
function withReports(
  reports: readonly FindingReport[],
  { commit, findings: known, task }: Reported,
): readonly Finding[] {
  const findings = new FindingSet(known);
  for (const report of withFindingIds(UNLOGGED, reports)) findings.apply(report, { task, role: 'tester', commit });
  return findings.all;
}

/** The most severe of the findings that need repair. */
function listDefects(findings: readonly Finding[]): readonly Defect[] {
  return bySeverity(findings.filter(needsRepair))
    .slice(0, MAX_EVIDENCE_ITEMS)
    .map(({ evidence = '', summary }) => ({ summary: shortened(summary, MAX_LINE_CHARS), evidence }));
}

/** The one verdict on the criterion `id`, or what the tester must correct. */
function readVerdict(
  id: string,
  all: z.output<typeof verdicts>,
  { items = [], whyUnproven }: Asked,
): ItemVerdict | string {
  const [given, second] = all.filter((one) => one.id === id);
  if (given === undefined || second !== undefined)
    return `${asData(id)} has ${given ? 'several verdicts' : 'no verdict'}`;
  if (given.evidence === '') return `${asData(id)} has no evidence`;
  const said = { status: given.status, evidence: shortened(given.evidence, MAX_STATEMENT_CHARS) };
  const item = items.find((one) => one.id === id);
  const judged = item
    ? judgeItem(item, { ...said, ...(given.outcome && { outcome: toItemOutcome(given.outcome) }) }, items)
    : said;
  if (typeof judged === 'string' || !isPassing(judged) || whyUnproven === undefined) return judged;
  return `"${verdictWord(judged)}" does not count: ${whyUnproven}`;
}

function outcomeOf(
  check: GoalCheck,
  { findings, reports }: { readonly findings: readonly Finding[]; readonly reports: readonly FindingReport[] },
): CompletedAttempt | FailedAttempt {
  const { criteria } = check;
  const defects = findings.filter(needsRepair);
  const others = findings.filter((one) => isOpenFinding(one) && !needsRepair(one) && one.raisedBy.role === 'tester');
  const open = criteria
    .filter((one) => !isPassing(one))
    .map(({ damage, id, isUnbuilt, status, text }) => {
      if (damage !== undefined)
        return `${id === NO_DAMAGE.id ? 'the result' : id} does damage: ${oneLine(damage.join(' '))}`;
      return isUnbuilt ? `not built: ${text}` : `${id} is ${status}`;
    });
  const met = criteria.filter(({ status }) => status === 'met').length;
  const waiting = criteria.length - open.length - met;
  const count = `${met} of ${criteria.length} criteria met${waiting === 0 ? '' : `, ${waiting} open`}`;
  const passed = defects.length === 0 ? count : `${count}, but with ${counted(defects.length, 'defect')}`;
  const summary = open.length === 0 ? passed : shortened(`${count}: ${open.join(', ')}`, MAX_LINE_CHARS);
  const lines = [
    ...defects.map(({ evidence = '', kind, summary: text }) => `${kind}: ${defectText({ evidence, summary: text })}`),
    ...criteria.map((one) => `${one.id}: ${verdictWord(one)}\n${one.evidence}`),
    ...others.map(({ evidence = '', summary: text }) => `not covered by a criterion: ${text}\n${evidence}`.trim()),
  ];
  const output = shortened(lines.map((text) => text.replaceAll('\n', '\n  ')).join('\n'), MAX_OUTPUT_CHARS);
  const report = { output, result: { status: 'done', summary, check, findings: reports } } as const;
  return open.length === 0
    ? { kind: 'completed', ...report }
    : { ...parked({ code: 'GOAL_UNMET', reason: summary }), ...report };
}
