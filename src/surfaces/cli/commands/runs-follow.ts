import { Command } from 'commander';
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { detachFollower } from '#runs/follow/detach.ts';
import { Project } from '#runs/project/project.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { followInTerminal } from '../follow-in-terminal.ts';
import { withKeyFlags } from '../key-flags.ts';
import { budgetOf, budgetOptions, detachOption, type ReachOptions, withReach } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printResult } from '../reach.ts';
import { runContext } from '../run-context.ts';
import { notifyOption } from '../run-flags.ts';
import type { RunFlags } from '../run-in-terminal.ts';
import { followEndLines } from '../view/follow.ts';

type Flags = ReachOptions & RunFlags & { readonly followBots?: readonly string[] };

/** `runs follow`. */
export function followCommand(): Command {
  const command = new Command('follow')
    .description('repair and answer the pull request of a run until it is merged or closed (exit code 1 unless merged)')
    .argument('[run]', 'run id, or a unique prefix (default: the latest run with a pull request)')
    .addOption(detachOption('follow in the background; "raft-manager stop" ends that'))
    .addOption(notifyOption('when checks and comments have settled, and when following ends'))
    .action(follow);
  withKeyFlags(command, ['followBots']);
  for (const option of budgetOptions()) command.addOption(option);
  return withReach(
    command,
    'raft-manager runs follow',
    'raft-manager runs follow plan-1226-0605 --detach --budget-usd 20',
  );
}

async function follow(name: string | undefined, flags: Flags): Promise<void> {
  const { afterFollowing, followPullRequest, runToFollow } = await import('#runs/follow/start.ts');
  const run = await runToFollow(await new Project(await runContext(flags)).runFor('follow', name));
  const options = { budget: budgetOf(flags), ...present({ followBots: flags.followBots, notify: flags.notify }) };
  const [command, { id }] = [ownCommand(), run.record];
  if (flags.detach) {
    const record = await detachFollower(run, options);
    return printResult(flags, publicRun(record), () => [
      `following ${plain(record.follow?.url ?? '')} in the background`,
      `to inspect: ${command} runs show ${id}`,
      `to stop: ${command} stop ${id}`,
    ]);
  }
  const status = await followInTerminal((host) => followPullRequest(run, options, host), flags);
  const record = await afterFollowing(run.record, status, run.context);
  printResult(flags, publicRun(record), () => followEndLines(record, status, command));
}
