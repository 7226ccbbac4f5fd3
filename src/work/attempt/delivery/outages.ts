/** How the steps in a task's own worktree wait for the network and for disk space. */

import { hasKind } from '#base/errors/errors.ts';
import { outageOfError } from '#base/errors/outage.ts';
import { fullDiskError } from '#base/shell/full-disk.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { requireSpace } from '../../worktree/steps/outages.ts';
import type { Attempt } from '../open-attempt.ts';
import type { AttemptHost } from '../port.ts';

type Waiter = Pick<Attempt, 'merger' | 'signal' | 'worktree'>;

/**
 * As `Merger.patiently`, but starts `step` only with free space. A lock or a timeout is thrown: the agent may have caused
 * it, and only the next attempt removes stale locks.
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

/** With the delays of an outage, about 45 seconds besides the tries themselves. */
const MAX_TRIES_HERE = 12;

/** For a step before any work: it stops waiting for an outage that may affect only this machine, if another can try. */
export function untilOthersMayTry({ machines }: Pick<AttemptHost, 'machines'>): typeof outageOfError {
  let tries = 0;
  return (error) => (++tries >= MAX_TRIES_HERE && machines?.mayTakeOver() ? undefined : outageOfError(error));
}

/** Calls an agent that has failed on a full disk again when there is space. */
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
