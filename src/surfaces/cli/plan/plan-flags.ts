/** The flags of `plan`, and what follows from them. */

import { plain } from '#base/shell/plain-text.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { fieldOf, keysOf } from '#definitions/task-file/fields.ts';
import type { PlanOptions } from '#runs/prepare/plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import { ownCommand } from '../own-package.ts';
import type { RunFlags } from '../run-in-terminal.ts';

export interface PlanFlags extends RunFlags, Omit<PlanOptions, 'into'> {
  readonly from?: string;
  readonly label?: readonly string[];
  readonly trustLabel?: boolean;
  readonly issue?: readonly number[];
  readonly limit?: number;
  readonly allowEmpty?: true;
  readonly out: string;
  /** Whether `out` is only the default. */
  readonly isDefaultOut: boolean;
  readonly force?: true;
  readonly planner?: ExecutorName;
  readonly plannerTimeout?: Millis;
  readonly run?: true;
  readonly yes?: true;
  /** False for `--no-into`. */
  readonly into?: string | false;
  /** The options that `run` needs besides the task file, as they were typed. */
  readonly runArguments: readonly string[];
}

export interface Invocation {
  readonly context: RunContext;
  readonly flags: PlanFlags;
}

export function hasTerminal({ from }: PlanFlags): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true && from !== '-';
}

/**
 * The options for running the plan. They omit the flags that became keys of the task file, which would otherwise
 * override an edit of that file.
 */
export function runOptionsOf(flags: PlanFlags): PlanOptions {
  const { executor, into, planner: _ofPlanning, ...others } = flags;
  const options = { ...others, noInto: into === false };
  for (const key of keysOf('plan')) Reflect.deleteProperty(options, fieldOf(key));
  // The executor of an agent file takes precedence over that of the task file, but not over the flag.
  return flags.agentFile === undefined && flags.worker === undefined
    ? options
    : { ...options, ...present({ executor }) };
}

export function savedLine({ into, out, runArguments }: PlanFlags): string {
  const words = [out.startsWith('-') ? `./${out}` : out, ...runArguments, ...(into === false ? ['--no-into'] : [])].map(
    shellWord,
  );
  return plain(`the plan is in ${out}; to run it: ${ownCommand()} run ${words.join(' ')}`);
}
