/** The keys that choose how work is judged besides `verify`: waivers, the test report, and the reviewer. */
import type { ReviewSpec } from '#domain/task/evidence.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { CHECK_KEYS, type CheckKey, type Fields, KEYS, pickFields, STEP_KEYS, type StepKey } from './fields.ts';
import { WAIVER } from './value-types.ts';

/** The check keys as a plan, a task or the options state them. `hold` and `false` restore the default. */
type CheckKeys = Fields<CheckKey>;

/** The check keys as the log stores them: a key with its default value is absent. */
export type CheckSpec = Pick<WorktreeSpec, CheckKey>;

/** The part of its worktree that a task chooses. `directory` may also be `TOP_DIRECTORY`. */
export type TaskWorktreeKeys = Pick<WorktreeSpec, keyof Fields<StepKey> | CheckKey>;

export const WAIVER_KEYS = CHECK_KEYS.filter((name) => KEYS[name].type === WAIVER);

/** The values that restore the defaults. */
export const DEFAULT_CHECKS: CheckKeys = Object.fromEntries(
  CHECK_KEYS.map((name) => [name, WAIVER_KEYS.includes(name) ? 'hold' : false]),
);

export function checkSpecOf(keys: CheckKeys): CheckSpec {
  const changed = CHECK_KEYS.filter((name) => keys[name] !== DEFAULT_CHECKS[name]);
  return { ...pickFields(changed, keys), ...(keys.review && { review: reviewSpecOf(keys.review) }) } as CheckSpec;
}

function reviewSpecOf(review: true | ReviewSpec): ReviewSpec {
  return review !== true && review.when === 'findings' ? review : reviewerOf(review);
}

function reviewerOf(review: true | ReviewSpec): Omit<ReviewSpec, 'when'> {
  const { when: _when, ...reviewer } = review === true ? {} : review;
  return reviewer;
}

/** Whether `review` turns the review on without choosing a reviewer: it is `true`, or has only `when`. */
function keepsReviewer(review: true | ReviewSpec): boolean {
  return review === true || Object.keys(review).join() === 'when';
}

export function worktreeStepsOf(keys: Fields<StepKey | CheckKey>): TaskWorktreeKeys {
  return { ...pickFields(STEP_KEYS, keys), ...checkSpecOf(keys) };
}

type Variables = Fields<'env' | 'envFrom'>;
type SetupKeys = Fields<'directory' | 'setup' | 'setupInputs'>;

/** Merges two sets of keys. A list of `setupInputs` describes one command in one directory, so no other inherits it. */
export function replaceKeys<Lower extends SetupKeys, Upper extends SetupKeys>(
  lower: Lower,
  upper: Upper,
): Lower & Upper {
  const keys = { ...lower, ...upper };
  const isSameCommand = keys.setup === lower.setup && keys.directory === lower.directory;
  if (isSameCommand || !lower.setupInputs || upper.setupInputs !== undefined) return keys;
  const { setupInputs: _setupInputs, ...others } = keys;
  return others as Lower & Upper;
}

/** Whether `keys` could reuse the output of `setup` where `usual` would run it, so that outdated output is verified. */
export function loosensSetupInputs({ setup, setupInputs }: SetupKeys, usual: SetupKeys): boolean {
  if (setupInputs === false) return false;
  if (usual.setupInputs === false) return true;
  if (usual.setupInputs === undefined || setup !== usual.setup) return setupInputs !== undefined;
  return setupInputs !== undefined && usual.setupInputs.some((input) => !setupInputs.includes(input));
}

/**
 * The keys of `upper` replace those of `lower`, except that variables are replaced one by one, and that `review: true` or a
 * lone `when` keeps the reviewer of `lower`.
 */
export function overlay<Keys extends CheckKeys & SetupKeys & Variables>(lower: Keys, upper: Keys): Keys {
  const { review } = upper;
  const keys = { ...replaceKeys(lower, upper), ...overlayVariables(lower, upper) };
  if (!review || !keepsReviewer(review) || typeof lower.review !== 'object') return keys;
  return { ...keys, review: { ...reviewerOf(lower.review), ...reviewSpecOf(review) } };
}

/** A variable in either key of `upper` replaces the one in either key of `lower`. */
function overlayVariables(lower: Variables, { env = {}, envFrom = [] }: Variables): Variables {
  const isInherited = (name: string): boolean => !Object.hasOwn(env, name) && !envFrom.includes(name);
  const values = Object.entries(lower.env ?? {}).filter(([name]) => isInherited(name));
  return {
    ...(lower.env && { env: { ...Object.fromEntries(values), ...env } }),
    ...(lower.envFrom && { envFrom: [...lower.envFrom.filter(isInherited), ...envFrom] }),
  };
}

/** `worktree` with `keys` in place of its own. */
export function withChecks(worktree: WorktreeSpec, keys: CheckKeys): WorktreeSpec {
  const unchecked = { ...worktree };
  for (const name of CHECK_KEYS) delete unchecked[name];
  return { ...unchecked, ...checkSpecOf(overlay<CheckKeys>(worktree, pickFields(CHECK_KEYS, keys))) };
}

/**
 * Applies the run's checks to new work that copies the commands of another task. A waiver for that task does not extend
 * to the new work, which has only the waivers of its run's `defaults`. The reviewer and the second pass are the run's,
 * or else those of the other task.
 */
export function withRunChecks(worktree: WorktreeSpec, defaults: CheckKeys): WorktreeSpec {
  const waivers = pickFields(WAIVER_KEYS, { ...DEFAULT_CHECKS, ...defaults });
  const { review, secondPass } = defaults;
  return withChecks(worktree, { ...waivers, ...(review && { review }), ...(secondPass && { secondPass }) });
}
