/** Runs the checks whose findings the gate decides on. */

import { ifCode } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { oneLine } from '#base/values/text.ts';
import { CI_SOURCE } from '#domain/run/follow.ts';
import type { EarlierTests, Hold, Review } from '#domain/task/evidence.ts';
import { isReviewUpToDate } from '#domain/task/review.ts';
import { findResolvedDocuments } from '../../checks/documentation.ts';
import type { RemovedTests } from '../../checks/weakened/author-tests.ts';
import { findWeakenedChecks } from '../../checks/weakened/find.ts';
import { mayDependOnTasks } from '../../merge-queue/test-references.ts';
import { holdOf } from '../endings/holds.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { AttemptEffect, CommittedChange, GateFindings } from '../steps.ts';
import { checkEarlierTests } from './earlier-tests.ts';
import { lostTestsOf } from './lost-tests.ts';

/**
 * Checks a change for known damage, lost tests, weakened checks and edits of existing tests. Kinds of holds with a single finding
 * come first, so that truncating the list drops no kind.
 */
export async function runChecks(attempt: ActiveAttempt, order: AttemptEffect<'inspect'>): Promise<GateFindings> {
  const { spec, task, worktree } = attempt;
  const { commit, start } = order.change;
  if (await attempt.isRequested?.(commit)) return { holds: [], details: '', isRequested: true };
  const lost = await lostTestsOf(worktree, commit);
  const weakened = (await findWeakenedChecks(worktree, { commit, repairsCi: task.source === CI_SOURCE, spec })).filter(
    ({ about }) => (about === 'tests' ? spec.testChanges : spec.checkChanges) !== 'allow',
  );
  const removed = await removedAuthorTests(attempt, commit);
  const guards = weakened.filter(({ about }) => about === 'guards').map(({ text }) => text);
  // A user who approves a changed guard must have seen it, so those findings come first.
  const weakenings = [...new Set([...guards, ...removed.texts, ...weakened.map(({ text }) => text)])];
  const losses = lost === undefined ? [] : [holdOf('test-loss', lost.reason)];
  const loosenings = weakenings.map((text) => holdOf('weakened', text));
  const damage = await holdsForDamage(attempt);
  const holds = [...damage, ...losses, ...loosenings];
  const isForReviewer = guards.length + damage.length === 0 && goesToReviewer(attempt, order);
  // A user who must decide on another hold gets the result of the earlier tests with it.
  const mayDefer = order.mayDefer && (isForReviewer || holds.length === 0);
  const checked = await checkEarlierTests(attempt, { start, commit, isForReviewer, mayDefer });
  const earlier = checked !== undefined && 'evidence' in checked ? checked : undefined;
  const edits = earlier?.finding === undefined ? [] : [holdOf('earlier-tests', earlier.finding)];
  const acceptance = isForReviewer ? await findKeptAcceptance(attempt, order.change, [...holds, ...edits]) : undefined;
  return {
    acceptance,
    checked: { earlierTests: earlier?.evidence.outcome },
    holds: [
      ...damage,
      // Without an accepted loss, the merge queue would return the work for it again.
      ...(acceptance?.holds.filter(({ kind }) => kind === 'test-loss') ?? losses),
      ...edits,
      ...loosenings,
    ],
    changesGuards: guards.length > 0,
    details: [lost?.output, earlier?.output, removed.output].filter((text) => text !== undefined).join('\n\n'),
    ...present({
      earlierTests: earlier?.evidence,
      addedTests: await listTestsForQueue(attempt, earlier?.evidence),
      obsoleteTests: earlier?.obsoleteTests,
      failure: checked !== undefined && 'failure' in checked ? checked.failure : undefined,
      machineFault: checked !== undefined && 'machineFault' in checked ? checked.machineFault : undefined,
    }),
  };
}

/** The files whose earlier versions the merge queue must run, because they are deferred and no goal check will. */
async function listTestsForQueue(
  { lease, spec }: ActiveAttempt,
  tests: EarlierTests | undefined,
): Promise<readonly string[] | undefined> {
  if (tests?.outcome !== 'deferred') return undefined;
  // Commands that select their tests by the tasks of a batch cannot run on the whole result.
  return mayDependOnTasks({ worktree: spec }) || !(await lease.task()).mayLeaveTests ? tests.files : undefined;
}

/**
 * The task's latest review, if it has accepted `holds` and the work has changed since only by a resolution of conflicts in
 * documentation. No hold or required change may be about those documents.
 */
async function findKeptAcceptance(
  { lease, merger, spec, worktree }: ActiveAttempt,
  change: CommittedChange,
  holds: readonly Hold[],
): Promise<Review | undefined> {
  const task = await lease.task();
  const reviews = task.evidence?.reviews ?? [];
  const last = reviews.at(-1);
  if (last?.verdict !== 'approve' || last.holds.length === 0 || !isReviewUpToDate(last, task, holds)) return undefined;
  const resolution = { earlier: last, later: change, commands: [spec.setup, spec.verify].join('\n') };
  const paths = await merger.patiently(() => findResolvedDocuments(worktree, resolution)).catch(ifCode('BAD_INPUT'));
  const named = reviews.flatMap((one) => [one.holds.map(({ text }) => text), one.comments.map(({ file }) => file)]);
  return paths?.every((path) => !named.join().includes(path)) ? last : undefined;
}

/** The hold for the damage that the second pass has reproduced and left. Empty if there is none, or if a tester follows. */
async function holdsForDamage({ lease, spec }: ActiveAttempt): Promise<readonly Hold[]> {
  const summaries = spec.secondPass && (await lease.task()).unjudgedDamage;
  return summaries ? [holdOf('damage', `the second pass has left damage: ${oneLine(summaries.join(' '))}`)] : [];
}

/** The author's tests that the second pass or a later round has removed, unless the task may remove tests. */
async function removedAuthorTests({ lease, spec, worktree }: ActiveAttempt, commit: string): Promise<RemovedTests> {
  if (!spec.secondPass || spec.testChanges === 'allow') return { texts: [] };
  const { authorWork, secondPass: pass } = await lease.task();
  if (authorWork === undefined || pass?.state !== 'done' || pass.authorCommit === commit) return { texts: [] };
  const { findRemovedAuthorTests } = await import('../../checks/weakened/author-tests.ts');
  return findRemovedAuthorTests(worktree.place, { start: authorWork.start, authorCommit: pass.authorCommit, commit });
}

/** Whether the findings about a change go to a reviewer agent, and not to a user. */
function goesToReviewer({ spec, task }: ActiveAttempt, { change, review }: AttemptEffect<'inspect'>): boolean {
  const isForUser = change.held !== undefined || review !== undefined || task.approvedCommit === change.commit;
  return spec.review !== undefined && !isForUser;
}
