/** Asks the coder of a task a question in a new conversation without tools. */

import { type Clock, pause, systemClock } from '#base/time/clock.ts';
import { present } from '#base/values/present.ts';
import { isExecutorName } from '#definitions/agents/executor-name.ts';
import { withReserve } from '../../executors/calls/hard-budget.ts';
import type { Execution, Executor } from '../../executors/port.ts';
import { enterDirectory } from '../../worktree/files/directory.ts';
import { withReviewCheckout } from '../../worktree/open/review-checkout.ts';
import { taskEnvironment } from '../../worktree/steps/task-environment.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { ConsultedCoder } from '../port.ts';
import { withoutTools } from '../reviewer/agent.ts';
import { filesNamedIn } from '../reviewer/call.ts';
import { consult } from '../reviewer/consultation.ts';
import type { AgentRounds } from './agent-rounds.ts';

/** The time limit of one question with its stalls and outages, because finished work waits for the answer. */
const TIMEOUT_MS = 5 * 60_000;
const TIMED_OUT = { outcome: 'timed-out', reason: 'no answer within five minutes' } as const;

interface Coder {
  readonly clock: Clock | undefined;
  readonly execution: Execution;
  readonly executor: Executor;
  readonly rounds: AgentRounds;
}

/** The coder that `executor` runs with `execution`. Undefined if that is a function, which knows only tasks. */
export function openConsultedCoder(
  attempt: ActiveAttempt,
  { clock = systemClock, execution, executor, rounds }: Coder,
): ConsultedCoder | undefined {
  if (!isExecutorName(executor.name)) return undefined;
  const { confinement, host, lease, spec, task, worktree } = attempt;
  const { budget, fence, instanceId, model, onUsage, swarmBudget, taskId, title, userDirectory } = execution;
  const caller = {
    ...{ attempt: execution.attempt, budget, fence, instanceId, swarmBudget, taskId, title, timeoutMs: TIMEOUT_MS },
    ...present({ onUsage, userDirectory }),
  };
  // Finished work is merged even without its division, and an item that shares a commit needs a coder to take it out.
  const hardBudget = host.hardBudget && withReserve(host.hardBudget);
  const show = (reason: string | undefined) => reason !== undefined && lease.showProgress(`${reason}\n`);
  const recovery = { clock, hardBudget, show, stallMs: task.stallMs };
  const ask: ConsultedCoder['ask'] = ({ commit, id, signal, ...question }) => {
    const agent = { definition: withoutTools(execution.agent, executor.name), executor, model };
    const request = { commit, base: spec.base, trusted: filesNamedIn(executor.name, spec), signal };
    return withReviewCheckout(worktree.place, request, async ({ checkout }) => {
      const variables = {
        ...attempt.environment,
        ...taskEnvironment(task, host.environment, checkout),
        RAFT_REVIEW_ID: id,
      };
      const place = { base: spec.base, checkout, confinement, cwd: enterDirectory(checkout, spec.directory) };
      // Each try after an outage gets the whole `timeoutMs`, so the limit needs its own timer.
      const over = new AbortController();
      void pause(clock, TIMEOUT_MS, over.signal).then(() => over.abort());
      const limited = { ...caller, signal: AbortSignal.any([signal, over.signal]) };
      const call = consult({ ...place, agent, caller: limited, question, recovery, variables });
      try {
        const end = await rounds.callAside(call.executor, call.execution);
        return over.signal.aborted && end.outcome !== 'completed' ? { ...end, ...TIMED_OUT } : end;
      } finally {
        over.abort();
      }
    });
  };
  return { agent: execution.agent, ask };
}
