/** Explains why no worker can take a submitted task, and what to do about it. */
import { ifSwarmError } from '../protocol/errors.ts';
import { shellWord } from '../shell/processes.ts';
import { supervisorOf } from '../swarm/cluster/launch.ts';
import { executorOf, loadRoster, type Roster } from '../swarm/data-dir/roster.ts';
import { placeOf } from '../swarm/data-dir/state-folder.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { isPrompt, needsOf, PROMPT_WORK, WORKTREE_WORK } from '../tasks/task.ts';
import type { SubmitContext, Target } from './submit-target.ts';

/** The capabilities of one worker. */
type Worker = readonly string[];

/** Tasks that no worker can take for the same reason. */
interface Stranded {
  readonly tasks: [TaskSpec, ...TaskSpec[]];
  readonly why: string;
  /** Whether another executor would be enough. */
  readonly needsExecutorOnly: boolean;
}

const MAX_WARNINGS = 5;
const MAX_IDS = 5;

/** One warning for each reason. Workers that are still starting count, and so do those of a stopped run. */
export async function workerWarnings(
  tasks: readonly TaskSpec[],
  target: Target,
  context: SubmitContext,
): Promise<readonly string[]> {
  const { instances } = await target.client.query({ kind: 'overview' });
  // The node of an MCP session has no capacity: it only claims.
  const registered = instances.filter(({ capacity }) => capacity !== 0).map(({ capabilities }) => capabilities);
  if (strandedOf(tasks, registered).length === 0) return [];
  const roster = loadRoster(target.folder);
  const absent = roster.nodes.filter(
    ({ id }) => !instances.some((one) => one.id === id || one.id.startsWith(`${id}.`)),
  );
  const stranded = strandedOf(tasks, [...registered, ...(await workersOf({ ...roster, nodes: absent }))]);
  return Promise.all(stranded.slice(0, MAX_WARNINGS).map((group) => warningOf(group, target, context)));
}

function strandedOf(tasks: readonly TaskSpec[], workers: readonly Worker[]): readonly Stranded[] {
  const groups = new Map<string, Stranded>();
  for (const task of tasks) {
    const needs = needsOf(task);
    if (workers.some((worker) => needs.every((need) => worker.includes(need)))) continue;
    const why = whyStranded(needs, workers);
    const needsExecutorOnly =
      isPrompt(task) && workers.some((worker) => task.requires.every((need) => worker.includes(need)));
    const group = groups.get(why);
    if (group === undefined) groups.set(why, { tasks: [task], why, needsExecutorOnly });
    else group.tasks.push(task);
  }
  return [...groups.values()];
}

function whyStranded(needs: readonly string[], workers: readonly Worker[]): string {
  if (workers.length === 0) return 'there are no workers';
  const missing = needs.filter((need) => !workers.some((worker) => worker.includes(need)));
  if (missing.length === 0) return `no single worker ${needs.map(abilityOf).join(' and ')}`;
  return missing.map((need) => `no worker ${abilityOf(need)}`).join(', and ');
}

function abilityOf(need: string): string {
  if (need === PROMPT_WORK) return 'executes prompts';
  return need === WORKTREE_WORK ? 'supports worktrees' : `has the capability ${JSON.stringify(need)}`;
}

/** What the instances of a roster will register. One whose agent file cannot be read does not start. */
async function workersOf(roster: Roster): Promise<readonly Worker[]> {
  if (roster.nodes.length === 0) return [];
  const { loadAgentFile } = await import('../agents/load.ts');
  const workers = roster.nodes.map(async (node) => {
    const definition = await loadAgentFile(node.agentFile).catch(ifSwarmError);
    const prompts = executorOf(roster, node) === 'command' ? [] : [PROMPT_WORK];
    return definition === undefined ? [] : [[...definition.capabilities, ...prompts, WORKTREE_WORK]];
  });
  return (await Promise.all(workers)).flat();
}

async function warningOf(
  { needsExecutorOnly, tasks, why }: Stranded,
  { folder }: Target,
  context: SubmitContext,
): Promise<string> {
  const [first] = tasks;
  const ids = tasks.slice(0, MAX_IDS).map(({ id }) => id);
  const more = tasks.length > MAX_IDS ? ` and ${tasks.length - MAX_IDS} more` : '';
  const executor = isPrompt(first) ? ['--executor', await installedExecutor(context.environment)] : [];
  const offers = first.requires.flatMap((name) => ['--capabilities', name]);
  const remedies: string[] = [];
  // `up` changes only the swarm that it supervises, not one that is embedded in a program or on another machine.
  if (folder.root === context.project.standing && supervisorOf(folder) !== undefined) {
    remedies.push(
      needsExecutorOnly
        ? `To give the workers an executor, run: ${commandLine(context, ['up', ...executor])}`
        : `To add a worker, list the capabilities in an agent file and run: ${commandLine(context, ['agent', 'FILE', ...executor])}`,
    );
  }
  remedies.push(`To work on a task yourself, run: ${commandLine(context, ['task', 'claim', first.id, ...offers])}`);
  return [`${ids.join(', ')}${more} will stay queued: ${why}.`, ...remedies].join('\n');
}

const AGENT_CLIENTS = ['claude-code', 'codex', 'gemini', 'opencode', 'claude'] as const;

/** The first executor for prompts that can start here. Without any, `up` says how to install this one. */
async function installedExecutor(environment: NodeJS.ProcessEnv): Promise<string> {
  const { createExecutor } = await import('../executors/registry.ts');
  for (const name of AGENT_CLIENTS) {
    if ((await (await createExecutor(name)).preflight?.(environment)) === undefined) return name;
  }
  return AGENT_CLIENTS[0];
}

/** A command that acts on the caller's project when it is pasted into the caller's shell. */
function commandLine({ cwd, environment, project }: SubmitContext, words: readonly string[]): string {
  const usual = placeOf({ cwd, environment });
  const dir =
    usual.state === project.state && usual.named === project.named ? [] : ['--dir', project.named ?? project.state];
  return ['raft-manager', ...words, ...dir].map(shellWord).join(' ');
}
