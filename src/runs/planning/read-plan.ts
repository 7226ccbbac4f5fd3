/** Validates the text of a plan, and describes it. */

import { present } from '#base/values/present.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { PROJECT_FILE_NAME, type ProjectKeys, wantsPullRequest } from '#definitions/task-file/project-keys.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { isExcerpt } from '#domain/goal/specification.ts';
import { ownModelOf, searchFor } from '#work/executors/agent-files/named-agents.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import { detectClient } from '../config/detect/client.ts';
import { executorOf } from '../config/executor-choice.ts';
import { loadProjectFile } from '../config/project-file.ts';
import { stagesOf } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import { resolveNamedAgents } from '../submit/named-agents.ts';
import { softBudgetWarnings } from './delivery.ts';
import type { GoalPlan, GoalSummary, PlanDraft } from './goal-plan.ts';
import { plannedTasks } from './plan-file.ts';
import type { AgentAssignment } from './planned-task.ts';

/**
 * Validates a draft, and returns its content. Its `choices` stay where the text still agrees with them. `name` is the
 * name of the file in messages.
 *
 * @throws SwarmError BAD_INPUT as `parseTaskFile`; HOOK_DENIED if the project file is not allowed.
 */
export async function readPlan(
  { base, choices: earlier = [], planner, specification: stored, text, usage }: PlanDraft,
  name: string,
  { cwd, environment, warn }: Pick<RunContext, 'cwd' | 'environment' | 'warn'>,
): Promise<GoalPlan> {
  const project = (await loadProjectFile({ cwd, environment }))?.keys ?? {};
  const file = parseTaskFile(name, text, { project });
  const { defaults, executor, into, runGoal, tasks, warnings } = file;
  const budget = { hardBudget: file.hardBudget, limit: file.budgetUsd ?? file.budgetTokens };
  for (const warning of [...warnings, ...softBudgetWarnings(runGoal, budget)]) warn(warning);
  // Without the comment that names a detected `verify`, a run adds no checks of CI.
  const kept = earlier.filter(({ ci }) => !ci?.checks.length || file.origin.detected?.includes('verify'));
  const choiceOf = (what: DetectedSetting['what'], value: string | null): DetectedSetting =>
    [...kept, projectChoice(what, project)].find((one) => one?.what === what && one.value === value) ?? {
      what,
      value,
      reason: `${value === null ? 'not set' : 'set'} in ${name}`,
    };
  const client = executor === undefined ? await detectClient(environment) : choiceOf('client', executor);
  const assignments = await assignmentsIn(file, executorOf(client) ?? '', { cwd, environment, warn });
  // A plan that a program has stored with release 0.6.0 has its specification beside its text.
  const specification = runGoal?.specification ?? (isExcerpt(defaults.goal) ? stored : undefined);
  return {
    goal: defaults.goal ?? '',
    ...summaryOf(runGoal),
    text,
    tasks: plannedTasks(text).map((task) => ({ ...task, ...present({ assignment: assignments.get(task.id) }) })),
    stages: stagesOf(tasks),
    executor: executorOf(client) ?? null,
    choices: [client, choiceOf('setup', defaults.setup ?? null), choiceOf('verify', defaults.verify ?? null)],
    ...present({ base, into, planner, pr: wantsPullRequest(file), specification, usage }),
  };
}

/**
 * What each task gets from the agent that it names, by task id. An agent that cannot be used is only a warning here,
 * because the user can trust it before the run.
 */
async function assignmentsIn(
  { origin }: TaskFile,
  executor: string,
  { cwd, environment, warn }: Pick<RunContext, 'cwd' | 'environment' | 'warn'>,
): Promise<ReadonlyMap<string, AgentAssignment>> {
  const tasks = origin.tasks.map(({ spec, steps }) => ({ ...spec, worktree: steps }));
  const { agents, errors } = await resolveNamedAgents(tasks, (task) =>
    // Without a directory of its own, a task works where the run starts.
    searchFor(task.worktree?.directory === undefined ? {} : task, { environment, workspace: cwd }),
  );
  for (const { message } of errors) warn(message);
  return new Map(
    [...agents].map(([{ id, model }, agent]) => {
      const { post, pre } = agent.hooks;
      const hookEvents = [...clientHooks(agent).keys()];
      const assignment = { file: agent.source.path, model: model ?? ownModelOf(agent, executor) ?? null };
      return [id, { ...assignment, hooks: { pre, post }, ...(hookEvents.length > 0 && { hookEvents }) }];
    }),
  );
}

/** The title, criteria and assumptions of a goal, without empty lists. */
function summaryOf({ assumptions = [], criteria = [], title }: GoalSummary = {}): GoalSummary {
  return {
    ...present({ title }),
    ...(criteria.length > 0 && { criteria }),
    ...(assumptions.length > 0 && { assumptions }),
  };
}

/** The summary of a goal for a revision, with its items in the format of the planner's answer. */
export function summaryToRevise(goal: GoalSummary | undefined): object {
  const criteria = goal?.criteria?.map(({ item, ...rest }) => ({
    ...rest,
    ...(item && present({ item: true, outcome: item.outcome })),
  }));
  return { ...summaryOf(goal), ...(criteria?.length && { criteria }) };
}

/**
 * The client or command that the project file chooses; undefined if it makes no such choice. A file with `verify` and
 * no `setup` has chosen to have no `setup`.
 */
export function projectChoice(what: DetectedSetting['what'], keys: ProjectKeys): DetectedSetting | undefined {
  const value = keys[what === 'client' ? 'executor' : what];
  if (value !== undefined) return { what, value, reason: `set in ${PROJECT_FILE_NAME}`, source: 'project-file' };
  if (what !== 'setup' || keys.verify === undefined) return undefined;
  return { what, value: null, reason: `not set in ${PROJECT_FILE_NAME}`, source: 'project-file' };
}
