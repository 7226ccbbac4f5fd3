import { SwarmError } from '../../protocol/errors.ts';
import type { TaskSpec } from '../../tasks/command.ts';
import { bareId } from '../../tasks/task-id.ts';
import { isVerified, makeClean, markVerified } from '../../workspace/clean-checkout.ts';
import type { RunPlace } from '../../workspace/place.ts';
import { runSetup, runVerify, STEP_TIMEOUT_MS } from '../../workspace/step.ts';
import { MERGE_FOLDER, openFolder } from '../../workspace/worktree.ts';
import { taskEnvironment } from './task-environment.ts';
import { firstLine } from './worktree-feedback.ts';

interface ResultCheck {
  /** Its `setup`, `verify` and variables are used. */
  readonly task: TaskSpec;
  readonly signal: AbortSignal;
  onOutput(text: string): void;
}

/**
 * Verifies the tip of a run's result in a clean checkout, unless its merge did. It did not if the commit is someone else's,
 * if an earlier release merged it, or if the last task has no `verify`.
 *
 * @returns why it did not pass; undefined if it did.
 * @throws SwarmError STOPPED after `signal`, or as `openWorktree` does.
 */
export async function verifyResult(
  place: RunPlace,
  commit: string,
  { onOutput, signal, task }: ResultCheck,
): Promise<string | undefined> {
  if (await isVerified(place, commit)) return undefined;
  const worktree = await openFolder(place, { name: MERGE_FOLDER, branch: undefined, signal });
  try {
    await makeClean(worktree, commit, { signal });
    const environment = { ...taskEnvironment(task, process.env, worktree), TASK_ID: bareId(task.id) };
    for (const [name, run] of [
      ['setup', runSetup],
      ['verify', runVerify],
    ] as const) {
      const command = task.worktree?.[name];
      if (command === undefined) continue;
      onOutput(`${name} on the result branch: ${command}\n`);
      const { kind, reason } = await run(worktree, {
        command,
        environment,
        signal,
        onOutput,
        timeoutMs: STEP_TIMEOUT_MS,
      });
      if (kind === 'cancelled')
        throw new SwarmError('STOPPED', 'interrupted while verifying the result; resume the run');
      if (kind !== 'passed') return `in a clean checkout, "${firstLine(command)}" failed: ${reason ?? kind}`;
    }
    await markVerified(place, commit);
    return undefined;
  } finally {
    worktree.release();
  }
}
