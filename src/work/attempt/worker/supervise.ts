import { timelineIn } from '#base/state/timeline.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { bareId } from '#domain/task/task-id.ts';
import { goalForTask } from '#prompts/goal-text.ts';
import type { RecoveryOptions } from '../../executors/calls/recovery.ts';
import type { Execution, Executor } from '../../executors/port.ts';
import type { Measure } from '../../merge-queue/measure.ts';
import { copyPictures } from '../../worktree/steps/output-copies.ts';
import { timeoutReason } from '../endings/timeouts.ts';
import { showDelay } from '../show-delay.ts';
import type { AttemptContext } from './attempt-context.ts';
import type { Effort } from './effort.ts';

interface Supervision extends AttemptContext {
  readonly effort: Effort;
  readonly measure: Measure;
}

/** How the calls of a task outlast stalls and outages. */
export function recoveryOf({
  host,
  lease,
  options: { clock, random, session },
  record,
}: AttemptContext): RecoveryOptions {
  return {
    ...{ clock, random, hardBudget: host.hardBudget, stallMs: record.spec.stallMs },
    timeline: timelineIn(host.swarmRoot, host.variables(), bareId(record.id)),
    show: (reason) => showDelay(lease, session, { phase: 'working', reason }),
  };
}

/** The text in which an agent finds the names of pictures. The prompt of a role has its part of the goal already. */
function textFor(execution: Execution): string {
  const goal = execution.consultation === undefined ? goalForTask(execution) : undefined;
  return [execution.prompt, goal].join('\n');
}

/** Adds what every call of a task's own agent has: its pictures, the transcript, grants and measurements. */
export function superviseExecutor(
  executor: Pick<Executor, 'execute'>,
  { effort, host, lease, measure, options, record }: Supervision,
): Pick<Executor, 'execute'> {
  const { transcript } = host;
  const observed = (one: Execution) =>
    effort.observe(
      one.run === undefined ? 'agent' : 'command',
      () => transcript?.execute(executor, one) ?? executor.execute(one),
    );
  return {
    execute: async (execution) => {
      if (execution.worktree !== undefined)
        copyPictures(textFor(execution), { cwd: execution.cwd, state: stateAround(host.swarmRoot) });
      const end = await measure(
        'work',
        () => lease.denials.execute(execution, observed),
        ({ reason: error, usage }) => ({ error, usage }),
      );
      if (end.outcome !== 'timed-out') return end;
      return { ...end, reason: timeoutReason(record, execution.timeoutMs, options.machine) };
    },
  };
}
