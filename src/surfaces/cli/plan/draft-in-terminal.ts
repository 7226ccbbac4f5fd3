/** Calls the planner with this process's terminal and signals. */

import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalPlan, GoalRequest } from '#runs/planning/goal-plan.ts';
import { Interrupts } from '../exit.ts';
import { askText } from '../prompt.ts';
import { hasTerminal, type Invocation } from './plan-flags.ts';
import { planningProgress } from './progress.ts';

/** `deferred`: the warnings to leave out, because the overview has them next to its question. */
export async function draft(
  request: GoalRequest,
  { context, flags }: Invocation,
  deferred: readonly string[] = [],
): Promise<GoalPlan> {
  const show = planningProgress();
  const { executor = flags.worker?.[0], model, out, planner, plannerTimeout: timeoutMs, worktrees } = flags;
  const { agentFile, agents, budgetTokens, budgetUsd, checkChanges, hardBudget, maxTurns, testChanges, worker } = flags;
  const interrupts = new Interrupts();
  try {
    return await draftPlan(
      {
        ...request,
        ...present({ executor, model, out, planner, timeoutMs, worktrees }),
        ...(hasTerminal(flags) && !flags.yes && !flags.json && { ask: askQuestions }),
        runOptions: present({
          agentFile,
          agents: worker?.length ?? agents,
          budgetTokens,
          budgetUsd,
          checkChanges,
          hardBudget,
          maxTurns,
          testChanges,
          worker,
        }),
        stdin: process.stdin,
        signal: AbortSignal.any([interrupts.signal, ...(request.signal ? [request.signal] : [])]),
        onReading: (text) => process.stderr.write(`${plain(text)}\n`),
        onEvent: (event) => (event.type === 'warning' && deferred.includes(event.text) ? undefined : show(event)),
      },
      context,
    );
  } catch (error) {
    if (!hasCode(error, 'STOPPED')) throw error;
    request.signal?.throwIfAborted();
    throw new SwarmError('STOPPED', 'planning was interrupted; nothing was written');
  } finally {
    interrupts.close();
  }
}

async function askQuestions(questions: readonly string[]): Promise<readonly string[]> {
  const answers: string[] = [];
  for (const question of questions) {
    const message = `The planner asks: ${plain(question)} (Enter lets it choose)`;
    const answer = await askText({ input: process.stdin, output: process.stderr }, message);
    if (answer === undefined) throw new SwarmError('STOPPED', 'the question was cancelled');
    answers.push(answer);
  }
  return answers;
}
