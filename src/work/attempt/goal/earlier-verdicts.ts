/** Adds the result of the earlier tests to the report of a tester. A failure is known damage, whatever the tester has said. */

import { hash } from 'node:crypto';
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_OUTPUT_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import { asData, clip, listText, shortened } from '#base/values/text.ts';
import { NO_DAMAGE } from '#domain/goal/damage.ts';
import type { CriterionVerdict, GoalCheck } from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { type Blame, failingIn, type ResultCommit } from '../../checks/earlier-tests/blame.ts';
import { failingAssertions } from '../../checks/failure-excerpts.ts';
import { type AttemptOutcome, parked } from '../outcome.ts';

/** A commit of the result, with those of its items that the run can still take out. */
export interface OwnedCommit extends ResultCommit {
  readonly id: string;
  readonly items: readonly Pick<ItemJson, 'id' | 'title'>[];
}

/** The bare ids of the tasks whose earlier tests have run, and the failures of those tests. */
export interface EarlierResult {
  readonly tasks: readonly string[];
  readonly blames: readonly Blame<OwnedCommit>[];
}

const MAX_NAMED = 5;
const MAX_NAME_CHARS = 70;

/** The planner and the user both read this. It is short, because a question shows only the start of the evidence. */
const CHOICE = 'The code needs a repair, unless the goal asks for that change, which only the user can accept.';

/**
 * `outcome` with an unmet verdict for each item that has broken earlier tests, unless the key of those tests is among those
 * that the user has `accepted`. An outcome without a check stays as it is.
 */
export function withEarlierTests(
  outcome: AttemptOutcome,
  { blames, tasks }: EarlierResult,
  accepted: readonly string[],
): AttemptOutcome {
  const { result } = outcome;
  if ((outcome.kind !== 'completed' && outcome.kind !== 'failed') || result?.check === undefined) return outcome;
  const open = blames.filter((blame) => !accepted.includes(keyOf(blame)));
  const earlierTests: GoalCheck['earlierTests'] = tasks.map((task) => {
    const own = blames.filter(({ editors }) => editors.some((commit) => commit.task === task));
    const failing = own.flatMap(({ judgement }) => failingIn(judgement)).slice(0, MAX_EVIDENCE_ITEMS);
    return {
      task,
      outcome: own.length === 0 ? 'passed' : 'failed',
      failing: failing.map((name) => clip(plain(name), MAX_LINE_CHARS)),
      ...(own.some((blame) => open.includes(blame)) && { isUnaccepted: true }),
    };
  });
  const verdicts = new Map(result.check.criteria.map((verdict) => [verdict.id, verdict]));
  const blamed = new Set<string>();
  for (const blame of open) {
    const items = blame.culprit.items.map(({ id, title }) => ({ id, text: title }));
    for (const criterion of items.length > 0 ? items : [NO_DAMAGE]) {
      verdicts.set(criterion.id, { ...criterion, ...describeDamage(blame, verdicts.get(criterion.id)) });
      blamed.add(criterion === NO_DAMAGE ? 'the result' : criterion.id);
    }
  }
  const check = { ...result.check, criteria: [...verdicts.values()], earlierTests };
  if (open.length === 0) return { ...outcome, result: { ...result, check } };
  const lines = [...new Set(open.map(summaryOf))];
  const own = `earlier tests fail with ${listText([...blamed], MAX_NAMED)}`;
  const reason = shortened(outcome.kind === 'failed' ? `${own}; ${outcome.reason}` : own, MAX_LINE_CHARS);
  return {
    ...outcome,
    ...parked({ code: 'GOAL_UNMET', reason }),
    output: shortened([...lines, outcome.output].join('\n'), MAX_OUTPUT_CHARS),
    result: { ...result, summary: reason, check },
  };
}

/** The verdict on a criterion whose work has broken earlier tests. It keeps what else was `given` against that criterion. */
function describeDamage(
  blame: Blame<OwnedCommit>,
  given: CriterionVerdict | undefined,
): Pick<CriterionVerdict, 'brokenTests' | 'damage' | 'evidence' | 'status'> {
  const { culprit, judgement } = blame;
  const summary = summaryOf(blame);
  const output = 'failure' in judgement ? failingAssertions(judgement.failure.output) : 'verify ran no test';
  const lines = [
    summary,
    CHOICE,
    `The cause is the work of task ${culprit.task}.`,
    given?.status !== 'met' && given?.evidence,
    output,
  ];
  const evidence = shortened(lines.filter(Boolean).join('\n'), MAX_STATEMENT_CHARS);
  const damage = [...new Set([...(given?.damage ?? []), summary])];
  const brokenTests = [...new Set([...(given?.brokenTests ?? []), keyOf(blame)])];
  return { status: 'unmet', evidence, damage, brokenTests };
}

/** Identifies the failing tests, or else their editor. It is the same when the work comes back, so an acceptance covers it. */
function keyOf({ editors, judgement }: Blame<OwnedCommit>): string {
  const names = failingIn(judgement).toSorted();
  return hash('sha256', JSON.stringify(names.length > 0 ? names : { editor: editors[0]?.owner }));
}

/** Names the failing tests, or else their editor. */
function summaryOf({ editors, judgement }: Blame<OwnedCommit>): string {
  const names = failingIn(judgement)
    .toSorted()
    .map((name) => asData(clip(name, MAX_NAME_CHARS)));
  const tests = listText(names, MAX_NAMED) || `the tests that ${editors[0]?.owner} has changed`;
  return `Tests fail as they were before they were edited: ${tests}.`;
}
