/** The steps on git and on this machine that set the attempt of an early tester apart. */

import { setTimeout as delay } from 'node:timers/promises';
import type { Millis } from '#base/values/ids.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import { isEarly } from '#domain/goal/round.ts';
import { bareId } from '#domain/task/task-id.ts';
import { mergeBase, type Worktree } from '../../git/place.ts';
import { openCheckout } from '../../worktree/open/merge-checkout.ts';
import { fetchCommits } from '../../worktree/result/result-branch.ts';
import { stackWork, type Work } from '../../worktree/result/stack.ts';
import { type ResultView, viewCandidate } from '../goal/early-view.ts';
import { locateClone, type OpenedAttempt } from '../open-attempt.ts';
import type { AttemptContext } from './attempt-context.ts';
import { openTesterProof, type TesterProof } from './tester-proof.ts';
import { sharesService } from './tester-turns.ts';

type EarlyTester = AttemptContext & Pick<OpenedAttempt, 'task'> & { readonly goal: RunGoal };

/** Interval for reading whether the tester has joined its round. */
const POLL_INTERVAL_MS: Millis = 200;

/**
 * Builds the candidate on the `head` of a run, or returns why the tester must wait for its round. A shared service would
 * also be used by coders and by the merge queue.
 */
export async function openCandidate(tester: EarlyTester, head: ResultView): Promise<ResultView | string> {
  // The tasks are read at once, because another merge may follow.
  const tasks = head.tasks();
  const { goal, host, lease, record, task } = tester;
  const [{ history, remote, run }, { signal }, parent] = [task.worktree, lease, head.commit];
  if (hasJoined(tester)) return 'the work is merged';
  const place = { ...(await locateClone(host, task, signal)), run, head: parent };
  if (await sharesService(place, record.spec))
    return 'waits for the last merge, because it shares a server or database';
  const view = await viewCandidate({ goal, record, tasks }, async (passed) => {
    await fetchCommits(place, [parent, ...passed.map(({ work }) => work.commit)], { remote, signal });
    const works: Work[] = [];
    for (const { record: author, work } of passed) {
      const start = work.start ?? (await mergeBase(place, [parent, work.commit]));
      works.push({ ...work, start, taskId: bareId(author.id) });
    }
    const checkout = await openCheckout(place, { purpose: 'review', signal });
    return stackWork(checkout, works, { history, parent, remote, signal }).finally(checkout.release);
  });
  return view ?? 'waits for the last merge, because its work conflicts or is being revised';
}

/**
 * The proofs of an early attempt. It reports none, but if its round begins while its agent works, it makes their runs on the
 * head. The machine keeps the results for the tester's next attempt.
 */
export function prepareProofs(checkout: Worktree, tester: EarlyTester, readHead: () => ResultView): TesterProof {
  const beside: TesterProof['beside'] = async (ask) => {
    const asked = ask();
    const ended = Promise.allSettled([asked]);
    while (!hasJoined(tester)) if (await Promise.race([ended, delay(POLL_INTERVAL_MS)])) return asked;
    const head = readHead();
    // The round may have another base, or other commands.
    const task = { ...tester.task, worktree: head.record.spec.worktree ?? tester.task.worktree };
    const prove = async () => (await openTesterProof(checkout, { ...tester, ...head, task })).beside(() => asked);
    // The next attempt meets any failure again.
    await Promise.allSettled([prove()]);
    return asked;
  };
  return { unrunTests: [], beside };
}

/** Whether the tester's task belongs to a round by now. */
function hasJoined({ options, record }: EarlyTester): boolean {
  return !isEarly(options.machine.tasks.get(record.id));
}
