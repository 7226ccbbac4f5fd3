/** Chooses the client of a plan's tasks, and the agent that plans. */

import { ifBadInput, SwarmError } from '#base/errors/errors.ts';
import { EXECUTOR_NAMES, isExecutorName } from '#definitions/agents/executor-name.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { keysForExecutor, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { effectiveAgent } from '#definitions/task-file/run-goal.ts';
import { loadRoleAgent, readingWarnings } from '#work/attempt/reviewer/agent.ts';
import type { ConsultedAgent } from '#work/attempt/reviewer/consultation.ts';
import { checkExecutor, createExecutor } from '#work/executors/registry.ts';
import { agentNotices } from '#work/executors/trust/file-trust.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import { detectClient } from '../config/detect/client.ts';
import { executorOf, noClient } from '../config/executor-choice.ts';
import type { RunContext } from '../record/context.ts';
import type { GoalPlan, GoalRequest } from './goal-plan.ts';
import { projectChoice } from './read-plan.ts';

/** The origin of a setting that the request names. */
export const REQUESTED = { reason: 'chosen by the user', source: 'request' } as const;

type Choice = GoalRequest & Pick<RunContext, 'environment'> & { readonly projectKeys: ProjectKeys };

/** The executor of the tasks. One that the user names must work before the planner is paid for. */
export async function chooseClient(
  { environment, executor, projectKeys }: Pick<Choice, 'environment' | 'executor' | 'projectKeys'>,
  current?: GoalPlan,
): Promise<DetectedSetting> {
  if (executor === undefined)
    return (
      current?.choices.find(({ what }) => what === 'client') ??
      projectChoice('client', projectKeys) ??
      detectClient(environment)
    );
  await openExecutor(executor, environment);
  return { what: 'client', value: executor, ...REQUESTED };
}

async function openExecutor(name: string, environment: Choice['environment']): Promise<ConsultedAgent['executor']> {
  if (!isExecutorName(name) || name === 'command') {
    const known = EXECUTOR_NAMES.filter((one) => one !== 'command').join(', ');
    throw new SwarmError(
      'BAD_INPUT',
      `executor ${JSON.stringify(name)} cannot run prompts; expected ${known}, "exec: COMMAND" or "acp: COMMAND"`,
    );
  }
  const executor = await createExecutor(name);
  await checkExecutor(executor, environment);
  return executor;
}

export interface PlannerSource {
  readonly client: DetectedSetting;
  readonly current?: GoalPlan | undefined;
  /** The content of `current`. */
  readonly edited?: TaskFile | undefined;
  readonly directory?: string | undefined;
  readonly repository: string;
}

/**
 * Chooses the agent file, executor and model of the read-only planner.
 *
 * @throws SwarmError BAD_INPUT if its executor is not available; HOOK_DENIED.
 */
export async function choosePlanner(
  { environment, model, planner, projectKeys }: Pick<Choice, 'environment' | 'model' | 'planner' | 'projectKeys'>,
  { client, current, directory = '', edited, repository }: PlannerSource,
): Promise<ConsultedAgent> {
  // `planner: false` turns off only the planning during a run.
  const choice = effectiveAgent(projectKeys.planner, edited?.topLevel.planner, true) ?? {};
  const name = planner ?? current?.planner ?? choice.executor ?? executorOf(client);
  if (name === undefined) throw noClient(client);
  const executor = await openExecutor(name, environment);
  const definition = await loadRoleAgent(
    { ...choice, name: 'planner', executor: name },
    { directory, environment, repository },
  );
  // Another client would reject the name of the model.
  const chosenModel = name === (choice.executor ?? projectKeys.executor ?? client.value) ? choice.model : undefined;
  return {
    definition,
    executor,
    model: name === client.value ? (model ?? chosenModel ?? keysForExecutor(projectKeys, name).model) : chosenModel,
  };
}

/**
 * Notices about the parts of its agent file that the planner cannot use. Its definition no longer has those keys, so
 * the file is read again.
 */
export async function plannerNotices({ definition, executor }: ConsultedAgent): Promise<readonly string[]> {
  const use = { executor: executor.name, role: 'planner', hasWorktree: true } as const;
  const file = await loadAgentFile(definition.source.path).catch(ifBadInput);
  return [...readingWarnings('planner', definition), ...agentNotices(file ?? definition, use)];
}
