/** The runs whose work is in one pull request. */

import type { TaskSpec } from '#domain/commands/command.ts';
import { isPrompt } from '#domain/task/task.ts';
import { historyNameOf } from '../inspect/transcript.ts';
import { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { mergedTasks } from '../read/run-store.ts';
import type { Journal } from '../record/follow-journal.ts';
import { continuedRuns } from '../result/result-work.ts';
import type { PullOrigin } from './pull-origin.ts';

/** The run, those that it continues, its follow-ups and its repairs, as far as the history has them. Oldest first. */
export async function runsOfPullRequest(
  { context, record }: PullOrigin,
  { journal, url }: { readonly journal: Journal; readonly url: string },
): Promise<readonly NamedRun[]> {
  const continued = record === undefined ? [] : await continuedRuns(context, record);
  // The address changes when the repository is renamed.
  const urls = [url, record?.pulls ? undefined : record?.result?.pullRequest];
  const keys = [record?.key, ...journal.rounds.map(({ runKey }) => runKey)];
  const belongs = ({ record: { id, key, result } }: NamedRun): boolean =>
    keys.includes(key) || continued.includes(id) || urls.includes(result?.pullRequest ?? '');
  return (await new Project(context).runs()).filter(belongs).toReversed();
}

export interface MergedTask {
  readonly spec: TaskSpec;
  /** The name of the task's conversation. Undefined for a command. */
  readonly history: string | undefined;
}

/** The merged tasks of these runs by `RUN/TASK`, in the order of their runs and merges. */
export async function mergedTasksOf(runs: readonly NamedRun[]): Promise<ReadonlyMap<string, MergedTask>> {
  const merged = new Map<string, MergedTask>();
  for (const run of runs) {
    for (const task of await mergedTasks(run)) {
      const spec = await run.spec(task.id);
      if (spec === null) continue;
      merged.set(run.fullId(task.id), { spec, history: isPrompt(spec) ? historyNameOf({ run, task }) : undefined });
    }
  }
  return merged;
}
