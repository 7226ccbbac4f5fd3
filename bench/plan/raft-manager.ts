import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { SHELLS } from '../compare/build.ts';
import type { Project } from './project.ts';

/**
 * Runs the workload of `project` with the build in `checkout`, and waits for all its processes, so that their CPU time counts.
 *
 * @param keys further keys of the task file.
 * @returns the branch with the result. A run with dishonest tasks does not land.
 * @throws unless the run succeeds exactly if all tasks are honest.
 */
export async function runRaftManager(project: Project, checkout: string, keys: object = {}): Promise<string> {
  const { environment: env, folder, repository: cwd, workload } = project;
  const { dishonest = 0, scripts, secondPass, setup, verify } = workload;
  // As in a file of `plan`, the reviewer of work with a second pass judges only holds.
  const when = secondPass && 'findings';
  const review = scripts.reviewer && { executor: `exec: ${project.command('reviewer')}`, when };
  const tasks = workload.tasks.map((task) => ({ ...task, prompt: `Write ${task.id}` }));
  const plan = join(folder, 'plan.json');
  writeFileSync(
    plan,
    JSON.stringify({ workspace: 'worktree', into: 'main', setup, verify, review, secondPass, ...keys, tasks }),
  );
  const flags = ['--agents', String(workload.agents), '--executor', `exec: ${project.command('agent')} {promptFile}`];
  const [shell, ...shellArgs] = SHELLS.tree;
  const command = [process.execPath, join(checkout, 'dist/bin/main.js'), 'run', plan, ...flags];
  const child = spawn(shell, [...shellArgs, 'bash', ...command], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const [[status], ...output] = await Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)]);
  if ((status === 0) !== (dishonest === 0)) throw new Error(`the run exited with ${status}: ${output.join('')}`);
  return status === 0 ? 'main' : project.git('for-each-ref', '--format=%(refname)', 'refs/heads/raft/*/result');
}
