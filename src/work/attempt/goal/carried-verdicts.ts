/**
 * Decides what a tester is asked after an earlier report. A verdict that the changes since then cannot affect is carried: it
 * is copied into the new report, with the commit on which it was reached.
 */

import { type Finding, isDamage, listFindingItems, needsRepair } from '#domain/findings/finding.ts';
import { type CriterionVerdict, type GoalCheck, isPassing, verdictWord } from '#domain/goal/goal.ts';
import { unbuiltCriteria } from '#domain/goal/verdict.ts';
import { type ItemJson, isItemAnswer } from '#domain/item/item.ts';
import { hasState, landsWithRun } from '#domain/item/item-state.ts';
import { isRevert } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { TesterShare } from '#prompts/tester.ts';
import { isDocumentPath } from '../../worktree/conflicts/documents.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';

/** How the result differs from the commit of an earlier report. Trees are compared, because that commit need not be its ancestor. */
export interface ResultDifference {
  /** The paths that differ. */
  readonly paths: readonly string[];
  /** The differing files that all code depends on, such as manifests and build settings. */
  readonly settings: readonly string[];
  /** The files whose change a task has withdrawn: it had changed them in the earlier commit, and does not in the result. */
  readonly withdrawn: readonly string[];
  /** The paths that each commit of the run's unlanded work changes. */
  readonly filesByCommit: ReadonlyMap<string, readonly string[]>;
}

/** What decides the scope of a tester. */
export interface ScopeFacts {
  readonly commit: string;
  readonly share: TesterShare;
  /** The log index at which the tester of the earlier report began. */
  readonly since: number;
  readonly difference: ResultDifference;
  readonly tasks: readonly TaskJson[];
  /** The items that have new tests which `verify` has not run, and which no tester was told of. */
  readonly untested: readonly string[];
}

/** What is left to do of a tester's share. */
export interface TesterScope {
  /** The verdicts that hold without another try. The agent is asked about the other criteria. */
  readonly carried: readonly CriterionVerdict[];
  /** The changed paths that concern this tester. */
  readonly changed: readonly string[];
  /** False if there is no criterion to try, no finding to answer and no code to examine. */
  readonly needsAgent: boolean;
}

/** The scope of a tester that has no earlier report to build on. */
export const WHOLE_SCOPE: TesterScope = { carried: [], changed: [], needsAgent: true };

/** Matches the notes for a release, which need not have the extension of a document. */
const RELEASE_NOTES =
  /(?:^|\/)(?:CHANGE(?:LOG|S)|HISTORY|NEWS)(?:\.txt)?$|(?:^|\/)(?:\.changeset|changelog\.d|newsfragments)\//;

/** Divides the share of a tester into what is carried and what is asked. */
export function decideScope(facts: ScopeFacts): TesterScope {
  const { commit, difference, share, since, tasks, untested } = facts;
  const work = tasks.filter(({ abandoned, role }) => role === undefined && !abandoned);
  const ended = work.filter(({ finishedIndex }) => (finishedIndex ?? 0) > since);
  // Any item may have been built on work that has left the result.
  const hasLostWork =
    ended.some((task) => isRevert(task) || task.takesOut !== undefined || task.state !== 'completed') ||
    difference.withdrawn.some(isSource);
  if (difference.settings.length > 0 || (hasLostWork && difference.paths.length > 0)) return WHOLE_SCOPE;

  // A failure has no known place in the code, so any change may have cured it. On the same commit, a user asks for another try.
  const keepsFailures =
    difference.paths.length === 0 &&
    share.earlier.every((report) => report.commit !== commit) &&
    !ended.some((task) => isRework(task, since));
  const defects = share.findings.filter(
    (one) => needsRepair(one) && (!keepsFailures || isDamage(one) || one.state.role !== 'tester'),
  );
  const ids = share.items.map(({ id }) => id);
  const doubted = new Set([...untested, ...defects.flatMap((one) => listFindingItems(one, ids))]);
  const files = new Map(share.items.map((item) => [item.id, listItemFiles(item, facts)]));
  const isTouched = (id: string | undefined): boolean =>
    files.get(id ?? '')?.some((path) => difference.paths.includes(path)) === true;
  const holds = (verdict: CriterionVerdict): boolean => {
    if (!isPassing(verdict) && (!keepsFailures || verdict.status === 'blocked' || verdict.damage !== undefined))
      return false;
    const item = share.items.find(({ id }) => id === verdict.id);
    if (item === undefined) return difference.paths.length === 0;
    if (doubted.has(item.id) || isTouched(item.id) || isTouched(verdict.outcome?.of)) return false;
    const own = ended.filter(({ id }) => item.tasks.includes(bareId(id)));
    if (hasState(item, 'pending') || own.some((task) => isRework(task, since))) return false;
    // A task that was judged before its merge may have given the item up since.
    return own.length === 0 || !isPassing(verdict) || isAsClaimed(verdict, item);
  };
  const earlier = share.earlier.flatMap(listVerdicts);
  const carried = share.criteria
    .flatMap(({ id, text }) => earlier.findLast((one) => one.id === id && one.text === text) ?? [])
    .filter(holds);

  const judged = share.items.filter(landsWithRun);
  const covered = new Set(judged.flatMap(({ id }) => files.get(id) ?? []));
  const built = new Set([...difference.filesByCommit.values()].flat());
  const uncovered = difference.paths.filter((path) => isSource(path) && built.has(path) && !covered.has(path));
  const asked = share.criteria.filter(({ id }) => !carried.some((one) => one.id === id));
  const isOfOthers = (path: string): boolean =>
    covered.has(path) && asked.every(({ id }) => files.get(id)?.includes(path) === false);
  const needsAgent =
    asked.length > 0 ||
    defects.length > 0 ||
    share.findings.some((one) => isNewConcern(one, { since, work })) ||
    share.earlier.flatMap(unbuiltCriteria).length > 0 ||
    (share.hasRemainder && uncovered.length > 0);
  const changed = difference.paths.filter((path) => !isOfOthers(path));
  // A tester that is called always has a criterion to try, because a program may rely on that.
  return { carried: needsAgent && asked.length === 0 ? carried.slice(1) : carried, changed, needsAgent };
}

/** The verdicts of a report, each with the commit on which it was reached. */
function listVerdicts({ commit, criteria }: GoalCheck): readonly CriterionVerdict[] {
  return criteria.map((verdict) => ({ triedIn: commit, ...verdict }));
}

function isSource(path: string): boolean {
  return !isTestFile(path) && !isDocumentPath(path) && !RELEASE_NOTES.test(path);
}

/** Whether a task repairs or continues earlier work. Any other was planned from the start, and may have been judged before its merge. */
function isRework(task: TaskJson, since: number): boolean {
  return task.submittedIndex > since || isItemAnswer(task);
}

function isAsClaimed(verdict: CriterionVerdict, { commits, needs, state }: ItemJson): boolean {
  return verdictWord(verdict) === (state === 'done' && (commits ?? needs) !== undefined ? 'met' : state);
}

/**
 * The files on which an item depends: the source that is changed by its commits, by those that it needs, and by the groundwork
 * of its tasks. An item that changes no source is about its documents or tests.
 */
function listItemFiles({ commits = [], needs = [] }: ItemJson, { difference, tasks }: ScopeFacts): readonly string[] {
  const filesOf = ({ commit }: { readonly commit: string }) => difference.filesByCommit.get(commit) ?? [];
  const groundwork = tasks
    .filter(({ id }) => commits.some(({ task }) => task === bareId(id)))
    .flatMap(({ parts = [] }) => parts.filter(({ items }) => items.length === 0));
  const own = commits.flatMap(filesOf);
  return [
    ...(own.some(isSource) ? own.filter(isSource) : own),
    ...[...needs, ...groundwork].flatMap(filesOf).filter(isSource),
  ];
}

/** Whether an agent of the `work` has raised a suspicion that the earlier tester could not see. */
function isNewConcern(
  { id, state }: Finding,
  { since, work }: { readonly since: number; readonly work: readonly TaskJson[] },
): boolean {
  const reports = work.flatMap(({ findingReports = [] }) => findingReports);
  return state.is === 'suspected' && reports.some((report) => report.id === id && report.index > since);
}
