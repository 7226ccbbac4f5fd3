/** Finds the checks of a plan that pass on its base: other detected commands if its own fail, and the checks of CI. */

import { join } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isPerTask } from '#domain/queue/check-key.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { recordVerifyTime } from '#work/checks/verify-time.ts';
import { haveChecksPassed, leaveOutcome } from '#work/merge-queue/passes.ts';
import type { CheckedRepository } from '#work/worktree/checkout/check.ts';
import { type DetectedSetting, toCommandKeys } from '../config/detect/choice.ts';
import { detectCommands } from '../config/detect/commands.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import { type CheckTrialOptions, type TrialFailure, toTriedTask, tryChecks } from '../result/try-checks.ts';
import { findOtherCommands } from './other-commands.ts';

/** What the trial has shown. `choices` has the commands that the run is to use in place of the plan's. */
export type BaseVerdict = { readonly choices: readonly DetectedSetting[] } & (
  | { readonly kind: 'open' }
  /** `failure` is that of the plan's commands, if others have passed. */
  | { readonly kind: 'passed'; readonly failure?: TrialFailure }
  | { readonly kind: 'failed'; readonly failure: TrialFailure }
);

/** What is tried. Plain data, so that it can be passed to a detached host. */
export interface TrialOrder extends Omit<CheckedRepository, 'notes'> {
  readonly task: TaskSpec & { readonly worktree: WorktreeSpec };
  /** The commands of the plan, with their origin. */
  readonly choices: readonly DetectedSetting[];
}

export interface CheckSearchOptions extends Pick<CheckTrialOptions, 'onPhase' | 'signal'> {
  /**
   * Called whenever a `setup` has passed, with the commands that apply if all else passes too. They have all checks of CI,
   * so that a run which starts with them usually keeps them, and never has too few.
   */
  onOpen(choices: readonly DetectedSetting[]): void;
}

type Context = Pick<RunContext, 'environment' | 'project' | 'warn'>;

/** The trial of the first task of `run` that has commands. Undefined if there is nothing to try. */
export function trialOrderOf(
  { base, settings: { worktrees }, tasks }: PlannedRun,
  choices: readonly DetectedSetting[],
): TrialOrder | undefined {
  const task = tasks.find(
    (one): one is TrialOrder['task'] => (one.worktree?.verify ?? one.worktree?.setup) !== undefined,
  );
  // The queue does not run the checks of a single task on the base either.
  if (base === undefined || worktrees === undefined || task === undefined || isPerTask(task)) return undefined;
  return { base, choices, repository: worktrees.repository, root: worktrees.root, task };
}

/**
 * Returns the final verdict. If no commands pass, it has the first ones whose `setup` does.
 *
 * @throws the reason of `signal`
 */
export async function searchChecks(
  order: TrialOrder,
  options: CheckSearchOptions,
  context: Context,
): Promise<BaseVerdict> {
  const first = await tryChoices(order, [], options, context);
  if (first.kind !== 'failed') return first;
  const { environment } = context;
  const directory = join(order.repository, order.task.worktree.directory ?? '');
  let best: BaseVerdict = first;
  await findOtherCommands(first.failure, {
    environment,
    detect: (variants) => detectCommands(directory, environment, variants, order.base),
    isReplaceable: ({ value, what }) => findDetected(what, order)?.value === value,
    async findFailure(choices) {
      const verdict = await tryChoices(order, choices, options, context);
      if (verdict.kind !== 'failed') best = { ...verdict, kind: 'passed', failure: first.failure };
      else if (lacksSetup(best) && !lacksSetup(verdict)) best = verdict;
      return verdict.kind === 'failed' ? verdict.failure : undefined;
    },
  }).catch(ifSwarmError);
  return best;
}

/** Whether no `setup` has passed in the trial. */
export function lacksSetup(verdict: BaseVerdict): boolean {
  return verdict.kind === 'failed' && verdict.failure.phase === 'setup';
}

/**
 * Tries the commands of the plan with `choices` in their place, and leaves the outcome to the merge queue. Commands that have
 * passed on this machine are left to the queue, unless checks of CI must be chosen.
 */
async function tryChoices(
  order: TrialOrder,
  choices: readonly DetectedSetting[],
  { onOpen, ...options }: CheckSearchOptions,
  context: Context,
): Promise<BaseVerdict> {
  const detected = findDetected('verify', order);
  const tests = choices.find(({ what }) => what === 'verify') ?? detected;
  const checks = (detected?.ci && tests?.value && tests.ci?.checks) || [];
  const withChecks = (taken: readonly string[]): readonly DetectedSetting[] =>
    tests === undefined || taken.length === 0
      ? choices
      : [...choices.filter((one) => one !== tests), addCiChecks(tests, taken)];
  const task = withChoices(order.task, choices);
  if (checks.length === 0 && haveChecksPassed(order, toTriedTask(task))) return { kind: 'passed', choices };
  const onVerify = (): void => onOpen(withChecks(checks));
  const tried = await tryChecks({ ...order, task }, { ...options, checks, onVerify }, context);
  const final = tried.kind === 'passed' ? withChecks(tried.checks) : choices;
  const check = { commit: order.base, task: toTriedTask(withChoices(order.task, final)) };
  if (tried.outcome !== undefined) await leaveOutcome(order, check, tried.outcome);
  if (tried.kind === 'passed') await recordVerifyTime(order, check.task.worktree, tried.outcome.durationMs ?? 0);
  options.onPhase(tried.kind === 'passed' ? 'passed' : `${tried.failure.phase} has failed`);
  return tried.kind === 'passed'
    ? { kind: 'passed', choices: final }
    : { kind: 'failed', choices, failure: tried.failure };
}

/** The choice `tests` with some of its checks of CI. The tests come first, so that they also run where a check fails. */
function addCiChecks(tests: DetectedSetting, taken: readonly string[]): DetectedSetting {
  const { checks = [], others = [] } = tests.ci ?? {};
  const ci = { checks: checks.filter((check) => !taken.includes(check)), others };
  return {
    ...tests,
    ci,
    value: [tests.value, ...taken].join(' && '),
    reason: `${tests.reason}, and checks that CI runs`,
  };
}

/** The choice of a command, if the task has it and the user has not made it with a flag or in a file. */
function findDetected(what: DetectedSetting['what'], { choices, task }: TrialOrder): DetectedSetting | undefined {
  const choice = choices.find((one) => one.what === what);
  if (choice === undefined || choice.what === 'client' || choice.source !== undefined) return undefined;
  return (task.worktree[choice.what] ?? null) === choice.value ? choice : undefined;
}

function withChoices(task: TrialOrder['task'], choices: readonly DetectedSetting[]): TrialOrder['task'] {
  return { ...task, worktree: present({ ...task.worktree, ...toCommandKeys(choices) }) as WorktreeSpec };
}
