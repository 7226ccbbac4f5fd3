import { Command, Option } from 'commander';
import { ClusterClient } from '../../swarm/client/client.ts';
import { recordOf } from '../../swarm/client/task-requests.ts';
import { isSettled, TASK_STATES, type TaskJson } from '../../tasks/task.ts';
import { EXIT } from '../exit.ts';
import { collect, type ReachOptions } from '../options.ts';
import { packageVersion } from '../own-package.ts';
import { printResult, reachableFolder, tableLines, withTasks } from '../reach.ts';
import { runLine } from '../view/run-lines.ts';
import { endEvents, type ProgressEvent, RunProgress } from '../view/run-progress.ts';
import type { Column } from '../view/table.ts';
import { recordLines } from '../view/task-record.ts';

/** The read-only subcommands of `task`. */
export function inspectCommands(): Command[] {
  return [
    new Command('list')
      .description('list tasks and their states')
      .addOption(
        new Option('--state <state>', 'show only tasks in this state; repeatable')
          .choices(TASK_STATES)
          .argParser(collect),
      )
      .addHelpText('after', '\nExample:\n  raft-manager task list --state failed --state parked')
      .action(listTasks),
    new Command('show')
      .description('show a task with its notes, hooks and output')
      .argument('<id>', 'task id')
      .addHelpText('after', '\nExample:\n  raft-manager task show build')
      .action(showTask),
    new Command('watch')
      .description('follow a task until it finishes (exit code 1 unless it completed), or all tasks until Ctrl-C')
      .argument('[id]', 'task id (default: all tasks)')
      .addHelpText('after', '\nExample:\n  raft-manager task watch build')
      .action(watchTasks),
  ];
}

const COLUMNS: readonly Column<TaskJson>[] = [
  { title: 'TASK', value: ({ id }) => id, least: 12 },
  { title: 'STATE', value: ({ state }) => state },
  { title: 'PRIORITY', value: ({ priority }) => priority },
  { title: 'AGENT', value: ({ agent }) => agent ?? '-', least: 8 },
  { title: 'FENCE', value: ({ fence }) => String(fence ?? '-'), align: 'right' },
  { title: 'ATTEMPTS', value: ({ attempts }) => String(attempts), align: 'right' },
  { title: 'TITLE', value: ({ title }) => title, least: 10 },
];

async function listTasks(options: ReachOptions & { readonly state?: readonly string[] }): Promise<void> {
  const tasks = await withTasks(options, (client) => client.query({ kind: 'tasks' }));
  const wanted = tasks.filter(({ state }) => options.state?.includes(state) ?? true);
  printResult(options, wanted, () => tableLines(wanted, COLUMNS));
}

/** Limit for each output when printing to a terminal. */
const MAX_SHOWN_LINES = 100;

async function showTask(id: string, options: ReachOptions): Promise<void> {
  const task = await withTasks(options, (client) => recordOf(client, id));
  printResult(options, task, () => recordLines(task, process.stdout.isTTY ? MAX_SHOWN_LINES : undefined));
}

/** Follows one task until it finishes, or all tasks until the command is interrupted. */
async function watchTasks(id: string | undefined, options: ReachOptions): Promise<void> {
  const progress = new RunProgress({ swarm: '', startedAt: Date.now() });
  let end: (task: TaskJson | undefined) => void = () => undefined;
  let fail: (error: unknown) => void = () => undefined;
  const ended = new Promise<TaskJson | undefined>((resolve, reject) => {
    end = resolve;
    fail = reject;
  });
  let isOver = false;
  const stopIfSettled = (task: TaskJson | undefined): void => {
    if (task === undefined || !isSettled(task.state)) return;
    isOver = true;
    end(task);
  };
  const print = (event: ProgressEvent): void => printResult(options, event, runLine(event));
  // For a task that finished before the watch started.
  const reportIfSettled = (task: TaskJson): void => {
    if (!isOver && isSettled(task.state)) for (const event of endEvents(task)) print(event);
    stopIfSettled(task);
  };
  const client: ClusterClient = new ClusterClient({
    folder: await reachableFolder(options),
    name: `watch-${process.pid}`,
    version: packageVersion(),
    timeoutMs: options.timeout,
    onNotice(notice) {
      if (isOver) return;
      for (const event of progress.take(notice)) {
        if (id === undefined || ('taskId' in event && event.taskId === id)) print(event);
      }
      if (notice.type === 'applied') stopIfSettled(notice.tasks.find((task) => task.id === id));
    },
    // The task may have finished while this client was disconnected; its record shows that.
    onRelinked() {
      if (id !== undefined) recordOf(client, id).then(reportIfSettled, fail);
    },
  });
  process.once('SIGINT', () => end(undefined));
  // A stopped swarm sends no notice, so poll it. A response from any node is enough, even without a quorum.
  const limits = { timeoutMs: options.timeout };
  const heartbeat = setInterval(() => client.query({ kind: 'status' }, limits).catch(fail), options.timeout);
  try {
    await client.watch(options.timeout);
    const task = await ended;
    if (task !== undefined && task.state !== 'completed') process.exitCode = EXIT.failed;
  } finally {
    clearInterval(heartbeat);
    await client.close();
  }
}
