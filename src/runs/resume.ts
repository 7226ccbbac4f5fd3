/** Prepares an interrupted run for another start. No process is started. */
import { statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { checkExecutor, createWorkforce } from '../executors/registry.ts';
import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { chooseRetention, saveRetention } from '../swarm/data-dir/etcd-retention.ts';
import { executorOf, loadRoster } from '../swarm/data-dir/roster.ts';
import { findUnfinishedRun, type RunOrder, saveRunOrder } from '../swarm/data-dir/run-folder.ts';
import { checkVariables, checkWork, inWorktrees, readTaskFile, type TaskFile } from '../swarm/task-file/task-file.ts';
import type { TaskSpec } from '../tasks/command.ts';
import type { PlanContext, PlannedRun, PlanOptions } from './plan.ts';
import { findPullRequestTarget } from './worktree-plan.ts';

/** The options of a run that can change when it is resumed. */
export type ResumeOptions = Pick<PlanOptions, 'compactEtcd' | 'pr'>;

/**
 * Plans the continuation of the latest unfinished run, with the edits made to its task file since then.
 *
 * @throws SwarmError BAD_INPUT if there is no such run or its task file is now invalid; ALREADY_RUNNING.
 */
export async function planResume(options: ResumeOptions, context: PlanContext): Promise<PlannedRun> {
  const { environment, project, warn } = context;
  const { folder, order: stored } = findUnfinishedRun(project);
  const order = options.pr ? await withPullRequest(stored) : stored;
  if (options.pr) saveRunOrder(folder, order);
  const roster = loadRoster(folder);
  saveRetention(folder, chooseRetention(options, { ...roster, isNew: false }, environment));
  const workforce = await createWorkforce(roster.nodes.map((node) => executorOf(roster, node)));
  await checkExecutor(workforce, environment);
  if (statSync(order.taskFile, { throwIfNoEntry: false })?.isFile() !== true) {
    warn(`${order.taskFile} no longer exists; resuming with the saved tasks`);
    return { kind: 'resumed', folder, order, changed: [] };
  }

  const taskFile = await rereadTaskFile(order);
  checkWork(taskFile, workforce);
  checkVariables(taskFile, environment);
  const { added, changed, tasks } = compareTasks(order.tasks, taskFile.tasks);
  if (added.length > 0) warn(`ignoring tasks that were added after the run started: ${added.join(', ')}`);
  const resumed = { ...order, tasks };
  saveRunOrder(folder, resumed);
  return { kind: 'resumed', folder, order: resumed, changed };
}

/** Tasks in worktrees keep their branches and base commit. */
async function rereadTaskFile({ besides, retries, taskFile, tasks, worktrees }: RunOrder): Promise<TaskFile> {
  const file = await readTaskFile(taskFile, besides ?? { given: present({ retries }) });
  const base = tasks.find(({ worktree }) => worktree !== undefined)?.worktree?.base;
  return worktrees === undefined || base === undefined ? file : inWorktrees(file, { run: worktrees.run, base });
}

async function withPullRequest(order: RunOrder): Promise<RunOrder> {
  const { worktrees } = order;
  if (worktrees === undefined) throw new SwarmError('BAD_INPUT', '--pr requires a run whose tasks use worktrees');
  const pullRequest = await findPullRequestTarget(worktrees.repository, worktrees.into);
  return { ...order, worktrees: { ...worktrees, pullRequest } };
}

interface TaskChanges {
  /** The tasks of the run in their current form. A task that was removed from the file stays. */
  readonly tasks: readonly TaskSpec[];
  readonly changed: readonly TaskSpec[];
  /** Ids that are only in the file. */
  readonly added: readonly string[];
}

function compareTasks(submitted: readonly TaskSpec[], inFile: readonly TaskSpec[]): TaskChanges {
  const latest = new Map(inFile.map((task) => [task.id, task]));
  const tasks = submitted.map((task) => latest.get(task.id) ?? task);
  const known = new Set(submitted.map(({ id }) => id));
  return {
    tasks,
    changed: tasks.filter((task, at) => !isDeepStrictEqual(task, submitted[at])),
    added: inFile.map(({ id }) => id).filter((id) => !known.has(id)),
  };
}
