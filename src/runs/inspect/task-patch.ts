/** Finds the changes of a task or an item in the repository of its run. */

import { ifBadInput, SwarmError } from '#base/errors/errors.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import { listSharingItems } from '#domain/item/collect.ts';
import { isHeldBack } from '#domain/task/decision.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { namesText } from '#views/evidence-text.ts';
import { nameItem, nameItemInRun } from '#views/item-names.ts';
import { whyNoCommit } from '#views/item-report.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { atCommit, type Patch, readPatch } from '#work/worktree/diff/task-work.ts';
import { findTaskOrItem } from '../project/items.ts';
import type { FoundTask, Project } from '../project/project.ts';
import type { Run } from '../project/run.ts';
import { settingsOf } from '../record/settings.ts';

/** The path of a run's repository; undefined if the run has none. */
export async function repositoryOf({ context, folder, record }: Run): Promise<string | undefined> {
  if (record !== undefined) return settingsOf(context.project, record).worktrees?.repository;
  return findRepository(loadRoster(folder).workspace).catch(ifBadInput);
}

/** The changes of a task or an item. Those of several commits follow each other, and `base` is that of the first. */
export interface NamedPatch extends Patch {
  /** The full id of the task, or `RUN/ITEM`. */
  readonly id: string;
}

/**
 * Reads the changes of the task or item `name`. It warns of a commit that an item shares.
 *
 * @throws SwarmError UNKNOWN_TASK; WRONG_STATE if the changes are not on this machine, or are withheld, or an item has no commit.
 */
export async function readNamedPatch(
  project: Project,
  name: string,
  { destination, run: runName }: { readonly destination: PatchDestination; readonly run?: string | undefined },
): Promise<NamedPatch> {
  const found = await findTaskOrItem(project, name, runName);
  if (!('item' in found)) return { id: found.task.id, ...(await readTaskPatch(found, destination)) };
  const { item, run } = found;
  const id = qualifiedId(run.record.id, item.id);
  const { items = [] } = run.record.goal ?? {};
  const patches: Patch[] = [];
  for (const { commit, task: taskId } of item.commits ?? []) {
    const { task } = await project.task(taskId, { run: run.record.key });
    patches.push(await readTaskPatch({ run, task: atCommit(task, commit) }, destination));
  }
  const [first] = patches;
  if (first === undefined)
    throw new SwarmError(
      'WRONG_STATE',
      `cannot show the changes of ${nameItemInRun(run.record.id, item.id, items)}: ${whyNoCommit(item, items)}`,
    );
  const others = listSharingItems(item, items).map((other) => nameItem(other.id, items));
  if (others.length > 0)
    project.context.warn(
      `these changes include those of ${namesText(others)}, with which ${nameItem(item.id, items)} shares a commit`,
    );
  return { id, base: first.base, text: patches.map(({ text }) => text).join('') };
}

type PatchDestination = 'terminal' | 'other';

/**
 * What a task has changed so far, committed or not. Held-back content may be a secret, so it goes only to a terminal:
 * other output often ends up in a log.
 *
 * @throws SwarmError WRONG_STATE if the changes are not on this machine, or are withheld.
 */
async function readTaskPatch(
  { run, task }: Pick<FoundTask, 'run' | 'task'>,
  destination: PatchDestination,
): Promise<Patch> {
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
