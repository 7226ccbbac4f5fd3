/** Runs the checks whose findings the gate decides on. */

import { ifCode } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { oneLine } from '#base/values/text.ts';
import { CI_SOURCE } from '#consensus/tasks/run/follow.ts';
import type { Hold, Review } from '#consensus/tasks/task/evidence.ts';
import { isReviewRequired, isReviewUpToDate } from '#consensus/tasks/task/review.ts';
import { findResolvedDocuments } from '../../checks/documentation.ts';
import type { RemovedTests } from '../../checks/weakened/author-tests.ts';
import { findWeakenedChecks } from '../../checks/weakened/find.ts';
import { holdOf } from '../endings/holds.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { AttemptEffect, CommittedChange, GateFindings } from '../steps.ts';
import { type AroundRuns, checkEarlierTests } from './earlier-tests.ts';
import { lostTestsOf } from './lost-tests.ts';

/**
 * Checks a change for known damage, lost tests, weakened checks and failing earlier tests. Kinds of holds with a single finding come
 * first, so that truncating the list drops no kind. `withoutAgent` wraps the runs of the earlier tests, unless a review will
 * follow whatever they show.
 */
export async function runChecks(
  attempt: ActiveAttempt,
  order: AttemptEffect<'inspect'>,
  withoutAgent: AroundRuns,
): Promise<GateFindings> {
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
  const acceptance = await findKeptAcceptance(attempt, { change: order.change, holds, isForReviewer });
  const checked = await checkEarlierTests(attempt, {
    start,
    commit,
    accepted: acceptance,
    aroundRuns: await unlessReviewIsDue(attempt, withoutAgent, { holds, isForReviewer }),
    isForReviewer,
    mayDefer: order.mayDefer && holds.length === 0,
  });
  if (checked !== undefined && 'addedTests' in checked) {
    return { ...checked, holds: [], details: '', checked: { earlierTests: 'deferred' } };
  }
  const earlier = checked !== undefined && 'evidence' in checked ? checked : undefined;
  return {
    acceptance,
    checked: { earlierTests: earlier?.isUnconfirmed ? 'unconfirmed' : earlier?.evidence.outcome },
    holds: [
      ...damage,
      // Without an accepted loss, the merge queue would return the work for it again.
      ...(acceptance?.holds.filter(({ kind }) => kind === 'test-loss') ?? losses),
      ...(earlier?.finding === undefined ? [] : [holdOf('earlier-tests', earlier.finding)]),
      ...loosenings,
    ],
    changesGuards: guards.length > 0,
    details: [lost?.output, earlier?.output, removed.output].filter((text) => text !== undefined).join('\n\n'),
    ...present({
      earlierTests: earlier?.evidence,
      failure: checked !== undefined && 'failure' in checked ? checked.failure : undefined,
      machineFault: checked !== undefined && 'machineFault' in checked ? checked.machineFault : undefined,
    }),
  };
}

/**
 * The task's latest review, if it has accepted `holds` and the work has changed since only by a resolution of conflicts in
 * documentation. No hold or required change may be about those documents.
 */
async function findKeptAcceptance(
  { lease, merger, spec, worktree }: ActiveAttempt,
  { change, holds, isForReviewer }: { change: CommittedChange; holds: readonly Hold[]; isForReviewer: boolean },
): Promise<Review | undefined> {
  if (!isForReviewer) return undefined;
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

/** Returns `withoutAgent`, or undefined if the reviewer needs the agent even when the earlier tests pass. */
async function unlessReviewIsDue(
  { lease, spec }: ActiveAttempt,
  withoutAgent: AroundRuns,
  { holds, isForReviewer }: { holds: readonly Hold[]; isForReviewer: boolean },
): Promise<AroundRuns | undefined> {
  if (!isForReviewer) return withoutAgent;
  const { evidence, secondPass } = await lease.task();
  return holds.length > 0 || isReviewRequired(spec, secondPass, evidence?.reviews) ? undefined : withoutAgent;
}

/** Whether the findings about a change go to a reviewer agent, and not to a user. */
function goesToReviewer({ spec, task }: ActiveAttempt, { change, review }: AttemptEffect<'inspect'>): boolean {
  const isForUser = change.held !== undefined || review !== undefined || task.approvedCommit === change.commit;
  return spec.review !== undefined && !isForUser;
}
