/**
 * The settings that a task inherits if it changes the merged work of others, to reconcile that work with a target or to
 * repair a pull request.
 */

import { present } from '#base/values/present.ts';
import { withRunChecks } from '#definitions/task-file/checks.ts';
import type { TaskDefaults } from '#definitions/task-file/fields.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunJson } from '#domain/run/run.ts';
import { withoutRevert } from '#domain/task/reverts.ts';
import { sandboxSpecOf } from '#domain/task/sandbox.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { createWorkforce } from '#work/executors/registry.ts';
import type { RunContext } from '../record/context.ts';
import { settingsOf } from '../record/settings.ts';
import { workersHere } from '../submit/sharing.ts';

interface Rework {
  /** The task that wrote the code. It takes precedence, as far as it has a `verify` or a prompt. */
  readonly author?: TaskSpec;
  /** A task whose `verify` fails. It takes precedence for the commands. */
  readonly failing?: TaskSpec;
  /** The task defaults of the run. */
  readonly defaults: TaskDefaults;
  readonly start: Pick<WorktreeSpec, 'base' | 'run'>;
}

type Settings = Omit<TaskSpec, 'id' | 'priority' | 'title'> & { readonly worktree: WorktreeSpec };

/**
 * Derives the settings of a new task: the commands, variables and sandbox of the last task with a `verify`, and the
 * model and limits of the last prompt. `merged` is ordered oldest first. Returns undefined if there is no task in a
 * worktree.
 */
export function reworkSettings(
  merged: readonly TaskSpec[],
  { author, defaults, failing, start }: Rework,
): Settings | undefined {
  const candidates = [...merged, ...(author === undefined ? [] : [author])];
  const prompted = candidates.findLast(({ prompt }) => prompt !== undefined);
  const checked =
    failing ?? candidates.findLast(({ worktree }) => worktree?.verify !== undefined) ?? prompted ?? candidates.at(-1);
  if (checked?.worktree === undefined) return undefined;
  const { maxCostMicros, maxTokens, maxTurns, requires = [], retries, stallMs, timeoutMs } = prompted ?? {};
  return {
    requires,
    dependsOn: [],
    env: checked.env,
    worktree: withRunChecks({ ...withoutRevert(checked.worktree), ...start }, defaults),
    ...present({ envFrom: checked.envFrom, maxCostMicros, maxTokens, maxTurns, model: prompted?.model }),
    ...present({ retries, stallMs, timeoutMs }),
    ...sandboxSpecOf(checked),
  };
}

/** Why the workers of `run` would not take this task; undefined if they would. */
export async function whyNoPrompts(context: RunContext, run: RunJson, spec: TaskSpec): Promise<string | undefined> {
  if (context.embedWorkers !== undefined) return undefined;
  const settings = settingsOf(context.project, run);
  if (settings.isEmbedded) return 'a function executes the tasks of this run';
  const rosters = [settings.roster, workersHere(context.project, settings)];
  const workforce = await createWorkforce(rosters.flatMap((one) => one.nodes.map((node) => executorOf(one, node))));
  return workforce.refuse(spec) === undefined ? undefined : 'no worker of this run accepts prompts';
}
