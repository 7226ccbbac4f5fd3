import { Command, Option } from 'commander';
import { present } from '#base/values/present.ts';
import { TASK_STATES, type TaskJson } from '#domain/task/task.ts';
import { readFailedOutput } from '#runs/inspect/transcript.ts';
import { stateAndPhase } from '#views/queue-text.ts';
import { warnOfInterruptions } from '../interrupted-runs.ts';
import { collect, type RunChoice, runOption, TASK_NAME } from '../options.ts';
import { printResult, tableLines } from '../reach.ts';
import { readProject } from '../run-context.ts';
import type { Column } from '../view/table.ts';
import { recordLines } from '../view/task-record.ts';
import { watchTasks } from './task-watch.ts';

/** The read-only subcommands of `task`. */
export function inspectCommands(): Command[] {
  return [
    new Command('list')
      .description('list tasks and their states, including those of runs that have ended')
      .addOption(runOption('show only the tasks of this run'))
      .addOption(
        new Option('--state <state>', 'show only tasks in this state; repeatable')
          .choices(TASK_STATES)
          .argParser(collect),
      )
      .addHelpText('after', '\nExample:\n  raft-manager task list --state failed --state parked')
      .action(printTasks),
    new Command('show')
      .description('show a task with its notes, hooks and output')
      .argument('<id>', TASK_NAME)
      .addOption(runOption())
      .addHelpText('after', '\nExample:\n  raft-manager task show build')
      .action(showTask),
    new Command('watch')
      .description('follow a task until it finishes (exit code 1 unless it completed), or all tasks until Ctrl-C')
      .argument('[id]', `${TASK_NAME} (default: all tasks)`)
      .addOption(runOption('follow this run until it stops (exit code 1 unless all tasks completed)'))
      .addHelpText('after', '\nExample:\n  raft-manager task watch build')
      .action(watchTasks),
  ];
}

const COLUMNS: readonly Column<TaskJson>[] = [
  { title: 'TASK', value: ({ id }) => id, least: 12 },
  { title: 'STATE', value: stateAndPhase },
  { title: 'PRIORITY', value: ({ priority, state }) => (state === 'completed' ? '-' : priority) },
  { title: 'AGENT', value: ({ agent }) => agent ?? '-', least: 8 },
  { title: 'FENCE', value: ({ fence }) => String(fence ?? '-'), align: 'right' },
  { title: 'ATTEMPTS', value: ({ attempts }) => String(attempts), align: 'right' },
  { title: 'TITLE', value: ({ title }) => title, least: 10 },
];

/** Shown if a task in progress is delayed, or its work was rejected. */
const REASON: Column<TaskJson> = { title: 'REASON', value: ({ reason }) => reason, least: 12 };

async function printTasks(options: RunChoice & { readonly state?: readonly string[] }): Promise<void> {
  const project = readProject(options);
  const tasks = await project.tasks({ run: options.run, view: 'caller' });
  const wanted = tasks.filter(({ state }) => options.state?.includes(state) ?? true);
  const isDelayed = wanted.some(({ phase, reason }) => phase != null && reason !== '');
  printResult(options, wanted, () => tableLines(wanted, isDelayed ? [...COLUMNS, REASON] : COLUMNS));
  if (!options.json) await warnOfInterruptions(project, wanted);
}

/** Limit for each output when printing to a terminal. */
const MAX_SHOWN_LINES = 100;

async function showTask(id: string, options: RunChoice): Promise<void> {
  const project = readProject(options);
  const found = await project.task(id, { run: options.run, view: 'caller' });
  const task = { ...found.shown, ...present({ revertedBy: await project.revertOf(found) }) };
  const failure = options.json ? undefined : readFailedOutput(found);
  const runTasks = options.json || found.run.record?.goal === undefined ? [] : await found.run.tasks();
  const most = process.stdout.isTTY ? MAX_SHOWN_LINES : undefined;
  const runGoal = found.run.record?.goal;
  printResult(options, task, () => recordLines({ ...task, runGoal, runTasks }, most, failure));
  if (!options.json) await warnOfInterruptions(project, [task]);
}
