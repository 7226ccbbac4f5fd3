/** The options of a run that its file can supply. An option that the user gives takes precedence. */
import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { FIXED_KEYS, type Fields, pickFields, type StartFields } from '#definitions/task-file/fields.ts';
import { isNotifyTarget, notifyVariableOf } from '#definitions/task-file/notify-target.ts';
import type { RunContext } from '../record/context.ts';

/** The options for the workers and their budget. `worker` lists instances, so it replaces `agents`. */
export function workerOptionsIn(
  file: TaskFile,
  given: { readonly worker?: readonly string[] },
): Fields<'agents' | 'budgetTokens' | 'budgetUsd' | 'hardBudget' | 'model'> {
  return {
    ...pickFields(['budgetTokens', 'budgetUsd', 'hardBudget'], file),
    // The reviewer uses the model of the worker.
    ...present({ agents: given.worker === undefined ? file.agents : undefined, model: file.defaults.model }),
  };
}

/**
 * Where the file sends notifications. A file is shared by people who may have no webhook, so an unset variable only warns.
 *
 * @throws SwarmError BAD_INPUT if the variable has an invalid value.
 */
export function notifyTargetIn(
  { notify }: Pick<TaskFile, 'notify'>,
  { environment, warn }: Pick<RunContext, 'environment' | 'warn'>,
): string | undefined {
  if (!notify) return undefined;
  const variable = notifyVariableOf(notify);
  if (variable === undefined) return notify;
  const target = environment[variable];
  if (!target) {
    warn(`\`notify\` has no effect, because ${variable} is not set`);
    return undefined;
  }
  if (isNotifyTarget(target)) return target;
  const message = `\`notify\`: ${variable} must be "desktop", or an http:// or https:// URL without credentials`;
  throw new SwarmError('BAD_INPUT', message);
}

const REMEDIES: Readonly<Record<keyof StartFields, string>> = {
  agents: 'a run keeps its workers',
  budgetTokens: 'resume with --budget-tokens',
  budgetUsd: 'resume with --budget-usd',
  pr: 'resume with --pr or --no-pr',
  prPerItem: 'start a new run',
  forge: 'set it in the project file, and resume with --pr',
  branchPrefix: 'set it in the project file',
  follow: 'resume with --follow or --no-follow',
  followBots: 'pass --follow-bot to "raft-manager runs follow"',
  remote: 'start a new run',
  executor: 'resume with --executor',
  into: 'a run keeps its target',
};

/**
 * Returns a warning for each edit of the task file that a resumed run ignores. A model may edit a task file and resume
 * its run, so an edit cannot raise the budget, or change the executor or the delivery. Values in `inUse`, which the run
 * has anyway, cause no warning.
 */
export function ignoredEdits(atStart: StartFields, file: TaskFile, inUse: StartFields = {}): readonly string[] {
  const edited = FIXED_KEYS.filter(
    (key) => !isDeepStrictEqual(atStart[key], file[key]) && !(key in inUse && inUse[key] === file[key]),
  );
  return edited.map((key) => `ignoring the change of \`${key}\` in the task file; ${REMEDIES[key]}`);
}
