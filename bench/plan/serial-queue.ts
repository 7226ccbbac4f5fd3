import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Project } from './project.ts';

/**
 * The baseline: agents work in worktrees and do not wait, and one commit after the other is rebased, verified in its own
 * worktree and merged. It has no log, no clean checkout and no handling of failures.
 */
export async function runSerialQueue(project: Project): Promise<void> {
  const { environment, folder, repository, workload } = project;
  const bash = (script: string, id: string, cwd = join(folder, `worktree-${id}`)) =>
    promisify(execFile)('bash', ['-ec', script], { cwd, env: { ...environment, TASK_ID: id } });
  const ready = [...project.ids];
  let queue: Promise<unknown> = Promise.resolve();
  // Concurrent calls of `git worktree add` can fail.
  let added: Promise<unknown> = Promise.resolve();
  const agent = async (): Promise<void> => {
    for (let next = ready.shift(); next !== undefined; next = ready.shift()) {
      const id = next;
      added = added.then(() => bash(`git worktree add -q -b ${id} ../worktree-${id} main`, id, repository));
      await added;
      await bash(`${project.command('setup')}; ${project.command('agent')}; git add -A; git commit -qm ${id}`, id);
      const merge = `git rebase -q main; ${project.command('verify')}; git -C ../repository merge -q --ff-only ${id}`;
      queue = queue.then(() => bash(merge, id));
    }
  };
  await Promise.all(Array.from({ length: workload.agents }, agent));
  await queue;
}
