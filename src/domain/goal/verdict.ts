/** Combines the reports of a round's testers into one verdict. */

import { isSettled, type TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { shareOf } from './areas.ts';
import { damageVerdicts } from './damage.ts';
import type { CriterionVerdict, Defect, GoalCheck, RunGoal } from './goal.ts';
import { type CheckRound, checkRounds } from './round.ts';

/** The report of the tester's latest attempt; undefined if that ended without one. */
export function reportOf({ last }: TaskRecord): GoalCheck | undefined {
  return last?.result?.check;
}

/** The criteria that a tester has added, with their verdicts, for what the goal asks and no task has built. */
export function unbuiltCriteria(check: GoalCheck | undefined): readonly CriterionVerdict[] {
  return check?.criteria.filter(({ isUnbuilt }) => isUnbuilt) ?? [];
}

/** The id of the unbuilt criterion with the index `at`. It has a space, which that of a plan's criterion cannot have. */
export function unbuiltId(at: number): string {
  return `unbuilt ${at + 1}`;
}

/** The commits on which the testers have reported. */
export function commitsOf(round: CheckRound): ReadonlySet<string> {
  return new Set(round.flatMap((tester) => reportOf(tester)?.commit ?? []));
}

/** What a round has found. Undefined until all its testers have ended, and unless their reports are on one commit. */
export function verdictOf(round: CheckRound, goal: RunGoal): GoalCheck | undefined {
  const reports = round.flatMap((tester) => reportOf(tester) ?? []);
  const [first] = reports;
  if (first === undefined || round.length === 1) return first;
  if (!round.every(hasEnded) || commitsOf(round).size > 1) return undefined;
  const unbuilt = new Map(reports.flatMap(unbuiltCriteria).map((verdict) => [verdict.text, verdict]));
  // Damage counts whichever tester has found it.
  const damaged = new Map(reports.flatMap(damageVerdicts).map((verdict) => [verdict.id, verdict]));
  const criteria = [
    ...round.flatMap((tester) => verdictsBy(tester, shareOf(tester, round, goal))).filter(({ id }) => !damaged.has(id)),
    ...damaged.values(),
    ...[...unbuilt.values()].map((verdict, at) => ({ ...verdict, id: unbuiltId(at) })),
  ];
  const defects = mergeDefects(reports.flatMap((report) => report.defects ?? []));
  return { commit: first.commit, tree: first.tree, criteria, ...(defects.length > 0 && { defects }) };
}

/** Whether a tester has reported or failed. One with a dependency has, and waits for the planner. */
function hasEnded({ last, phase, spec }: TaskRecord): boolean {
  return last !== undefined && last.outcome !== 'cancelled' && (isSettled(phase.state) || spec.dependsOn.length > 0);
}

/** A tester's verdicts on its own criteria. They are `blocked` if it has failed, so that the other areas still count. */
function verdictsBy(tester: TaskRecord, { criteria }: RunGoal): readonly CriterionVerdict[] {
  const given = reportOf(tester)?.criteria.filter(({ id }) => criteria.some((one) => one.id === id));
  const evidence = `its tester, task ${bareId(tester.id)}, ended without a verdict`;
  return given ?? criteria.map(({ id, text }) => ({ id, text, status: 'blocked', evidence }));
}

/** Merges defects with equal summaries, and keeps the evidence of each. */
function mergeDefects(defects: readonly Defect[]): readonly Defect[] {
  return [...Map.groupBy(defects, ({ summary }) => summary)].map(([summary, equal]) => ({
    summary,
    evidence: [...new Set(equal.map(({ evidence }) => evidence))].join('\n'),
  }));
}

/** The latest round that has a verdict, except on a repair that is no longer in the result. */
export function latestReportedRound(tasks: readonly TaskRecord[], goal: RunGoal): CheckRound | undefined {
  return checkRounds(tasks).findLast(
    (round) => !round.some(({ abandoned }) => abandoned) && verdictOf(round, goal) !== undefined,
  );
}
