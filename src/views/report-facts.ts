/**
 * The report of a run, as data. This file alone selects what a report says, and ranks it. `report.ts` words that as the long form,
 * and `closing/` as the short one. Each has a case for every kind of fact, so that a new kind cannot be added to one form only.
 */

import { type Finding, isOpenFinding, listFindingItems } from '#domain/findings/finding.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { ItemJson, TestProof } from '#domain/item/item.ts';
import { isOutOfTime, PROOF_OUTCOMES } from '#domain/item/item.ts';
import { hasState, itemState, ownState, takesFollowUp } from '#domain/item/item-state.ts';
import { namesChangedFiles } from '#domain/queue/queue-record.ts';
import type { EarlierTests } from '#domain/task/evidence.ts';
import { bareId } from '#domain/task/task-id.ts';
import { isInResult } from '#domain/task/user-messages.ts';
import { approvingReview } from './evidence-summary.ts';
import { isUnverified, reviewLimit } from './evidence-text.ts';
import { byImportance, isOlderRisk, isSuspected, isUrgentFinding } from './finding-text.ts';
import { describeReading } from './fixed-issues.ts';
import { plainCriteria } from './goal-report.ts';
import { readInstructionNote } from './instruction-note.ts';
import { isDismissed, type ReportedItem } from './item-report.ts';
import { listResultFindings, withoutRemovedWork } from './removed-work.ts';
import type { ReportedTask } from './report-row.ts';
import { findItemWait, type ItemWait, listTaskWaits, type ReportedRun } from './waiting-items.ts';

export interface Report {
  readonly runId: string;
  readonly goal: GoalJson | undefined;
  readonly tasks: readonly ReportedTask[];
  /** The tasks whose work is in the result, and has not been taken out again. */
  readonly work: readonly ReportedTask[];
  /** The items of a backlog, in the order of its plan. */
  readonly items: readonly ReportedItem[];
  /** What the tasks wait for, also those without an item. */
  readonly taskWaits: readonly ItemWait[];
  /** What a reader should know about the result. The open findings come first, the worst first. */
  readonly facts: readonly Fact[];
  readonly closedFindings: readonly Finding[];
}

/** How much a fact matters. Even a shortened list keeps an `urgent` one, and the short form may merely count a `minor` one. */
type Rank = 'urgent' | 'ordinary' | 'minor';

/** A fact about a task. */
type TaskFact = Readonly<{ rank: Rank }> &
  Readonly<
    | { kind: 'unverified' }
    /** It has no `reason` while the pass has not finished. */
    | { kind: 'no-second-pass'; reason: string | undefined }
    /** What its second pass has not searched. */
    | { kind: 'unsearched'; text: string }
    | { kind: 'limited-review'; limit: string }
    | { kind: 'changed-tests'; tests: EarlierTests }
    /** A hold on a weakened check, or on lost tests. */
    | { kind: 'weakened'; text: string }
    | { kind: 'changed-instructions'; files: string }
    | { kind: 'abandoned-repair' }
  >;

/** Something that a report says, and the items that it is about. */
export type Fact = Readonly<{ rank: Rank; items: readonly ItemJson[] }> &
  Readonly<
    | (TaskFact & { task: ReportedTask })
    | { kind: 'finding'; finding: Finding }
    /** The older faults of security, in a report that must not name them. */
    | { kind: 'hidden-risks'; count: number }
    /** A criterion that is no item, and is unmet or blocked. */
    | { kind: 'unmet-criterion'; criterion: GoalJson['criteria'][number] }
    /** It has no `task` if a later run has made the commit. */
    | { kind: 'shared-commit'; task: ReportedTask | undefined; commit: string; whyUndivided: string | undefined }
    /** The tests of these done items do not show that they work. */
    | { kind: 'unproven'; outcome: TestProof['outcome'] }
    /** The run has neither a tester nor a second pass. */
    | { kind: 'untried' }
    /** A criterion that is no item, in a run without a tester. */
    | { kind: 'untried-criterion'; text: string }
    /** A change of an issue on GitHub, what CI runs besides `verify`, or the tracked files that `verify` has changed. */
    | { kind: 'changed-issue' | 'unchecked-ci' | 'changed-files'; text: string }
  >;

export interface ReportContext {
  /** Without it, no item waits for more budget, and none is marked as landed. */
  readonly run?: ReportedRun | undefined;
  /** The notices of the merge queue, for a surface that does not show them elsewhere. */
  readonly notices?: readonly string[] | undefined;
  /** Present if anyone may read the report. It then only counts the older faults of security. */
  readonly isPublic?: true;
}

const URGENT = { rank: 'urgent', items: [] } as const;
const ORDINARY = { rank: 'ordinary', items: [] } as const;

export function deriveReport(
  goal: GoalJson | undefined,
  tasks: readonly ReportedTask[],
  { isPublic, notices = [], run }: ReportContext = {},
): Report {
  const { issues, items = [], uncheckedCi } = goal ?? {};
  const runId = tasks[0]?.runId ?? run?.id ?? 'RUN';
  const work = withoutRemovedWork(goal, tasks).filter(isInResult);
  const all = byImportance(listResultFindings(goal, tasks));
  const shown = all.filter((one) => !(isPublic && isOlderRisk(one)));
  const findings = shown.filter(isOpenFinding).map((finding) => toFindingFact(finding, items));
  const hidden = all.filter(isOpenFinding).length - findings.length;
  const isRestDue = run !== undefined && run.result?.into == null;
  const reportItem = (item: ItemJson): ReportedItem => {
    const wait = findItemWait(item, { run, runId: item.run ?? runId, tasks });
    return {
      item,
      wait,
      findings: findings.flatMap((fact) => (fact.items.includes(item) ? fact.finding : [])),
      needsUser: (takesFollowUp(item) && !isDismissed(item, goal) && !isOutOfTime(item)) || wait !== undefined,
      isDismissed: isDismissed(item, goal),
      hasLandedEarly: isRestDue && ownState(item).is === 'done' && itemState(item).delivery === 'landed',
    };
  };
  return {
    ...{ runId, goal, tasks, work, items: items.map(reportItem), taskWaits: listTaskWaits(tasks, run) },
    closedFindings: shown.filter((one) => !isOpenFinding(one)),
    facts: [
      ...findings,
      ...factIf(hidden > 0, { ...ORDINARY, kind: 'hidden-risks', count: hidden }),
      ...describeReading(issues, items).map((text): Fact => ({ ...URGENT, kind: 'changed-issue', text })),
      ...work.flatMap((task) => listTaskFacts(task, items)),
      ...listSharedCommits(items, work),
      ...tasks.flatMap((task) =>
        factIf(task.abandoned === true && !task.role, { ...ORDINARY, kind: 'abandoned-repair', task }),
      ),
      ...(goal === undefined ? [] : listGoalFacts(goal, work)),
      ...(uncheckedCi === undefined ? [] : [{ ...URGENT, kind: 'unchecked-ci', text: uncheckedCi } as const]),
      ...notices.filter(namesChangedFiles).map((text): Fact => ({ ...URGENT, kind: 'changed-files', text })),
    ],
  };
}

function factIf(holds: boolean, fact: Fact): readonly Fact[] {
  return holds ? [fact] : [];
}

/** A finding is about the items that it names. If it names none, it is about the only item of the task that has raised it. */
function toFindingFact(finding: Finding, all: readonly ItemJson[]): Extract<Fact, { kind: 'finding' }> {
  const { kind, raisedBy, severity } = finding;
  const ids = listFindingItems(
    finding,
    all.map(({ id }) => id),
  );
  const ofTask = all.filter((item) => ownState(item).is !== 'continued' && item.tasks.includes(raisedBy.task));
  const items = ids.length === 0 && ofTask.length === 1 ? ofTask : all.filter(({ id }) => ids.includes(id));
  const isMinor = kind === 'older-fault' || severity === 'low' || isSuspected(finding);
  return {
    kind: 'finding',
    finding,
    items,
    rank: isUrgentFinding(finding) ? 'urgent' : isMinor ? 'minor' : 'ordinary',
  };
}

/** The facts about the work of a task. */
function listTaskFacts(task: ReportedTask, all: readonly ItemJson[]): readonly Fact[] {
  const items = all.filter(({ tasks }) => tasks.includes(bareId(task.id)));
  const { secondPass: pass } = task;
  const review = approvingReview(task);
  const [limit, files] = [review && reviewLimit(review), readInstructionNote(task.notes)];
  const reason = pass?.state === 'not-done' ? pass.reason : undefined;
  const facts: readonly (TaskFact | false)[] = [
    isUnverified(task) && { rank: 'urgent', kind: 'unverified' },
    pass !== undefined && pass.state !== 'done' && { rank: 'urgent', kind: 'no-second-pass', reason },
    ...listTestChanges(task),
    pass?.state === 'done' && !!pass.notSearched && { rank: 'minor', kind: 'unsearched', text: pass.notSearched },
    limit !== undefined && { rank: 'urgent', kind: 'limited-review', limit },
    files !== undefined && { rank: 'urgent', kind: 'changed-instructions', files },
  ];
  return facts.flatMap((fact) => (fact ? { ...fact, items, task } : []));
}

function listTestChanges({ evidence }: ReportedTask): readonly TaskFact[] {
  const { approved, earlierTests: tests, holds = [] } = evidence ?? {};
  const weakened = [...holds, ...(approved?.holds ?? [])].flatMap(({ kind, text }): readonly TaskFact[] =>
    kind === 'weakened' || kind === 'test-loss' ? [{ rank: 'ordinary', kind: 'weakened', text }] : [],
  );
  if (tests === undefined || (tests.outcome === 'passed' && tests.onlyAdded)) return weakened;
  return [{ rank: tests.outcome === 'passed' ? 'minor' : 'ordinary', kind: 'changed-tests', tests }, ...weakened];
}

/** The commits of the result that have work on several items, so that neither can be reverted alone. */
function listSharedCommits(all: readonly ItemJson[], work: readonly ReportedTask[]): readonly Fact[] {
  const kept = all.filter((item) => !hasState(item, 'taken-out', 'reverted'));
  const uses = kept.flatMap((item) => (item.commits ?? []).map(({ commit }) => ({ commit, item })));
  return [...Map.groupBy(uses, ({ commit }) => commit)].flatMap(([commit, some]) => {
    // A duplicate has the commits of its original.
    const items = some.flatMap(({ item }) => (some.some((other) => other.item.id === item.of) ? [] : item));
    if (items.length < 2) return [];
    const task = work.find((one) => listMergedCommits(one).includes(commit));
    const isWhole = (task?.parts?.filter(({ isRemoved }) => !isRemoved).length ?? 1) === 1;
    const whyUndivided = isWhole ? (task?.whyUndivided ?? undefined) : undefined;
    // It is expected of a task that no one has tried to divide.
    const rank = task?.parts === undefined && whyUndivided === undefined ? 'ordinary' : 'urgent';
    return { rank, items, kind: 'shared-commit', task, commit, whyUndivided };
  });
}

/** What the goal asks for and the result lacks, and what no one has shown of it. */
function listGoalFacts(goal: GoalJson, work: readonly ReportedTask[]): readonly Fact[] {
  const { items: all = [], status } = goal;
  const isUntested = goal.items !== undefined && status === 'off' && work.length > 0;
  const hasPass = work.some(({ secondPass }) => secondPass?.state === 'done');
  return [
    ...factIf(isUntested && !hasPass, { ...ORDINARY, kind: 'untried' }),
    ...plainCriteria(goal).flatMap((criterion) => {
      if (criterion.isExempt || criterion.status === 'met') return [];
      if (criterion.status !== 'unchecked') return { ...ORDINARY, kind: 'unmet-criterion' as const, criterion };
      return factIf(isUntested, { ...ORDINARY, kind: 'untried-criterion', text: criterion.text });
    }),
    ...PROOF_OUTCOMES.flatMap((outcome) => {
      const items = all.filter((item) => hasState(item, 'done') && item.tests?.outcome === outcome);
      return factIf(outcome !== 'fail-without' && items.length > 0, {
        rank: 'urgent',
        items,
        kind: 'unproven',
        outcome,
      });
    }),
  ];
}
