/** Checks before tasks start that this machine has the agents that they name, and says what of their files is not used. */
import { existsSync } from 'node:fs';
import { ifBadInput, reworded, SwarmError } from '#base/errors/errors.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { noticeAbout } from '#definitions/agents/key-notices.ts';
import type { AgentSearch } from '#definitions/agents/roles.ts';
import { MAX_TOLD } from '#definitions/task-file/problems.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isPrompt } from '#domain/task/task.ts';
import { loadWorkers, type RosterWorker } from '#swarm/data-dir/node-agents.ts';
import { loadRoster, type Roster } from '#swarm/data-dir/roster.ts';
import {
  findNamedAgents,
  type NamedAgents,
  type Placement,
  searchFor,
} from '#work/executors/agent-files/named-agents.ts';
import { confinesUnderAuto } from '#work/executors/port.ts';
import { userSetupOf } from '#work/executors/registry.ts';
import { agentNotices, usableAgent } from '#work/executors/trust/file-trust.ts';
import { narrowed, withheldFrom } from '#work/executors/trust/narrowing.ts';
import { decideUnasked, sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { sandboxProblem } from '#work/sandbox/availability.ts';
import { settingsOf } from '../record/settings.ts';
import { workersHere } from './sharing.ts';
import type { SubmitContext, SubmitTarget } from './submit-target.ts';

type Task = Pick<TaskSpec, 'agentName' | 'id'> & Placement;

/** The agents of the tasks that name a usable one, and each distinct error of the others, with its first task. */
export async function resolveNamedAgents<T extends Task>(
  tasks: readonly T[],
  searchOf: (task: T) => AgentSearch,
): Promise<{ readonly agents: ReadonlyMap<T, AgentDefinition>; readonly errors: readonly SwarmError[] }> {
  const scans = new Map<string, NamedAgents>();
  const agents = new Map<T, AgentDefinition>();
  const errors = new Map<string, SwarmError>();
  for (const task of tasks) {
    if (task.agentName === undefined) continue;
    const search = searchOf(task);
    const scan = scans.get(search.directory) ?? (await findNamedAgents(search));
    scans.set(search.directory, scan);
    try {
      agents.set(task, await scan.get(task.agentName, task));
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      if (!errors.has(error.message)) errors.set(error.message, reworded(error, `task ${task.id}: ${error.message}`));
    }
  }
  return { agents, errors: [...errors.values()] };
}

/**
 * Checks that this machine can use the agents that the tasks name, and returns notices about their files. `roster` is
 * that of this machine's workers.
 *
 * @throws SwarmError BAD_INPUT for an unknown name or an unusable file; HOOK_DENIED for one that is not trusted.
 */
export async function checkNamedAgents(
  tasks: readonly TaskSpec[],
  roster: Roster,
  environment: AgentSearch['environment'],
): Promise<readonly string[]> {
  const { agents, errors } = await resolveNamedAgents(tasks, (task) => searchFor(task, { ...roster, environment }));
  const lines = errors.slice(0, MAX_TOLD).map(({ message }) => message);
  if (errors[0] !== undefined) throw reworded(errors[0], lines.join('\n'));
  if (agents.size === 0) return [];
  const workers = await loadWorkers(roster);
  const kindOf = (task: TaskSpec): string =>
    JSON.stringify([
      agents.get(task)?.source.path,
      isPrompt(task),
      task.sandbox,
      task.worktree && [task.worktree.verify],
    ]);
  const notices: string[] = [];
  for (const [task, agent] of new Map([...agents].map((pair) => [kindOf(pair[0]), pair])).values()) {
    for (const worker of workers) notices.push(...(await noticesOf(agent, { environment, roster, task, worker })));
  }
  return [...new Set(notices)];
}

interface Assignment extends Pick<AgentSearch, 'environment'> {
  readonly task: TaskSpec;
  readonly worker: RosterWorker;
  readonly roster: Roster;
}

/** Notices about the parts of its file that an agent does not get in this assignment. */
async function noticesOf(file: AgentDefinition, assignment: Assignment): Promise<readonly string[]> {
  const { environment, roster, task, worker } = assignment;
  const hasWorktree = task.worktree !== undefined;
  const use = { executor: isPrompt(task) ? worker.executor : 'command', role: 'named', hasWorktree } as const;
  const [own, workspace] = hasWorktree ? [worker.inWorktree, 'worktree' as const] : [worker.own, 'shared' as const];
  const agent = usableAgent(file, use);
  const otherwise = await commandsAllowedAnyway(narrowed(own, agent, workspace), assignment);
  const withheld = use.executor === 'command' ? [] : withheldFrom(own, agent, workspace, otherwise);
  const setup = await userSetupOf(use.executor);
  const ofGuard = setup?.guardProblems?.(agent, searchFor(task, { ...roster, environment })) ?? [];
  return [
    ...agentNotices(file, use),
    ...ofGuard,
    ...noticeAbout(file, withheld, 'not granted beyond what its worker may do'),
  ];
}

/** The rules for the commands that a task may run although its worker's file does not list them. */
async function commandsAllowedAnyway(
  agent: AgentDefinition,
  { environment, roster: { workspace }, task, worker: { executor } }: Assignment,
): Promise<readonly string[]> {
  const mode = sandboxModeOf(task, agent);
  const isConfined = mode === 'strict' || (mode === 'auto' && confinesUnderAuto(executor));
  const mayRunAny = isConfined && decideUnasked(agent, workspace).unasked;
  if (mayRunAny && (await sandboxProblem(environment)) === undefined) return ['Bash'];
  const verify = task.worktree?.verify?.trim();
  const setup = await userSetupOf(executor);
  const allowed = await setup?.allowedRules?.({ directory: workspace, environment }).catch(ifBadInput);
  return [...(verify ? [`Bash(${verify} *)`] : []), ...(allowed ?? [])];
}

/** Runs `checkNamedAgents` for tasks that are added to `target`. A machine that only submits leaves the check to the workers. */
export async function checkAddedAgents(
  { folder, run }: SubmitTarget,
  { environment, project }: SubmitContext,
  tasks: readonly TaskSpec[],
): Promise<readonly string[]> {
  if (run === undefined && !existsSync(folder.roster)) return [];
  const roster = run === undefined ? loadRoster(folder) : workersHere(project, settingsOf(project, run));
  return existsSync(roster.workspace) ? checkNamedAgents(tasks, roster, environment) : [];
}
