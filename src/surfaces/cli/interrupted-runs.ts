import type { TaskJson } from '#domain/task/task.ts';
import type { Project } from '#runs/project/project.ts';
import { interruptionLines } from '#views/interruption.ts';
import { warn } from './exit.ts';
import { ownCommand } from './own-package.ts';

/** Says on standard error how to resume the interrupted runs of `tasks`. Default: all interrupted runs. */
export async function warnOfInterruptions(project: Project, tasks?: readonly TaskJson[]): Promise<void> {
  for (const line of interruptionLines(await project.interruptedRuns(tasks), ownCommand())) warn(line);
  if (tasks?.some(({ interrupted, runId }) => interrupted && runId == null)) {
    warn(`the tasks without a run are interrupted; resume them with "${ownCommand()} up"`);
  }
}
