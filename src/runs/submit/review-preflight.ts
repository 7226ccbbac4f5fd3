/** Finds out before any agent starts whether the reviewers, tester and planner of a run are available. */

import { hasCode, reworded, SwarmError } from '#base/errors/errors.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunGoal, TaskRole } from '#domain/goal/goal.ts';
import { isPrompt } from '#domain/task/task.ts';
import { loadRosterAgents } from '#swarm/data-dir/node-agents.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { whyTesterCannotExecute } from '#work/attempt/goal/tester-ability.ts';
import { loadRoleAgent } from '#work/attempt/reviewer/agent.ts';
import { checkReviewers, chooseAgent } from '#work/attempt/reviewer/choice.ts';
import type { RunSettings } from '../record/settings.ts';

/**
 * Checks that the reviewers of the tasks are available.
 *
 * @throws SwarmError BAD_INPUT if the agent file or the executor of a task's reviewer cannot be used on this machine.
 */
export function checkReviews(
  tasks: readonly TaskSpec[],
  { isEmbedded, roster, worktrees }: Pick<RunSettings, 'isEmbedded' | 'roster' | 'worktrees'>,
  environment: Environment,
): Promise<void> {
  const repository = worktrees?.repository ?? roster.workspace;
  const names = new Set(roster.nodes.map((node) => executorOf(roster, node)));
  // The function of a program takes prompts, whichever executor the roster names.
  const checked = isEmbedded ? tasks.filter(({ worktree }) => worktree?.review?.executor !== undefined) : tasks;
  return checkReviewers(
    checked,
    [...names].map((executor) => ({ environment, executor, repository })),
  );
}

type RoleSettings = Pick<RunSettings, 'defaults' | 'isEmbedded' | 'roster' | 'worktrees'>;

const WITHOUT_ROLE = {
  tester: 'to skip the check, set `tester: false` (--no-tester)',
  planner: 'to run without it, set `planner: false`',
} as const;

/**
 * Checks that the tester and the planner of a goal are available. Returns the goal, without the default planner if no
 * worker could take the prompts that it writes.
 *
 * @throws SwarmError BAD_INPUT if the tester or the planner cannot be used on this machine.
 */
export async function checkRoles(goal: RunGoal, settings: RoleSettings, environment: Environment): Promise<RunGoal> {
  if (goal.criteria.length === 0) return goal;
  const { planner, ...withoutPlanner } = goal;
  if (goal.tester) await checkRole({ ...goal.tester, name: 'tester' }, settings, environment);
  if (planner === undefined) return goal;
  if (settings.isEmbedded || roleWorkers(settings, environment).some(({ executor }) => executor !== 'command')) {
    await checkRole({ ...planner, name: 'planner' }, settings, environment);
    return goal;
  }
  if (Object.keys(planner).length === 0) return withoutPlanner;
  const message = `no worker could take the planner's tasks; choose an agent with --executor, or set \`planner: false\``;
  throw new SwarmError('BAD_INPUT', message);
}

async function checkRole(role: TaskRole, settings: RoleSettings, environment: Environment): Promise<void> {
  try {
    for (const worker of roleWorkers(settings, environment)) {
      if (settings.isEmbedded && role.executor === undefined)
        await loadRoleAgent({ ...role, executor: 'program' }, worker);
      else await chooseAgent(role, worker);
    }
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT')) throw error;
    throw reworded(error, `cannot run the ${role.name}: ${error.message}; ${WITHOUT_ROLE[role.name]}`);
  }
}

/** The settings of the workers that may get the task of a role, one for each executor. */
function roleWorkers({ defaults, roster, worktrees }: RoleSettings, environment: Environment) {
  const { directory = worktrees?.directory, sandbox } = defaults ?? {};
  const repository = worktrees?.repository ?? roster.workspace;
  const names = new Set(roster.nodes.map((node) => executorOf(roster, node)));
  if (names.size > 1) names.delete('command');
  return [...names].map((executor) => ({ directory, environment, executor, repository, sandbox }));
}

/** Warns of a tester that could not run the result. Call it after `checkRoles`. */
export async function testerWarnings(
  goal: RunGoal | undefined,
  settings: RoleSettings,
  environment: Environment,
): Promise<readonly string[]> {
  const tester = goal?.criteria.length ? goal.tester : undefined;
  if (tester === undefined) return [];
  const coders = (await loadRosterAgents(settings.roster)).map(({ inWorktree }) => inWorktree);
  const reasons = await Promise.all(
    roleWorkers(settings, environment).map((one) => whyTesterCannotExecute(tester, { ...one, coders })),
  );
  const reason = reasons.find((one) => one !== undefined);
  if (reason === undefined) return [];
  return [`the tester cannot run commands of its own, so the run may wait for you: ${reason}; ${WITHOUT_ROLE.tester}`];
}

/** Warns, and names the option to use, if agents work in worktrees without a reviewer and the user has not turned it off. */
export function noReviewerWarning({ defaults, tasks }: Pick<TaskFile, 'defaults' | 'tasks'>): readonly string[] {
  const isDecided = defaults.review !== undefined || tasks.some(({ worktree }) => worktree?.review !== undefined);
  if (isDecided || !tasks.some((task) => isPrompt(task) && task.worktree !== undefined)) return [];
  return ['this run has no reviewer, so test changes may wait for you; use --review-when findings'];
}
