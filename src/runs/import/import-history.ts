/** Warns when an import repeats work that another run has done or is doing. Each run has its own tasks. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { whyNotFixed } from '#domain/item/fixed.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { markReverted } from '#domain/task/reverts.ts';
import { isFinished, type TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { namesText } from '#views/evidence-text.ts';
import { Catalog } from '../read/catalog.ts';
import type { SubmitContext } from '../submit/submit-target.ts';

const MAX_LISTED_IDS = 10;

/** Warns about runs other than `ownRunId` that have completed or unfinished tasks for the same items as `specs`. */
export async function otherRunWarnings(
  context: SubmitContext,
  specs: readonly TaskSpec[],
  ownRunId?: string,
): Promise<readonly string[]> {
  if (specs.length === 0) return [];
  const catalog = new Catalog({ ...context, warn: () => undefined });
  const history = { runs: (await catalog.runs()).map(({ run }) => run), tasks: await catalog.tasks() };
  return warningsIn(history, new Set(specs.map(({ source }) => source)), ownRunId);
}

interface History {
  readonly runs: readonly Pick<RunJson, 'id' | 'into' | 'result' | 'state'>[];
  readonly tasks: readonly TaskJson[];
}

/** The warnings of `otherRunWarnings` for the items with these `sources`, from runs and tasks that are already read. */
export function warningsIn(
  { runs, tasks }: History,
  sources: ReadonlySet<string | undefined>,
  ownRunId?: string,
): readonly string[] {
  // A run that has ended can still have tasks that are blocked by a dropped one.
  const ended = new Set(runs.filter(({ state }) => hasEnded(state)).map(({ id }) => id));
  const completed = new Map<string, string[]>();
  const unfinished = new Set<string>();
  for (const task of markReverted(tasks)) {
    const { id, runId, source, state } = task;
    if (runId == null || runId === ownRunId || !sources.has(source ?? '')) continue;
    if (!isFinished(state) && !ended.has(runId)) unfinished.add(runId);
    if (state !== 'completed' || task.revertedBy !== undefined || isLeftOpen(task, runs)) continue;
    if (completed.get(runId)?.push(bareId(id)) === undefined) completed.set(runId, [bareId(id)]);
  }
  return [
    ...[...completed].map(
      ([runId, ids]) =>
        `run ${runId} has already completed ${namesText(ids, MAX_LISTED_IDS)}; to mark such items as done instead of repeating them, import with --write-back --run ${runId}`,
    ),
    ...[...unfinished].map(
      (runId) =>
        `run ${runId} has unfinished tasks for the same items; to import into that run instead, use --run ${runId}`,
    ),
  ];
}

/** Whether `--write-back` is no remedy for a completed task: its issue is not fixed, or is for its pull request to close. */
function isLeftOpen(task: TaskJson, runs: History['runs']): boolean {
  const run = parseIssueSource(task.source) && runs.find(({ id }) => id === task.runId);
  return run?.result?.pullRequest != null || (run?.into != null && whyNotFixed(task) !== undefined);
}
