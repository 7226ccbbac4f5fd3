/**
 * Keeps tasks with `sandbox: strict` and other tasks out of each other's results. The agent, `setup` and `verify` of
 * another task would execute the files of a strict task outside the sandbox.
 */
import type { FullId, TaskId } from '#base/values/ids.ts';
import type { TaskSpec } from '../commands/command.ts';
import type { Refusal } from '../commands/result.ts';
import { refuse } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';

type Placed<Id extends TaskId = TaskId> = Pick<TaskSpec<Id>, 'id' | 'sandbox' | 'worktree'>;

/** Why these tasks cannot be submitted together; undefined if they can. */
export function whyMixed(tasks: readonly Placed[]): string | undefined {
  const firsts = new Map<string, Placed>();
  for (const task of tasks) {
    if (task.worktree === undefined) continue;
    const first = firsts.get(task.worktree.run) ?? task;
    firsts.set(task.worktree.run, first);
    if (isStrict(first) === isStrict(task)) continue;
    const [strict, other] = isStrict(task) ? [task, first] : [first, task];
    return `task ${strict.id} has \`sandbox: strict\` and task ${other.id} does not, so ${other.id} would run the files of ${strict.id} outside the sandbox. Set \`sandbox: strict\` for all tasks in worktrees, or use separate runs`;
  }
  return undefined;
}

/** Checks new tasks, or the revision of one, against each other and the tasks in the log. */
export function refuseMixed(
  { index, tasks: known }: MachineState,
  tasks: readonly Placed<FullId>[],
): Refusal | undefined {
  const mixed = whyMixed(tasks);
  if (mixed !== undefined) return refuse('WRONG_STATE', mixed);
  for (const task of tasks) {
    if (task.worktree === undefined) continue;
    const { run } = task.worktree;
    const replaced = known.get(task.id)?.spec;
    const own = replaced?.worktree?.run === run && isStrict(replaced) !== isStrict(task) ? 1 : 0;
    if (index.merges.tasksIn(run, isStrict(task) ? 'other' : 'strict') <= own) continue;
    const message = isStrict(task)
      ? `task ${task.id} has \`sandbox: strict\`, but the other tasks of result ${run} do not, so they would run its files outside the sandbox. Start a separate run for it`
      : `the tasks of result ${run} have \`sandbox: strict\`, and task ${task.id} would run their files outside the sandbox. Set \`sandbox: strict\` for it, or start a separate run`;
    return refuse('WRONG_STATE', message);
  }
  return undefined;
}

function isStrict({ sandbox }: Placed): boolean {
  return sandbox === 'strict';
}
