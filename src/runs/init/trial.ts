/** Tries the commands of a project file, as a run checks its base. */

import { readFileSync } from 'node:fs';
import { invariant, SwarmError } from '#base/errors/errors.ts';
import { writeFileSync } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import { inWorktrees } from '#definitions/task-file/task-file.ts';
import { checkRepository, findRepository } from '#work/worktree/checkout/check.ts';
import { discardTrials } from '#work/worktree/planning-checkout.ts';
import { type DetectedSetting, toCommandKeys } from '../config/detect/choice.ts';
import { detectCommands } from '../config/detect/commands.ts';
import { warnOfSharedModules } from '../config/maven-modules.ts';
import { allowProjectFile, type ProjectFile, readProjectFile } from '../config/project-file.ts';
import { trialTaskFile } from '../config/trial-task.ts';
import { findOtherCommands } from '../planning/other-commands.ts';
import type { RunContext } from '../record/context.ts';
import { type CheckTrialOptions, type TrialFailure, tryChecks } from '../result/try-checks.ts';
import { withCommands } from './file-text.ts';

/** `replaced`: the detected commands that have passed in place of the usual ones, and that the file now has. */
export type TrialResult =
  | { readonly kind: 'passed'; readonly replaced?: readonly DetectedSetting[] }
  | ({ readonly kind: 'failed' } & Omit<TrialFailure, 'phase'>);

/** The outcome for a file that has nothing to try. */
export const NO_VERIFY: TrialResult = {
  kind: 'failed',
  reason: 'there is no `verify` command to test the work of agents',
};

interface TrialOptions extends CheckTrialOptions {
  /** The parent directory of the checkout. */
  readonly worktrees?: string | undefined;
  /** The commands that a new file was given. If detected ones fail, others are tried. */
  readonly choices?: readonly DetectedSetting[];
}

/**
 * Runs `setup` and `verify` in a clean checkout of `HEAD`, and allows the file if they pass. The user must have confirmed
 * `file`; a later change on disk neither runs nor is allowed.
 *
 * @throws the reason of `signal`; SwarmError as `allowProjectFile`.
 */
export async function tryAndAllow(file: ProjectFile, options: TrialOptions, context: RunContext): Promise<TrialResult> {
  if (file.keys.verify === undefined) return NO_VERIFY;
  const failure = await tryCommands(file, { ...options, areShown: true }, context);
  const other = failure && (await replaceCommands(file, { ...options, failure }, context));
  if (failure !== undefined && other === undefined) {
    const { isBlocked, output, reason } = failure;
    return { kind: 'failed', reason, ...present({ output, isBlocked }) };
  }
  await allowProjectFile(other?.file ?? file, context.environment);
  return { kind: 'passed', ...present({ replaced: other?.replaced }) };
}

/** Writes other detected commands to `file` if they pass, unless it has changed meanwhile. */
async function replaceCommands(
  file: ProjectFile,
  { choices = [], failure, ...options }: TrialOptions & { readonly failure: TrialFailure },
  context: RunContext,
): Promise<{ readonly file: ProjectFile; readonly replaced: readonly DetectedSetting[] } | undefined> {
  if (choices.length === 0) return undefined;
  const [{ environment }, repository] = [context, await findRepository(context.cwd)];
  const replaced = await findOtherCommands(failure, {
    environment,
    detect: (variants) => detectCommands(repository, environment, variants),
    isReplaceable: ({ value, what }) =>
      what !== 'client' &&
      (file.keys[what] ?? null) === value &&
      choices.some((one) => one.what === what && one.source === undefined),
    findFailure: (some) =>
      tryCommands({ ...file, keys: present({ ...file.keys, ...toCommandKeys(some) }) }, options, context),
  });
  if (replaced === undefined || (await readProjectFile(file.path))?.sha256 !== file.sha256) return undefined;
  writeFileSync(file.path, withCommands(readFileSync(file.path, 'utf8'), replaced));
  const written = await readProjectFile(file.path);
  return written && { file: written, replaced };
}

type Commands = Pick<ProjectFile, 'keys'> & Partial<Pick<ProjectFile, 'path'>>;

/**
 * Runs the `setup` and `verify` of `file`, which the user must have allowed, in a clean checkout of `HEAD`. Returns the
 * failure, or undefined if they pass.
 *
 * @throws the reason of `signal`
 */
export async function tryCommands(
  { keys, path }: Commands,
  options: TrialOptions,
  context: RunContext,
): Promise<TrialFailure | undefined> {
  const { cwd, environment, warn } = context;
  const phase = keys.setup === undefined ? 'verify' : 'setup';
  const lacking = lackingVariable(environment, keys.envFrom ?? []);
  if (lacking !== undefined) return { reason: lacking, phase };
  try {
    const checked = await checkRepository(cwd, { taskFile: path, worktrees: options.worktrees });
    for (const note of [...checked.notes, (await warnOfSharedModules(checked.repository, keys)) ?? []].flat())
      warn(note);
    const [task] = inWorktrees(trialTaskFile(keys), { run: 'trial', base: checked.base }).tasks;
    invariant(task !== undefined, 'the trial has a task');
    const tried = await tryChecks({ ...checked, task }, options, context).finally(() =>
      discardTrials(checked.repository),
    );
    if (tried.kind === 'failed') return tried.failure;
    if (tried.outcome.notice !== undefined) warn(tried.outcome.notice);
    return undefined;
  } catch (error) {
    options.signal.throwIfAborted();
    if (!(error instanceof SwarmError)) throw error;
    return { reason: error.message, phase };
  }
}
