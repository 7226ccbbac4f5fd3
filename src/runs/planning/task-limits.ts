/** The limits of time and turns, and which of them the planner may raise for a large task. */

import * as z from 'zod';
import { DEFAULT_MAX_TURNS, DEFAULT_TASK_TIMEOUT_MS } from '#base/limits/tasks.ts';
import { parseDuration } from '#base/values/duration.ts';
import { present } from '#base/values/present.ts';
import { clientValue } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { Fields } from '#definitions/task-file/fields.ts';
import type { TaskLimits } from '#prompts/planner.ts';
import type { AnsweredTask } from '#work/attempt/goal/planner-answer.ts';
import { descriptorOf } from '#work/clients/catalog.ts';
import { LIMIT_KEYS, type PlannedTask } from './planned-task.ts';

type LimitKey = (typeof LIMIT_KEYS)[number];

/** A task of the planner's answer to a goal. Its limits are text, as in the task file. */
export type LimitedTask = AnsweredTask & Pick<PlannedTask, LimitKey>;

const DEFAULTS = { timeout: DEFAULT_TASK_TIMEOUT_MS, maxTurns: DEFAULT_MAX_TURNS };

const answeredLimit = z
  .union([z.string().trim(), z.number().transform(String)], 'must be a string or a number')
  .nullish();

/** The limits in a task of an answer. The reader of task files checks their values. */
export const LIMIT_SHAPE = { timeout: answeredLimit, maxTurns: answeredLimit };

interface LimitSources {
  /** The options and files that can set a limit, in order of precedence. */
  readonly settings: readonly Fields<LimitKey | 'retries'>[];
  /** Every agent that may get a planned task, or one that inherits its settings. */
  readonly agents: readonly AgentDefinition[];
  readonly executor: string;
}

/** Finds the user's limits. The value of a task would override each of them. */
export function taskLimits({ agents, executor, settings }: LimitSources): TaskLimits {
  const turns = [...settings.map(({ maxTurns }) => maxTurns), ...agents.map((one) => clientValue(one, 'maxTurns'))];
  const fixed = present({
    timeout: settings.map(({ timeoutMs }) => timeoutMs).find((value) => value !== undefined),
    retries: settings.map(({ retries }) => retries).find((value) => value !== undefined),
    maxTurns: turns.find((value) => value !== undefined),
  });
  const keys = LIMIT_KEYS.filter((key) => key === 'timeout' || descriptorOf(executor).limitsTurns);
  return { fixed, raisable: keys.filter((key) => fixed[key] === undefined) };
}

/**
 * The tasks without the limits that the planner may not write, and a warning for each that it was refused. `earlier` are the
 * tasks before a revision. The user may have written their limits, so these stay, and bound the tasks that replace them.
 */
export function withAllowedLimits(
  answered: readonly LimitedTask[],
  { earlier, fixed }: Pick<TaskLimits, 'fixed'> & { readonly earlier: readonly PlannedTask[] },
): { readonly tasks: readonly LimitedTask[]; readonly warnings: readonly string[] } {
  const removed = earlier.filter(({ id, run }) => run === undefined && !answered.some((task) => task.id === id));
  const warnings: string[] = [];
  const allowed = ({ id, ...task }: LimitedTask, key: LimitKey): string | undefined => {
    const [wanted, own] = [task[key], earlier.find((one) => one.id === id)?.[key]];
    if (!wanted || wanted === own || amountOf(key, wanted) < DEFAULTS[key]) return undefined;
    const exceedsRemoved = removed
      .flatMap((one) => one[key] ?? [])
      .some((limit) => amountOf(key, wanted) > amountOf(key, limit));
    if ((fixed[key] ?? own) === undefined && !exceedsRemoved) return wanted;
    warnings.push(
      `the planner asked for \`${key}: ${wanted}\` in task ${id}, but may not change your limit; you can edit the plan`,
    );
    return undefined;
  };
  const tasks = answered.map((task) => {
    const { maxTurns: _maxTurns, timeout: _timeout, ...work } = task;
    return { ...work, ...present({ timeout: allowed(task, 'timeout'), maxTurns: allowed(task, 'maxTurns') }) };
  });
  return { tasks, warnings };
}

/** The milliseconds or turns of a limit as a task file has it; NaN if it is invalid. */
function amountOf(key: LimitKey, text: string): number {
  return key === 'maxTurns' ? Number(text) : (parseDuration(text) ?? Number(text) * 1_000);
}
