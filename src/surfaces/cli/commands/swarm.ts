import { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { hasEnded } from '#domain/run/run.ts';
import { hasLimits, isBound, type UsageLimits, usdOf, usdText } from '#domain/task/usage.ts';
import { changeBudget, retryWithoutLimit } from '#runs/act/budget.ts';
import type { Project } from '#runs/project/project.ts';
import {
  type BudgetOptions,
  budgetOf,
  budgetOptions,
  type RunChoice,
  runOption,
  withExamples,
  withReach,
} from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printResult } from '../reach.ts';
import { readProject } from '../run-context.ts';

/** Pauses and resumes the swarm, and limits what its tasks may use. */
export function defineSwarm(swarm: Command): void {
  swarm
    .command('pause')
    .description('stop assignments and claims until resumed; running tasks continue')
    .option('--reason <text>', 'reason to show in "raft-manager status"', 'paused by hand')
    .addHelpText('after', '\nExample:\n  raft-manager swarm pause --reason "release freeze"')
    .action(async (options: RunChoice & { readonly reason: string }) => {
      const { reason } = options;
      const { run } = await chosenRun(options, 'running');
      // `Run.execute` would limit the length of the reason.
      await run.connect((client) => client.execute({ kind: 'pause', reason }));
      printResult(options, { paused: reason }, 'paused');
    });
  swarm
    .command('resume')
    .description('resume scheduling')
    .addHelpText('after', '\nExample:\n  raft-manager swarm resume')
    .action(async (options: RunChoice) => {
      const { run } = await chosenRun(options, 'running');
      await run.execute({ kind: 'resume' });
      printResult(options, { paused: null }, 'resumed');
    });
  swarm.addCommand(budgetCommand());
  for (const command of swarm.commands) withReach(command.addOption(runOption('apply to this run only')));
  withExamples(swarm, 'raft-manager swarm pause --reason "release freeze"');
}

/** The run of `--run`, which must be in the state `needed`, or else the current run. */
async function chosenRun(options: RunChoice, needed: 'running' | 'unfinished'): ReturnType<Project['current']> {
  const project = readProject(options);
  if (options.run === undefined) return project.current();
  const run = await project.run(options.run);
  const { id, state } = run.record;
  if (hasEnded(state)) throw new SwarmError('WRONG_STATE', `run ${id} is ${state}`);
  if (needed === 'running' && state !== 'running') {
    throw new SwarmError('WRONG_STATE', `run ${id} is stopped; resume it with "${ownCommand()} runs resume ${id}"`);
  }
  return { run, candidates: [] };
}

/** What all tasks together may use up. */
function budgetCommand(): Command {
  const command = new Command('budget')
    .description('limit the total usage of a run, or of the tasks outside runs; agents stop at the limit')
    .option('--none', 'remove both limits')
    .addHelpText('after', '\nExample:\n  raft-manager swarm budget --budget-usd 20')
    .action(async (options: RunChoice & BudgetOptions & { readonly none?: true }) => {
      const given = budgetOf(options);
      const limits = options.none ? { maxTokens: null, maxCostMicros: null, ...given } : given;
      if (!hasLimits(limits) && options.hardBudget === undefined) {
        throw new SwarmError('BAD_INPUT', 'specify --budget-usd, --budget-tokens or --none');
      }
      const { candidates, run } = await chosenRun(options, 'unfinished');
      if (candidates.length > 0) {
        throw new SwarmError(
          'UNKNOWN_RUN',
          `each run has its own budget; specify --run with one of ${candidates.join(', ')}`,
        );
      }
      const settings = await changeBudget(run, limits);
      const { maxTokens, maxCostMicros, hardBudget } = settings;
      const budget = {
        maxTokens: isBound(maxTokens) ? maxTokens : null,
        maxCostUsd: isBound(maxCostMicros) ? usdOf(maxCostMicros) : null,
        ...(hardBudget && { hard: hardBudget }),
      };
      const retried = await retryWithoutLimit(run, settings);
      printResult(options, budget, () => [
        `budget: ${budgetWords(settings)}${hardBudget ? ' (hard)' : ''}`,
        ...(retried.length === 0 ? [] : [`queued again: ${retried.join(', ')}`]),
        ...(run.isStopped && retried.length > 0 ? [`next: ${ownCommand()} runs resume ${run.id}`] : []),
      ]);
    });
  for (const option of budgetOptions()) command.addOption(option);
  return command;
}

function budgetWords({ maxTokens, maxCostMicros }: UsageLimits): string {
  const words = [
    ...(isBound(maxTokens) ? [`${maxTokens} tokens`] : []),
    ...(isBound(maxCostMicros) ? [usdText(maxCostMicros)] : []),
  ];
  return words.length === 0 ? 'none' : words.join(' and ');
}
