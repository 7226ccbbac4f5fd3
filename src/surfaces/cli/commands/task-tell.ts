import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { type RunChoice, runOption } from '../options.ts';
import { printResult } from '../reach.ts';
import { readProject } from '../run-context.ts';
import { claimantName, textOf } from '../task-requests.ts';
import { onTask } from './task-change.ts';

interface TellOptions extends RunChoice {
  readonly as?: string;
  readonly interrupt?: boolean;
}

export function tellCommand(): Command {
  return onTask('tell', 'send a message to the agent of a task while it works', 'parser --interrupt "Wrong file."')
    .argument('[text]', 'the message; "-" or none reads standard input')
    .option('--interrupt', "abort the agent's running tool, and continue with the message")
    .option('--as <name>', 'author of the message (default: RAFT_MANAGER_AGENT, or USER-HOST)')
    .addOption(runOption())
    .action(async (id: string, given: string | undefined, options: TellOptions) => {
      if (given === undefined && process.stdin.isTTY) {
        throw new SwarmError('BAD_INPUT', `missing message; run: raft-manager task tell ${id} "TEXT"`);
      }
      const { as, interrupt, run } = options;
      const { tellTask } = await import('#runs/act/tell.ts');
      const request = { text: await textOf(given ?? '-'), by: claimantName(as), interrupt, run };
      const told = await tellTask(readProject(options), id, request);
      printResult(options, told, plain(told.message));
    });
}
