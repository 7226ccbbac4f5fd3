/** Runs the real loop and state machine of an attempt, on a model of its worktree and of its agent. */

import { hasCode } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { hasMessageAfter } from '#domain/task/note.ts';
import { toDetail } from '#domain/task/task-json.ts';
import { runToEnd } from '#work/attempt/loop.ts';
import type { AttemptOutcome } from '#work/attempt/outcome.ts';
import { Effort } from '#work/attempt/worker/effort.ts';
import type { AssignedTask } from '#work/attempt/worker/local-lease.ts';
import type { AttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import { modelAgent } from './agent.ts';
import { roleAttempt } from './goal.ts';
import { QUEUE } from './plan.ts';
import { type Setting, SimulatedLease } from './simulated-lease.ts';
import { ModelSteps } from './steps.ts';

export function modelAttempts(setting: Setting): AttemptRunner {
  const { host, world } = setting;
  const run: AttemptRunner = (attempt) => {
    if (attempt.record.spec.role === undefined) return runInWorktree(setting, attempt);
    if (host.faults !== undefined) return host.faults.role(host)(attempt);
    const readHead = async () => (await attempt.queues.logOf(QUEUE).read()).view?.head ?? world.repository.base;
    const readTasks = () => [...setting.machine.tasks.values()];
    const goal = setting.machine.runs.get(attempt.record.runId ?? '')?.plan.goal;
    return roleAttempt(world, host, { ...attempt, goal, readHead, readTasks });
  };
  const withUsage = (outcome: AttemptOutcome, { record }: AssignedTask): AttemptOutcome => ({
    ...outcome,
    ...present({ usage: world.agents?.usageOf(record) }),
  });
  return (attempt) =>
    run(attempt).then(
      (outcome) => withUsage(outcome, attempt),
      (error: unknown): AttemptOutcome => {
        if (!attempt.signal.aborted && !hasCode(error, 'STALE_FENCE', 'STOPPED')) setting.world.fail(error);
        return attempt.signal.reason === 'stopping' ? { kind: 'handed-back', reason: '' } : { kind: 'lost' };
      },
    );
}

async function runInWorktree(setting: Setting, assigned: AssignedTask): Promise<AttemptOutcome> {
  const { last, merge, notes } = assigned.record;
  const lease = new SimulatedLease(setting, assigned);
  const isNew = await lease.openWorktree();
  const { draft, isRevising, isUnfinished, tip } = lease.worktree;
  const isSubmitted = merge !== undefined && merge.work.commit === tip && !hasMessageAfter(notes, merge.index);
  const facts = {
    entry: { kind: 'run', last: merge?.result ?? last },
    task: { ...toDetail(assigned.record), prompt: 'work', source: undefined },
    spec: lease.spec,
    record: { isRevising, isUnfinished },
    branch: lease.claim.taskId,
    isNew,
    hasRetryLeft: assigned.record.failures === 0 && assigned.record.spec.retries !== 0,
    tip,
    earlier: await lease.verdict(),
    isAsSubmitted: isSubmitted && draft === undefined,
  } as const;
  const [agent, effort] = [modelAgent(lease), new Effort()];
  const runAgent = (message: string | undefined) => effort.observe('agent', () => agent(message));
  const outcome = await runToEnd(facts, interruptible(new ModelSteps(lease), lease), runAgent).finally(() =>
    lease.capacity.endChecks(),
  );
  await lease.inbox.settled();
  await lease.pause('end');
  return outcome.kind === 'completed' ? { ...outcome, commentsUpTo: lease.inbox.upTo } : effort.judge(outcome);
}

/** Lets time pass before every step, so that any fault can occur between any two of them. */
function interruptible(steps: ModelSteps, lease: SimulatedLease): ModelSteps {
  return new Proxy(steps, {
    get: (_, kind: keyof ModelSteps) => async (order: never) => {
      await lease.pause(kind);
      return steps[kind](order);
    },
  });
}
