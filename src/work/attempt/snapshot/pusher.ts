/** Pushes snapshots of a worktree while its agent works, so that the loss of the machine costs only minutes. */

import { isDeepStrictEqual } from 'node:util';
import { ifSwarmError, isTransient, messageOf } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { type Clock, pause, systemClock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { clip } from '#base/values/text.ts';
import { protectedListOf } from '#domain/task/task-list.ts';
import type { Execution, Executor } from '../../executors/port.ts';
import { isAncestor } from '../../git/place.ts';
import { pushedCommit } from '../../worktree/result/remote.ts';
import { pushSnapshot, type WorkSnapshot } from '../../worktree/result/snapshot-ref.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import { captureFiles } from './capture.ts';

/** The time between two snapshots. One may fail, and the next is still within five minutes of the last. */
export const SNAPSHOT_INTERVAL_MS: Millis = 2 * 60_000;
/** How long the end of a call waits for its snapshot. */
const FINAL_TIMEOUT_MS: Millis = 30_000;

/** The remote that has the task's snapshots. Scripts and reverts have none, because they are repeated from their start. */
export function snapshotRemoteOf({ spec, task }: ActiveAttempt): string | undefined {
  return task.prompt === undefined || spec.reverts !== undefined ? undefined : spec.remote;
}

/** Wraps an executor so that a snapshot is pushed regularly during each call, and at its end. A failure is only reported. */
export function withSnapshots(
  executor: Pick<Executor, 'execute'>,
  attempt: ActiveAttempt,
  clock: Clock = systemClock,
): Pick<Executor, 'execute'> {
  const { host, lease, report, spec, task, worktree } = attempt;
  const remote = snapshotRemoteOf(attempt);
  if (remote === undefined) return executor;
  let latest: WorkSnapshot | undefined;
  let isNoted = false;

  const push = async ({ hookWatch }: Execution, signal: AbortSignal): Promise<void> => {
    const [{ secondPass: pass }, pushed] = [await lease.task(), await pushedCommit(worktree, remote)];
    // No other machine can continue the pass on a commit that was held back, so the author's snapshot stays.
    if (pass?.state === 'due' && !(pushed && (await isAncestor(worktree.place, pass.authorCommit, pushed)))) return;
    const writer = pass?.state === 'due' ? 'second-pass' : 'author';
    const previous = latest?.writer === writer ? latest : undefined;
    const listHookFiles = async (): Promise<readonly string[]> => (await hookWatch?.listHookFiles()) ?? [];
    const handover = { environment: host.environment, tasks: [task] };
    const options = { ...spec, handover, listHookFiles, previous, pushed, signal, taskList: protectedListOf(task) };
    const files = await captureFiles(worktree, options);
    if (files === undefined) return warn("the agent's git commands have mixed it with other commits");
    const snapshot = { ...files, fence: lease.claim.fence, pushed, writer } as const;
    if (!isDeepStrictEqual(snapshot, latest)) await pushSnapshot(worktree, snapshot, { remote, signal });
    latest = snapshot;
  };
  const warn = async (cause: unknown): Promise<void> => {
    const text = `No snapshot was pushed, so the latest work exists only on ${machineName()}: ${messageOf(cause)}`;
    report(`${text}\n`);
    if (isNoted || isTransient(cause)) return;
    isNoted = true;
    await lease.note(clip(text, MAX_NOTE_CHARS)).catch(ifSwarmError);
  };
  const tryPush = async (call: Execution, signal: AbortSignal): Promise<void> => {
    if (!signal.aborted) await push(call, signal).catch((error) => (signal.aborted ? undefined : warn(error)));
  };
  const pushUntil = async (call: Execution, signal: AbortSignal): Promise<void> => {
    while (!signal.aborted) await pause(clock, SNAPSHOT_INTERVAL_MS, signal).then(() => tryPush(call, signal));
  };

  return {
    async execute(call) {
      const ended = new AbortController();
      const pushing = pushUntil(call, AbortSignal.any([lease.signal, ended.signal]));
      try {
        return await executor.execute(call);
      } finally {
        ended.abort();
        await pushing;
        const overdue = new AbortController();
        const cancel = clock.setTimer(clock.now() + FINAL_TIMEOUT_MS, () => overdue.abort());
        await tryPush(call, AbortSignal.any([lease.signal, overdue.signal])).finally(cancel);
      }
    },
  };
}
