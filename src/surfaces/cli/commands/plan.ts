import { type Command, Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_ITEMS } from '#base/limits/tasks.ts';
import { EXECUTOR_NAMES } from '#definitions/agents/executor-name.ts';
import { fieldOf, keysOf } from '#definitions/task-file/fields.ts';
import { bootstrapOptions } from '../bootstrap-options.ts';
import { withKeyFlags } from '../key-flags.ts';
import { collect, collectIssueNumbers, parseExecutor, parseInteger, parseTime, withPlace } from '../options.ts';
import type { PlanFlags } from '../plan/plan-flags.ts';
import { planGoal } from '../plan/plan-goal.ts';
import { withRunFlags } from '../run-flags.ts';
import { withWorktrees } from '../worktree-options.ts';

/** Options of `run` that the task file records, or that planning itself uses. The others need `--run`. */
const WITHOUT_RUN = ['json', 'dir', 'executor', 'model', 'worktrees', ...keysOf('plan').map(fieldOf)];

/** Where `plan` has other defaults than `run`. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  '--executor':
    'executor for tasks, or "acp: COMMAND" or "exec: COMMAND" for a custom agent (default: the installed client)',
  '--setup': 'command that prepares each new worktree; "" for none (default: detected)',
  '--verify': 'command that must pass for each task and for its merge; "" for none (default: detected)',
  '--into': 'merge the result into this branch (default: the current branch)',
  '--review': 'have a reviewer agent approve the work of each task (default: only holds, after a second pass)',
  '--no-review': 'use no reviewer agent',
};

const HELP = `
A read-only planner explores the committed files and writes a task file, which
"raft-manager run" runs. With --run, the tasks, commands and target are shown
first, and you can run, edit or revise the plan. A budget includes the planning.

--executor, --model, --setup, --verify, --into, --sandbox, --sandbox-host,
--review-when, --no-review, --no-tester and --trust-label are written to the
file, and so is --planner if the plan has criteria. An unedited, untracked plan
whose run has ended is replaced. With --run --yes and no --out, any other
plan.yaml is kept, and the new plan gets a name beside it.

--run needs a test command, and a sandbox; --verify "" and --sandbox off start
without. It first tries setup and verify, unless they have passed on this
machine. Its exit code is that of the run, or 1 if you quit.

Examples:
  raft-manager plan "Move all date handling to Temporal" --run
  raft-manager plan --from SPEC.md --out dates.yaml
  raft-manager plan --label ready --issue 12 --run --pr
  raft-manager plan "Add a CSV export" --verify "make check" --run --yes --detach`;

/** Turns a goal into a task file, and optionally runs it. */
export function definePlan(command: Command): void {
  command
    .argument('[goal...]', 'what the agents should achieve')
    .option('--from <file>', 'read the goal from a specification; "-" reads standard input')
    .option(
      '--label <name>',
      'work through the open GitHub issues that have this label (repeatable: all of them)',
      collect,
    )
    .option('--trust-label', "take anyone's issue if a person with write access has set the label")
    .option('--issue <number>', 'work on this GitHub issue, regardless of its author (repeatable)', collectIssueNumbers)
    .option(
      '--limit <n>',
      `maximum number of issues, oldest first (default: ${MAX_ITEMS}; with --pr-per-item 10, less our open pull requests)`,
      parseInteger(1, MAX_ITEMS),
    )
    .option('--allow-empty', 'exit with 0 if no issue or ticket is left to plan')
    .option('--out <file>', 'task file to write', 'plan.yaml')
    .option('--force', 'overwrite the task file if it exists')
    .addOption(
      new Option(
        '--planner <executor>',
        'executor that plans, or "acp: COMMAND" or "exec: COMMAND" (default: that of the tasks)',
      ).argParser(parseExecutor),
    )
    .option('--planner-timeout <time>', 'time limit for planning (default: 30m)', parseTime)
    .option('--run', 'show the plan, ask for confirmation, and run it')
    .option('--yes', 'ask nothing: the planner assumes, and --run starts; --run needs it without a terminal');
  const shared = sharedOptions(command);
  const needsRun = shared.filter((option) => !WITHOUT_RUN.includes(option.attributeName()));
  for (const option of shared) option.description = DESCRIPTIONS[option.long ?? ''] ?? option.description;
  for (const option of shared.filter((one) => !needsRun.includes(one))) command.addOption(option);
  command.option('--no-into', 'leave the result on its branch');
  for (const option of needsRun) command.addOption(option.helpGroup('Options of the run (require --run):'));
  for (const option of command.options.filter((one) => ['executor', 'planner'].includes(one.name()))) {
    // For help and completion. `Option.choices` would replace the parser, which also accepts a command line.
    option.argChoices = EXECUTOR_NAMES.filter((name) => name !== 'command');
  }
  const runArguments: string[] = [];
  for (const option of shared.filter((one) => needsRun.includes(one) || ['dir', 'worktrees'].includes(one.name()))) {
    command.on(`option:${option.name()}`, (value?: string) =>
      runArguments.push(`--${option.name()}`, ...(value === undefined ? [] : [value])),
    );
  }
  command.addHelpText('after', HELP).action((words: readonly string[], flags: PlanFlags) => {
    const unused = needsRun.find((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
    if (unused !== undefined && !flags.run) {
      const remedy = `add --run, or pass it to "raft-manager run" later`;
      throw new SwarmError(
        'BAD_INPUT',
        `${unused.long} applies to the run and is not stored in the task file; ${remedy}`,
      );
    }
    const isDefaultOut = command.getOptionValueSource('out') === 'default';
    return planGoal(words.length === 0 ? undefined : words.join(' '), { ...flags, isDefaultOut, runArguments });
  });
}

/** The options of `run` for a new run. Planned tasks always work in worktrees. */
function sharedOptions(command: Command): readonly Option[] {
  const { options } = withKeyFlags(withRunFlags(withWorktrees(withPlace(command.createCommand()))), ['retries']);
  return [...options, ...bootstrapOptions()].filter(({ long }) => long !== '--workspace');
}
