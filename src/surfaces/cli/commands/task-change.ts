import { Argument, Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { PRIORITIES, type Priority, type TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { changeTask } from '#runs/act/change-task.ts';
import { checkSender } from '#runs/record/own-work.ts';
import { warn } from '../exit.ts';
import { type RunChoice, runOption, TASK_NAME, withExamples } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printResult } from '../reach.ts';
import { readContext, readProject } from '../run-context.ts';
import { claimantName, textOf } from '../task-requests.ts';

/** A command that changes the task whose id is its first argument. */
export function onTask(name: string, description: string, example: string): Command {
  return withExamples(
    new Command(name).description(description).argument('<id>', TASK_NAME),
    `raft-manager task ${name} ${example}`,
  );
}

/** Executes a command on a task. Prints the task's record with `--json`, and the result of `describe` otherwise. */
export async function change<C extends TaskCommand>(
  id: string,
  command: C,
  options: RunChoice,
  describe: (result: ResultValues[C['kind']]) => string,
): Promise<void> {
  const valid = parseCommand(command) as C;
  const found = await readProject(options).task(id, { run: options.run, view: 'caller' });
  const { stopped } = await changeTask(found, valid, async (result, readTask) => {
    const description = describe(result);
    printResult(options, options.json && (await readTask()), description);
  });
  if (stopped === undefined) return;
  const { needsReview, resumed, runId } = stopped;
  if (resumed) warn(`run ${runId} continues in the background; see "${ownCommand()} runs show ${runId}"`);
  else if (needsReview) warn(`run ${runId} still needs review; retry or drop its tasks with "${ownCommand()} review"`);
  else warn(`run ${runId} is stopped; resume it with "${ownCommand()} runs resume ${runId}"`);
}

/** The subcommands of `task` with which an operator controls a task. */
export function controlCommands(): Command[] {
  return [
    onTask('cancel', 'cancel a task and block the tasks that depend on it', 'build --reason "not needed"')
      .option('--reason <text>', 'reason for cancelling', 'cancelled by hand')
      .action((id: string, options: RunChoice & { readonly reason: string }) =>
        change(id, { kind: 'cancel', taskId: id, reason: options.reason }, options, () => `${id} is cancelled`),
      ),
    onTask('retry', 'requeue a failed, cancelled, parked or blocked task', 'build').action(
      (id: string, options: RunChoice) =>
        change(id, { kind: 'retry', taskId: id }, options, ({ taskIds }) => `requeued: ${taskIds.join(', ')}`),
    ),
    onTask('prioritize', 'change the priority of a task', 'deploy high')
      .addArgument(new Argument('<priority>', 'new priority').choices(PRIORITIES))
      .action((id: string, priority: Priority, options: RunChoice) =>
        change(id, { kind: 'prioritize', taskId: id, priority }, options, () => `${id} now has priority ${priority}`),
      ),
    onTask(
      'comment',
      'like "tell", but also for a failed or cancelled task, whose next attempt receives it',
      'parser "Keep the error codes."',
    )
      .argument('<text>', 'comment text; "-" reads standard input')
      .option('--as <name>', 'author of the comment (default: RAFT_MANAGER_AGENT, or USER-HOST)')
      .action(async (id: string, given: string, options: RunChoice & { readonly as?: string }) => {
        const { environment, project } = readContext(options);
        checkSender(environment, project.state, 'agents');
        const comment = {
          kind: 'comment',
          taskId: id,
          by: claimantName(options.as),
          text: await textOf(given),
        } as const;
        await change(id, comment, options, () => `comment queued for the agent of ${id}`);
      }),
    onTask(
      'approve',
      "let a gated task start, or approve a parked task's commit: this waives what held it back, but not verification",
      'deploy',
    )
      .option('--as <name>', 'name of the approver (default: RAFT_MANAGER_AGENT, or USER-HOST)')
      .action((id: string, options: RunChoice & { readonly as?: string }) =>
        change(id, { kind: 'approve', taskId: id, by: claimantName(options.as) }, options, () => `${id} is approved`),
      ),
  ].map((command) => command.addOption(runOption()));
}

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
