/** Titles for the runs that a follow-up or a revert has started. They inherit their goal, which does not tell them apart. */
import type { RunLog } from './run-log.ts';

/** Null for any other run; undefined while the run has no tasks. */
export async function runTitleOf(
  log: Pick<RunLog, 'spec' | 'tasks'>,
  runId: string,
): Promise<string | null | undefined> {
  const [first] = await log.tasks(runId);
  if (first === undefined) return undefined;
  const spec = await log.spec(first.id);
  if (spec?.worktree?.reverts !== undefined) return `Revert: ${first.title.replace(/^Revert "(.*)"$/, '$1')}`;
  return spec?.continues === undefined ? null : `Follow-up: ${first.title}`;
}
