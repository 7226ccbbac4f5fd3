/** Chooses the executor of a plan when the user names none. */

import { SwarmError } from '#base/errors/errors.ts';
import { type ExecutorName, isExecutorName } from '#definitions/agents/executor-name.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { isPrompt } from '#domain/task/task.ts';
import { type BootstrapOptions, workforceFrom } from '#swarm/hosting/bootstrap.ts';
import type { RunContext } from '../record/context.ts';
import type { DetectedSetting } from './detect/choice.ts';

/**
 * The executor for a task file, unless the options or their agent files name one: that of the file, else the installed
 * client if `detectsClient`.
 *
 * @throws SwarmError BAD_INPUT if a client is needed and none is installed.
 */
export async function executorFor(
  file: TaskFile,
  options: BootstrapOptions,
  { environment, warn, inform = warn }: Pick<RunContext, 'environment' | 'inform' | 'warn'>,
): Promise<ExecutorName | undefined> {
  const { executor } = file;
  if (executor === undefined && !detectsClient(file)) return undefined;
  if ((options.executor ?? options.worker) !== undefined) return undefined;
  if ((await workforceFrom(options)).name !== 'command') return undefined;
  if (executor !== undefined) return executor;
  const { detectClient } = await import('./detect/client.ts');
  const client = await detectClient(environment);
  const detected = executorOf(client);
  if (detected === undefined) throw noClient(client);
  inform(`using ${detected} (${client.reason}); --executor chooses another client`);
  return detected;
}

/**
 * Whether a task file that names no executor gets the installed client. A client costs money, so a file gets one
 * unasked only with a goal, or in a project that the user has set up.
 */
export function detectsClient({ defaults, hasProjectFile, origin, runGoal, tasks }: TaskFile): boolean {
  const needsAgent = tasks.some(isPrompt) || (runGoal?.tester !== undefined && !runGoal.tester.executor);
  if (!hasProjectFile) return defaults.goal !== undefined && needsAgent;
  return needsAgent || origin.tasks.some(({ steps }) => steps?.review && !steps.review.executor);
}

/** The executor that a choice of client names; undefined if no client was found. */
export function executorOf({ value }: DetectedSetting): ExecutorName | undefined {
  return value !== null && isExecutorName(value) ? value : undefined;
}

/**
 * The error for a machine without a client. `details.missingClient` is the message without the option, for a surface
 * that has another name for it.
 */
export function noClient({ reason }: DetectedSetting): SwarmError {
  const missingClient = `no coding agent is available: ${reason}; install a client and log in`;
  return new SwarmError('BAD_INPUT', `${missingClient}, or specify --executor`, { missingClient });
}
