import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { stopProject, stopRun } from '#runs/act/stop.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { followStateText } from '#views/follow.ts';
import { interruptionLine } from '#views/interruption.ts';
import { type ReachOptions, withReach } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printResult } from '../reach.ts';
import { readProject } from '../run-context.ts';

/** Interrupts a run, or all runs and the background swarm. */
export function defineStop(command: Command): void {
  command
    .argument('[run]', 'run id, or a unique prefix (default: the only running run)')
    .option('--all', "stop all of this project's runs, and its background swarm")
    .addHelpText(
      'after',
      `
As with Ctrl-C, running tasks get 5 seconds to finish, and all work is kept.
"runs resume" continues a stopped run; "runs cancel" ends it permanently.
For a run whose pull request is followed, this stops following.`,
    );
  withReach(command, 'raft-manager stop', 'raft-manager stop --all').action(stop);
}

async function stop(name: string | undefined, options: ReachOptions & { readonly all?: true }): Promise<void> {
  if (options.all && name !== undefined) throw new SwarmError('BAD_INPUT', 'specify either a run or --all');
  const project = readProject(options);
  const { down, runs } = options.all ? await stopProject(project) : await stopRun(await project.runFor('stop', name));
  const lines = runs.map((run) =>
    run.state === 'interrupted'
      ? interruptionLine(run, ownCommand())
      : `run ${run.id}: ${run.state}${run.follow === undefined ? '' : `; pull request: ${followStateText(run.follow)}`}`,
  );
  if (down) lines.push(`the background swarm is stopped; start it again with "${ownCommand()} up"`);
  printResult(options, { runs: runs.map(publicRun), down }, lines.join('\n') || 'nothing is running');
}
