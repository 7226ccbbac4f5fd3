import { Command } from 'commander';
import { SwarmError } from '../../protocol/errors.ts';
import type { ClusterClient } from '../../swarm/client/client.ts';
import type { Scope } from '../../swarm/client/run-scope.ts';
import { hasEnded } from '../../tasks/run.ts';
import { hasLimits, isBound, type UsageLimits, usdOf, usdText } from '../../tasks/usage.ts';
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
import { printResult, withTasks } from '../reach.ts';
import { readContext } from '../run-context.ts';

/** Pauses and resumes the swarm, and limits what its tasks may use. */
export function defineSwarm(swarm: Command): void {
  swarm
    .command('pause')
    .description('stop assignments and claims until resumed; running tasks continue')
    .option('--reason <text>', 'reason to show in "raft-manager status"', 'paused by hand')
    .addHelpText('after', '\nExample:\n  raft-manager swarm pause --reason "release freeze"')
    .action(async (options: RunChoice & { readonly reason: string }) => {
      const { reason } = options;
      await withTarget(options, 'running', (client) => client.execute({ kind: 'pause', reason }));
      printResult(options, { paused: reason }, 'paused');
    });
  swarm
    .command('resume')
    .description('resume scheduling')
    .addHelpText('after', '\nExample:\n  raft-manager swarm resume')
    .action(async (options: RunChoice) => {
      await withTarget(options, 'running', (client) => client.execute({ kind: 'resume' }));
      printResult(options, { paused: null }, 'resumed');
    });
  swarm.addCommand(budgetCommand());
  for (const command of swarm.commands) withReach(command.addOption(runOption('apply to this run only')));
  withExamples(swarm, 'raft-manager swarm pause --reason "release freeze"');
}

/** Calls `use` with a client for the run of `--run`, which must be in the state `needed`, or else for the default scope. */
async function withTarget<T>(
  options: RunChoice,
  needed: 'running' | 'unfinished',
  use: (client: ClusterClient, scope: Scope) => Promise<T>,
): Promise<T> {
  if (options.run === undefined) return withTasks(options, use);
  const { RunService } = await import('../../runs/service.ts');
  const service = new RunService(readContext(options));
  const { id, key, state } = (await service.get(options.run)).run;
  if (hasEnded(state)) throw new SwarmError('WRONG_STATE', `run ${id} is ${state}`);
  if (needed === 'running' && state !== 'running') {
    throw new SwarmError('WRONG_STATE', `run ${id} is stopped; resume it with "${ownCommand()} runs resume ${id}"`);
  }
  return service.withSwarm(key, (client) => use(client, { runId: id, candidates: [] }));
}

/** What all tasks together may use up. */
function budgetCommand(): Command {
  const command = new Command('budget')
    .description('limit the total usage of a run, or of the tasks outside runs; scheduling stops at the limit')
    .option('--none', 'remove both limits')
    .addHelpText('after', '\nExample:\n  raft-manager swarm budget --budget-usd 20')
    .action(async (options: RunChoice & BudgetOptions & { readonly none?: true }) => {
      const given = budgetOf(options);
      const limits = options.none ? { maxTokens: null, maxCostMicros: null, ...given } : given;
      if (!hasLimits(limits)) {
        throw new SwarmError('BAD_INPUT', 'specify --budget-usd, --budget-tokens or --none');
      }
      const settings = await withTarget(options, 'unfinished', (client, { candidates }) => {
        if (candidates.length === 0) return client.execute({ kind: 'configure', ...limits });
        throw new SwarmError(
          'UNKNOWN_RUN',
          `each run has its own budget; specify --run with one of ${candidates.join(', ')}`,
        );
      });
      const { maxTokens, maxCostMicros } = settings;
      const budget = {
        maxTokens: isBound(maxTokens) ? maxTokens : null,
        maxCostUsd: isBound(maxCostMicros) ? usdOf(maxCostMicros) : null,
      };
      printResult(options, budget, `budget: ${budgetWords(settings)}`);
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
