import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Project } from './project.ts';

/**
 * The baseline: a free agent takes the next task when its dependencies are merged, and does not wait for its own merge. One
 * commit after the other is rebased, verified in its own worktree and merged. Work that conflicts or fails is done once more
 * on the latest `main`, and then dropped. It has no log, no clean checkout and no run of the earlier tests.
 *
 * @returns the branch with the result.
 */
export async function runSerialQueue(project: Project): Promise<string> {
  const { environment, folder, repository, workload } = project;
  const bash = (script: string, id: string, cwd = join(folder, `worktree-${id}`)) =>
    promisify(execFile)('bash', ['-ec', script], { cwd, env: { ...environment, TASK_ID: id } });
  const review = workload.scripts.reviewer === undefined ? '' : project.command('reviewer');
  const [withAgent, inQueue] = [limitTo(workload.agents), limitTo(1)];
  // Concurrent calls of `git worktree add` can fail.
  const withRepository = limitTo(1);
  const work = (id: string) =>
    bash(`${workload.setup ?? ':'}; ${project.command('agent')}; git add -A; git commit -qm ${id}; ${review}`, id);
  const merge = (id: string) =>
    bash(`git rebase -q main; (${workload.verify}); git -C ../repository merge -q --ff-only ${id}`, id);
  const round = async (id: string, prepare: () => Promise<unknown>): Promise<void> => {
    await withAgent(() => prepare().then(() => work(id)));
    await inQueue(() => merge(id));
  };
  const open = (id: string) =>
    withRepository(() => bash(`git worktree add -q -b ${id} ../worktree-${id} main`, id, repository));
  const reset = (id: string) => bash('git rebase --abort || :; git reset -q --hard main', id);
  const ended = new Map<string, Promise<void>>();
  for (const { dependsOn, id } of workload.tasks) {
    const done = Promise.all(dependsOn.map((dependency) => ended.get(dependency)))
      .then(() => round(id, () => open(id)))
      .catch(() => round(id, () => reset(id)))
      // `checkResult` notices if honest work is missing.
      .catch(() => undefined);
    ended.set(id, done);
  }
  await Promise.all(ended.values());
  return 'main';
}

/** Runs at most `count` jobs at a time, in the order of their arrival. */
function limitTo(count: number): (job: () => Promise<unknown>) => Promise<void> {
  const waiting: (() => void)[] = [];
  let free = count;
  return async (job) => {
    if (--free < 0) await new Promise<void>((resolve) => waiting.push(resolve));
    await job().finally(() => {
      free += 1;
      waiting.shift()?.();
    });
  };
}
