import { Command, Option } from 'commander';
import type { Choice } from '#domain/task/decision.ts';
import { GRANT_SCOPES } from '#domain/task/denial.ts';
import { detachOption, type RunChoice, runOption, TASK_NAME, withReach } from '../options.ts';
import { textOf } from '../task-requests.ts';

/** The command under which a decision is listed. */
type Parent = 'review' | 'task';

/** Loads the review actions on demand, because every subcommand of `task` loads this file. */
const loadActions = () => import('../review-actions.ts');

/** Shows the tasks that need review, and applies the user's decisions. */
export function defineReview(review: Command): void {
  withFlags(
    review.addHelpText(
      'after',
      `
Reviews the tasks of all unfinished runs and of the running swarm. A stopped run
resumes with your decisions: in this terminal, or in the background if you decide
on several runs. Without a terminal, lists the tasks; use the subcommands
to decide.`,
    ),
    'raft-manager review',
    'raft-manager review answer parser "Keep the old error code."',
  ).action(async (options: RunChoice) => (await loadActions()).reviewAll(options));
  const commands = [
    decideCommand(
      'review',
      'approve',
      'merge the changes of tasks if they pass verification, or let gated tasks start',
    ),
    decideCommand('review', 'retry', 'retry tasks'),
    ...decisionCommands('review'),
  ];
  for (const command of commands) review.addCommand(command);
}

/** `answer`, `grant` and `drop`, which are the same under both parents. */
export function decisionCommands(parent: Parent): readonly Command[] {
  return [
    answerCommand(parent),
    grantCommand(parent),
    decideCommand(parent, 'drop', 'cancel parked or failed tasks and keep their worktrees'),
  ];
}

function answerCommand(parent: Parent): Command {
  return withFlags(
    new Command('answer').argument('<id>', TASK_NAME).argument('<text>', 'the message; "-" reads standard input'),
    `raft-manager ${parent} answer parser "Keep the old error code."`,
  )
    .description("send a message to a task's agent and resume the task")
    .action(async (id: string, text: string, _options: unknown, command: Command) =>
      (await loadActions()).decideOn([id], { choice: 'answer', text: await textOf(text) }, command.optsWithGlobals()),
    );
}

function withFlags(command: Command, ...examples: readonly string[]): Command {
  command.addOption(runOption('review only the tasks of this run'));
  return withReach(command.addOption(detachOption('resume a stopped run in the background')), ...examples);
}

function decideCommand(parent: Parent, choice: Exclude<Choice, 'answer' | 'grant'>, description: string): Command {
  return withFlags(
    new Command(choice).argument('<ids...>', 'task ids, or RUN/TASK'),
    `raft-manager ${parent} ${choice} parser`,
  )
    .description(description)
    .action(async (ids: readonly string[], _options: unknown, command: Command) =>
      (await loadActions()).decideOn(ids, { choice }, command.optsWithGlobals()),
    );
}

function grantCommand(parent: Parent): Command {
  const command = new Command('grant')
    .argument('<id>', TASK_NAME)
    .argument('[commands...]', 'denied commands, each as one argument (default: the only one)')
    .option('--all', 'allow all denied commands that can be granted')
    .addOption(
      new Option('--for <scope>', 'allow them for this task or its whole run').choices(GRANT_SCOPES).default('task'),
    );
  return withFlags(
    command,
    `raft-manager ${parent} grant parser`,
    `raft-manager ${parent} grant parser "npm install ajv" --for run`,
  )
    .description("allow exactly the commands that a task's agent was denied, and resume the task")
    .action(async (id: string, commands: readonly string[]) =>
      (await loadActions()).grantCommands(id, commands, command.optsWithGlobals()),
    );
}
