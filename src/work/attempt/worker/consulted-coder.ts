/** Asks the coder of a task a question in a new conversation without tools. */

import { present } from '#base/values/present.ts';
import { isExecutorName } from '#definitions/agents/executor-name.ts';
import { withinHardBudget, withReserve } from '../../executors/calls/hard-budget.ts';
import type { Execution, Executor, SavedTurn } from '../../executors/port.ts';
import { enterDirectory } from '../../worktree/files/directory.ts';
import { guardSubmodules } from '../../worktree/isolation/confinement.ts';
import { withReviewCheckout } from '../../worktree/open/review-checkout.ts';
import { guardSharedState } from '../../worktree/shared-state/guard.ts';
import { taskEnvironment } from '../../worktree/steps/task-environment.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { ConsultedCoder } from '../port.ts';
import { withoutTools } from '../reviewer/agent.ts';
import { filesNamedIn } from '../reviewer/call.ts';
import { consultationOf } from '../reviewer/consultation.ts';
import type { AgentRounds } from './agent-rounds.ts';

/** The time limit of one question, because finished work waits for the answer. */
const TIMEOUT_MS = 5 * 60_000;

/** The coder that `executor` runs with `execution`. Undefined if that is a function, which knows only tasks. */
export function openConsultedCoder(
  attempt: ActiveAttempt,
  {
    execution,
    executor,
    rounds,
  }: { readonly execution: Execution; readonly executor: Executor; readonly rounds: AgentRounds },
): ConsultedCoder | undefined {
  if (!isExecutorName(executor.name)) return undefined;
  const { confinement, host, spec, task, worktree } = attempt;
  const { budget, fence, instanceId, model, onUsage, swarmBudget, taskId, title, userDirectory } = execution;
  const agent = { definition: withoutTools(execution.agent, executor.name), executor, model };
  const shared = {
    ...{ attempt: execution.attempt, budget, fence, instanceId, swarmBudget, taskId, title, timeoutMs: TIMEOUT_MS },
    ...present({ onUsage, userDirectory }),
    checkpoint: { load: async () => undefined, save: async ({ usage }: SavedTurn) => onUsage?.(usage) },
  };
  // Finished work is merged even without its division, and an item that shares a commit needs a coder to take it out.
  const hardBudget = host.hardBudget && withReserve(host.hardBudget);
  const ask: ConsultedCoder['ask'] = ({ commit, id, signal, ...question }) => {
    const request = { commit, base: spec.base, trusted: filesNamedIn(executor.name, spec), signal };
    return withReviewCheckout(worktree.place, request, ({ checkout }) => {
      // Without the fence, a program cannot complete or fail the task by mistake.
      const { FENCE: _fence, ...environment } = {
        ...attempt.environment,
        ...taskEnvironment(task, host.environment, checkout),
      };
      const place = { base: spec.base, checkout, cwd: enterDirectory(checkout, spec.directory) };
      const call = {
        ...consultationOf(agent, { ...question, ...place, variables: { ...environment, RAFT_REVIEW_ID: id } }),
        ...{ ...shared, signal },
        ...(confinement && { sandbox: confinement.policyIn(checkout.path) }),
      };
      const run = () => rounds.callAside(withinHardBudget(executor, hardBudget), call);
      return guardSharedState(checkout, 'client', () => guardSubmodules(checkout, confinement, run));
    });
  };
  return { agent: execution.agent, ask };
}
