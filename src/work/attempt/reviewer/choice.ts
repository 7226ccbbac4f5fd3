/** Chooses the agent, executor and model of a role, and checks before a run starts that they are available. */

import { hasCode, reworded, SwarmError } from '#base/errors/errors.ts';
import { isExecutorName } from '#definitions/agents/executor-name.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import type { Executor } from '../../executors/port.ts';
import { checkExecutor, createExecutor } from '../../executors/registry.ts';
import { type AgentSource, CONSULTED_ROLES, type ConsultedRole, loadRoleAgent } from './agent.ts';
import type { ConsultedAgent } from './consultation.ts';

/** The worker that consults an agent. */
export interface ReviewedWorker extends AgentSource {
  /** The worker's executor, or its name. */
  readonly executor: Executor | string;
  /** The worker's model for tasks that name none. */
  readonly model?: string | undefined;
}

/**
 * The executors that were created so far, by name. They are reused, because an executor lengthens the pause of its
 * account with each failure.
 */
const executors = new Map<string, Executor>();

/**
 * Chooses the agent file, executor and model with which `worker` consults a role.
 *
 * @throws SwarmError BAD_INPUT if the agent file or the executor cannot be used on this machine.
 */
export async function chooseAgent(role: ConsultedRole, worker: ReviewedWorker): Promise<ConsultedAgent> {
  const { key } = CONSULTED_ROLES[role.name];
  const ownName = typeof worker.executor === 'string' ? worker.executor : worker.executor.name;
  const { executor: name = ownName, model } = role;
  const isOwn = name === ownName;
  const executor =
    isOwn && typeof worker.executor !== 'string'
      ? worker.executor
      : await executorNamed({ key, name }, worker.environment);
  if (executor.refuse({ id: key, prompt: key }) !== undefined) {
    const remedy = `name one that runs prompts, for example with "${key}: { executor: claude-code }"`;
    throw new SwarmError('BAD_INPUT', `executor "${name}" cannot run a ${role.name}; ${remedy}`);
  }
  const definition = await loadRoleAgent({ ...role, executor: name }, worker);
  return { definition, executor, model: model ?? (isOwn && definition.model.length === 0 ? worker.model : undefined) };
}

/** Chooses the reviewer of a task with `chooseAgent`. */
export function chooseReviewer({ directory, review }: WorktreeSpec, worker: ReviewedWorker): Promise<ConsultedAgent> {
  return chooseAgent({ ...review, name: 'reviewer' }, { ...worker, directory });
}

async function executorNamed(
  { key, name }: Record<'key' | 'name', string>,
  environment: Environment,
): Promise<Executor> {
  if (!isExecutorName(name)) throw new SwarmError('BAD_INPUT', `unknown executor ${JSON.stringify(name)} in "${key}"`);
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
