/**
 * Mirrors the entries of Claude Code's task list as tasks of the default run. Every step can be repeated. Hooks load this
 * file, so it imports no schemas.
 */
import { randomUUID } from 'node:crypto';
import { ifCode } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS, MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { NO_TASK_NOW } from '#base/time/request-retry.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { ABANDONED, submissionStatus } from '#domain/task/submission-gate.ts';
import { isFinished, type TaskDetail } from '#domain/task/task.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { TaskList, TaskListEntry } from '#swarm/data-dir/claude-task-list.ts';

/**
 * The capability that the task of a started or owned entry requires, and that no worker has. A claim alone would not keep
 * workers away: a blocked task cannot be claimed, and a new text or a restart of the swarm ends a lease.
 */
const OWNER = 'task-list-owner';
/** The lease of a started entry. It is long, because nothing renews it in a session without the MCP server. */
const LEASE_MS = 60 * 60_000;

/** Loads the settings of a new task, for a worker of the swarm that takes it. */
type LoadDefaults = () => Promise<Partial<TaskSpec>>;

/** Brings the tasks of all changed entries up to date, each after those that block it. The list must have no cycle. */
export async function mirrorEntries(run: TaskClient, list: TaskList, defaults: LoadDefaults): Promise<void> {
  const mirror = async (number: string): Promise<void> => {
    const entry = list.get(number);
    if (entry === undefined || entry.isMirrored) return;
    for (const blocker of entry.blockedBy) await mirror(blocker);
    const blockers = entry.blockedBy.flatMap((blocker) => list.get(blocker) ?? []);
    const dependsOn = blockers.filter(({ status }) => status !== 'deleted').map(({ taskId }) => taskId);
    // WRONG_STATE: the task has finished, or is being merged.
    await writeTask(run, entry, { dependsOn, defaults }).catch(ifCode('WRONG_STATE'));
    const holder = workerOf(entry);
    const fence =
      holder === undefined
        ? undefined
        : await claim(run, entry, holder).catch(ifCode('NOT_CLAIMABLE', 'UNKNOWN_TASK', ...NO_TASK_NOW));
    list.set(number, { ...entry, fence: fence ?? entry.fence, isMirrored: true });
  };
  for (const number of list.keys()) await mirror(number);
}

/** The entry's task, if it is neither waiting nor in the hands of the worker that has these `names`. */
export async function findUnavailableTask(
  run: TaskClient,
  { taskId }: TaskListEntry,
  names: readonly string[],
): Promise<TaskDetail | undefined> {
  const task = await findTask(run, taskId);
  if (task === undefined || task.state === 'queued' || task.state === 'blocked') return undefined;
  const isOurs = names.some((name) => name === task.agent) && (task.state === 'completed' || isClaimed(task));
  return isOurs ? undefined : task;
}

/**
 * Completes the entry's task for the worker that has these `names`. Returns the task instead if it `awaitsMerge` or is
 * unavailable. As in Claude Code, open dependencies do not prevent that.
 */
export async function completeEntry(
  run: TaskClient,
  entry: TaskListEntry,
  names: readonly [string, ...string[]],
): Promise<TaskDetail | undefined> {
  const { taskId } = entry;
  const known = await findTask(run, taskId);
  const refused = known !== undefined && awaitsMerge(known) ? known : await findUnavailableTask(run, entry, names);
  if (refused !== undefined || known?.state === 'completed') return refused;
  await writeTask(run, { ...entry, holder: names[0], fence: undefined }, { dependsOn: [], defaults: async () => ({}) });
  const task = await findTask(run, taskId);
  const held = isClaimed(task) && names.some((name) => name === task?.agent) ? task?.fence : undefined;
  const fence = held ?? (await claim(run, entry, names[0]));
  const output = 'completed in the task list of a Claude Code session';
  await run.execute({ kind: 'complete', taskId, fence, output, hooks: [] });
  return undefined;
}

/** Whether a task can be completed only by verifying and merging its worktree. */
export function awaitsMerge({ state, worktree }: TaskDetail): boolean {
  return worktree != null && state !== 'completed';
}

/** Submits, revises or cancels the entry's task. An attempt at an outdated version ends. */
async function writeTask(
  run: TaskClient,
  entry: TaskListEntry,
  wanted: { readonly dependsOn: readonly string[]; readonly defaults: LoadDefaults },
): Promise<void> {
  const { description, holder, status, subject, taskId: id } = entry;
  const task = await findTask(run, id);
  if (status === 'completed' || (task === undefined ? status === 'deleted' : isFinished(task.state))) return;
  if (status === 'deleted') {
    await run.execute({ kind: 'cancel', taskId: id, reason: 'deleted from the task list of a Claude Code session' });
    return;
  }
  const title = subject.slice(0, MAX_LINE_CHARS);
  const prompt = (description === '' ? subject : `${subject}\n\n${description}`).slice(0, MAX_WORK_CHARS);
  const requires = holder === undefined ? [] : [OWNER];
  const known = await run.query({ kind: 'spec', id });
  const settings = known ?? { id, priority: 'normal' as const, dependsOn: [], env: {}, ...(await wanted.defaults()) };
  const spec: TaskSpec = { ...settings, title, prompt, requires };
  const [dependsOn, before] = await Promise.all([openTasks(run, wanted.dependsOn), openTasks(run, spec.dependsOn)]);
  if (task === undefined || dependsOn.join() !== before.join()) {
    // `revise` cannot change dependencies, but a task that is cancelled as abandoned can be submitted again under its id.
    if (task !== undefined) await run.execute({ kind: 'cancel', taskId: id, reason: ABANDONED });
    await run.execute({ kind: 'submit', key: `claude-code:${id}`, tasks: [{ ...spec, dependsOn }] });
    return;
  }
  if (known?.prompt !== prompt || changesHands(task, entry)) await run.execute({ kind: 'revise', task: spec });
}

/** Whether the entry has another holder than its task. A claim that an agent has made by itself stays: it needs its fence. */
function changesHands(task: TaskDetail, entry: TaskListEntry): boolean {
  if (isClaimed(task)) return task.fence === entry.fence && task.agent !== workerOf(entry);
  return task.requires.includes(OWNER) !== (entry.holder !== undefined);
}

/** Who is working on the entry now. */
function workerOf({ holder, status }: TaskListEntry): string | undefined {
  return status === 'in_progress' ? holder : undefined;
}

async function claim(run: TaskClient, { taskId }: TaskListEntry, id: string): Promise<number> {
  const claimant = { id, capabilities: [OWNER] };
  return (await run.execute({ kind: 'claim', requestId: randomUUID(), claimant, taskId, leaseMs: LEASE_MS })).fence;
}

/** The ids among `ids` of tasks that exist and are not completed, sorted. */
async function openTasks(run: TaskClient, ids: readonly string[]): Promise<readonly string[]> {
  const tasks = await Promise.all(ids.map((id) => run.query({ kind: 'task', id })));
  return tasks.flatMap((task) => (task === null || task.state === 'completed' ? [] : task.id)).sort();
}

/** The task with this id; undefined if it has yet to be submitted, or submitted again. */
export async function findTask(run: TaskClient, id: string): Promise<TaskDetail | undefined> {
  const task = await run.query({ kind: 'task', id });
  return task === null || submissionStatus(task) === 'abandoned' ? undefined : task;
}

function isClaimed(task: TaskDetail | undefined): boolean {
  return task?.state === 'assigned' || task?.state === 'running';
}
