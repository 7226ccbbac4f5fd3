import { Command } from 'commander';
import { SwarmError } from '../../protocol/errors.ts';
import { hasLimits, isBound, type UsageLimits, usdOf, usdText } from '../../tasks/usage.ts';
import { type BudgetOptions, budgetOf, budgetOptions, type ReachOptions, withExamples, withReach } from '../options.ts';
import { printResult, withTasks } from '../reach.ts';

/** Pauses and resumes the swarm, and limits what its tasks may use. */
export function defineSwarm(swarm: Command): void {
  swarm
    .command('pause')
    .description('stop assignments and claims until resumed; running tasks continue')
    .option('--reason <text>', 'reason to show in "raft-manager status"', 'paused by hand')
    .addHelpText('after', '\nExample:\n  raft-manager swarm pause --reason "release freeze"')
    .action(async (options: ReachOptions & { readonly reason: string }) => {
      const { reason } = options;
      await withTasks(options, (client) => client.execute({ kind: 'pause', reason }));
      printResult(options, { paused: reason }, 'paused');
    });
  swarm
    .command('resume')
    .description('resume scheduling')
    .addHelpText('after', '\nExample:\n  raft-manager swarm resume')
    .action(async (options: ReachOptions) => {
      await withTasks(options, (client) => client.execute({ kind: 'resume' }));
      printResult(options, { paused: null }, 'resumed');
    });
  swarm.addCommand(budgetCommand());
  for (const command of swarm.commands) withReach(command);
  withExamples(swarm, 'raft-manager swarm pause --reason "release freeze"');
}

/** What all tasks together may use up. */
function budgetCommand(): Command {
  const command = new Command('budget')
    .description('limit the total usage of all tasks; scheduling stops at the limit')
    .option('--none', 'remove both limits')
    .addHelpText('after', '\nExample:\n  raft-manager swarm budget --budget-usd 20')
    .action(async (options: ReachOptions & BudgetOptions & { readonly none?: true }) => {
      const given = budgetOf(options);
      const limits = options.none ? { maxTokens: null, maxCostMicros: null, ...given } : given;
      if (!hasLimits(limits)) {
        throw new SwarmError('BAD_INPUT', 'specify --budget-usd, --budget-tokens or --none');
      }
      const settings = await withTasks(options, (client) => client.execute({ kind: 'configure', ...limits }));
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
