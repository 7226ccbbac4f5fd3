/** Rejects submitted tasks whose checks the swarm cannot apply, or the caller may not choose. */
import { sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { WORK_VARIABLE } from '../executors/port.ts';
import { SwarmError } from '../protocol/errors.ts';
import { CHECK_KEYS, type CheckSpec, checkSpecOf } from '../swarm/task-file/checks.ts';
import type { TaskDefaults } from '../swarm/task-file/fields.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { RUN_LEVEL } from '../tasks/run.ts';
import { isInsideTask } from './own-work.ts';
import type { SubmitContext, Target } from './submit-target.ts';
import { defaultsOf } from './submit-worktrees.ts';

/** The defaults of the target. Where they name no reviewer, a task passes its own on to the tasks that it submits. */
export async function defaultsFor(target: Target, context: SubmitContext): Promise<TaskDefaults> {
  const defaults = defaultsOf(target, context);
  const { RAFT_MANAGER_RUN: ownRun, TASK_ID: id } = context.environment;
  if (defaults.review || !isFromTask(context) || id === undefined || ownRun !== target.run?.id) return defaults;
  const review = (await target.client.query({ kind: 'task', id }))?.worktree?.review;
  return review === undefined ? defaults : { ...defaults, review, workspace: 'worktree' };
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
    const key = loosenedCheck(task, defaults) ?? (isAgent ? loosenedStep(task, defaults) : undefined);
    if (key === undefined) continue;
    const remedy =
      key === 'workspace' ? 'the reviewer requires `workspace: worktree`' : 'omit it, or leave that to the user';
    throw new SwarmError('OWN_WORK', `a task cannot choose \`${key}\` for task ${task.id}; ${remedy}`);
  }
}

function loosenedCheck({ worktree }: TaskSpec, defaults: TaskDefaults): string | undefined {
  const usual = checkSpecOf(defaults);
  if (worktree === undefined) return usual.review === undefined ? undefined : 'workspace';
  return CHECK_KEYS.find((key) => {
    const isStricter = (key === 'testChanges' || key === 'checkChanges') && worktree[key] === undefined;
    return !isStricter && !isDeepStrictEqual(worktree[key], usual[key]);
  });
}

/** The user's scripts may choose these for the tasks that they generate; coding agents may not. */
function loosenedStep({ worktree }: TaskSpec, { maxFileBytes, verify }: TaskDefaults): string | undefined {
  if (worktree === undefined) return undefined;
  if (verify !== undefined && worktree.verify !== verify) return 'verify';
  return worktree.maxFileBytes === maxFileBytes ? undefined : 'maxFileSize';
}

/** @throws SwarmError LEVEL_TOO_LOW if a task has a key that a member of the swarm would not apply. */
export async function checkLevelForChecks(
  { client, run }: Target,
  specs: readonly (CheckSpec | undefined)[],
): Promise<void> {
  const key = CHECK_KEYS.find((name) => specs.some((spec) => spec?.[name] !== undefined));
  if (key === undefined || run !== undefined) return;
  const { level } = await client.query({ kind: 'overview' });
  if (level >= RUN_LEVEL) return;
  const message = `\`${key}\` requires log level ${RUN_LEVEL}, but the swarm is at level ${level}; upgrade all members, or omit it`;
  throw new SwarmError('LEVEL_TOO_LOW', message);
}
