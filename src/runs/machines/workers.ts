/** Chooses the agents that a machine contributes to a swarm. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { BOOTSTRAP_DEFAULTS, type BootstrapOptions, workerExecutors } from '#swarm/hosting/bootstrap.ts';
import { clientNamed } from '#work/clients/catalog.ts';
import { loginAdvice } from '#work/executors/agent-cli/login-status.ts';
import { checkExecutor, createExecutor } from '#work/executors/registry.ts';
import { detectClient } from '../config/detect/client.ts';
import { executorOf, noClient } from '../config/executor-choice.ts';
import type { RunContext } from '../record/context.ts';

/** Each option has the name of its command-line flag. */
export type WorkerFlags = Pick<BootstrapOptions, 'agentFile' | 'agents' | 'executor' | 'maxTurns' | 'model'>;

/** Picks the worker options that are set. */
export function workerOptionsOf({ agentFile, agents, executor, maxTurns, model }: WorkerFlags): WorkerFlags {
  return present({ agentFile, agents, executor, maxTurns, model });
}

/** The options, completed from the agent files, the project file and the installed client. There may be no executor. */
export async function chooseWorkers(
  given: WorkerFlags,
  keys: ProjectKeys,
  { environment }: RunContext,
): Promise<WorkerFlags> {
  const options = { ...present({ agents: keys.agents }), ...workerOptionsOf(given) };
  if (given.executor !== undefined || (await executorsOf(options)).some((name) => name !== 'command')) return options;
  return { ...options, ...present({ executor: keys.executor ?? executorOf(await detectClient(environment)) }) };
}

/** @throws SwarmError BAD_INPUT unless the workers have a client that is logged in, or the user has asked for none. */
export async function checkClients(workers: WorkerFlags, { environment, warn }: RunContext): Promise<void> {
  const executors = new Set(await executorsOf(workers));
  if (workers.executor === undefined && executors.has('command')) throw noClient(await detectClient(environment));
  for (const executor of executors) {
    await checkExecutor(await createExecutor(executor), environment);
    const advice = await loginAdvice(executor, environment);
    if (advice === undefined) continue;
    const problem = `${executor} is not logged in; ${advice}`;
    if (!clientNamed(executor)?.isLoginOptional) throw new SwarmError('BAD_INPUT', problem);
    warn(problem);
  }
}

function executorsOf(options: WorkerFlags): ReturnType<typeof workerExecutors> {
  return workerExecutors({ ...BOOTSTRAP_DEFAULTS, ...options });
}
