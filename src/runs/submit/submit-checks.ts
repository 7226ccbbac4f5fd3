/** Rejects submitted tasks whose checks the caller may not choose. */

import { sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { checkSpecOf, loosensSetupInputs, replaceKeys, WAIVER_KEYS } from '#definitions/task-file/checks.ts';
import type { TaskDefaults } from '#definitions/task-file/fields.ts';
import { CHECK_KEYS, pickFields, SHARED_KEYS } from '#definitions/task-file/fields.ts';
import {
  enabledKeysText,
  PROJECT_FILE_NAME,
  type ProjectKeys,
  skippedCheckWarnings,
} from '#definitions/task-file/project-keys.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { addedPaths, sandboxSpecOf } from '#domain/task/sandbox.ts';
import { WORK_VARIABLE } from '#work/executors/port.ts';
import { loadProjectFile } from '../config/project-file.ts';
import { isInsideTask } from '../record/own-work.ts';
import { settingsOf } from '../record/settings.ts';
import type { SubmitContext, SubmitTarget } from './submit-target.ts';
import { defaultsOf } from './submit-worktrees.ts';

/**
 * The keys of the project file for tasks that are added to `run`. A run has those of its start, with the values that the
 * user chose for it. The default run has no start, so it gets the current ones.
 *
 * @throws SwarmError as `loadProjectFile`
 */
export async function projectKeysOf(run: SubmitTarget['run'], context: SubmitContext): Promise<ProjectKeys> {
  if (run === undefined) return (await loadProjectFile(context))?.keys ?? {};
  const { besides, defaults = {} } = settingsOf(context.project, run);
  const { project = {} } = besides;
  const isRestricted = (field: string): boolean =>
    field in project ||
    field === 'sandboxPaths' ||
    (field === 'sandbox' && defaults.sandbox === 'off') ||
    (field === 'sandboxHosts' && 'sandbox' in project) ||
    (field === 'secondPass' && 'review' in project);
  return Object.fromEntries(Object.entries(defaults).filter(([field]) => isRestricted(field)));
}

/** Warns about the keys of the project file, as `projectKeysOf` returns them, that do not apply to `tasks`. */
export function unusedKeyWarnings(keys: ProjectKeys, tasks: readonly TaskSpec[]): readonly string[] {
  const sharedIds = tasks.flatMap(({ id, worktree }) => (worktree === undefined ? id : []));
  const runKeys =
    tasks.length === 0 ? '' : enabledKeysText(['into', 'pr', 'prPerItem', 'budgetUsd', 'budgetTokens', 'notify'], keys);
  const aboutRunKeys = runKeys === '' ? [] : [`tasks outside a run do not get ${runKeys} of ${PROJECT_FILE_NAME}`];
  return [...skippedCheckWarnings(keys, sharedIds), ...aboutRunKeys];
}

/**
 * The defaults of the target. A task passes its sandbox on to the tasks that it submits, its reviewer unless the
 * defaults name one, and its second pass unless they turn that off.
 */
export async function defaultsFor(
  target: SubmitTarget,
  context: SubmitContext,
  projectKeys: ProjectKeys = {},
): Promise<TaskDefaults> {
  const defaults = replaceKeys(pickFields(SHARED_KEYS, projectKeys), defaultsOf(target, context));
  const { RAFT_MANAGER_RUN: ownRun, TASK_ID: id } = context.environment;
  if (!isFromTask(context) || id === undefined || ownRun !== target.run?.id) return defaults;
  const own = await target.client.query({ kind: 'task', id });
  const inherited = { ...defaults, ...sandboxSpecOf(own ?? {}) };
  const review = defaults.review ? undefined : own?.worktree?.review;
  const secondPass = defaults.secondPass === false ? undefined : own?.worktree?.secondPass;
  return review || secondPass ? { ...inherited, ...present({ review, secondPass }), workspace: 'worktree' } : inherited;
}

/** Whether the caller is a task of this project. A task may also work with another one, as a test suite does. */
export function isFromTask({ environment, project }: SubmitContext): boolean {
  return isInsideTask(environment) && `${environment.RAFT_MANAGER_DIR}${sep}`.startsWith(`${project.state}${sep}`);
}

/**
 * Checks that a task submits or revises only tasks that are judged as strictly as the `defaults` say. It cannot add or
 * replace a reviewer either, because the reviewer can accept what would otherwise wait for the user.
 *
 * @throws SwarmError OWN_WORK
 */
export function checkNotLoosened(tasks: readonly TaskSpec[], defaults: TaskDefaults, context: SubmitContext): void {
  if (!isFromTask(context)) return;
  const isAgent = context.environment[WORK_VARIABLE] !== undefined;
  for (const task of tasks) {
    const key =
      loosenedSandbox(task, defaults) ??
      loosenedCheck(task, defaults) ??
      (isAgent ? loosenedStep(task, defaults) : undefined);
    if (key === undefined) continue;
    const remedy =
      key === 'workspace'
        ? 'a reviewer or second pass requires `workspace: worktree`'
        : 'omit it, or leave that to the user';
    throw new SwarmError('OWN_WORK', `a task cannot choose \`${key}\` for task ${task.id}; ${remedy}`);
  }
}

function loosenedSandbox(task: TaskSpec, defaults: TaskDefaults): string | undefined {
  const { sandbox, sandboxHosts = [] } = task;
  if (sandbox !== defaults.sandbox && sandbox !== 'strict') return 'sandbox';
  if (addedPaths(task, defaults).length > 0) return 'sandboxPaths';
  return sandboxHosts.every((host) => defaults.sandboxHosts?.includes(host)) ? undefined : 'sandboxHosts';
}

function loosenedCheck({ worktree }: TaskSpec, defaults: TaskDefaults): string | undefined {
  const usual = checkSpecOf(defaults);
  if (worktree === undefined) return usual.review || usual.secondPass ? 'workspace' : undefined;
  return CHECK_KEYS.find((key) => {
    const isStricter = WAIVER_KEYS.includes(key) && worktree[key] === undefined;
    return !isStricter && !isDeepStrictEqual(worktree[key], usual[key]);
  });
}

/**
 * Names the key by which a task loosens `verify`, `setupInputs` or `maxFileSize`, if it does. The user's scripts may
 * choose these keys for the tasks that they generate; coding agents may not.
 */
function loosenedStep({ worktree }: TaskSpec, defaults: TaskDefaults): string | undefined {
  const { maxFileBytes, verify } = defaults;
  if (worktree === undefined) return undefined;
  if (verify !== undefined && worktree.verify !== verify) return 'verify';
  if (loosensSetupInputs(worktree, defaults)) return 'setupInputs';
  return worktree.maxFileBytes === maxFileBytes ? undefined : 'maxFileSize';
}
