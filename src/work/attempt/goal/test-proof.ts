/** Runs the tests of a backlog's result on the source of its base, beside the tester. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { ItemJson, ItemProof } from '#domain/item/item.ts';
import { isPerTask } from '#domain/queue/check-key.ts';
import type { UnrunTest } from '#prompts/tester.ts';
import { commitTree } from '../../checks/earlier-tests/earlier-tree.ts';
import { type ItemTests, readItemTests, writeBaseWithTests } from '../../checks/proof/item-tests.ts';
import { judgeProofs, type ProofRun } from '../../checks/proof/judge-proof.ts';
import { narrowProofs, type ProofRange } from '../../checks/proof/narrow-proofs.ts';
import { findUnrunTests } from '../../checks/proof/unrun-tests.ts';
import { lastVerifyTime } from '../../checks/verify-time.ts';
import { Objects } from '../../git/objects.ts';
import type { Worktree } from '../../git/place.ts';
import { findMainlineCommit } from '../../worktree/record/task-commits.ts';
import { runSuite, type SuiteOrder } from './suite-run.ts';

/** The time limit of `verify` on the base's source, relative to its usual time. The test of a hang or a slowdown may never end there. */
const BASE_LIMIT = { factor: 4, extraMs: 10_000 } as const;

/** How long further runs may start, counted from the first, even if the verdict waits for them. */
const MIN_NARROWING_MS: Millis = 5 * 60_000;

interface ProofOrder extends SuiteOrder {
  /** The tester's checkout, in which only git objects are written. */
  readonly checkout: Worktree;
  readonly head: string;
  /** The items that the round judges. */
  readonly items: readonly ItemJson[];
  /** Whether `verify` may run. Only the first tester of a round does that; the others use what their machine knows. */
  readonly isFirst: boolean;
}

/** What the result's run of `verify` says about the tests of the items. */
export interface ProofTrial {
  readonly unrunTests: readonly UnrunTest[];
  /**
   * Runs `verify` on the base's source, unless that could show nothing, and again for the items that stay undecided. A failure to
   * do so is inconclusive. `hasTime` says whether further runs would delay nothing.
   */
  prove(signal: AbortSignal, hasTime?: () => boolean): Promise<readonly ItemProof[]>;
}

/** Reads the tests of the items, and runs `verify` on the result only if this machine has not kept that run. */
export async function openProofTrial(order: ProofOrder): Promise<ProofTrial> {
  const { checkout, head, items, task } = order;
  const { base, history } = task.worktree;
  const objects = new Objects(checkout.place, undefined);
  const backlog = new Map<string, ItemTests>();
  for (const { commits: own = [], id } of items.filter((item) => item.commits !== undefined)) {
    const commits: string[] = [];
    for (const { commit, task: taskId } of own)
      commits.push(await findMainlineCommit(checkout.place, { commit, history, taskId }));
    backlog.set(id, await readItemTests(checkout, { commits, head, objects }));
  }
  // Such commands may select other tests than they did for the tasks.
  const mayRun =
    task.worktree.verify !== undefined &&
    !isPerTask(task) &&
    [...backlog.values()].some(({ files }) => files.length > 0);
  const result = mayRun ? await obtainRun(order, { commit: head, subject: 'proof' }) : undefined;
  const unrun =
    result &&
    findUnrunTests(backlog, {
      result,
      base: await obtainRun({ ...order, isFirst: false }, { commit: base, subject: 'proof' }),
    });
  const unrunTests = [...backlog].flatMap(([item, { tests }]) =>
    tests.flatMap((test) =>
      test.isNew && (unrun?.certain.has(test) || unrun?.possible.has(test))
        ? { item, path: test.path, name: test.name }
        : [],
    ),
  );
  const prove: ProofTrial['prove'] = async (signal, hasTime = () => false) => {
    const usualMs = await lastVerifyTime(checkout.place, task.worktree);
    const limit = present({ verifyTimeoutMs: usualMs && usualMs * BASE_LIMIT.factor + BASE_LIMIT.extraMs });
    const judge = async ({ backlog: within, ...range }: ProofRange) => {
      const tree = result && (await writeBaseWithTests(checkout, range).catch(ifSwarmError));
      const commit = tree && (await commitTree(checkout, tree, range.head));
      const without = commit
        ? await obtainRun({ ...order, signal }, { commit, isDetailed: true, subject: 'proof', ...limit })
        : undefined;
      return judgeProofs(within, { result, unrun, without, hasSameTests: range.head === head });
    };
    const deadline = performance.now() + MIN_NARROWING_MS;
    const mayContinue = (): boolean => result !== undefined && (hasTime() || performance.now() < deadline);
    const proofs = await narrowProofs(checkout, { backlog, base, head, judge, mayContinue });
    return [...proofs].map(([item, { names, outcome }]) => ({
      item,
      outcome,
      names: names.slice(0, MAX_EVIDENCE_ITEMS).map((name) => clip(name, MAX_LINE_CHARS)),
    }));
  };
  return { unrunTests, prove };
}

/** A run of `verify` that this machine has kept, or else a new one. Undefined if it has no results, or the commands cannot run. */
async function obtainRun(order: ProofOrder, run: Parameters<typeof runSuite>[1]): Promise<ProofRun | undefined> {
  const { isFirst, signal, task, workspace } = order;
  const known = (await workspace.tests.read({ ...run, task })).at(-1);
  if (known !== undefined || !isFirst) return known?.tests && { ...known.tests, hasPassed: known.hasPassed };
  const outcome = await runSuite(order, run).catch(ifSwarmError);
  signal.throwIfAborted();
  return outcome?.tests && { ...outcome.tests, hasPassed: outcome.kind === 'passed' };
}
