/**
 * Keeps workers from approving or landing their own work. This stops an agent that uses the commands and tools it is
 * given. It is no sandbox: a task with a shell runs as the user.
 */
import { sep } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { ancestorEnvironments } from '#base/shell/processes.ts';
import { present } from '#base/values/present.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { WORK_VARIABLE } from '#work/executors/port.ts';

type Acceptance = 'answer' | 'approve' | 'land' | 'revert';

/** Whether a process with these variables was started by a task or by one of its hooks. */
export function isInsideTask(environment: Environment): boolean {
  const { FENCE, RAFT_MANAGER_DIR, TASK_ID, [WORK_VARIABLE]: work } = environment;
  return work !== undefined || [FENCE, RAFT_MANAGER_DIR, TASK_ID].every((value) => value !== undefined);
}

/**
 * The variables that mark the nearest ancestor of this process as an agent of the project in the directory `state`; empty
 * if there is none. Some clients start MCP servers without their own environment.
 */
export async function ancestorTaskVariables(state: string): Promise<Environment> {
  for await (const environment of ancestorEnvironments()) {
    const { RAFT_MANAGER_DIR = '', RAFT_MANAGER_RUN, TASK_ID, [WORK_VARIABLE]: work } = environment;
    if (work === undefined || !`${RAFT_MANAGER_DIR}${sep}`.startsWith(`${state}${sep}`)) continue;
    return present({ RAFT_MANAGER_DIR, RAFT_MANAGER_RUN, TASK_ID, [WORK_VARIABLE]: work });
  }
  return {};
}

/**
 * Checks that the caller is not a task of the run whose work it accepts. `runId` is null for tasks without a run. Among
 * those only coding agents are rejected, because scripts in a background swarm approve gated tasks.
 *
 * @throws SwarmError OWN_WORK
 */
export function checkOutsideRun(action: Acceptance, runId: string | null, environment: Environment): void {
  const { RAFT_MANAGER_RUN: own = null, [WORK_VARIABLE]: work } = environment;
  if (!isInsideTask(environment) || own !== runId || (runId === null && work === undefined)) return;
  const scope = runId === null ? 'this swarm' : `run ${runId}`;
  throw new SwarmError(
    'OWN_WORK',
    `a task of ${scope} cannot ${action} its ${action === 'answer' ? 'questions' : 'work'}; leave that to the user`,
  );
}

/**
 * Checks an approval with `checkOutsideRun`, except that a script may open the gate of a task that has no work yet.
 *
 * @throws SwarmError OWN_WORK
 */
export function checkApproval(
  { attempts, runId = null }: Pick<TaskJson, 'attempts' | 'runId'>,
  environment: Environment,
): void {
  if (attempts > 0 || environment[WORK_VARIABLE] !== undefined) checkOutsideRun('approve', runId, environment);
}

/**
 * Checks that no coding agent of the task's run answers for the user: an answer is a message of the user.
 *
 * @throws SwarmError OWN_WORK
 */
export function checkAnswer({ runId = null }: Pick<TaskJson, 'runId'>, environment: Environment): void {
  if (environment[WORK_VARIABLE] !== undefined) checkOutsideRun('answer', runId, environment);
}

/**
 * Checks that the caller is no task of any run. Otherwise an agent could start another run whose task grants it a command.
 *
 * @throws SwarmError OWN_WORK
 */
export function checkOutsideTask(environment: Environment): void {
  if (isInsideTask(environment))
    throw new SwarmError('OWN_WORK', 'a task cannot grant commands; leave that to the user');
}

/**
 * Checks that the caller may send a message in the user's name. No coding agent of the project in the directory `state`
 * may; with `all-tasks`, neither may its scripts and hooks.
 *
 * @throws SwarmError OWN_WORK
 */
export function checkSender(environment: Environment, state: string, rejected: 'agents' | 'all-tasks'): void {
  const isRejected = rejected === 'agents' ? environment[WORK_VARIABLE] !== undefined : isInsideTask(environment);
  if (!isRejected || !`${environment.RAFT_MANAGER_DIR}${sep}`.startsWith(`${state}${sep}`)) return;
  const message = 'a task cannot send messages in the name of the user; add a note with "raft-manager task note"';
  throw new SwarmError('OWN_WORK', message);
}

/**
 * Checks that none of `names` has worked on these tasks. A name also matches its member ids, `NAME.INDEX`.
 *
 * @throws SwarmError OWN_WORK
 */
export function checkNotWorker(
  action: Acceptance | 'grant commands for' | 'steer',
  tasks: readonly TaskJson[],
  names: readonly string[],
): void {
  const isOwn = (agent: string): boolean => names.includes(agent) || names.includes(agent.replace(/\.\d+$/, ''));
  const task = tasks.find(({ history = [] }) => history.some(({ agent }) => isOwn(agent)));
  if (task === undefined) return;
  const message = `this session worked on task ${task.id}, so it cannot ${action} that work; leave that to the user`;
  throw new SwarmError('OWN_WORK', message);
}
