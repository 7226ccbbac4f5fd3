import { timelineIn } from '#base/state/timeline.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { goalForTask } from '#prompts/goal-text.ts';
import { withinHardBudget } from '../../executors/calls/hard-budget.ts';
import { outlastingOutages } from '../../executors/calls/model-outage.ts';
import { outlastingStalls } from '../../executors/calls/stall.ts';
import { withTimedWaits } from '../../executors/calls/timed-waits.ts';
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

/** Adds what every call of a task has: transcript, grants, hard budget, and the handling of stalls and outages. */
export function superviseExecutor(
  inner: Pick<Executor, 'execute' | 'name' | 'streams'>,
  { effort, host, lease, measure, options, record }: Supervision,
): Pick<Executor, 'execute'> {
  const { clock, random, session } = options;
  const timeline = timelineIn(host.swarmRoot, host.variables(), bareId(record.id));
  const onStall = (): void => timeline?.('stall')();
  const watched = outlastingStalls(inner, { clock, onStall, stallMs: record.spec.stallMs });
  const patient = outlastingOutages(withTimedWaits(watched, timeline), {
    clock,
    random,
    show: (reason) => showDelay(lease, session, { phase: 'working', reason }),
  });
  const { hardBudget, transcript } = host;
  const executor = withinHardBudget(patient, hardBudget);
  const observed = (one: Execution) =>
    effort.observe(
      one.run === undefined ? 'agent' : 'command',
      () => transcript?.execute(executor, one) ?? executor.execute(one),
    );
  return {
    execute: async (execution) => {
      const { consultation, cwd, prompt = '', worktree } = execution;
      const goal = consultation === undefined ? goalForTask(execution) : undefined;
      if (worktree !== undefined) copyPictures(`${prompt}\n${goal}`, { cwd, state: stateAround(host.swarmRoot) });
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
