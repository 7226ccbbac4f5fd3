import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import { mayBeSet } from '../../hooks/environment.ts';
import { SwarmError } from '../../protocol/errors.ts';
import { MAX_TURNS, MAX_USAGE } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import {
  checkNoWorktrees,
  planSingleWorktree,
  planWorktrees,
  taskDefaults,
  type WorktreeOptions,
} from '../../runs/worktree-plan.ts';
import { isLarge, keyOf } from '../../swarm/client/large-submission.ts';
import { buildTask, recordOf } from '../../swarm/client/task-requests.ts';
import type { SubmitCommand, TaskSpec } from '../../tasks/command.ts';
import { parseCommand } from '../../tasks/schema.ts';
import { secretWarning } from '../../tasks/secrets.ts';
import { warn } from '../exit.ts';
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
import { printJson, printLine, withSwarm } from '../reach.ts';
import { textOf } from '../task-requests.ts';
import { withSteps } from '../worktree-options.ts';
import { controlCommands } from './task-change.ts';
import { importCommand } from './task-import.ts';
import { inspectCommands } from './task-inspect.ts';
import { workCommands } from './task-work.ts';

/** Submits, imports, shows, works on, cancels and retries tasks. */
export function defineTask(task: Command): void {
  for (const command of [addCommand(), ...inspectCommands(), ...workCommands(), ...controlCommands()])
    task.addCommand(withReach(command));
  task.addCommand(importCommand());
  withExamples(task, 'raft-manager task add build --run "npm run build"');
}

function addCommand(): Command {
  return withSteps(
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
  );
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
  if (warning !== undefined) warn(warning);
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
  // Single tasks do not need the YAML parser.
  const { readTaskFile } = await import('../../swarm/task-file/task-file.ts');
  const file = await readTaskFile(path, { given: taskDefaults(options) });
  const { taskFile, worktrees } = await planWorktrees(file, { cwd: process.cwd(), agents: 1, options, warn });
  if (worktrees?.into !== undefined) {
    warn(`results will not be merged into ${worktrees.into}; only "run" does that`);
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
  const task = buildTask(
    present({
      ...spec,
      run: spec.run && (await textOf(spec.run)),
      prompt: spec.prompt && (await textOf(spec.prompt)),
      id,
      env: env && Object.fromEntries(env.map(parseVariable)),
      envFrom: envFrom?.map(checkedName),
      timeoutMs: taskTimeout,
      maxCostMicros: maxCostUsd,
    }),
  );
  return workspace === 'worktree' ? { ...task, worktree: await planSingleWorktree(process.cwd(), options) } : task;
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
