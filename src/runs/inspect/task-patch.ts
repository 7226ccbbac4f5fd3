/** Finds the changes of a task in the repository of its run. */
import { ifBadInput, SwarmError } from '#base/errors/errors.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import { isHeldBack } from '#consensus/tasks/task/decision.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { type Patch, readPatch } from '#work/worktree/diff/task-work.ts';
import type { FoundTask } from '../project/project.ts';
import type { Run } from '../project/run.ts';
import { settingsOf } from '../record/settings.ts';

/** The path of a run's repository; undefined if the run has none. */
export async function repositoryOf({ context, folder, record }: Run): Promise<string | undefined> {
  if (record !== undefined) return settingsOf(context.project, record).worktrees?.repository;
  return findRepository(loadRoster(folder).workspace).catch(ifBadInput);
}

/**
 * What a task has changed so far, committed or not. Held-back content may be a secret, so it goes only to a terminal:
 * other output often ends up in a log.
 *
 * @throws SwarmError WRONG_STATE if the changes are not on this machine, or are withheld.
 */
export async function readTaskPatch({ run, task }: FoundTask, destination: 'terminal' | 'other'): Promise<Patch> {
  const patch = await readPatch(task, await repositoryOf(run));
  const refusal = (cause: string) => new SwarmError('WRONG_STATE', `cannot show the changes of ${task.id}: ${cause}`);
  if (task.worktree === null) throw refusal('it does not use a worktree');
  if (task.state === 'completed' && task.commit === null) throw refusal('it changed nothing');
  const machine = otherMachine(task.machine);
  if (patch === undefined && machine !== undefined) throw refusal(`they are on ${machine}; run this command there`);
  if (patch === undefined) throw refusal(`it is ${task.state}, and has no worktree or commit on this machine`);
  if (destination === 'terminal' || !isHeldBack(task)) return patch;
  const command = `git diff ${patch.base.slice(0, 12)} ${task.commit?.slice(0, 12) ?? 'BRANCH'}`;
  throw refusal(`they are held back and may contain a secret; use a terminal, or run "${command}"`);
}
