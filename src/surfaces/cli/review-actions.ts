/** What `review` and the commands that decide on a task do. */

import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { type Choice, choicesOf, type Decision, type Decisions } from '#domain/task/decision.ts';
import { type GrantScope, grantableCommands } from '#domain/task/denial.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import { openReviewQueue, type ReviewItem, type ReviewQueue } from '#runs/act/review.ts';
import { readFailedOutput } from '#runs/inspect/transcript.ts';
import { pageChanges, readChanges } from '#work/worktree/diff/task-diff.ts';
import { reportError } from './exit.ts';
import { warnOfInterruptions } from './interrupted-runs.ts';
import type { RunChoice } from './options.ts';
import { printJson, printLine, printLines, tableOptions } from './reach.ts';
import { ownTerminal, type ReviewEnd, reviewTasks } from './review-dialogue.ts';
import { readProject, runContext } from './run-context.ts';
import { claimantName } from './task-requests.ts';
import { checkHints } from './view/goal.ts';
import { decidedLines, headerLines, listedLines, outputLines, reminderLines } from './view/review.ts';
import { section } from './view/task-record.ts';

interface ReviewOptions extends RunChoice {
  readonly detach?: true;
}

interface GrantOptions extends ReviewOptions {
  readonly for: GrantScope;
  readonly all?: true;
}

/** Allows denied commands of a task: those that are `given`, or else all or the only one. */
export function grantCommands(id: string, given: readonly string[], options: GrantOptions): Promise<void> {
  const decisionOn = (task: TaskDetail): Decision => {
    return { choice: 'grant', scope: options.for, commands: commandsToGrant(task, given, options) };
  };
  return decideEach([id], { choice: 'grant', decisionOn }, options);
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

/** Asks for a decision on each task in a terminal, and lists the tasks elsewhere. */
export async function reviewAll(options: ReviewOptions): Promise<void> {
  if (!options.json) await warnOfInterruptions(readProject(options));
  if (options.json || !process.stdin.isTTY || !process.stdout.isTTY) return listAll(options);
  const queue = await openReviewQueue(readProject(options), options.run);
  const end = await reviewUntilCurrent(queue);
  const { deferred } = queue;
  if (end === 'empty') printLine(NOTHING_TO_REVIEW);
  if (end !== 'interrupted') await resumeWith(deferred, options);
  else printLine(deferred.size > 0 ? 'interrupted; the run was not changed' : 'interrupted');
}

/** Reviews the tasks, and then again those that have changed while their decisions waited for the end of the review. */
async function reviewUntilCurrent(queue: ReviewQueue): Promise<ReviewEnd> {
  for (;;) {
    const end = await reviewInteractively(queue);
    const rejections = end === 'interrupted' ? [] : await queue.withdrawOutdated();
    for (const message of rejections) printLine(message);
    if (end === 'quit' || rejections.length === 0) return end;
  }
}

/** Errors that reject one decision. The user can still review the other tasks. */
const REJECTIONS = ['BAD_INPUT', 'LIMIT_EXCEEDED', 'STALE_VERSION', 'UNKNOWN_TASK', 'WRONG_STATE'] as const;

function reviewInteractively(queue: ReviewQueue): Promise<ReviewEnd> {
  const terminal = ownTerminal();
  return reviewTasks(terminal, queue.items(), {
    show({ remaining, ...item }) {
      const { runTasks, task, work } = item;
      const shown = { ...named(item), runGoal: item.run.record?.goal, runTasks };
      const options = tableOptions();
      const header = headerLines(shown, remaining, options);
      const footer = [
        ...outputLines(shown, readFailedOutput(item), options.columns),
        ...section('options', checkHints(task)),
      ];
      const rows = process.stdout.rows - header.length - footer.length;
      terminal.print(header);
      if (work !== undefined) pageChanges(work);
      terminal.print([...footer, ...reminderLines(task, { columns: options.columns, rows })]);
    },
    async decide(item, decision) {
      try {
        return await decide(queue, item, { ...decision, ...present({ version: item.version }) });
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
    printLines(
      listedLines({ ...named(item), runGoal: item.run.record?.goal, runTasks: item.runTasks }, changes, failure),
    );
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

/** Makes the same decision on each task, and resumes their stopped runs. */
export function decideOn(ids: readonly string[], decision: Decision, options: ReviewOptions): Promise<void> {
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
  const { planResume } = await import('#runs/prepare/resume.ts');
  const { startRun } = await import('./run-in-terminal.ts');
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
