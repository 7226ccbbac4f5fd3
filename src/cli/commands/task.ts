import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { Argument, Command, Option } from 'commander';
import { mayBeSet } from '../../hooks/environment.ts';
import { hasCode, SwarmError } from '../../protocol/errors.ts';
import { MAX_TURNS, MAX_USAGE } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import {
  checkNoWorktrees,
  planSingleWorktree,
  planWorktrees,
  taskDefaults,
  type WorktreeOptions,
} from '../../runs/worktree-plan.ts';
import { SwarmClient } from '../../swarm/client/client.ts';
import { isLarge, keyOf } from '../../swarm/client/large-submission.ts';
import {
  type ClaimCommand,
  PRIORITIES,
  type Priority,
  type ResultValues,
  type SubmitCommand,
  type TaskCommand,
  type TaskSpec,
} from '../../tasks/command.ts';
import { parseCommand } from '../../tasks/schema.ts';
import { secretWarning } from '../../tasks/secrets.ts';
import { isSettled, TASK_STATES, type TaskJson } from '../../tasks/task.ts';
import { EXIT } from '../exit.ts';
import {
  collect,
  parseInteger,
  parseTime,
  parseUsd,
  type ReachOptions,
  retriesOption,
  withExamples,
  withReach,
} from '../options.ts';
import { packageVersion } from '../own-package.ts';
import { printJson, printLine, printResult, printWarning, reachableFolder, tableLines, withSwarm } from '../reach.ts';
import { claimantName, execute, type FenceOptions, fenceOption, recordOf, textOf } from '../task-requests.ts';
import { runLine } from '../view/run-lines.ts';
import { endEvents, type ProgressEvent, RunProgress } from '../view/run-progress.ts';
import { type Column, plain } from '../view/table.ts';
import { recordLines, workLines } from '../view/task-record.ts';
import { withSteps } from '../worktree-options.ts';
import { importCommand } from './task-import.ts';

/** Submits, imports, shows, works on, cancels and retries tasks. */
export function defineTask(task: Command): void {
  for (const command of [...lookCommands(), ...workCommands(), ...stepInCommands()])
    task.addCommand(withReach(command));
  task.addCommand(importCommand());
  withExamples(task, 'raft-manager task add build --run "npm run build"');
}

/** Submit tasks and look at them. */
function lookCommands(): Command[] {
  return [
    withSteps(
      new Command('add')
        .description('submit a task, or all tasks in a file, and print their ids')
        .argument('[id]', 'task id (default: generated)')
        .option('--file <file>', 'submit the tasks in a task file; "-" reads standard input')
        .option('--title <text>', 'task title')
        .option('--run <command>', 'shell command to run; "-" reads standard input')
        .option('--prompt <text>', 'prompt for a model; "-" reads standard input')
        .option('--requires <capability>', 'run only on instances with this capability; repeatable', collect)
        .option('--priority <priority>', 'critical, high, medium, normal or low')
        .option('--depends-on <id>', 'run only after this task has completed; repeatable', collect)
        .option('--task-timeout <time>', 'time limit for each attempt', parseTime)
        .addOption(retriesOption())
        .option(
          '--env <name=value>',
          'set an environment variable; stored in the log as plain text, so do not use it for secrets; repeatable',
          collect,
        )
        .option(
          '--env-from <name>',
          "pass a variable from the worker's environment; only its name is stored in the log; repeatable",
          collect,
        )
        .option('--model <model>', 'model alias or id for the prompt')
        .option('--max-turns <n>', 'maximum number of model turns per attempt', parseInteger(1, MAX_TURNS))
        .option(
          '--max-tokens <n>',
          'park the task when its attempts have used this many tokens',
          parseInteger(1, MAX_USAGE),
        )
        .option('--max-cost-usd <amount>', 'park the task when its attempts have cost this amount', parseUsd)
        .option('--remote <name>', 'git remote for sharing worktree branches with members on other machines')
        .option('--gate <who>', 'hold the task until it is approved with "task approve"')
        .option('--key <key>', 'idempotency key; repeating a submission with the same key has no effect')
        .addHelpText(
          'after',
          `
The values of --run, --prompt, --env and other options are stored in the log,
snapshots and backups, and "log" prints them. Keep secrets in the environment
of the worker's machine, and pass them with --env-from NAME.

Examples:
  raft-manager task add build --run "npm run build" --retries 1
  raft-manager task add publish --run "npm publish" --env-from NPM_TOKEN`,
        )
        .action(addTask),
    ),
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
      .argument('<id>')
      .addHelpText('after', '\nExample:\n  raft-manager task show build')
      .action(showTask),
    new Command('watch')
      .description('follow a task until it finishes (exit code 1 unless it completed), or all tasks until Ctrl-C')
      .argument('[id]')
      .addHelpText('after', '\nExample:\n  raft-manager task watch build')
      .action(watchTasks),
  ];
}

/** Work on a task from outside the swarm's own instances. */
function workCommands(): Command[] {
  return [
    new Command('claim')
      .description('claim a task, or the next ready one, and print its work and fence')
      .argument('[id]')
      .option('--as <name>', 'name to claim it under (default: RAFT_MANAGER_AGENT, or USER-HOST)')
      .option('--capabilities <capability>', 'capability that you offer; repeatable', collect)
      .option('--lease <time>', 'how long the claim lasts without renewal', parseTime)
      .option('--wait <time>', 'how long to wait for a task to become ready', parseTime)
      .addHelpText('after', '\nExample:\n  raft-manager task claim --as reviewer --capabilities review --json')
      .action(claimTask),
    onTask('renew', 'renew the lease of a claimed task', 'build --fence 17').addOption(fenceOption()).action(renewTask),
    onTask(
      'note',
      'add a note to a claimed task, for users and the next attempt',
      'build "half of it compiles" --fence 17',
    )
      .argument('<text>', 'note text; "-" reads standard input')
      .addOption(fenceOption())
      .action(async (id: string, given: string, { fence, ...options }: FenceOptions) => {
        const text = await textOf(given);
        await change(id, { kind: 'note', taskId: id, fence, text }, options, () => `note added to ${id}`);
      }),
    new Command('complete')
      .description('mark a claimed task as completed')
      .argument('<id>')
      .addOption(fenceOption())
      .option('--output <text>', 'task output; "-" reads standard input')
      .option('--exit-code <n>', 'exit code to record', parseInteger(0, 255))
      .addHelpText('after', '\nExample:\n  npm run build | raft-manager task complete build --fence 17 --output -')
      .action(completeTask),
    onTask(
      'fail',
      'mark the current attempt as failed; the task is retried if it has attempts left',
      'build --fence 17 --reason "no compiler here"',
    )
      .addOption(fenceOption())
      .option('--reason <text>', 'reason for the failure')
      .option('--final', 'do not retry the task')
      .option('--output <text>', 'task output; "-" reads standard input')
      .option('--exit-code <n>', 'exit code to record', parseInteger(0, 255))
      .action(failTask),
  ];
}

/** Change what becomes of a task. */
function stepInCommands(): Command[] {
  return [
    onTask('cancel', 'cancel a task and block the tasks that depend on it', 'build --reason "not needed"')
      .option('--reason <text>', 'reason for cancelling', 'cancelled by hand')
      .action((id: string, options: ReachOptions & { readonly reason: string }) =>
        change(id, { kind: 'cancel', taskId: id, reason: options.reason }, options, () => `${id} is cancelled`),
      ),
    onTask('retry', 'requeue a failed, cancelled, parked or blocked task', 'build').action(
      (id: string, options: ReachOptions) =>
        change(id, { kind: 'retry', taskId: id }, options, ({ taskIds }) => `requeued: ${taskIds.join(', ')}`),
    ),
    onTask('prioritize', 'change the priority of a task', 'deploy high')
      .addArgument(new Argument('<priority>').choices(PRIORITIES))
      .action((id: string, priority: Priority, options: ReachOptions) =>
        change(id, { kind: 'prioritize', taskId: id, priority }, options, () => `${id} now has priority ${priority}`),
      ),
    onTask(
      'comment',
      'send a comment to the agent, which receives it after its current turn',
      'parser "Keep the error codes."',
    )
      .argument('<text>', 'comment text; "-" reads standard input')
      .option('--as <name>', 'author of the comment (default: RAFT_MANAGER_AGENT, or USER-HOST)')
      .action(async (id: string, given: string, options: ReachOptions & { readonly as?: string }) => {
        const comment = {
          kind: 'comment',
          taskId: id,
          by: claimantName(options.as),
          text: await textOf(given),
        } as const;
        await change(id, comment, options, () => `comment queued for the agent of ${id}`);
      }),
    onTask('approve', 'approve a task that is held by a gate', 'deploy')
      .option('--as <name>', 'name of the approver (default: RAFT_MANAGER_AGENT, or USER-HOST)')
      .action((id: string, options: ReachOptions & { readonly as?: string }) =>
        change(id, { kind: 'approve', taskId: id, by: claimantName(options.as) }, options, () => `${id} is approved`),
      ),
  ];
}

/** A command that changes the task whose id is its first argument. */
function onTask(name: string, says: string, example: string): Command {
  return withExamples(new Command(name).description(says).argument('<id>'), `raft-manager task ${name} ${example}`);
}

type SpecOptions = Omit<TaskSpec, 'id' | 'env' | 'envFrom' | 'timeoutMs' | 'maxCostMicros' | 'worktree'>;

interface AddOptions extends ReachOptions, WorktreeOptions, Partial<SpecOptions> {
  readonly file?: string;
  readonly taskTimeout?: number;
  readonly env?: readonly string[];
  readonly envFrom?: readonly string[];
  /** Millionths of a dollar. */
  readonly maxCostUsd?: number;
  readonly key?: string;
}

async function addTask(id: string | undefined, options: AddOptions): Promise<void> {
  const tasks = options.file === undefined ? [await singleTask(id, options)] : await tasksOfFile(options.file, options);
  if (options.file !== undefined && id !== undefined) {
    throw new SwarmError('BAD_INPUT', 'cannot use a task id with --file; the file specifies the ids');
  }
  const submission = parseCommand({ kind: 'submit', key: options.key ?? randomUUID(), tasks }) as SubmitCommand;
  const isContinued = options.key === undefined && isLarge(submission);
  const command = isContinued ? { ...submission, key: keyOf(submission.tasks) } : submission;
  const warning = secretWarning(tasks);
  if (warning !== undefined) process.stderr.write(`raft-manager: ${warning}\n`);
  await withSwarm(options, async (client) => {
    const { taskIds, repeated } = await client.execute(command);
    if (!options.json) {
      for (const taskId of taskIds) printLine(repeated ? `${taskId} (already submitted)` : taskId);
      return;
    }
    const records = await Promise.all(taskIds.map((taskId) => recordOf(client, taskId)));
    printJson(options.file === undefined ? records[0] : records);
  });
}

async function tasksOfFile(path: string, options: AddOptions): Promise<readonly TaskSpec[]> {
  // With its parser of YAML, which single tasks do without.
  const { readTaskFile } = await import('../../swarm/task-file/task-file.ts');
  const file = await readTaskFile(path, { given: taskDefaults(options) });
  const { taskFile, worktrees } = await planWorktrees(file, {
    cwd: process.cwd(),
    agents: 1,
    options,
    warn: printWarning,
  });
  if (worktrees?.into !== undefined) {
    process.stderr.write(`raft-manager: results will not be merged into ${worktrees.into}; only "run" does that\n`);
  }
  return taskFile.tasks;
}

async function singleTask(id: string | undefined, options: AddOptions): Promise<Partial<TaskSpec>> {
  const { dir, file, json, key, timeout, env, envFrom, taskTimeout, maxCostUsd, ...more } = options;
  const { remote, setup, verify, workspace, ...spec } = more;
  if (workspace !== 'worktree') checkNoWorktrees(options);
  if (spec.run === undefined && spec.prompt === undefined) {
    throw new SwarmError('BAD_INPUT', 'specify --run COMMAND, --prompt TEXT or --file FILE');
  }
  return present({
    ...spec,
    run: spec.run && (await textOf(spec.run)),
    prompt: spec.prompt && (await textOf(spec.prompt)),
    id: id ?? `task-${randomBytes(4).toString('hex')}`,
    env: env && Object.fromEntries(env.map(parseVariable)),
    envFrom: envFrom?.map(checkedName),
    timeoutMs: taskTimeout,
    maxCostMicros: maxCostUsd,
    worktree: workspace === 'worktree' ? await planSingleWorktree(process.cwd(), options) : undefined,
  });
}

function parseVariable(text: string): [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw new SwarmError('BAD_INPUT', `invalid --env: expected NAME=VALUE, got "${text}"`);
  return [checkedName(text.slice(0, at)), text.slice(at + 1)];
}

function checkedName(name: string): string {
  if (mayBeSet(name)) return name;
  throw new SwarmError(
    'BAD_INPUT',
    `cannot set ${name} for a task: the name is invalid, or the variable would run code before the task starts`,
  );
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
  const tasks = await withSwarm(options, (client) => client.query({ kind: 'tasks' }));
  const wanted = tasks.filter(({ state }) => options.state?.includes(state) ?? true);
  printResult(options, wanted, () => tableLines(wanted, COLUMNS));
}

/** Of each output, on a terminal. */
const MAX_SHOWN_LINES = 100;

async function showTask(id: string, options: ReachOptions): Promise<void> {
  const task = await withSwarm(options, (client) => recordOf(client, id));
  printResult(options, task, () => recordLines(task, process.stdout.isTTY ? MAX_SHOWN_LINES : undefined));
}

/** Follows one task to its end, or all tasks until the command is interrupted. */
async function watchTasks(id: string | undefined, options: ReachOptions): Promise<void> {
  const progress = new RunProgress({ swarm: '', startedAt: Date.now() });
  let end: (task: TaskJson | undefined) => void = () => undefined;
  let fail: (error: unknown) => void = () => undefined;
  const ended = new Promise<TaskJson | undefined>((resolve, reject) => {
    end = resolve;
    fail = reject;
  });
  let isOver = false;
  const look = (task: TaskJson | undefined): void => {
    if (task === undefined || !isSettled(task.state)) return;
    isOver = true;
    end(task);
  };
  const tell = (event: ProgressEvent): void => printResult(options, event, runLine(event));
  // For a task that had ended before the command began to watch.
  const lookBack = (task: TaskJson): void => {
    if (!isOver && isSettled(task.state)) for (const event of endEvents(task)) tell(event);
    look(task);
  };
  const client: SwarmClient = new SwarmClient({
    folder: await reachableFolder(options),
    name: `watch-${process.pid}`,
    version: packageVersion(),
    timeoutMs: options.timeout,
    onNotice(notice) {
      if (isOver) return;
      for (const event of progress.take(notice)) {
        if (id === undefined || ('taskId' in event && event.taskId === id)) tell(event);
      }
      if (notice.type === 'applied') look(notice.tasks.find((task) => task.id === id));
    },
    // The task may have ended before this client was connected; its record shows that.
    onRelinked() {
      if (id !== undefined) recordOf(client, id).then(lookBack, fail);
    },
  });
  process.once('SIGINT', () => end(undefined));
  // Nothing is heard any more of a swarm that has gone: any node that answers will do, with a quorum or without.
  const limits = { timeoutMs: options.timeout };
  const pulse = setInterval(() => client.query({ kind: 'status' }, limits).catch(fail), options.timeout);
  try {
    await client.watch(options.timeout);
    const task = await ended;
    if (task !== undefined && task.state !== 'completed') process.exitCode = EXIT.failed;
  } finally {
    clearInterval(pulse);
    await client.close();
  }
}

interface ClaimOptions extends ReachOptions {
  readonly as?: string;
  readonly capabilities?: readonly string[];
  readonly lease?: number;
  readonly wait?: number;
}

const CLAIM_POLL_MS = 200;

/** Takes a task from outside the swarm's own instances. Of several claims, one succeeds. */
async function claimTask(id: string | undefined, options: ClaimOptions): Promise<void> {
  const claimant = { id: claimantName(options.as), capabilities: options.capabilities ?? [] };
  const wanted = { claimant, ...present({ taskId: id, leaseMs: options.lease }) };
  await withSwarm(options, async (client) => {
    const { taskId, fence } = await claimWithin(client, wanted, options.wait ?? 0);
    const record = await recordOf(client, taskId);
    const head = `${taskId} claimed with fence ${fence}: ${plain(record.title)}`;
    printResult(options, record, () => [head, ...workLines(record)]);
  });
}

/** Repeats the claim until a task is ready or `waitMs` are over. */
async function claimWithin(
  client: SwarmClient,
  wanted: Omit<ClaimCommand, 'kind' | 'requestId'>,
  waitMs: number,
): Promise<ResultValues['claim']> {
  const deadline = performance.now() + waitMs;
  for (;;) {
    try {
      return await execute(client, { kind: 'claim', requestId: randomUUID(), ...wanted });
    } catch (error) {
      const mayBecomeReady = hasCode(error, 'NOTHING_READY', 'NOT_CLAIMABLE');
      if (!mayBecomeReady || performance.now() >= deadline) throw error;
    }
    await delay(CLAIM_POLL_MS);
  }
}

/** Executes a command on a task. Prints the task's record with `--json`, or what `words` makes of the result. */
async function change<C extends TaskCommand>(
  id: string,
  command: C,
  options: ReachOptions,
  words: (result: ResultValues[C['kind']]) => string,
): Promise<void> {
  await withSwarm(options, async (client) => {
    const done = words(await execute(client, command));
    printResult(options, options.json && (await recordOf(client, id)), done);
  });
}

async function renewTask(id: string, options: FenceOptions): Promise<void> {
  const tasks = [{ taskId: id, fence: options.fence }];
  await change(id, { kind: 'renew', tasks, reservations: [] }, options, ({ stale: [refused] }) => {
    if (refused !== undefined) throw new SwarmError('STALE_FENCE', refused.why);
    return `renewed the lease of ${id}`;
  });
}

interface EndOptions extends FenceOptions {
  readonly output?: string;
  readonly exitCode?: number;
  readonly reason?: string;
  readonly final?: true;
}

async function completeTask(id: string, options: EndOptions): Promise<void> {
  const command = { kind: 'complete', taskId: id, fence: options.fence, ...(await resultOf(options)) } as const;
  await change(id, command, options, () => `${id} is completed`);
}

async function failTask(id: string, options: EndOptions): Promise<void> {
  const { fence, final, reason = 'given up by hand' } = options;
  const result = { ...(await resultOf(options)), reason, next: final ? 'final' : 'retry' } as const;
  await change(id, { kind: 'fail', taskId: id, fence, ...result }, options, ({ state }) => `${id} is now ${state}`);
}

async function resultOf({ exitCode, output }: EndOptions) {
  return { output: await textOf(output ?? ''), hooks: [], ...present({ exitCode }) };
}
