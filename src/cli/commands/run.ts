import { type Command, Option } from 'commander';
import { SwarmError } from '../../protocol/errors.ts';
import type { PlanOptions } from '../../runs/plan.ts';
import { RunService } from '../../runs/service.ts';
import { bootstrapOptions } from '../bootstrap-options.ts';
import { retriesOption, withPlace } from '../options.ts';
import { printResult, tableOptions } from '../reach.ts';
import { readContext, runContext } from '../run-context.ts';
import { checkReportFile, withRunFlags } from '../run-flags.ts';
import { type RunFlags, startRun } from '../run-in-terminal.ts';
import { previewLines } from '../view/runs.ts';
import { withWorktrees } from '../worktree-options.ts';

/** Starts or resumes a run, in this terminal or in the background. */
export function defineRun(command: Command): void {
  withRunFlags(withPlace(command.argument('[file]', 'task file in YAML or JSON; "-" reads standard input')))
    .addOption(retriesOption())
    .addOption(
      new Option('--dry-run', 'validate the file and show the order of its tasks, but start nothing').conflicts(
        'resume',
      ),
    )
    .option('--resume', 'resume the latest stopped run of the file, or of the project if no file is given')
    .addHelpText(
      'after',
      `
Ctrl-C gives running tasks 5 seconds to finish, then stops the run. A second
Ctrl-C stops it immediately. In both cases, "raft-manager run --resume" resumes.
"raft-manager runs" lists all runs, including those that have ended.

Examples:
  raft-manager run tasks.yaml
  raft-manager run plan.yaml --executor claude-code --into main
  raft-manager run plan.yaml --executor claude-code --detach --notify desktop
  raft-manager run tasks.yaml --report run.html
  raft-manager run tasks.yaml --agents 5 --agent-file .claude/agents/builder.md --json`,
    )
    .action(run);
  withWorktrees(command);
  for (const option of bootstrapOptions()) command.addOption(option);
}

type Flags = RunFlags & PlanOptions & { readonly resume?: true; readonly dryRun?: true };

async function run(file: string | undefined, flags: Flags): Promise<void> {
  checkReportFile(flags.report);
  if (flags.dryRun) return preview(required(file), flags);
  const context = await runContext(flags);
  const service = new RunService(context);
  const planned = flags.resume ? service.planResume({ file }, flags) : service.plan({ path: required(file) }, flags);
  return startRun(await planned, { context, flags });
}

async function preview(file: string, flags: Flags): Promise<void> {
  const found = await new RunService(readContext(flags)).preview({ path: file }, flags);
  printResult(flags, found, () => previewLines(found, { file, ...tableOptions() }));
}

function required(file: string | undefined): string {
  if (file !== undefined) return file;
  throw new SwarmError('BAD_INPUT', 'specify a task file, e.g. "raft-manager run tasks.yaml", or --resume');
}
