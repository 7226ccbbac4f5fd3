/** Chooses the agent, executor and model of a review, and checks before a run starts that they are available. */

import { isExecutorName } from '../../agents/executor-name.ts';
import type { Executor } from '../../executors/port.ts';
import { checkExecutor, createExecutor } from '../../executors/registry.ts';
import type { Environment } from '../../hooks/environment.ts';
import { hasCode, reworded, SwarmError } from '../../protocol/errors.ts';
import type { TaskSpec } from '../../tasks/commands/command.ts';
import type { WorktreeSpec } from '../../tasks/task/worktree.ts';
import { loadReviewer, readOnly } from './agent.ts';
import type { ConsultedAgent } from './consultation.ts';

/** The worker whose task is reviewed. */
export interface ReviewedWorker {
  /** Its executor, or the name of it. */
  readonly executor: Executor | string;
  /** Its model for tasks that name none. */
  readonly model?: string | undefined;
  /** The user's checkout. */
  readonly repository: string;
  readonly environment: Environment;
}

/** One for each name, because an executor lengthens the pause of its account with each failure. */
const executors = new Map<string, Executor>();

/** @throws SwarmError BAD_INPUT if the agent file or the executor cannot be used on this machine. */
export async function chooseReviewer(spec: WorktreeSpec, worker: ReviewedWorker): Promise<ConsultedAgent> {
  const ownName = typeof worker.executor === 'string' ? worker.executor : worker.executor.name;
  const { executor: name = ownName, model } = spec.review ?? {};
  const isOwn = name === ownName;
  const executor =
    isOwn && typeof worker.executor !== 'string' ? worker.executor : await executorNamed(name, worker.environment);
  if (executor.refuse({ id: 'review', prompt: 'review' }) !== undefined) {
    const remedy = 'name one that runs prompts, for example with "review: { executor: claude-code }"';
    throw new SwarmError('BAD_INPUT', `executor "${name}" cannot run a reviewer; ${remedy}`);
  }
  const definition = readOnly(await loadReviewer(spec, worker), name);
  return { definition, executor, model: model ?? (isOwn && definition.model.length === 0 ? worker.model : undefined) };
}

async function executorNamed(name: string, environment: Environment): Promise<Executor> {
  if (!isExecutorName(name)) throw new SwarmError('BAD_INPUT', `unknown executor ${JSON.stringify(name)} in "review"`);
  const executor = executors.get(name) ?? (await createExecutor(name));
  executors.set(name, executor);
  await checkExecutor(executor, environment);
  return executor;
}

/**
 * Checks that each of these workers can get its reviewer for every task that it may take.
 *
 * @throws SwarmError BAD_INPUT naming the first task that cannot be reviewed, and why.
 */
export async function checkReviewers(tasks: readonly TaskSpec[], workers: readonly ReviewedWorker[]): Promise<void> {
  const checked = new Set<string>();
  for (const task of tasks) {
    const { id, run, worktree } = task;
    const key = JSON.stringify([worktree?.review, worktree?.directory, run === undefined]);
    if (worktree?.review === undefined || checked.has(key)) continue;
    checked.add(key);
    // A worker that runs only commands takes no prompt. If there is no other, a claimant has its executor.
    const others = workers.filter(({ executor }) => executor !== 'command');
    for (const worker of run === undefined && others.length > 0 ? others : workers) {
      await chooseReviewer(worktree, worker).catch((error: unknown) => {
        if (!hasCode(error, 'BAD_INPUT')) throw error;
        throw reworded(error, `cannot review task ${id}: ${error.message}`);
      });
    }
  }
}
