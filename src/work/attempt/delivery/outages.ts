/** How the steps in a task's own worktree wait for the network and for disk space. */

import { hasKind } from '#base/errors/errors.ts';
import { outageOfError } from '#base/errors/outage.ts';
import { fullDiskError } from '#base/shell/full-disk.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { requireSpace } from '../../worktree/steps/outages.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { AttemptHost } from '../port.ts';

type Waiter = Pick<ActiveAttempt, 'merger' | 'signal' | 'worktree'>;

/**
 * Runs `step` when the disk has free space, and waits out outages as `Merger.patiently` does. An error about a lock or
 * a timeout is thrown: the agent may have caused it, and only the next attempt removes stale locks.
 */
export function despiteOutages<T>(
  { merger, worktree }: Waiter,
  step: () => Promise<T>,
  outageOf = outageOfError,
): Promise<T> {
  const withSpace = async (): Promise<T> => {
    requireSpace(worktree);
    return step();
  };
  return merger.patiently(withSpace, (error) =>
    hasKind(error, 'contention', 'timeout') ? undefined : outageOf(error),
  );
}

/**
 * The tries on this machine before another may take over. With the delays of an outage, they take about 45 seconds
 * besides the tries themselves.
 */
const MAX_TRIES_HERE = 12;

/**
 * Returns an outage classifier for a step that precedes all work. After `MAX_TRIES_HERE` errors it reports no outage if
 * another machine can try, because the outage may affect only this one.
 */
export function untilOthersMayTry({ machines }: Pick<AttemptHost, 'machines'>): typeof outageOfError {
  let tries = 0;
  return (error) => (++tries >= MAX_TRIES_HERE && machines?.mayTakeOver() ? undefined : outageOfError(error));
}

/** Calls an agent. If the agent fails on a full disk, waits for space and calls it again. */
export async function despiteFullDisk(attempt: Waiter, call: () => Promise<ExecutionResult>): Promise<ExecutionResult> {
  const { merger, signal, worktree } = attempt;
  for (;;) {
    const result = await call();
    const isFault = result.outcome !== 'completed' || result.result?.status === 'blocked';
    const output = `${result.output}\n${result.reason ?? ''}`;
    if (!isFault || signal.aborted || fullDiskError([worktree.path, worktree.record], output) === undefined)
      return result;
    await merger.patiently(async () => requireSpace(worktree, output));
  }
}
