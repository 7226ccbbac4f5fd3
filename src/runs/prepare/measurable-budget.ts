/** Refuses a budget that an agent cannot measure, before any model is called. */

import { SwarmError } from '#base/errors/errors.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { AgentChoice, RunGoal } from '#domain/goal/goal.ts';
import { isPrompt } from '#domain/task/task.ts';
import { isBound, isLimited, type UsageLimits } from '#domain/task/usage.ts';
import { loadWorkers } from '#swarm/data-dir/node-agents.ts';
import { descriptorOf } from '#work/clients/catalog.ts';
import { hasPrice, modelOf } from '#work/executors/calls/anthropic-models.ts';
import type { RunSettings } from '../record/settings.ts';

interface BudgetedAgent {
  readonly executor: string;
  readonly model?: string | undefined;
  /** The agent file, whose model applies if `model` is absent. */
  readonly definition?: Pick<AgentDefinition, 'model'>;
}

interface NewRun {
  readonly goal?: RunGoal;
  readonly settings: Pick<RunSettings, 'isEmbedded' | 'roster'>;
  readonly tasks: readonly TaskSpec[];
}

const USE_TOKENS = 'replace --budget-usd or `budgetUsd` with --budget-tokens or `budgetTokens`';

/** @throws SwarmError BAD_INPUT if one of the agents cannot measure one of the limits. */
export function checkMeasurable(agents: readonly BudgetedAgent[], limits: UsageLimits, environment: Environment): void {
  for (const agent of isLimited(limits) ? agents : []) {
    const reason = whyUnmeasurable(agent, limits, environment);
    if (reason !== undefined)
      throw new SwarmError('BAD_INPUT', `executor "${agent.executor}" cannot measure the budget, because ${reason}`);
  }
}

/** Checks the coders, reviewers, tester and planner of a new run. @throws SwarmError as `checkMeasurable` */
export async function checkRunMeasurable(
  { goal, settings: { isEmbedded, roster }, tasks }: NewRun,
  environment: Environment,
): Promise<void> {
  if (isEmbedded) return;
  const roles = [goal?.tester, goal?.planner, ...tasks.map(({ worktree }) => worktree?.review)];
  const choices: readonly AgentChoice[] = [...tasks.filter(isPrompt), ...roles.filter((role) => role !== undefined)];
  const agents = (await loadWorkers(roster)).flatMap(({ executor: ofWorker, own }) =>
    choices.map(({ executor = ofWorker, model }) =>
      executor === ofWorker ? { executor, model: model ?? roster.model, definition: own } : { executor, model },
    ),
  );
  checkMeasurable(agents, roster, environment);
}

/** The reason, followed by the remedy; undefined if the agent can measure the limits. */
function whyUnmeasurable(
  { definition = { model: [] }, executor, model }: BudgetedAgent,
  { hardBudget, maxCostMicros }: UsageLimits,
  environment: Environment,
): string | undefined {
  const { priceList, reports } = descriptorOf(executor);
  if (reports === 'nothing')
    return "it reports no usage; remove the budget and rely on the tasks' `timeout`, or use another executor";
  if (reports === 'unknown' && hardBudget)
    return 'its agent may report its usage only after a call, or never; accept that with --no-hard-budget or `hardBudget: false`, or use another executor';
  if (!isBound(maxCostMicros)) return undefined;
  if (reports === 'tokens') return `it reports tokens but no cost; ${USE_TOKENS}`;
  const name = modelOf(model, definition, environment);
  const needsPrice = priceList === 'always' || (priceList === 'during-call' && hardBudget);
  if (!needsPrice || hasPrice(name)) return undefined;
  return `no price is known for model ${name}; ${USE_TOKENS}, or use another model`;
}
