/** Rejects a command whose sender has acted on a state that no longer holds. */
import type { RunFence, TaskCommand } from '../commands/command.ts';
import type { Refusal } from '../commands/result.ts';
import { whyFenced } from '../run/host-fence.ts';
import { tasksOfRun } from '../run/run.ts';
import { toJson } from '../task/task-json.ts';
import { whyOutdated } from '../task/version.ts';
import type { MachineState } from './state.ts';

/** Checks the `hostFence` and the `version` of a command with full ids. An unknown run or task is left to the command. */
export function whyStale(state: MachineState, command: TaskCommand): Refusal | undefined {
  const refusal = 'hostFence' in command ? checkHost(state, command.kind, command.hostFence) : undefined;
  return refusal ?? ('version' in command ? checkVersion(state, command.taskId, command.version) : undefined);
}

function checkHost({ runs }: MachineState, kind: TaskCommand['kind'], held: RunFence): Refusal | undefined {
  const run = runs.get(held.runId);
  return run && whyFenced(kind, held, { fence: run.fence, state: run.phase });
}

function checkVersion(state: MachineState, taskId: string, version: number): Refusal | undefined {
  const record = state.tasks.get(taskId);
  const tasks = record?.runId === undefined ? [] : tasksOfRun(state, record.runId);
  return record && whyOutdated(version, toJson(record), tasks.map(toJson));
}
