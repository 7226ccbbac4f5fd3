/** What is going on in a project, and what waits for the user. */

import type { Finding } from '#domain/findings/finding.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { isUp } from '#swarm/data-dir/discovery.ts';
import { listResultFindings } from '#views/removed-work.ts';
import type { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { readDelay } from './timing/delays.ts';

export interface Agenda {
  /** The unfinished and followed runs, and the latest that have ended, newest first. */
  readonly runs: readonly RunJson[];
  /** The tasks that need a decision, with full ids. */
  readonly waiting: readonly TaskJson[];
  /** What has delayed the newest run, once that has stopped. */
  readonly delay?: string | undefined;
  /** The findings of the newest run that is not a repair, once that has stopped. */
  readonly findings?: readonly Finding[];
  /** Whether shared runs are left out, because this machine is down and the others may have continued them. */
  readonly isIncomplete?: boolean;
}

const MAX_ENDED_RUNS = 5;

/**
 * Reads the agenda of a project. It reads tasks only where the counts show that some may wait. `parkedInSwarm` is that
 * count for the running swarm, whose default run has no record.
 */
export async function readAgenda(project: Project, parkedInSwarm: number): Promise<Agenda> {
  const all = await project.runs();
  const runs = all.filter(({ log, record }) => !log.isOutdated || record.sharing === undefined);
  const older = new Set(
    runs
      .filter(({ record: { follow, state } }) => hasEnded(state) && follow?.state !== 'following')
      .slice(MAX_ENDED_RUNS),
  );
  // An older run stays in view while one of its repair runs is shown.
  const shown = new Set(runs.filter((run) => !older.has(run)).map(({ record }) => record.id));
  for (const run of older) if (run.record.follow?.repairRuns.some((id) => shown.has(id))) older.delete(run);
  const stuck = runs.filter(({ record: { counts, state } }) => !hasEnded(state) && counts.parked + counts.failed > 0);
  const defaultRuns = parkedInSwarm === 0 ? [] : project.defaultRuns().filter(({ folder }) => isUp(folder));
  const waiting: TaskJson[] = [];
  for (const run of [...stuck, ...defaultRuns]) {
    for (const task of await run.tasks()) {
      if (waitsForPerson(task, run.id === null ? 'service' : 'run')) waiting.push({ ...task, id: run.fullId(task.id) });
    }
  }
  const records = runs.filter((run) => !older.has(run)).map(({ record }) => record);
  const reported = reportedRun(records);
  const stopped = runs.find(({ record }) => record.key === reported?.key && record.state !== 'running');
  const findings = listResultFindings(stopped?.record.goal, (await stopped?.tasks()) ?? []);
  return {
    runs: records,
    waiting,
    findings,
    delay: await delayOf(runs[0]),
    isIncomplete: all.some(({ log }) => log.isOutdated),
  };
}

/** The newest of `runs` that does not repair the pull request of another. */
export function reportedRun(runs: Agenda['runs']): RunJson | undefined {
  const repairs = runs.flatMap(({ follow }) => follow?.repairRuns ?? []);
  return runs.find(({ id }) => !repairs.includes(id));
}

async function delayOf(run: NamedRun | undefined): Promise<string | undefined> {
  if (run === undefined || run.record.state === 'running') return undefined;
  const read = (tasks: readonly TaskJson[]) => readDelay(run.context.project.state, run.record, tasks);
  // The tasks only tell how long a delay was, and most runs have none.
  return read([]) && read(await run.tasks());
}
