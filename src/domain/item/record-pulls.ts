import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, putRun, refuse } from '../machine/change.ts';

/** Replaces the pull requests of a run. */
export function recordPulls(change: Change, { pulls, runId }: CommandOf<'record-pulls'>): TaskResult<'record-pulls'> {
  const run = change.state.runs.get(runId);
  if (run === undefined) return refuse('UNKNOWN_RUN', `there is no run ${runId}`);
  putRun(change, { ...run, pulls }, 'reported');
  return accept({ runId });
}
