/** Keeps a model from loosening what `raft-manager.yaml` sets. The user's own options may replace any key. */

import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { isCustomExecutor } from '#definitions/agents/executor-name.ts';
import { checkSpecOf, loosensSetupInputs } from '#definitions/task-file/checks.ts';
import { quoted } from '#definitions/task-file/problems.ts';
import {
  PROJECT_FILE_NAME,
  PROJECT_KEYS,
  type ProjectKey,
  type ProjectKeys,
  wantsPullRequest,
} from '#definitions/task-file/project-keys.ts';
import { effectiveAgent, lostCriteria, shortenedKey } from '#definitions/task-file/run-goal.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { ROLES, type RunGoal } from '#domain/goal/goal.ts';
import { TOP_DIRECTORY } from '#domain/task/directory.ts';
import { addedPaths } from '#domain/task/sandbox.ts';
import { requestName } from '#views/request-name.ts';
import type { RunSettings } from '../record/settings.ts';

type Rules = { readonly [Key in ProjectKey]?: boolean };

/** Whether `keys` loosen each key of a task. Only the sandbox is restricted even if `project` does not set it. */
function taskRules(keys: ProjectKeys, project: ProjectKeys): Rules {
  const modes = [undefined, 'off', 'auto', 'strict'];
  return {
    workspace: project.workspace === 'worktree' && keys.workspace !== 'worktree',
    // `setup` and `verify` are confined by default, so `off` loosens a project that names no mode.
    sandbox:
      keys.sandbox === 'off' ? project.sandbox !== 'off' : modes.indexOf(keys.sandbox) < modes.indexOf(project.sandbox),
    sandboxHosts:
      (project.sandbox ?? project.sandboxHosts) !== undefined &&
      (keys.sandboxHosts ?? []).some((host) => !project.sandboxHosts?.includes(host)),
    sandboxPaths: addedPaths(keys, project).length > 0,
    env: Object.entries(project.env ?? {}).some(([name, value]) => keys.env?.[name] !== value),
    envFrom: (project.envFrom ?? []).some((name) => !keys.envFrom?.includes(name)),
    retries: exceeds(keys.retries, project.retries),
    timeout: exceeds(keys.timeoutMs, project.timeoutMs),
    maxTurns: exceeds(keys.maxTurns, project.maxTurns),
    ...(keys.workspace === 'worktree' && worktreeRules(keys, project)),
  };
}

function worktreeRules(keys: ProjectKeys, project: ProjectKeys): Rules {
  const { review } = checkSpecOf(project);
  const replaces = (key: 'directory' | 'setup' | 'testReport' | 'verify'): boolean =>
    Boolean(project[key]) && keys[key] !== project[key];
  return {
    setup: replaces('setup'),
    setupInputs:
      (project.setup ?? project.verify ?? project.setupInputs) !== undefined && loosensSetupInputs(keys, project),
    verify: replaces('verify'),
    // The same command checks less in another directory.
    directory: project.verify !== undefined && replaces('directory'),
    testReport: replaces('testReport'),
    testChanges: project.testChanges === 'hold' && keys.testChanges === 'allow',
    checkChanges: project.checkChanges === 'hold' && keys.checkChanges === 'allow',
    // Reviewing every task is stricter than `when: findings`.
    review:
      review !== undefined &&
      !(keys.review && isDeepStrictEqual({ ...present({ when: review.when }), ...checkSpecOf(keys).review }, review)),
    secondPass: overridesSecondPass(keys, project),
    maxFileSize: exceeds(keys.maxFileBytes, project.maxFileBytes),
  };
}

type PassKeys = Pick<ProjectKeys, 'review' | 'secondPass'>;

/** Whether `keys` change the `secondPass` that the user has `chosen`, or add one that limits their reviewer to the holds. */
export function overridesSecondPass(keys: PassKeys, chosen: PassKeys): boolean {
  const { review, secondPass = false } = checkSpecOf(keys);
  if (chosen.secondPass !== undefined) return secondPass !== chosen.secondPass;
  return secondPass && Boolean(chosen.review) && review?.when === 'findings';
}

/**
 * Checks a model's task or defaults against the keys that the run has for them. Undefined `keys` mean no worktree.
 *
 * @throws SwarmError BAD_INPUT if they override its `secondPass`.
 */
export function checkSecondPassKept(
  subject: string,
  { chosen = {}, keys = {} }: Record<'chosen' | 'keys', PassKeys | undefined>,
): void {
  if (!overridesSecondPass(keys, chosen)) return;
  const message = `${subject} overrides \`secondPass\` of the run, which only the user may do; keep the run's \`secondPass\` and \`workspace\`, or ask the user to use the command line`;
  throw new SwarmError('BAD_INPUT', message);
}

function exceeds(value = 0, limit = Number.POSITIVE_INFINITY): boolean {
  return value > limit;
}

/** Checks tasks against the project file. @throws SwarmError BAD_INPUT if a task loosens a key of `project`. */
export function checkTasksWithin(project: ProjectKeys, tasks: readonly TaskSpec[]): void {
  for (const { worktree, ...spec } of tasks) {
    const keys = {
      ...spec,
      directory: TOP_DIRECTORY,
      ...worktree,
      workspace: worktree ? 'worktree' : 'shared',
    } as const;
    rejectLoosened(taskRules(keys, project), `task ${spec.id}`, project);
  }
}

/**
 * Checks that a new run loosens no key of `project`. `keys` are the settings of the run and the defaults of its tasks.
 *
 * @throws SwarmError BAD_INPUT as `checkTasksWithin`
 */
export function checkRunWithin(project: ProjectKeys, keys: ProjectKeys): void {
  const rules: Rules = {
    ...taskRules(keys, project),
    agents: exceeds(keys.agents, project.agents),
    budgetUsd: exceeds(keys.budgetUsd, project.budgetUsd),
    budgetTokens: exceeds(keys.budgetTokens, project.budgetTokens),
    hardBudget:
      keys.hardBudget === false && (project.hardBudget ?? (project.budgetUsd ?? project.budgetTokens) !== undefined),
    pushUnfinished: project.pushUnfinished === false && keys.pushUnfinished === true,
    pr: wantsPullRequest(project) === true && keys.pr === false,
  };
  if (keys.followBots?.some((login) => !project.followBots?.includes(login))) {
    const message = `the run lists \`followBots\` that ${PROJECT_FILE_NAME} does not, which only the user may do; omit the key, or ask the user to use the command line`;
    throw new SwarmError('BAD_INPUT', message);
  }
  // A remote is restricted because pushes to it skip the pre-push hook, and the run's commands then run on other
  // machines.
  if (keys.remote !== undefined && keys.remote !== project.remote) {
    const message = `the run has a \`remote\` that ${PROJECT_FILE_NAME} does not, which only the user may set; omit the key, or ask the user to use the command line`;
    throw new SwarmError('BAD_INPUT', message);
  }
  rejectLoosened(rules, 'the run', project);
}

/**
 * Checks that a goal keeps the user's criteria, tester and planner. `saved` is the stored goal of a run that is resumed
 * with `goal`.
 *
 * @throws SwarmError BAD_INPUT if `goal` loses a checked requirement, has another tester or planner than the run or the
 *   user's settings, or names a program for one.
 */
export function checkGoalWithin({ project, tester }: RunSettings['besides'], goal?: RunGoal, saved?: RunGoal): void {
  const refusal = (change: string): SwarmError =>
    new SwarmError(
      'BAD_INPUT',
      `the task file ${change}, which only the user may do; undo that, or ask the user to use the command line`,
    );
  const weakened = saved?.tester && weakenedKey(saved, goal);
  if (weakened) throw refusal(`removes or rewords ${quoted(weakened)} of the run`);
  if (!goal?.criteria.length) return;
  const settings = { tester: [project?.tester, tester], planner: [project?.planner] };
  // The planner counts only if the goal has one. Otherwise the user decides about unmet criteria.
  for (const role of ROLES.filter((name) => name === 'tester' || goal.planner)) {
    const layers = saved?.criteria.length ? [saved[role] ?? false] : settings[role];
    if (isDeepStrictEqual(goal[role], effectiveAgent(...layers))) continue;
    if (layers.some((layer) => layer !== undefined)) throw refusal(`overrides the user's \`${role}\``);
    if (isCustomExecutor(goal[role]?.executor ?? '')) throw refusal(`names a program as \`${role}\``);
  }
}

/** The key from which `goal` has lost a requirement of `saved`, if there is one. */
function weakenedKey(saved: RunGoal, goal: RunGoal | undefined): string | undefined {
  return lostCriteria(saved, goal).length > 0 ? 'criteria' : shortenedKey(saved, goal);
}

/**
 * Checks a landing against the project file.
 *
 * @throws SwarmError BAD_INPUT if the project asks for pull requests, and this landing would update a local branch.
 */
export function checkLandingWithin(
  { besides, worktrees }: RunSettings,
  { into, pr }: { readonly into?: string | undefined; readonly pr?: boolean | undefined },
): void {
  const opensPullRequest = pr ?? (into === undefined && worktrees?.pullRequest !== undefined);
  if (opensPullRequest || !wantsPullRequest(besides.project)) return;
  const message = `${PROJECT_FILE_NAME} asks for a ${requestName(worktrees?.pullRequest)}; set pr, or ask the user to run "raft-manager land --into BRANCH"`;
  throw new SwarmError('BAD_INPUT', message);
}

function rejectLoosened(rules: Rules, subject: string, project: ProjectKeys): void {
  const loosened = PROJECT_KEYS.filter((key) => rules[key]);
  if (loosened.length === 0) return;
  const isDefault = loosened.every((key) => (key === 'sandbox' || key === 'sandboxPaths') && !project[key]);
  const message = `${subject} overrides ${loosened.map(quoted).join(', ')}${isDefault ? '' : ` of ${PROJECT_FILE_NAME}`}, which only the user may do; omit these settings, or ask the user to use the command line`;
  throw new SwarmError('BAD_INPUT', message);
}
