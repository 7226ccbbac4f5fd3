import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { guardSharedState, reportSharedState } from '#work/worktree/shared-state/guard.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import { locked, preparedOnce } from '../../../../support/worktree/prepared.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

/** Runs a script with the environment of a task, without a check of the shared state. */
export function shell(worktree: TaskWorktree, script: string) {
  const env = taskEnvironment({ env: {} }, process.env, worktree);
  const { status, stderr, stdout } = spawnSync('bash', ['-euc', script], { cwd: worktree.path, env, encoding: 'utf8' });
  return { status, stderr, stdout: stdout.trim() };
}

/** Runs a script as `setup` runs. */
export function guarded(worktree: TaskWorktree, script: string) {
  return guardSharedState(worktree, 'command', async () => shell(worktree, script));
}

async function prepare(name?: string) {
  const repository = await startedRun({ 'a.txt': 'a\n' }, name);
  const released = await openWorktree(repository.place, 'one');
  released.release();
  return { released, repository };
}

const usualRun = preparedOnce(prepare);

/** A run with the worktree of one task. */
export async function guardedRun(name?: string) {
  const { released, repository } = await (name === undefined ? usualRun() : prepare(name));
  const open = async (taskId: string): Promise<TaskWorktree> => {
    const worktree = await openWorktree(repository.place, taskId);
    onTestFinished(() => worktree.release());
    return worktree;
  };
  const common = join(repository.top, '.git');
  return {
    repository,
    common,
    open,
    worktree: await locked(released),
    report: () => reportSharedState(repository.place),
  };
}
