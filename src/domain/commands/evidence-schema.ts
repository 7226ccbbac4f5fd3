/**
 * The validation of `schema.ts` for the types of `evidence.ts` and `goal.ts`. Text and lists from agents and test runners are
 * truncated instead of rejected, because the end of an attempt must be recorded in any case.
 */

import * as z from 'zod';
import {
  MAX_CRITERIA,
  MAX_DEPENDENCIES,
  MAX_EVIDENCE_ITEMS,
  MAX_FINDING_REPORTS,
  MAX_GOAL_CHARS,
  MAX_ITEMS,
  MAX_LARGE_SPECIFICATION_BYTES,
  MAX_LINE_CHARS,
  MAX_NOTE_CHARS,
  MAX_PATTERN_CHARS,
  MAX_REVIEW_COMMENT_CHARS,
  MAX_STATEMENT_CHARS,
  MAX_TASK_FILES,
  MAX_WORK_CHARS,
} from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import { FINDING_KINDS, FINDING_STATES, SEVERITIES } from '../findings/finding.ts';
import { CRITERION_STATUSES, ROLES } from '../goal/goal.ts';
import { ITEM_OUTCOMES, PROOF_OUTCOMES } from '../item/item.ts';
import { normalisePattern } from '../machine/glob.ts';
import { CAUSE_KINDS, LIMIT_KINDS } from '../task/cause.ts';
import {
  EARLIER_OUTCOMES,
  HOLD_KINDS,
  RESULT_STATUSES,
  REVIEW_CONDITIONS,
  REVIEW_COVERAGES,
  REVIEW_VERDICTS,
} from '../task/evidence.ts';

export const objectId = z.string().regex(/^[0-9a-f]{40}([0-9a-f]{24})?$/, 'expected a full commit id');

const line = z.string().transform((text) => clip(text, MAX_LINE_CHARS));
const paragraph = z.string().transform((text) => clip(text, MAX_NOTE_CHARS));
const statement = z.string().transform((text) => clip(text, MAX_STATEMENT_CHARS));
const count = z.int().min(0);
const name = z.string().min(1).max(128);

function firstOf<Item extends z.ZodType>(item: Item): z.ZodType<z.output<Item>[], z.input<Item>[]> {
  return z.array(item).transform((items) => items.slice(0, MAX_EVIDENCE_ITEMS));
}

const agentChoice = z.strictObject({
  agent: name.exactOptional(),
  executor: z.string().min(1).max(MAX_WORK_CHARS).exactOptional(),
  model: name.exactOptional(),
});

export const reviewSpec = agentChoice.extend({ when: z.enum(REVIEW_CONDITIONS).exactOptional() });

export const taskRole = agentChoice.extend({
  name: z.enum(ROLES),
  subject: name.exactOptional(),
  area: name.exactOptional(),
  round: z.int().positive().exactOptional(),
  isEarly: z.literal(true).exactOptional(),
});

const criterion = z.strictObject({ id: name, text: z.string().min(1).max(MAX_STATEMENT_CHARS) });

const outcome = z.strictObject({
  is: z.enum(ITEM_OUTCOMES),
  of: name.exactOptional(),
  reason: statement.exactOptional(),
});

const plannedItem = z.strictObject({ source: line.exactOptional(), outcome: outcome.exactOptional() });

export const runGoal = z.strictObject({
  text: z.string().min(1).max(MAX_GOAL_CHARS).exactOptional(),
  specification: z.string().min(1).max(MAX_LARGE_SPECIFICATION_BYTES).exactOptional(),
  title: line.exactOptional(),
  criteria: z
    .array(
      criterion.extend({
        coveredBy: z.array(name).max(MAX_DEPENDENCIES).exactOptional(),
        area: name.exactOptional(),
        item: plannedItem.exactOptional(),
      }),
    )
    .max(MAX_CRITERIA + MAX_ITEMS),
  assumptions: z.array(statement).max(MAX_CRITERIA),
  tester: agentChoice.exactOptional(),
  planner: agentChoice.exactOptional(),
  unfinished: z.literal('skip').exactOptional(),
  uncheckedCi: line.exactOptional(),
});

const findingReport = z
  .strictObject({
    id: name.exactOptional(),
    is: z.enum(FINDING_STATES),
    of: name.exactOptional(),
    duplicates: z.array(name).exactOptional(),
    kind: z.enum(FINDING_KINDS).exactOptional(),
    severity: z.enum(SEVERITIES).exactOptional(),
    summary: statement.exactOptional(),
    evidence: statement.exactOptional(),
    isChangeRequest: z.literal(true).exactOptional(),
    isFromRepair: z.literal(true).exactOptional(),
    about: z
      .strictObject({
        items: z.array(name).max(MAX_ITEMS).exactOptional(),
        isSecurity: z.literal(true).exactOptional(),
        isGap: z.literal(true).exactOptional(),
        quote: line.exactOptional(),
      })
      .exactOptional(),
  })
  .refine(({ id, summary }) => (id === undefined) !== (summary === undefined), 'expected either an id or a summary');

export const findings = z.array(findingReport).transform((reports) => reports.slice(0, MAX_FINDING_REPORTS));

const check = z.strictObject({
  commit: objectId,
  tree: objectId,
  terms: line.exactOptional(),
  criteria: z
    .array(
      criterion.extend({
        status: z.enum(CRITERION_STATUSES),
        evidence: statement,
        isUnbuilt: z.literal(true).exactOptional(),
        outcome: outcome.exactOptional(),
        damage: firstOf(statement).exactOptional(),
        brokenTests: firstOf(line).exactOptional(),
        triedIn: objectId.exactOptional(),
      }),
    )
    // The last one is `NO_DAMAGE`.
    .max(MAX_CRITERIA + MAX_ITEMS + MAX_EVIDENCE_ITEMS + 1),
  uncovered: firstOf(statement).exactOptional(),
  resolvedConcerns: z.array(name).exactOptional(),
  defects: firstOf(
    z.strictObject({ summary: line, evidence: statement, concerns: z.array(name).exactOptional() }),
  ).exactOptional(),
  confirmedConcerns: z.array(z.array(name)).exactOptional(),
  severities: z.array(z.strictObject({ finding: statement, severity: z.enum(SEVERITIES) })).exactOptional(),
  proofs: z
    .array(z.strictObject({ item: name, outcome: z.enum(PROOF_OUTCOMES), names: firstOf(line) }))
    .max(MAX_ITEMS)
    .exactOptional(),
  earlierTests: z
    .array(
      z.strictObject({
        task: name,
        outcome: z.enum(['failed', 'passed']),
        failing: firstOf(line),
        isUnaccepted: z.literal(true).exactOptional(),
      }),
    )
    .exactOptional(),
});

export const pattern = z
  .string()
  .max(MAX_PATTERN_CHARS)
  .transform((text, context) => {
    const normal = normalisePattern(text);
    if (normal !== undefined) return normal;
    context.addIssue({
      code: 'custom',
      message: 'expected a path or glob inside the repository, relative to its root',
    });
    return z.NEVER;
  });

const proposedTask = z.strictObject({
  id: name,
  title: line,
  prompt: z.string().min(1).max(MAX_WORK_CHARS),
  dependsOn: z.array(name).max(MAX_DEPENDENCIES),
  files: z.array(pattern).max(MAX_TASK_FILES).exactOptional(),
  agentName: name.exactOptional(),
  items: z.array(line).max(MAX_ITEMS).exactOptional(),
});

export const agentResult = z.strictObject({
  status: z.enum(RESULT_STATUSES),
  summary: paragraph,
  answer: paragraph.exactOptional(),
  testChanges: paragraph.exactOptional(),
  concerns: firstOf(statement).exactOptional(),
  findings: findings.exactOptional(),
  items: z
    .array(outcome.extend({ id: name }))
    .max(MAX_ITEMS)
    .exactOptional(),
  check: check.exactOptional(),
  proposed: z.array(proposedTask).exactOptional(),
});

export const failureCause = z.strictObject({
  kind: z.enum(CAUSE_KINDS),
  problem: line,
  remedy: line.exactOptional(),
  limit: z.strictObject({ kind: z.enum(LIMIT_KINDS), runId: name.exactOptional() }).exactOptional(),
});

export const deniedCommands = firstOf(paragraph);

export const ungrantable = firstOf(z.strictObject({ command: paragraph, cause: line }));

export const testCounts = z.strictObject({
  passed: count,
  failed: count,
  skipped: count,
  packages: z.int().positive().exactOptional(),
});

const holds = firstOf(z.strictObject({ kind: z.enum(HOLD_KINDS), text: line }));

export const checks = z.strictObject({
  holds: holds.exactOptional(),
  approved: z.strictObject({ holds, commit: objectId.exactOptional() }).exactOptional(),
  earlierTests: z
    .strictObject({
      outcome: z.enum(EARLIER_OUTCOMES),
      files: firstOf(line),
      failing: firstOf(line),
      onlyAdded: z.boolean().exactOptional(),
    })
    .exactOptional(),
  verification: z
    .strictObject({
      command: z.string().max(MAX_WORK_CHARS),
      tree: objectId,
      batchSize: z.int().positive(),
      tests: testCounts.exactOptional(),
      parentTests: testCounts.exactOptional(),
      flaky: line.exactOptional(),
      setupReused: z.boolean().exactOptional(),
    })
    .exactOptional(),
});

const comment = z.strictObject({
  file: line,
  line: z.int().positive().exactOptional(),
  text: z.string().transform((text) => clip(text, MAX_REVIEW_COMMENT_CHARS)),
  finding: line.exactOptional(),
});

export const review = z.strictObject({
  diff: z.string().regex(/^[0-9a-f]{64}$/, 'expected the SHA-256 of a diff'),
  start: objectId,
  commit: objectId,
  verdict: z.enum(REVIEW_VERDICTS),
  summary: paragraph,
  comments: firstOf(comment),
  concerns: firstOf(statement).exactOptional(),
  findings: findings.exactOptional(),
  restatesConcerns: z.literal(true).exactOptional(),
  scope: z.literal('holds').exactOptional(),
  coverage: z.enum(REVIEW_COVERAGES).exactOptional(),
  agent: line,
  executor: line,
  model: line.exactOptional(),
  holds,
});

export const secondPass = z.discriminatedUnion('state', [
  z.strictObject({ state: z.literal('due'), authorCommit: objectId, hasRunCommand: z.literal(true).exactOptional() }),
  z.strictObject({
    state: z.literal('done'),
    authorCommit: objectId,
    commit: objectId,
    notSearched: statement.exactOptional(),
  }),
  z.strictObject({ state: z.literal('not-done'), reason: line }),
]);
