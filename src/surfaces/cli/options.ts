import { readFileSync } from 'node:fs';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_TURNS, MAX_USAGE } from '#base/limits/tasks.ts';
import { parseDuration } from '#base/values/duration.ts';
import { present } from '#base/values/present.ts';
import { parseEngine } from '#consensus/etcd/engine.ts';
import {
  EXECUTOR_NAMES,
  EXPECTED_EXECUTORS,
  type ExecutorName,
  isExecutorName,
} from '#definitions/agents/executor-name.ts';
import { microsOf, type UsageLimits } from '#domain/task/usage.ts';

/** Options that several commands share. */

export interface PlaceOptions {
  readonly dir?: string;
  readonly json?: true;
}

export interface ReachOptions extends PlaceOptions {
  readonly timeout: number;
}

export interface RunChoice extends ReachOptions {
  /** The value of `runOption`. */
  readonly run?: string;
}

export const runOption = (description = 'look for the task in this run'): Option =>
  new Option('--run <run>', description);

export const detachOption = (description: string): Option => new Option('--detach', description);

/** The description of an argument that names a task. */
export const TASK_NAME = 'task id, or RUN/TASK';

export const dirOption = (): Option =>
  new Option(
    '--dir <dir>',
    'state directory, or the directory of one swarm (default: RAFT_MANAGER_DIR, or .git/.raft-manager)',
  );

export const jsonOption = (): Option => new Option('--json', 'print only JSON on stdout');

const timeoutOption = (): Option =>
  new Option('--timeout <time>', 'how long to wait for the swarm, e.g. 5s').argParser(parseTime).default(10_000, '10s');

export function engineOption(): Option {
  const description =
    'store the log in etcd instead of local files, e.g. etcd://host:2379 (default: RAFT_MANAGER_ENGINE)';
  return new Option('--engine <url>', description).argParser((text) => {
    try {
      return parseEngine(text).engine;
    } catch (error) {
      throw new InvalidArgumentError(messageOf(error));
    }
  });
}

/** Adds examples below the help. */
export function withExamples(command: Command, ...examples: readonly string[]): Command {
  if (examples.length === 0) return command;
  const title = examples.length === 1 ? 'Example' : 'Examples';
  return command.addHelpText('after', `\n${[`${title}:`, ...examples].join('\n  ')}`);
}

/** Adds `PlaceOptions`, and examples below the help. */
export function withPlace(command: Command, ...examples: readonly string[]): Command {
  return withExamples(command.addOption(jsonOption()).addOption(dirOption()), ...examples);
}

/** Adds `ReachOptions`, and examples below the help. */
export function withReach(command: Command, ...examples: readonly string[]): Command {
  return withExamples(withPlace(command).addOption(timeoutOption()), ...examples);
}

/** An option's time in ms: plain seconds, or with a unit. */
export function parseTime(text: string): number {
  const milliseconds = parseDuration(/^\d/.test(text) && !Number.isNaN(Number(text)) ? Number(text) : text);
  if (milliseconds === undefined || milliseconds < 1) {
    throw new InvalidArgumentError('expected a duration such as 500ms, 30s, 5m or 1h');
  }
  return milliseconds;
}

/** A time in ms, or 0 for `off`. */
export function parseTimeOrOff(text: string): number {
  return text === 'off' ? 0 : parseTime(text);
}

/** A whole number within bounds, or a message that names them. */
export function parseInteger(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
    if (!(value >= min && value <= max)) {
      throw new InvalidArgumentError(`expected an integer from ${min} to ${max}`);
    }
    return value;
  };
}

/** Gathers the values of an option that may be given several times. */
export function collect(value: string, earlier: readonly string[] | undefined): string[] {
  return [...(earlier ?? []), value];
}

/**
 * Returns a parser that gathers the values of a repeatable option, and accepts only `choices`. A parser replaces the
 * check of `Option.choices`, so this one repeats it.
 */
export function collectChoice(choices: readonly string[]): typeof collect {
  return (value, earlier) => {
    if (choices.includes(value)) return collect(value, earlier);
    throw new InvalidArgumentError(`expected one of ${choices.join(', ')}`);
  };
}

/** Who does the work, and how. */
export interface ExecutorOptions {
  readonly executor?: ExecutorName;
  readonly model?: string;
  readonly maxTurns?: number;
}

/** What all tasks of a swarm may use up. */
export interface BudgetOptions {
  readonly budgetTokens?: number;
  /** Millionths of a dollar. */
  readonly budgetUsd?: number;
  readonly hardBudget?: boolean;
}

export function executorOptions(): Option[] {
  return [
    new Option(
      '--executor <kind>',
      'executor for tasks, or "acp: COMMAND" or "exec: COMMAND" for a custom agent; all except "command" can run prompts (default: that of the agent file or the task file, or "command")',
    )
      .choices(EXECUTOR_NAMES)
      .argParser(parseExecutor),
    new Option(
      '--model <model>',
      'model alias or id for tasks that do not specify one (default: from the agent file)',
    ).argParser(parseModel),
    new Option('--max-turns <n>', 'maximum number of model turns per attempt').argParser(parseInteger(1, MAX_TURNS)),
  ];
}

export function budgetOptions(): Option[] {
  return [
    new Option(
      '--budget-usd <amount>',
      'stop the agents when the total cost, including the planning, reaches this amount',
    ).argParser(parseUsd),
    new Option('--budget-tokens <n>', 'stop the agents when they have used this many tokens together').argParser(
      parseInteger(1, MAX_USAGE),
    ),
    new Option('--hard-budget', 'stop running agents at the budget (default); they continue when it is raised'),
    new Option(
      '--no-hard-budget',
      'let running agents finish their tasks beyond the budget, and leave out the planning',
    ),
  ];
}

export function budgetOf({ budgetTokens, budgetUsd, hardBudget }: BudgetOptions): UsageLimits {
  return present({ maxTokens: budgetTokens, maxCostMicros: budgetUsd, hardBudget });
}

/** Dollars as millionths of one. */
export function parseUsd(text: string): number {
  const micros = /^\d{1,7}(\.\d{1,6})?$/.test(text) ? microsOf(Number(text)) : 0;
  if (micros < 1 || micros > MAX_USAGE) {
    throw new InvalidArgumentError('expected an amount in US dollars such as 5 or 0.25');
  }
  return micros;
}

/** The name of an executor, or the command line of another agent. */
export function parseExecutor(text: string): ExecutorName {
  if (isExecutorName(text)) return text;
  throw new InvalidArgumentError(`expected ${EXPECTED_EXECUTORS}`);
}

/** The name of a model, which the executor's command line cannot take for an option. */
function parseModel(text: string): string {
  if (/^[A-Za-z0-9][\w.:@/[\]-]{0,127}$/.test(text)) return text;
  throw new InvalidArgumentError('expected a model name such as sonnet');
}

/**
 * Reads a file that the user has named; `what` says in the error what it should be.
 *
 * @throws SwarmError BAD_INPUT when it cannot be read.
 */
export function readGiven(path: string, what: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new SwarmError('BAD_INPUT', `cannot read the ${what} ${path}: ${messageOf(error)}`);
  }
}

/** Parses one of several issue numbers, such as `12` or `#12`. */
export function collectIssueNumbers(text: string, earlier: readonly number[] | undefined): number[] {
  const number = /^#?(\d{1,9})$/.exec(text)?.[1];
  if (number === undefined) throw new InvalidArgumentError('expected an issue number');
  return [...(earlier ?? []), Number(number)];
}
