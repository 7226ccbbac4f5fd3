/** Explains why submitted tasks will not start, and what to do about it. */
import { join } from 'node:path';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { PACKAGE_AGENTS } from '#definitions/agents/places.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunJson } from '#domain/run/run.ts';
import { worksFor } from '#domain/run/sharing.ts';
import { isPrompt, needsOf, PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import { loneRunOf } from '#swarm/data-dir/discovery.ts';
import { executorOf, loadRoster, type Roster } from '#swarm/data-dir/roster.ts';
import { placeOf } from '#swarm/data-dir/state-folder.ts';
import { supervisorOf } from '#swarm/hosting/launch.ts';
import type { Overview } from '#swarm/port.ts';
import { secretWarning } from '#views/secrets.ts';
import { installedExecutor } from '../config/detect/client.ts';
import { settingsOf } from '../record/settings.ts';
import { checkReviews } from './review-preflight.ts';
import { workersHere } from './sharing.ts';
import type { SubmitContext, SubmitTarget } from './submit-target.ts';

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

/** What the user should know about tasks, with bare ids, that were just added to `target`. */
export async function warningsAbout(
  tasks: readonly TaskSpec[],
  target: SubmitTarget,
  context: SubmitContext,
): Promise<readonly string[]> {
  if (tasks.length === 0) return [];
  const { run } = target;
  const stopped = run === undefined || run.state === 'running' ? [] : stoppedWarning(run, context);
  // The tasks are in the log, so a swarm that has become unreachable must not fail the submission.
  const stranded = (await findStranded(tasks, target, context).catch(ifSwarmError)) ?? [];
  const reasons = await Promise.all(stranded.slice(0, MAX_WARNINGS).map((group) => warningOf(group, target, context)));
  const sandbox = (await swarmSandboxWarnings(tasks, target, context).catch(ifSwarmError)) ?? [];
  const setup = (await addedSetupWarnings(tasks, target, context).catch(ifSwarmError)) ?? [];
  const reviews = await reviewWarnings(tasks, target, context);
  return [secretWarning(tasks) ?? [], stopped, reasons, sandbox, setup, reviews].flat();
}

/** The `setupWarnings` for added tasks, whose agent or directory may be new to their run. */
async function addedSetupWarnings(
  tasks: readonly TaskSpec[],
  { folder, run }: SubmitTarget,
  { environment, project }: SubmitContext,
): Promise<readonly string[]> {
  const settings = run && settingsOf(project, run);
  if (settings?.isEmbedded || !tasks.some(isPrompt)) return [];
  const { setupWarnings } = await import('./setup-warnings.ts');
  return setupWarnings(tasks, settings ? workersHere(project, settings) : loadRoster(folder), environment);
}

/** The sandbox warnings for tasks of the default run. Any other run has given these warnings when it started. */
async function swarmSandboxWarnings(
  tasks: readonly TaskSpec[],
  { folder, run }: SubmitTarget,
  { environment }: SubmitContext,
): Promise<readonly string[]> {
  const mayBeConfined = (task: TaskSpec) => isPrompt(task) || task.sandbox === 'strict' || task.worktree !== undefined;
  if (run !== undefined || !tasks.some(mayBeConfined)) return [];
  const { sandboxWarnings } = await import('./sandbox-warnings.ts');
  return sandboxWarnings(tasks, loadRoster(folder), environment);
}

/**
 * Warns if a task's reviewer cannot be used here. That is not an error, because the reviewer runs in the environment of
 * a worker or claimant, which may differ from this one.
 */
async function reviewWarnings(
  tasks: readonly TaskSpec[],
  { folder, run }: SubmitTarget,
  { environment, project }: SubmitContext,
): Promise<readonly string[]> {
  if (tasks.every(({ worktree }) => worktree?.review === undefined)) return [];
  try {
    const settings = run === undefined ? { roster: loadRoster(folder) } : settingsOf(project, run);
    await checkReviews(tasks, settings, environment);
    return [];
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return [error.message];
  }
}

/** The warning that a run has stopped, and how to resume it. */
export function stoppedWarning(run: RunJson, context: SubmitContext): string {
  const how = settingsOf(context.project, run).isEmbedded
    ? 'call resume() in the program whose function executes its tasks'
    : `run: ${commandLine(context, ['runs', 'resume', run.id])}`;
  return `run ${run.id} is not running. To resume it, ${how}`;
}

/**
 * Finds the tasks that no worker can take, grouped by the reason. Workers that are still starting count, and so do
 * those that a stopped run will get.
 */
async function findStranded(
  tasks: readonly TaskSpec[],
  target: SubmitTarget,
  context: SubmitContext,
): Promise<readonly Stranded[]> {
  const { instances } = await target.client.query({ kind: 'overview' });
  // The node of an MCP session has no capacity: it only claims.
  const registered = instances
    .filter((instance) => instance.capacity !== 0 && worksFor(instance, target.run))
    .map(({ capabilities }) => capabilities);
  if (strandedOf(tasks, registered).length === 0) return [];
  return strandedOf(tasks, [...registered, ...(await expectedWorkers(target, instances, context))]);
}

async function expectedWorkers(
  { folder, run }: SubmitTarget,
  instances: Overview['instances'],
  { project }: SubmitContext,
): Promise<readonly Worker[]> {
  if (run !== undefined) {
    const { isEmbedded, roster: own } = settingsOf(project, run);
    // In an embedded run, a function of the program executes prompts, whichever executor the roster names.
    return (await workersOf(own)).map((worker) => (isEmbedded ? [...worker, PROMPT_WORK] : worker));
  }
  if (loneRunOf(folder) !== undefined) return [];
  const roster = loadRoster(folder);
  const isAbsent = (name: string): boolean => !instances.some(({ id }) => id === name || id.startsWith(`${name}.`));
  return workersOf({ ...roster, nodes: roster.nodes.filter(({ id }) => isAbsent(id)) });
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

/**
 * The capabilities that each instance of a roster will register. An instance whose agent file cannot be read does not
 * start, and is left out.
 */
async function workersOf(roster: Roster): Promise<readonly Worker[]> {
  if (roster.nodes.length === 0) return [];
  const { loadNodeAgents } = await import('#swarm/data-dir/node-agents.ts');
  const workers = roster.nodes.map(async (node) => {
    const definition = (await loadNodeAgents(roster, node).catch(ifSwarmError))?.own;
    const prompts = executorOf(roster, node) === 'command' ? [] : [PROMPT_WORK];
    return definition === undefined ? [] : [[...definition.capabilities, ...prompts, WORKTREE_WORK]];
  });
  return (await Promise.all(workers)).flat();
}

async function warningOf(group: Stranded, target: SubmitTarget, context: SubmitContext): Promise<string> {
  const { tasks, why } = group;
  const { run } = target;
  const inLog = (id: string): string => (run === undefined ? id : qualifiedId(run.id, id));
  const [{ id: first, requires }] = tasks;
  const ids = tasks.slice(0, MAX_IDS).map(({ id }) => inLog(id));
  const more = tasks.length > MAX_IDS ? ` and ${tasks.length - MAX_IDS} more` : '';
  const claim = ['task', 'claim', inLog(first), ...requires.flatMap((name) => ['--capabilities', name])];
  // `task claim` and `task cancel` work only while the run's swarm is running.
  const when = run === undefined || run.state === 'running' ? '' : ' after resuming';
  const cancel = commandLine(context, ['task', 'cancel', inLog(first)]);
  return [
    `${ids.join(', ')}${more} will stay queued: ${why}${run === undefined ? '' : ' in this run'}.`,
    ...(run === undefined ? await workerRemedy(group, target, context) : []),
    `To work on a task yourself${when}, run: ${commandLine(context, claim)}`,
    ...(run === undefined
      ? []
      : [`The workers of a run do not change. To let it end without a task${when}, run: ${cancel}`]),
  ].join('\n');
}

async function workerRemedy(
  { needsExecutorOnly, tasks: [first] }: Stranded,
  { folder }: SubmitTarget,
  context: SubmitContext,
): Promise<readonly string[]> {
  // A swarm that is embedded in a program, or on another machine, has no supervisor here.
  if (folder.root !== context.project.standing || supervisorOf(folder) === undefined) return [];
  const executor = isPrompt(first) ? ['--executor', await installedExecutor(context.environment)] : [];
  if (needsExecutorOnly) return [`To give the workers an executor, run: ${commandLine(context, ['up', ...executor])}`];
  const file = first.requires.length === 0 ? join(PACKAGE_AGENTS, 'coder.md') : 'FILE';
  const listed = first.requires.length === 0 ? '' : ' list the capabilities in an agent file and';
  return [`To add a worker,${listed} run: ${commandLine(context, ['agent', file, ...executor])}`];
}

/** A command that acts on the caller's project when it is pasted into the caller's shell. */
function commandLine({ cwd, environment, project }: SubmitContext, words: readonly string[]): string {
  const usual = placeOf({ cwd, environment });
  const dir =
    usual.state === project.state && usual.named === project.named ? [] : ['--dir', project.named ?? project.state];
  return ['raft-manager', ...words, ...dir].map(shellWord).join(' ');
}
