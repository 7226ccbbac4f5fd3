import { Command, Option } from 'commander';
import { hasCode, SwarmError } from '../../protocol/errors.ts';
import { openReviewQueue, type ReviewItem, type ReviewQueue } from '../../runs/act/review.ts';
import { readFailedOutput } from '../../runs/read/transcript.ts';
import { type Choice, choicesOf, type Decision, type Decisions } from '../../tasks/task/decision.ts';
import { GRANT_SCOPES, type GrantScope, grantableCommands } from '../../tasks/task/denial.ts';
import type { TaskDetail } from '../../tasks/task/task.ts';
import { visibleCommand } from '../../tasks/task/visible-command.ts';
import { pageChanges, readChanges } from '../../worktree/diff/task-diff.ts';
import { reportError } from '../exit.ts';
import { warnOfInterruptions } from '../interrupted-runs.ts';
import { detachOption, type RunChoice, runOption, TASK_NAME, withReach } from '../options.ts';
import { printJson, printLine, printLines, tableOptions } from '../reach.ts';
import { ownTerminal, type ReviewEnd, reviewTasks } from '../review-dialogue.ts';
import { readProject, runContext } from '../run-context.ts';
import { claimantName, textOf } from '../task-requests.ts';
import { decidedLines, headerLines, listedLines, outputLines, reasonOf } from '../view/review.ts';

interface ReviewOptions extends RunChoice {
  readonly detach?: true;
}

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
  ).action(reviewAll);
  review.addCommand(
    decideCommand('approve', 'merge the changes of tasks if they pass verification, or let gated tasks start'),
  );
  review.addCommand(
    withFlags(
      new Command('answer').argument('<id>', TASK_NAME).argument('<text>', 'the message; "-" reads standard input'),
      'raft-manager review answer parser "Keep the old error code."',
    )
      .description("send a message to a task's agent and resume the task")
      .action(async (id: string, given: string, _options: unknown, command: Command) => {
        await decideOn([id], { choice: 'answer', text: await textOf(given) }, command.optsWithGlobals());
      }),
  );
  review.addCommand(grantCommand());
  review.addCommand(decideCommand('retry', 'retry tasks'));
  review.addCommand(decideCommand('drop', 'cancel parked or failed tasks and keep their worktrees'));
}

function withFlags(command: Command, ...examples: readonly string[]): Command {
  command.addOption(runOption('review only the tasks of this run'));
  return withReach(command.addOption(detachOption('resume a stopped run in the background')), ...examples);
}

function decideCommand(choice: Exclude<Choice, 'answer' | 'grant'>, description: string): Command {
  return withFlags(
    new Command(choice).argument('<ids...>', 'task ids, or RUN/TASK'),
    `raft-manager review ${choice} parser`,
  )
    .description(description)
    .action((ids: readonly string[], _options: unknown, command: Command) =>
      decideOn(ids, { choice }, command.optsWithGlobals()),
    );
}

function grantCommand(): Command {
  const command = new Command('grant')
    .argument('<id>', TASK_NAME)
    .argument('[commands...]', 'denied commands, each as one argument (default: the only one)')
    .option('--all', 'allow all denied commands that can be granted')
    .addOption(
      new Option('--for <scope>', 'allow them for this task or its whole run').choices(GRANT_SCOPES).default('task'),
    );
  return withFlags(
    command,
    'raft-manager review grant parser',
    'raft-manager review grant parser "npm install ajv" --for run',
  )
    .description("allow exactly the commands that a task's agent was denied, and resume the task")
    .action((id: string, given: readonly string[], options: GrantOptions) => {
      const grant = (task: TaskDetail): Decision => {
        return { choice: 'grant', scope: options.for, commands: commandsToGrant(task, given, options) };
      };
      return decideEach([id], { choice: 'grant', decisionOn: grant }, command.optsWithGlobals());
    });
}

interface GrantOptions {
  readonly for: GrantScope;
  readonly all?: true;
}

/** A task's reason names only one denied command, so a user who has read just that must not allow the others unseen. */
function commandsToGrant(task: TaskDetail, given: readonly string[], { all }: GrantOptions): readonly string[] {
  if (all && given.length > 0) throw new SwarmError('BAD_INPUT', 'specify either commands or --all');
  if (given.length > 0) return given;
  const commands = grantableCommands(task);
  if (all || task.deniedCommands?.length === 1) return commands;
  const listed = commands.map((command) => `\n  ${visibleCommand(command)}`).join('');
  throw new SwarmError(
    'BAD_INPUT',
    `${task.id} was denied several commands; name those to allow, or use --all for:${listed}`,
  );
}

const NOTHING_TO_REVIEW = 'no tasks need review';

async function reviewAll(options: ReviewOptions): Promise<void> {
  if (!options.json) await warnOfInterruptions(readProject(options));
  if (options.json || !process.stdin.isTTY || !process.stdout.isTTY) return listAll(options);
  const queue = await openReviewQueue(readProject(options), options.run);
  const end = await reviewInteractively(queue);
  const { deferred } = queue;
  if (end === 'empty') printLine(NOTHING_TO_REVIEW);
  if (end !== 'interrupted') await resumeWith(deferred, options);
  else printLine(deferred.size > 0 ? 'interrupted; the run was not changed' : 'interrupted');
}

/** Errors that reject one decision. The user can still review the other tasks. */
const REJECTIONS = ['BAD_INPUT', 'LIMIT_EXCEEDED', 'UNKNOWN_TASK', 'WRONG_STATE'] as const;

function reviewInteractively(queue: ReviewQueue): Promise<ReviewEnd> {
  const terminal = ownTerminal();
  const { paint } = tableOptions();
  return reviewTasks(terminal, queue.items(), {
    show({ remaining, ...item }) {
      const { task, work } = item;
      terminal.print(headerLines(named(item), remaining, paint));
      if (work !== undefined) pageChanges(work);
      terminal.print([...outputLines(task, readFailedOutput(item)), '', reasonOf(task)]);
    },
    async decide(item, decision) {
      try {
        return await decide(queue, item, decision);
      } catch (error) {
        if (hasCode(error, ...REJECTIONS)) return [error.message];
        throw error;
      }
    },
  });
}

async function decide(queue: ReviewQueue, item: ReviewItem, decision: Decision): Promise<readonly string[]> {
  const dependents = await queue.decide(item, decision, claimantName(undefined));
  return decidedLines(named(item), decision, { dependents, work: item.work });
}

async function listAll(options: ReviewOptions): Promise<void> {
  const items = await (await openReviewQueue(readProject(options), options.run)).list();
  if (options.json) return printJson(items.map(jsonOf));
  if (items.length === 0) return printLine(NOTHING_TO_REVIEW);
  for (const item of items) {
    const changes = item.work && (await readChanges(item.work));
    const failure = readFailedOutput(item);
    printLines(listedLines(named(item), changes, failure));
  }
}

/** The task under an id that the subcommands accept. */
function named({ name, task }: Pick<ReviewItem, 'name' | 'task'>): TaskDetail {
  return { ...task, id: name };
}

function jsonOf({ name, run, task, work }: ReviewItem): unknown {
  const { folder = null, start = null } = work ?? {};
  return {
    ...named({ name, task }),
    choices: choicesOf(task),
    swarm: run.isStopped ? 'stopped' : 'up',
    folder,
    start,
  };
}

function decideOn(ids: readonly string[], decision: Decision, options: ReviewOptions): Promise<void> {
  return decideEach(ids, { choice: decision.choice, decisionOn: () => decision }, options);
}

/** Decides on each task, after checking that `choice` applies to all of them. */
async function decideEach(
  ids: readonly string[],
  { choice, decisionOn }: { readonly choice: Choice; decisionOn(task: TaskDetail): Decision },
  options: ReviewOptions,
): Promise<void> {
  const queue = await openReviewQueue(readProject(options), options.run);
  const items = new Map<string, ReviewItem>();
  for (const id of ids) {
    const item = await queue.find(id, choice);
    items.set(item.name, item);
  }
  for (const item of items.values()) {
    const lines = await decide(queue, item, decisionOn(item.task));
    if (!options.json) printLines(lines);
    else if (!item.run.isStopped) printJson(named({ ...item, task: (await item.run.task(item.task.id)) ?? item.task }));
  }
  await resumeWith(queue.deferred, options);
}

/** Resumes each run with its decisions. Several runs are detached, so that none waits for another. */
async function resumeWith(deferred: ReadonlyMap<string, Decisions>, options: ReviewOptions): Promise<void> {
  if (deferred.size === 0) return;
  const { planResume } = await import('../../runs/host/resume.ts');
  const { startRun } = await import('../run-in-terminal.ts');
  const context = await runContext(options);
  const flags = deferred.size === 1 ? options : ({ ...options, detach: true } as const);
  for (const [run, decisions] of deferred) {
    const review = { by: claimantName(undefined), decisions };
    // One run that cannot resume must not discard the decisions on the others.
    await planResume({ run }, {}, context)
      .then((planned) => startRun(planned, { context, flags }, review))
      .catch(reportError);
  }
}
