/** Asks raft-manager what the tests of some commits prove, with the functions that the attempt of a tester calls. */

import { join } from 'node:path';
import type { BareId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { ItemJson, ItemProof } from '#domain/item/item.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import { runSuite } from '#work/attempt/goal/suite-run.ts';
import { openProofTrial } from '#work/attempt/goal/test-proof.ts';
import { GitWorkspace } from '#work/merge-queue/git-workspace.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';

interface Night {
  /** A temporary clone, in which checkouts and records stay behind. */
  readonly repository: string;
  /** A directory for checkouts and state. */
  readonly root: string;
  readonly base: string;
  readonly head: string;
  readonly setup: string | undefined;
  readonly verify: string;
}

/** The proofs of a backlog that has one item for each of `commits`. The id of an item is its commit. */
export async function askProduct(commits: readonly string[], night: Night): Promise<readonly ItemProof[]> {
  const { base, head, repository, root, setup, verify } = night;
  const { signal } = new AbortController();
  const items = commits.map(
    (id): ItemJson => ({ id, title: id, state: 'done', tasks: [id], commits: [{ commit: id, task: id }] }),
  );
  const place = { repository, root: join(root, 'checkouts'), run: 'bench', head };
  const task: CheckedTask = {
    taskId: qualifiedId(place.run, 'tester' as BareId),
    attempts: 1,
    env: {},
    sandbox: 'off',
    worktree: { run: place.run, base, verify, ...present({ setup }) },
  };
  const workspace = new GitWorkspace({
    place: async () => place,
    environment: process.env,
    swarmRoot: join(root, 'state'),
    variables: () => ({}),
    // Several repositories may be measured at once.
    verifyJobs: 4,
  });
  const order = { signal, task, workspace, onOutput: () => undefined };
  // A night has verified its base by then, and the counts of that run stand in for names that a runner leaves out.
  const known = await workspace.tests.read({ commit: base, task });
  if (known.length === 0) await runSuite(order, { commit: base, subject: 'proof' });
  const checkout = await openCheckout(place, { purpose: 'review' });
  try {
    const trial = await openProofTrial({ ...order, checkout, head, isFirst: true, items });
    return await trial.prove(signal);
  } finally {
    checkout.release();
  }
}
