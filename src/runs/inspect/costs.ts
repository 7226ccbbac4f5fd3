/** Reads what the runs and swarms of a project have used, from their logs and from the cost files that outlive those. */

import { existsSync } from 'node:fs';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#domain/run/run.ts';
import { type Spending, spendingOfSwarm } from '#domain/run/spending.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { swarmFolders } from '#swarm/data-dir/discovery.ts';
import { readPlanningCosts } from '#swarm/data-dir/planning-costs.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { saveRunCosts, storedRunCosts } from '#swarm/data-dir/run-costs.ts';
import { keyOfRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { SwarmCosts } from '#views/cost-rows.ts';
import type { NamedRun } from '../project/run.ts';
import { archiveLog } from '../read/archive-log.ts';
import { SwarmLog } from '../read/log-reader.ts';
import type { LogReader } from '../read/run-log.ts';
import type { ReadContext } from '../record/context.ts';

export interface ProjectCosts {
  readonly costs: readonly SwarmCosts[];
  /** What planners have used outside runs. */
  readonly planning: readonly Spending[];
  /** Logs that could not be read, and so are missing from `costs` unless a cost file covers them. */
  readonly skipped: readonly { readonly directory: string; readonly error: SwarmError }[];
}

/**
 * Reads the usage of all swarms and runs of a project: running, stopped or removed. Each run counts once, by its key. A log
 * that has usage of the run takes precedence over its cost file, which is written only when the run stops.
 *
 * @throws SwarmError DATA_DAMAGED or DATA_FOREIGN for an unreadable cost file or roster.
 */
export async function readProjectCosts(context: ReadContext): Promise<ProjectCosts> {
  const { project } = context;
  const logged: SwarmCosts[] = [];
  const skipped: ProjectCosts['skipped'][number][] = [];
  for (const folder of distinctLogs(swarmFolders(project))) {
    try {
      logged.push(...(await (existsSync(folder.roster) ? readSwarm(context, folder) : readArchived(folder))));
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      skipped.push({ directory: folder.root, error });
    }
  }
  const used = logged.filter(({ spending }) => spending.length > 0);
  const stored = project.named === undefined ? storedRunCosts(project, new Set(used.map(({ swarm }) => swarm))) : [];
  const costs = [...stored.map(({ run, spending }) => ({ swarm: run, spending })), ...used];
  return { costs, planning: project.named === undefined ? readPlanningCosts(project) : [], skipped };
}

/** Writes the cost file of a run from its log. Its host does the same when it stops, unless it is killed. */
export async function keepRunCosts(run: NamedRun): Promise<void> {
  const { run: record, tasks } = await run.read();
  saveRunCosts(runFolderOf(run.context.project, record.key), spendingOfRun(record, tasks));
}

/** Keeps one directory for each log. An instance that joined a swarm of this project has the same log as that swarm. */
function distinctLogs(folders: readonly SwarmFolder[]): readonly SwarmFolder[] {
  const ids = folders.map((folder) => (existsSync(folder.roster) ? loadRoster(folder).clusterId : folder.root));
  return folders.filter((_, index) => ids.indexOf(ids[index] ?? '') === index);
}

async function readArchived(folder: SwarmFolder): Promise<readonly SwarmCosts[]> {
  const archive = archiveLog(folder);
  return archive === undefined ? [] : readLog(archive, keyOfRun(folder));
}

async function readSwarm(context: ReadContext, folder: SwarmFolder): Promise<readonly SwarmCosts[]> {
  const { name } = loadRoster(folder);
  return readLog(new SwarmLog(context, folder), name);
}

/**
 * Reads the costs in one log. Tasks without a run are listed under `name`, the name of the swarm. Totals are read
 * first, so that they never exceed their tasks.
 */
async function readLog(log: LogReader, name: string): Promise<readonly SwarmCosts[]> {
  const total = await log.defaultRunUsage();
  const runs = await log.runs();
  const byRun = new Map<string | null, TaskJson[]>();
  for (const task of await log.tasks()) byRun.getOrInsert(task.runId ?? null, []).push(task);
  return [
    { swarm: name, spending: spendingOfSwarm(byRun.get(null) ?? [], total) },
    ...runs.map((run) => ({ swarm: run.key, runId: run.id, spending: spendingOfRun(run, byRun.get(run.id) ?? []) })),
  ];
}

function spendingOfRun({ usage }: RunJson, tasks: readonly TaskJson[]): readonly Spending[] {
  return spendingOfSwarm(
    tasks.map((task) => ({ ...task, id: bareId(task.id) })),
    usage,
  );
}
