/** Decides whether a task's commit may enter the merge queue, or needs its agent or a user first. */

import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { RequestedWork } from '#consensus/tasks/commands/queue-command.ts';
import type { Failure } from '#consensus/tasks/queue/merge-policy.ts';
import { CI_SOURCE } from '#consensus/tasks/run/follow.ts';
import type { AgentResult, Checks, Hold } from '#consensus/tasks/task/evidence.ts';
import { isReviewRequired } from '#consensus/tasks/task/review.ts';
import type { Usage } from '#consensus/tasks/task/usage.ts';
import type { WorktreeResult } from '#consensus/tasks/task/worktree.ts';
import { findWeakenedChecks } from '../../checks/weakened/find.ts';
import type { Attempt } from '../open-attempt.ts';
import { parked } from '../outcome.ts';
import type { Verdict } from '../policy.ts';
import type { ReviewOrder } from '../reviewer/port.ts';
import { checkEarlierTests } from './earlier-tests.ts';
import { acceptedKinds, holdReason, testsAllowance } from './holds.ts';
import { forgetLostTests, lostTestsOf } from './lost-tests.ts';
import { rejectionText } from './worktree-feedback.ts';

export interface GateOrder {
  readonly start: string;
  readonly commit: string;
  /** Describes the commit in a verdict. */
  readonly work: WorktreeResult;
  /** The commit that a user has approved, if `commit` is that one or its squashed form. */
  readonly approved: string | undefined;
  /** Why content of the commit is held back. */
  readonly held: string | undefined;
  /** The merge queue may run the earlier tests instead, if the task has only added lines to them. */
  readonly mayDefer: boolean;
  readonly output: string;
  /** What the task's agent has used in this attempt. */
  readonly usage?: Usage | undefined;
  readonly result?: AgentResult | undefined;
}

/** What the merge queue needs to know about work that has passed the gate. */
export interface Pass {
  readonly kind: 'pass';
  readonly checks: Checks;
  readonly request: Pick<RequestedWork, 'addedTests' | 'obsoleteTests' | 'reviewed' | 'tests'>;
}

interface Findings extends Pick<ReviewOrder, 'checked'> {
  readonly holds: readonly Hold[];
  readonly earlierTests?: NonNullable<Checks['earlierTests']>;
  /** Instead of `earlierTests`, if they are left to the merge queue. */
  readonly addedTests?: readonly string[];
  /** Output of the commands behind the holds. */
  readonly details: string;
  /** The commit fails `setup` or `verify`, so its earlier tests cannot judge it. */
  readonly failure?: Failure;
}

/**
 * Collects all findings about a commit, so that one decision covers them. They go to the reviewer if the task has one, and
 * otherwise to a user.
 *
 * @throws the reason of the signal; the errors of `Reviewer.review`.
 */
export async function passGate(attempt: Attempt, order: GateOrder): Promise<Pass | Verdict> {
  const { reviewer, spec, task, worktree } = attempt;
  const { approved, commit, held, output, result, start, usage } = order;
  const isRequested = (await attempt.isRequested?.(commit)) === true;
  const accepted = acceptedKinds(task.evidence?.approvals ?? [], approved);
  const findings = isRequested ? NO_FINDINGS : await find(attempt, order);
  const { addedTests, checked, details, earlierTests, failure, holds } = findings;
  // With `checks`, approving this commit accepts only the holds in it.
  const work = { ...order.work, checks: {} };
  if (failure !== undefined && held === undefined) {
    const message = rejectionText({ ...failure, hasOtherWork: false, ignored: [] });
    return { kind: 'retry', about: 'check', code: failure.code, reason: failure.reason, message, work };
  }
  const checksWith = (all: readonly Hold[]): Checks =>
    present({ holds: all.length === 0 ? undefined : all.slice(0, MAX_EVIDENCE_ITEMS), earlierTests });
  const hold = async (...added: readonly Hold[]): Promise<Verdict> => {
    await forgetLostTests(worktree);
    const pending = [...added, ...holds.filter(({ kind }) => !accepted.has(kind))];
    const checks = checksWith([...added, ...holds]);
    const reason = holdReason(pending, { result, suggestsReviewer: reviewer === undefined && held === undefined });
    return parked({ code: 'NEEDS_APPROVAL', reason, work: { ...work, checks } });
  };
  const pass = (reviewed: string | undefined): Pass => {
    const kinds = new Set([...accepted, ...holds.map(({ kind }) => kind)]);
    const allowance = isRequested ? { tests: 'may-lose' as const } : testsAllowance(kinds, earlierTests);
    return { kind: 'pass', checks: checksWith(holds), request: { ...allowance, ...present({ addedTests, reviewed }) } };
  };
  // Held-back content must not reach a reviewer, who may be another vendor's.
  if (held !== undefined) return hold(holdOf('content', held));
  const areAccepted = holds.every(({ kind }) => accepted.has(kind));
  if (reviewer === undefined || accepted.has('review') || (areAccepted && (await maySkipReview(attempt)))) {
    return areAccepted ? pass(spec.review && approved) : hold();
  }
  const outcome = await reviewer.review({ start, commit, checked, holds, details, output, result, usage });
  if (outcome.kind === 'approved') return pass(outcome.review.diff);
  if (outcome.kind === 'changes') return { ...outcome, kind: 'retry', about: 'held', code: 'NEEDS_APPROVAL', work };
  if (addedTests === undefined) return hold(holdOf('review', outcome.reason));
  // The user decides once, so the earlier tests run now. The reviewer is not asked again.
  return passGate({ ...attempt, reviewer: { review: async () => outcome } }, { ...order, mayDefer: false });
}

/** Reads the task again, because it may have got a verdict in this attempt. */
async function maySkipReview({ lease, spec: { review } }: Attempt): Promise<boolean> {
  return !isReviewRequired(review) && !isReviewRequired(review, (await lease.task()).evidence?.reviews);
}

const NO_FINDINGS: Findings = { holds: [], details: '' };

/** Kinds with a single finding come first, so that truncating the list drops no kind. */
async function find(attempt: Attempt, { approved, commit, held, mayDefer, start }: GateOrder): Promise<Findings> {
  const { spec, task, worktree } = attempt;
  const repairsCi = task.source === CI_SOURCE;
  const lost = await lostTestsOf(worktree, commit);
  const weakened = (await findWeakenedChecks(worktree, { commit, repairsCi, spec })).filter(
    ({ about }) => (about === 'tests' ? spec.testChanges : spec.checkChanges) !== 'allow',
  );
  const involvesDecision = (approved ?? held ?? lost) !== undefined || weakened.length > 0;
  const checked = await checkEarlierTests(attempt, { start, commit, mayDefer: mayDefer && !involvesDecision });
  if (checked !== undefined && 'addedTests' in checked)
    return { ...NO_FINDINGS, ...checked, checked: { earlierTests: 'deferred' } };
  const earlier = checked !== undefined && 'evidence' in checked ? checked : undefined;
  return {
    checked: { earlierTests: earlier?.evidence.outcome },
    holds: [
      ...(lost === undefined ? [] : [holdOf('test-loss', lost.reason)]),
      ...(earlier?.finding === undefined ? [] : [holdOf('earlier-tests', earlier.finding)]),
      ...weakened.map(({ text }) => holdOf('weakened', text)),
    ],
    details: [lost?.output, earlier?.output].filter((text) => text !== undefined).join('\n\n'),
    ...present({
      earlierTests: earlier?.evidence,
      failure: checked !== undefined && 'failure' in checked ? checked.failure : undefined,
    }),
  };
}

function holdOf(kind: Hold['kind'], text: string): Hold {
  return { kind, text: clip(text, MAX_LINE_CHARS) };
}
