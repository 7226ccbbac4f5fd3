import { existsSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_PLAN_FILE } from '#base/state/state-layout.ts';
import { previewBudget } from '#runs/prepare/budget-warnings.ts';
import type { PlanOptions } from '#runs/prepare/plan.ts';
import { planRun, previewOf } from '#runs/prepare/plan.ts';
import { planResume } from '#runs/prepare/resume.ts';
import { Project } from '#runs/project/project.ts';
import { bootstrapOptions } from '../bootstrap-options.ts';
import { warn } from '../exit.ts';
import { adviceFor } from '../guesses.ts';
import { withKeyFlags } from '../key-flags.ts';
import { withPlace } from '../options.ts';
import { askToTrustProject } from '../project-trust.ts';
import { printResult, tableOptions } from '../reach.ts';
import { offlineContext, runContext } from '../run-context.ts';
import { checkReportFile, withRunFlags } from '../run-flags.ts';
import { type RunFlags, startRun } from '../run-in-terminal.ts';
import { previewLines } from '../view/runs.ts';
import { withWorktrees } from '../worktree-options.ts';

/** Starts or resumes a run, in this terminal or in the background. */
export function defineRun(command: Command): void {
  withRunFlags(
    withPlace(
      command.argument('[file]', `task file in YAML or JSON; "-" reads standard input (default: ${DEFAULT_PLAN_FILE})`),
    ),
  );
  withKeyFlags(command, ['retries'])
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
  raft-manager run
  raft-manager run tasks.yaml
  raft-manager run plan.yaml --executor claude-code --into main
  raft-manager run plan.yaml --executor claude-code --detach --notify desktop
  raft-manager run tasks.yaml --report run.html
  raft-manager run tasks.yaml --agents 5 --agent-file .claude/agents/builder.md --json`,
    )
    .action(run);
  const noInto = new Option('--no-into', 'leave the result on its branch, even if a file has `into` or `pr`').conflicts(
    'into',
  );
  withWorktrees(command).addOption(Object.assign(noInto, { negate: false }));
  for (const option of bootstrapOptions()) command.addOption(option);
}

type Flags = RunFlags & PlanOptions & { readonly resume?: true; readonly dryRun?: true };

/** The flags that apply to a resumed run. It keeps all other settings that it was started with. */
const WITH_RESUME: readonly string[] = [
  'resume',
  'json',
  'dir',
  'detach',
  'keep',
  'notify',
  'report',
  'budgetTokens',
  'budgetUsd',
  'comment',
  'compactEtcd',
  'executor',
  'follow',
  'hardBudget',
  'outageLimitMs',
  'pr',
  'prePush',
  'review',
  'sandbox',
  'sandboxHosts',
  'tester',
  'timeLimit',
  'verbose',
] satisfies (keyof Flags)[];

async function run(file: string | undefined, flags: Flags, command: Command): Promise<void> {
  checkReportFile(flags.report);
  const advice = file === undefined || flags.resume || existsSync(file) ? undefined : adviceFor(file);
  if (advice !== undefined) {
    // The error code follows the last line, which must therefore not be a command to copy.
    throw new SwarmError('BAD_INPUT', `"run" takes a task file; ${advice}\n${file}: no such file`, { file });
  }
  if (!flags.resume) await askToTrustProject();
  if (flags.dryRun) return preview(file ?? defaultFile(), flags);
  const context = await runContext(flags);
  if (!flags.resume && file === undefined) await warnAboutRepetition(new Project(context));
  if (!flags.resume)
    return startRun(await planRun({ path: file ?? defaultFile() }, flags, context), { context, flags });
  const resumed = await planResume({ file }, flags, context);
  warnAboutIgnoredFlags(command);
  return startRun(resumed, { context, flags });
}

/** A bare `run` is easily meant as "continue", and would pay for the same tasks again. */
async function warnAboutRepetition(project: Project): Promise<void> {
  const earlier = await project.unfinishedRunOf(DEFAULT_PLAN_FILE).catch(ifSwarmError);
  if (earlier === undefined) return;
  const command = `raft-manager runs ${earlier.state === 'running' ? 'watch' : 'resume'} ${earlier.id}`;
  warn(
    `starting all tasks of ${DEFAULT_PLAN_FILE} again, although it has an unfinished run; for that one, use "${command}"`,
  );
}

function warnAboutIgnoredFlags(command: Command): void {
  const ignored = command.options
    .filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli')
    .filter((option) => !WITH_RESUME.includes(option.attributeName()))
    .map(({ long }) => long);
  if (ignored.length > 0)
    warn(`ignoring ${ignored.join(', ')}: a resumed run keeps the options that it was started with`);
}

async function preview(file: string, flags: Flags): Promise<void> {
  const planned = await planRun({ path: file }, flags, offlineContext(flags));
  for (const warning of await previewBudget(planned)) warn(warning);
  const found = previewOf(planned);
  printResult(flags, found, () => previewLines(found, { file, ...tableOptions() }));
}

function defaultFile(): string {
  if (existsSync(DEFAULT_PLAN_FILE)) return DEFAULT_PLAN_FILE;
  const remedy = 'write one with "raft-manager plan GOAL", or specify a task file or --resume';
  throw new SwarmError('BAD_INPUT', `there is no ${DEFAULT_PLAN_FILE} in this directory; ${remedy}`);
}
