/** Tells the user, before tasks start, where their sandbox will differ from what was asked for. */

import { ifSwarmError } from '#base/errors/errors.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isPrompt } from '#domain/task/task.ts';
import { loadNodeAgents } from '#swarm/data-dir/node-agents.ts';
import { executorOf, type Roster } from '#swarm/data-dir/roster.ts';
import { confinesUnderAuto } from '#work/executors/port.ts';
import { decideUnasked, sandboxModeOf, taskHosts } from '#work/executors/trust/sandbox-trust.ts';
import { isSandboxDisabled, sandboxProblem } from '#work/sandbox/availability.ts';
import { pathProblem } from '#work/sandbox/confine.ts';
import { unique } from '#work/sandbox/paths.ts';
import { whyStepsUnconfined } from '#work/sandbox/unconfined-steps.ts';

/** Returns the warnings about the sandboxes of `tasks`. Each is returned once, however many tasks and instances it concerns. */
export async function sandboxWarnings(
  tasks: readonly TaskSpec[],
  roster: Roster,
  environment: Environment,
): Promise<readonly string[]> {
  if (isSandboxDisabled(environment)) return [];
  const { workspace } = roster;
  const confined = await confinedKinds(tasks, roster);
  const ofSteps = await whyStepsUnconfined(tasks, environment);
  if (confined.length === 0) return ofSteps === undefined ? [] : [ofSteps];
  const problem = await whyNoSandbox(roster, environment);
  if (problem !== undefined) {
    const ofAgents = 'agents may run only the commands that their files allow';
    return [ofSteps === undefined ? `${ofAgents}, because ${problem}` : `${ofAgents}, and ${ofSteps}`];
  }
  return unique(
    confined.flatMap(({ agent, task }) => [
      ...[(agent && decideUnasked(agent, workspace).notice) ?? []].flat(),
      ...taskHosts(task, workspace, environment).notices,
    ]),
  );
}

/** Warns if a label has vouched for the issues of strangers, and the user has chosen another mode than `strict`. */
export function strangerWarnings({ runGoal, tasks, trustLabel }: TaskFile): readonly string[] {
  const hasStrangers = trustLabel && runGoal?.criteria.some(({ item }) => item?.source);
  if (!hasStrangers || tasks.every(({ sandbox }) => sandbox === 'strict')) return [];
  return ['strangers may have written these issues, and only --sandbox strict is a security boundary'];
}

async function whyNoSandbox(
  { workspace, worktrees = workspace }: Roster,
  environment: Environment,
): Promise<string | undefined> {
  return (await sandboxProblem(environment)) ?? pathProblem([workspace, worktrees]);
}

interface Confined {
  readonly task: TaskSpec;
  /** The agent that may get the task; undefined for a task that runs a command. */
  readonly agent: AgentDefinition | undefined;
}

/** One task of each kind that uses a sandbox, with each agent that may get it. */
async function confinedKinds(tasks: readonly TaskSpec[], roster: Roster): Promise<readonly Confined[]> {
  const kindOf = (task: TaskSpec): string =>
    JSON.stringify([isPrompt(task), task.sandbox, task.sandboxHosts, task.worktree && [task.worktree.directory]]);
  const kinds = [...new Map(tasks.map((task) => [kindOf(task), task])).values()];
  const confined = kinds.map(async (task): Promise<readonly Confined[]> => {
    if (!isPrompt(task)) return task.sandbox === 'strict' ? [{ task, agent: undefined }] : [];
    const agents = await agentsFor(task, roster);
    return agents.filter((agent) => sandboxModeOf(task, agent) !== 'off').map((agent) => ({ task, agent }));
  });
  return (await Promise.all(confined)).flat();
}

function confinableNodes({ sandbox }: TaskSpec, roster: Roster): Roster['nodes'] {
  return roster.nodes.filter((node) => sandbox === 'strict' || confinesUnderAuto(executorOf(roster, node)));
}

function agentsFor(task: TaskSpec, roster: Roster): Promise<readonly (AgentDefinition | undefined)[]> {
  const nodes = confinableNodes(task, roster);
  return Promise.all(
    [...new Map(nodes.map((node) => [node.agentFile, node])).values()].map(async (node) => {
      // An instance whose file cannot be read does not start.
      const agents = await loadNodeAgents(roster, node).catch(ifSwarmError);
      return task.worktree === undefined ? agents?.own : agents?.inWorktree;
    }),
  );
}
