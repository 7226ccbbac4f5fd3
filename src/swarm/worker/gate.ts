/** Decides whether a task's commit may enter the merge queue, or needs its agent or a user first. */
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import type { AgentResult, Checks, Hold } from '../../tasks/evidence.ts';
import type { Failure } from '../../tasks/merge-policy.ts';
import type { RequestedWork } from '../../tasks/queue-command.ts';
import { clip } from '../../tasks/text.ts';
import type { Usage } from '../../tasks/usage.ts';
import { findWeakenedChecks } from '../../workspace/weakened/find.ts';
import type { DeliveryOptions } from './delivery-options.ts';
import { checkEarlierTests } from './earlier-tests.ts';
import { acceptedKinds, holdReason, testsAllowance } from './holds.ts';
import { forgetLostTests, lostTestsOf } from './lost-tests.ts';

export interface GateOrder {
  readonly start: string;
  readonly commit: string;
  /** The commit that a user has approved, if `commit` is that one or its squashed form. */
  readonly approved: string | undefined;
  /** Why content of the commit is held back. */
  readonly held: string | undefined;
  readonly output: string;
  /** What the task's agent has used in this attempt. */
  readonly usage?: Usage | undefined;
  readonly result?: AgentResult | undefined;
}

/** What the merge queue needs to know about work that has passed the gate. */
export interface Pass {
  readonly kind: 'pass';
  readonly checks: Checks;
  readonly request: Pick<RequestedWork, 'obsoleteTests' | 'reviewed' | 'tests'>;
}

export type GateVerdict =
  | Pass
  /** A user must decide. */
  | { readonly kind: 'hold'; readonly checks: Checks; readonly reason: string }
  /** The reviewer has requested changes. */
  | { readonly kind: 'changes'; readonly reason: string; readonly message: string }
  /** The commit fails `setup` or `verify`, so its earlier tests cannot judge it. */
  | { readonly kind: 'failed'; readonly failure: Failure };

interface Findings {
  readonly holds: readonly Hold[];
  readonly earlierTests?: NonNullable<Checks['earlierTests']>;
  /** Output of the commands behind the holds. */
  readonly details: string;
  readonly failure?: Failure;
}

/**
 * Collects all findings about a commit, so that one decision covers them. They go to the reviewer if the task has one, and
 * otherwise to a user.
 *
 * @throws the reason of the signal; the errors of `Reviewer.review`.
 */
export async function passGate(options: DeliveryOptions, order: GateOrder): Promise<GateVerdict> {
  const { reviewer, spec, task, worktree } = options;
  const { approved, commit, held, output, result, start, usage } = order;
  const isRequested = (await options.isRequested?.(commit)) === true;
  const accepted = acceptedKinds(task.approvals, approved);
  const { details, earlierTests, failure, holds } = isRequested ? NO_FINDINGS : await find(options, order);
  if (failure !== undefined && held === undefined) return { kind: 'failed', failure };
  const checksWith = (all: readonly Hold[]): Checks =>
    present({ holds: all.length === 0 ? undefined : all.slice(0, MAX_EVIDENCE_ITEMS), earlierTests });
  const hold = async (...added: readonly Hold[]): Promise<GateVerdict> => {
    await forgetLostTests(worktree);
    const pending = [...added, ...holds.filter(({ kind }) => !accepted.has(kind))];
    return { kind: 'hold', checks: checksWith([...added, ...holds]), reason: holdReason(pending, order) };
  };
  const pass = (reviewed: string | undefined): Pass => {
    const kinds = new Set([...accepted, ...holds.map(({ kind }) => kind)]);
    const allowance = isRequested ? { tests: 'may-lose' as const } : testsAllowance(kinds, earlierTests);
    return { kind: 'pass', checks: checksWith(holds), request: { ...allowance, ...present({ reviewed }) } };
  };
  // Held-back content must not reach a reviewer, who may be another vendor's.
  if (held !== undefined) return hold(holdOf('content', held));
  if (reviewer === undefined || accepted.has('review')) {
    return holds.every(({ kind }) => accepted.has(kind)) ? pass(spec.review && approved) : hold();
  }
  const outcome = await reviewer.review({ start, commit, holds, details: details || undefined, output, result, usage });
  if (outcome.kind === 'approved') return pass(outcome.review.diff);
  return outcome.kind === 'changes' ? outcome : hold(holdOf('review', outcome.reason));
}

const NO_FINDINGS: Findings = { holds: [], details: '' };

/** Kinds with a single finding come first, so that truncating the list drops no kind. */
async function find(options: DeliveryOptions, { commit, start }: GateOrder): Promise<Findings> {
  const { spec, worktree } = options;
  const lost = await lostTestsOf(worktree, commit);
  const weakened = (await findWeakenedChecks(worktree, { commit, spec })).filter(
    ({ about }) => (about === 'tests' ? spec.testChanges : spec.checkChanges) !== 'allow',
  );
  const checked = await checkEarlierTests(options, { start, commit });
  const earlier = checked !== undefined && 'evidence' in checked ? checked : undefined;
  return {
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
