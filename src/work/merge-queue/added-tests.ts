/**
 * Runs the earlier tests once for all tasks of a batch that leave them to the queue. Only a plain pass counts here.
 * Anything else ends with a task returning to its gate, which tells flaky tests and a failing base from a finding.
 */

import { type Batch, hasAddedTests } from '#domain/queue/merge-policy.ts';
import { commitTree, findEditsBetween, writeEarlierTree } from '../checks/earlier-tests/earlier-tree.ts';
import { foundNoTests } from '../checks/earlier-tests/judge.ts';
import type { Worktree } from '../git/place.ts';
import type { CheckOutcome } from './port.ts';

interface AddedTestsOrder {
  /** The batch, without the requests that could not be stacked. */
  readonly batch: Batch;
  /** The parent of the candidate with the `judgedWork` of the batch. Its tests are the earlier ones. */
  readonly baseline: string;
  /** The commit of the candidate. */
  readonly commit: string;
  /** Runs `setup` and `verify` in a clean checkout of a commit, unless its files are known to pass. */
  verify(commit: string): Promise<CheckOutcome>;
}

/**
 * The part of a batch whose changes to tests its own gates have judged. The versions before these changes may be obsolete,
 * so the other work is checked as if this part had been merged first.
 */
export function judgedWork(batch: Batch): Batch {
  return { ...batch, requests: batch.requests.filter((one) => !hasAddedTests(one) && one.work.tests !== undefined) };
}

/** Whether the candidate's source passes the tests of the baseline. @throws the errors of git and of `verify`. */
export async function passesEarlierTests(checkout: Worktree, order: AddedTestsOrder): Promise<boolean> {
  const { baseline, batch, commit } = order;
  const { setup = '', verify = '' } = batch.task.worktree;
  const edited = new Set(batch.requests.flatMap(({ work }) => work.addedTests ?? []));
  const edits = await findEditsBetween(checkout, { baseline, commit });
  // Merged work may have moved a file, or added the same lines, so that the baseline lacks its earlier version.
  if (edits === undefined || ![...edited].every((path) => edits.files.includes(path))) return false;
  const tree = await writeEarlierTree(checkout, edits, `${setup}\n${verify}`);
  const outcome = await order.verify(await commitTree(checkout, tree, commit));
  return outcome.kind === 'passed' && !foundNoTests({ failure: undefined, tests: outcome.tests });
}
