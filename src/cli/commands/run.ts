import { existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { isNotifyTarget } from '../../integrations/notifications/senders.ts';
import { SwarmError } from '../../protocol/errors.ts';
import { type PlanOptions, planRun } from '../../runs/plan.ts';
import { planResume } from '../../runs/resume.ts';
import { bootstrapOptions } from '../bootstrap-options.ts';
import { retriesOption, withPlace } from '../options.ts';
import { runContext } from '../run-context.ts';
import { type RunFlags, runInTerminal } from '../run-in-terminal.ts';
import { withWorktrees } from '../worktree-options.ts';

/** Starts a swarm, executes a task file, prints a report, and stops the swarm. */
export function defineRun(command: Command): void {
  withPlace(command.argument('[file]', 'task file in YAML or JSON; "-" reads standard input'))
    .addOption(retriesOption())
    .addOption(notifyOption())
    .option('--keep', "keep the run's data directory after it finishes")
    .option('--report <file>', 'write an HTML report with the timeline, costs and changes')
    .option('--resume', 'resume the last interrupted run')
    .addHelpText(
      'after',
      `
Ctrl-C gives running tasks 5 seconds to finish, then stops the run. A second
Ctrl-C stops it immediately. In both cases, "raft-manager run --resume" resumes.

Examples:
  raft-manager run tasks.yaml
  raft-manager run plan.yaml --executor claude-code --into main
  raft-manager run tasks.yaml --report run.html
  raft-manager run tasks.yaml --agents 5 --agent-file .claude/agents/builder.md --json`,
    )
    .action(run);
  withWorktrees(command);
  for (const option of bootstrapOptions()) command.addOption(option);
}

async function run(file: string | undefined, options: RunFlags & PlanOptions & { resume?: true }): Promise<void> {
  if (options.report !== undefined) checkReportFile(options.report);
  const context = await runContext(options);
  if (options.resume) return runInTerminal(await planResume({ file }, options, context), { context, flags: options });
  if (file === undefined) {
    throw new SwarmError('BAD_INPUT', 'specify a task file, e.g. "raft-manager run tasks.yaml", or --resume');
  }
  return runInTerminal(await planRun({ path: file }, options, context), { context, flags: options });
}

function notifyOption(): Option {
  const description =
    'notify "desktop" or a webhook URL when a task needs review, an account is paused or the run ends';
  return new Option('--notify <target>', description).argParser((text) => {
    if (isNotifyTarget(text)) return text;
    throw new InvalidArgumentError('expected "desktop", or an http:// or https:// URL without credentials');
  });
}

/** Fails before the run rather than after it. @throws SwarmError BAD_INPUT */
function checkReportFile(path: string): void {
  const parent = dirname(resolve(path));
  const isDirectory = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (existsSync(parent) && !isDirectory) return;
  const cause = isDirectory ? 'it is a directory' : `${parent} does not exist`;
  throw new SwarmError('BAD_INPUT', `--report cannot write ${path}: ${cause}`);
}
