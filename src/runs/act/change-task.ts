/** Executes a command on a task, whether or not its swarm is running. */
import { SwarmError } from '#base/errors/errors.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { hasEnded } from '#domain/run/run.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { execute, recordOf } from '#swarm/client/task-requests.ts';
import type { FoundTask } from '../project/project.ts';
import type { AppliedChange, ResumePolicy } from '../project/run.ts';
import { checkApproval } from '../record/own-work.ts';

/**
 * Executes `command` on a task, as `applyToTask` applies a change. A retry, or the approval of a task that waits for it, is a
 * decision, and resumes any stopped run as `decideTask` does. `onApplied` is called before the run is resumed, which may fail or
 * change the task again.
 *
 * @throws SwarmError as `applyToTask`; BAD_INPUT; OWN_WORK for an approval from inside the run.
 */
export async function changeTask<C extends TaskCommand>(
  found: FoundTask,
  command: C,
  onApplied?: (result: ResultValues[C['kind']], readTask: () => Promise<TaskDetail>) => Promise<void>,
): Promise<AppliedChange<ResultValues[C['kind']]>> {
  if (command.kind === 'approve') checkApproval(found.task, found.run.context.environment);
  const isDecision = command.kind === 'retry' || (command.kind === 'approve' && waitsForPerson(found.task, 'run'));
  const change = async (client: TaskClient): Promise<ResultValues[C['kind']]> => {
    const result = await execute(client, command);
    await onApplied?.(result, () => recordOf(client, found.task.id));
    return result;
  };
  return applyToTask(found, change, isDecision ? 'always' : 'if-unblocked');
}

/**
 * Calls `change` with a client of the task's run. By default, a run that needed review resumes if the change lets it continue.
 *
 * @throws SwarmError as `Run.apply`; WRONG_STATE if the task's run has ended.
 */
export async function applyToTask<T>(
  { run, task }: FoundTask,
  change: (client: TaskClient) => Promise<T>,
  resume: ResumePolicy = 'if-unblocked',
): Promise<AppliedChange<T>> {
  // A task whose own run was cancelled gets the log's answer, such as STALE_FENCE.
  if (run.record !== undefined && hasEnded(run.record.state) && !run.log.isLive) {
    throw new SwarmError('WRONG_STATE', `cannot change ${task.id}: its run is ${run.record.state}; start a new run`);
  }
  return run.apply(change, { resume });
}
