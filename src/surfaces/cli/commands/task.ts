import { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { mayBeSet } from '#definitions/hooks/environment.ts';
import { EXECUTION } from '#definitions/task-file/execution-keys.ts';
import { type Fields, KEYS, keyOptionsOf, namesOf, pickFields, TASK_KEYS } from '#definitions/task-file/fields.ts';
import type { InlineTask } from '#definitions/task-file/inline-tasks.ts';
import { TASK_ONLY } from '#definitions/task-file/keys.ts';
import { renameTask } from '#domain/task/task-id.ts';
import { Project } from '#runs/project/project.ts';
import type { WorktreeOptions } from '#runs/submit/worktree-plan.ts';
import { idSeenFrom } from '#swarm/client/run-view.ts';
import { warn } from '../exit.ts';
import { withKeyFlags } from '../key-flags.ts';
import { type ReachOptions, withExamples, withReach } from '../options.ts';
import { printJson, printLine } from '../reach.ts';
import { submitContext, textOf } from '../task-requests.ts';
import { withSteps } from '../worktree-options.ts';
import { decisionCommands } from './review.ts';
import { controlCommands, tellCommand } from './task-change.ts';
import { historyCommands } from './task-history.ts';
import { importCommand } from './task-import.ts';
import { inspectCommands } from './task-inspect.ts';
import { workCommands } from './task-work.ts';

/** Submits, imports, shows, works on, cancels and retries tasks. */
export function defineTask(task: Command): void {
  for (const command of [
    addCommand(),
    ...inspectCommands(),
    ...historyCommands(),
    ...workCommands(),
    tellCommand(),
    ...controlCommands(),
  ])
    task.addCommand(withReach(command));
  for (const command of [...decisionCommands('task'), importCommand()]) task.addCommand(command);
  withExamples(task, 'raft-manager task add build --run "npm run build"');
}

/** The keys whose flags describe one task, and are not defaults for those of a file. */
const SINGLE_TASK = { ...TASK_ONLY, ...EXECUTION };

function addCommand(): Command {
  const command = new Command('add')
    .description('submit a task, or all tasks in a file, and print their ids')
    .argument('[id]', 'task id, or RUN/TASK (default: generated)')
    .option('--in <run>', 'add to this run (default: the swarm of "up", or the only active run)')
    .option('--file <file>', 'submit the tasks in a task file; "-" reads standard input');
  const keys = namesOf(KEYS, ['title', 'run', ...TASK_KEYS]).filter((key) => key in SINGLE_TASK || key === 'retries');
  withKeyFlags(command, keys)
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
  raft-manager task add publish --run "npm publish" --env-from NPM_TOKEN
  raft-manager task add docs --in plan-1226-0605 --prompt "Document the new flag"`,
    )
    .action(addTask);
  return withSteps(command);
}

interface AddOptions extends ReachOptions, WorktreeOptions, Fields<Exclude<keyof typeof SINGLE_TASK, 'env'>> {
  readonly in?: string;
  readonly file?: string;
  readonly env?: readonly string[];
  readonly gate?: string;
  readonly key?: string;
}

async function addTask(name: string | undefined, options: AddOptions): Promise<void> {
  const { file, key } = options;
  if (file !== undefined && name !== undefined) {
    throw new SwarmError('BAD_INPUT', 'cannot use a task id with --file; the file specifies the ids');
  }
  const tasks = file === undefined ? [await singleTask(name, options)] : { path: file };
  const request = {
    tasks,
    ...present({ run: options.in, withRecords: options.json, key }),
    ...keyOptionsOf(options),
  };
  if (options.in === undefined) await (await import('../project-trust.ts')).askToTrustProject();
  const { submitTasks } = await import('#runs/act/submit.ts');
  const submission = await submitTasks(new Project(await submitContext(options)), request);
  const { repeated, runId, warnings } = submission;
  // Like the other commands, this one shows bare ids for a run that the user did not name.
  const shown = idSeenFrom(namesRun(name, options) ? null : runId);
  const taskIds = submission.taskIds.map(shown);
  const records = submission.records?.map((task) => renameTask(task, shown));
  for (const warning of warnings) warn(warning);
  if (records !== undefined) printJson(file === undefined ? records[0] : records);
  else for (const taskId of taskIds) printLine(repeated ? `${taskId} (already submitted)` : taskId);
}

function namesRun(name: string | undefined, options: AddOptions): boolean {
  return options.in !== undefined || name?.includes('/') === true;
}

async function singleTask(id: string | undefined, options: AddOptions): Promise<InlineTask> {
  const { env, envFrom, gate, prompt, run, ...fields } = options;
  if (run === undefined && prompt === undefined) {
    throw new SwarmError('BAD_INPUT', 'specify --run COMMAND, --prompt TEXT or --file FILE');
  }
  return present({
    ...pickFields(namesOf(SINGLE_TASK), fields),
    id,
    gate,
    run: run && (await textOf(run)),
    prompt: prompt && (await textOf(prompt)),
    env: env && Object.fromEntries(env.map(parseVariable)),
    envFrom: envFrom?.map(checkedName),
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
