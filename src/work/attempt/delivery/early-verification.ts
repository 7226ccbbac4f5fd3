/**
 * Verifies the last task of a run while it is reviewed or divided, on the files that the merge queue will verify. The queue takes
 * the outcome only for the same files, so nothing here affects the attempt.
 */

import { ifSwarmError } from '#base/errors/errors.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import { checkKey } from '#domain/queue/check-key.ts';
import { isWaiting } from '#domain/queue/merge-policy.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import type { CheckedTask, QueueView } from '#domain/queue/queue-view.ts';
import { GitWorkspace } from '../../merge-queue/git-workspace.ts';
import { mayDependOnTasks } from '../../merge-queue/test-references.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

export class EarlyVerification {
  readonly #attempt: ActiveAttempt;
  #current: { readonly commit: string; readonly ended: Promise<void>; readonly stop: AbortController } | undefined;

  constructor(attempt: ActiveAttempt) {
    this.#attempt = attempt;
  }

  /** Begins as soon as no other task could join the batch, unless `work` is submitted by then. */
  async start(work: RequestedWork): Promise<void> {
    const { host, spec } = this.#attempt;
    if (this.#current?.commit === work.commit) return;
    await this.stop();
    // A claimant's process ends after each step, and the holder of a shared queue may be on another machine.
    if (spec.verify === undefined || spec.remote !== undefined || host.claimant !== undefined) return;
    const stop = new AbortController();
    const signal = AbortSignal.any([this.#attempt.signal, stop.signal]);
    const ended = this.#verify(work, signal).catch((error: unknown) =>
      signal.aborted ? undefined : ifSwarmError(error),
    );
    this.#current = { commit: work.commit, ended, stop };
  }

  /** Ends the commands, and frees their checkout. */
  async stop(): Promise<void> {
    const current = this.#current;
    this.#current = undefined;
    current?.stop.abort();
    await current?.ended;
  }

  async #verify(work: RequestedWork, signal: AbortSignal): Promise<void> {
    const { host, lease, spec, worktree } = this.#attempt;
    const isOwn = (one: CheckedTask): boolean => one.taskId === lease.claim.taskId;
    for (;;) {
      const { changed, view } = await lease.queueLog(spec.run).read();
      signal.throwIfAborted();
      if (view === undefined || view.requests.some((one) => isOwn(one) && isInQueue(one))) return;
      const task = findLastTask(view);
      if (task === undefined || !isOwn(task)) {
        await changed(signal);
        continue;
      }
      if (mayDependOnTasks(task)) return;
      const outcome = { branch: worktree.branch, merged: false, verified: false };
      const waiting = view.requests.filter((one) => isWaiting(one) && checkKey(one) === checkKey(task));
      const requests = [...waiting, { ...task, index: 0, outcome, status: 'waiting', work } as const];
      const workspace = new GitWorkspace({ ...host, place: async () => worktree.place });
      return workspace.verifyEarly({ batch: { requests, task }, parent: view.head, signal });
    }
  }
}

/** The only task in its checks, if no other is in its second pass or being verified, and none needs the next head. */
function findLastTask({ checking, lastStage, requests, verified }: QueueView): CheckedTask | undefined {
  const isQuiet = lastStage?.secondPasses.length === 0 && !requests.some(({ status }) => status === 'verifying');
  return verified && isQuiet && checking.length === 1 ? checking[0] : undefined;
}
