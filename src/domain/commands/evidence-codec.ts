/** The type checks of `codec.ts` for the types of `evidence.ts`, `cause.ts` and `goal.ts`. */

import {
  FINDING_KINDS,
  FINDING_STATES,
  type FindingReport,
  type FindingSubject,
  SEVERITIES,
} from '../findings/finding.ts';
import type * as goal from '../goal/goal.ts';
import { CRITERION_STATUSES, ROLES } from '../goal/goal.ts';
import type { FindingSeverity } from '../goal/severity.ts';
import type { ItemClaim, ItemOutcome, ItemProof, PlannedItem } from '../item/item.ts';
import { ITEM_OUTCOMES, PROOF_OUTCOMES } from '../item/item.ts';
import { CAUSE_KINDS, type FailureCause, LIMIT_KINDS, type SharedLimit } from '../task/cause.ts';
import type * as evidence from '../task/evidence.ts';
import {
  EARLIER_OUTCOMES,
  HOLD_KINDS,
  RESULT_STATUSES,
  REVIEW_CONDITIONS,
  REVIEW_COVERAGES,
  REVIEW_VERDICTS,
} from '../task/evidence.ts';
import type { AuthorWork, PassUpdate, SecondPass } from '../task/second-pass-record.ts';
import { list, natural, oneOf, positive, record, text, truth } from './shape.ts';

const texts = list(text);
const choice = { agent: text, executor: text, model: text };
const agentChoice = record<goal.AgentChoice>({}, choice);

const outcomeKind = { is: oneOf(...ITEM_OUTCOMES) };
const outcomeDetails = { of: text, reason: text };
const outcome = record<ItemOutcome>(outcomeKind, outcomeDetails);
const item = record<PlannedItem>({}, { source: text, outcome });
const items = list(record<ItemClaim>({ id: text, ...outcomeKind }, outcomeDetails));

export const runGoal = record<goal.RunGoal>(
  {
    criteria: list(record<goal.PlannedCriterion>({ id: text, text }, { coveredBy: texts, area: text, item })),
    assumptions: texts,
  },
  {
    text,
    specification: text,
    title: text,
    tester: agentChoice,
    planner: agentChoice,
    unfinished: oneOf('skip'),
    uncheckedCi: text,
  },
);

export const taskRole = record<goal.TaskRole>(
  { name: oneOf(...ROLES) },
  { ...choice, subject: text, area: text, round: positive, isEarly: (value) => value === true },
);

const findings = list(
  record<FindingReport>(
    { is: oneOf(...FINDING_STATES) },
    {
      id: text,
      of: text,
      duplicates: texts,
      kind: oneOf(...FINDING_KINDS),
      severity: oneOf(...SEVERITIES),
      summary: text,
      evidence: text,
      isChangeRequest: (value) => value === true,
      isFromRepair: (value) => value === true,
      about: record<FindingSubject>(
        {},
        { items: texts, isSecurity: (value) => value === true, isGap: (value) => value === true, quote: text },
      ),
    },
  ),
);

const check = record<goal.GoalCheck>(
  {
    commit: text,
    tree: text,
    criteria: list(
      record<goal.CriterionVerdict>(
        { id: text, text, status: oneOf(...CRITERION_STATUSES), evidence: text },
        { isUnbuilt: (value) => value === true, outcome, damage: texts, brokenTests: texts, triedIn: text },
      ),
    ),
  },
  {
    terms: text,
    uncovered: texts,
    resolvedConcerns: texts,
    defects: list(record<goal.Defect>({ summary: text, evidence: text }, { concerns: texts })),
    confirmedConcerns: list(texts),
    severities: list(record<FindingSeverity>({ finding: text, severity: oneOf(...SEVERITIES) })),
    proofs: list(record<ItemProof>({ item: text, outcome: oneOf(...PROOF_OUTCOMES), names: texts })),
    earlierTests: list(
      record<goal.CheckedTests>(
        { task: text, outcome: oneOf('failed', 'passed'), failing: texts },
        { isUnaccepted: (value) => value === true },
      ),
    ),
  },
);

const proposed = list(
  record<goal.ProposedTask>(
    { id: text, title: text, prompt: text, dependsOn: texts },
    { files: texts, agentName: text, items: texts },
  ),
);

export const reviewSpec = record<evidence.ReviewSpec>({}, { ...choice, when: oneOf(...REVIEW_CONDITIONS) });

export const agentResult = record<evidence.AgentResult>(
  { status: oneOf(...RESULT_STATUSES), summary: text },
  { answer: text, testChanges: text, concerns: texts, findings, items, check, proposed },
);

export const failureCause = record<FailureCause>(
  { kind: oneOf(...CAUSE_KINDS), problem: text },
  { remedy: text, limit: record<SharedLimit>({ kind: oneOf(...LIMIT_KINDS) }, { runId: text }) },
);

export const testCounts = record<evidence.TestCounts>(
  { passed: natural, failed: natural, skipped: natural },
  { packages: positive },
);

const holds = list(record<evidence.Hold>({ kind: oneOf(...HOLD_KINDS), text }));

const earlierTests = record<evidence.EarlierTests>(
  {
    outcome: oneOf(...EARLIER_OUTCOMES),
    files: list(text),
    failing: list(text),
  },
  { onlyAdded: truth, isUnaccepted: (value) => value === true },
);

const verification = record<evidence.Verification>(
  { command: text, tree: text, batchSize: positive },
  { tests: testCounts, parentTests: testCounts, flaky: text, setupReused: truth },
);

const approved = record<evidence.ApprovedWork>({ holds }, { commit: text });
export const checks = record<evidence.Checks>({}, { holds, approved, earlierTests, verification });

const comments = list(record<evidence.ReviewComment>({ file: text, text }, { line: positive, finding: text }));

export const review = record<Omit<evidence.Review, 'index'>>(
  {
    diff: text,
    start: text,
    commit: text,
    verdict: oneOf(...REVIEW_VERDICTS),
    summary: text,
    comments,
    agent: text,
    executor: text,
    holds,
  },
  {
    model: text,
    concerns: texts,
    findings,
    restatesConcerns: (value) => value === true,
    scope: oneOf('holds'),
    coverage: oneOf(...REVIEW_COVERAGES),
  },
);

type PassIn<State> = Extract<SecondPass, { state: State }>;

const passStates = [
  record<PassIn<'due'>>({ state: oneOf('due'), authorCommit: text }, { hasRunCommand: (value) => value === true }),
  record<PassIn<'done'>>({ state: oneOf('done'), authorCommit: text, commit: text }, { notSearched: text }),
  record<PassIn<'not-done'>>({ state: oneOf('not-done'), reason: text }),
];

export const secondPass = (value: unknown): value is SecondPass => passStates.some((shape) => shape(value));

export const passDetails = {
  findings,
  author: record<AuthorWork>({ start: text, result: agentResult, commentsUpTo: natural }),
  finished: record<NonNullable<PassUpdate['finished']>>(
    { commit: text, output: text, commentsUpTo: natural },
    { result: agentResult },
  ),
};
