/** Tries the checks of a plan on its base before the run starts, and other detected commands if they fail. */

import { join } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { sleep, whenAborted } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { isPerTask } from '#consensus/tasks/queue/check-key.ts';
import type { CheckedTask } from '#consensus/tasks/queue/queue-view.ts';
import { qualifiedId } from '#consensus/tasks/task/task-id.ts';
import type { WorktreeSpec } from '#consensus/tasks/task/worktree.ts';
import { haveChecksPassed, leavePass } from '#work/merge-queue/passes.ts';
import type { CheckedRepository } from '#work/worktree/checkout/check.ts';
import { findPython, prefixOf } from '#work/worktree/isolation/python.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import { detectCommands } from '../config/detect/commands.ts';
import type { Variant } from '../config/detect/ecosystem.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import { type CheckTrialOptions, type TrialFailure, tryChecks, withSomeVerify } from '../result/try-checks.ts';

/** The longest time for which the start of a run waits for the trial. */
export const MAX_TRIAL_WAIT_MS: Millis = 5 * 60_000;

/** What the trial has shown. With `usable`, the commands have passed, now or earlier, or there is nothing to try. */
export type BaseVerdict =
  | { readonly kind: 'usable' }
  /** Only other commands pass. `choices` has those that differ, and `failure` is that of the plan's. */
  | { readonly kind: 'replaced'; readonly choices: readonly DetectedSetting[]; readonly failure: TrialFailure }
  /** `unfinished` has the other commands that were still running when the wait ended. */
  | { readonly kind: 'failed'; readonly failure: TrialFailure; readonly unfinished?: readonly DetectedSetting[] }
  | { readonly kind: 'unfinished' };

/** A trial that has started. */
export interface BaseTrial {
  /** Waits for the verdict, and ends the trial after `limitMs` or when `signal` is aborted. */
  finish(options: { readonly signal?: AbortSignal; readonly limitMs?: Millis }): Promise<BaseVerdict>;
}

interface Subject extends Omit<CheckedRepository, 'notes'> {
  readonly task: TaskSpec & { readonly worktree: WorktreeSpec };
  /** The commands of the plan, with their origin. */
  readonly choices: readonly DetectedSetting[];
}

type Context = Pick<RunContext, 'environment' | 'project' | 'warn'>;

/**
 * Starts to try the checks of the first task of `run`, unless they have passed on this machine. The user must have
 * allowed them, and the caller must `finish` the trial.
 */
export function startBaseTrial(
  { base, settings: { worktrees }, tasks }: PlannedRun,
  { choices, onPhase }: Pick<Subject, 'choices'> & Pick<CheckTrialOptions, 'onPhase'>,
  context: Context,
): BaseTrial {
  const task = tasks.find((one): one is Subject['task'] => (one.worktree?.verify ?? one.worktree?.setup) !== undefined);
  // The queue does not run the checks of a single task on the base either.
  if (base === undefined || worktrees === undefined || task === undefined || isPerTask(task))
    return { finish: async () => ({ kind: 'usable' }) };
  const stop = new AbortController();
  let verdict: BaseVerdict = { kind: 'unfinished' };
  const search = async (): Promise<void> => {
    const subject = { ...worktrees, base, choices, task };
    for await (verdict of verdictsOn(subject, { onPhase, signal: stop.signal }, context));
  };
  // A bug is thrown by `finish`, so that it cannot end a planner that has been paid for.
  const ended = Promise.allSettled([search().catch((error: unknown) => stop.signal.aborted || ifSwarmError(error))]);
  return {
    async finish({ limitMs = MAX_TRIAL_WAIT_MS, signal = stop.signal }) {
      await Promise.race([ended, sleep(limitMs, stop.signal), whenAborted(signal, stop.signal)]);
      stop.abort();
      const [end] = await ended;
      if (end.status === 'rejected') throw end.reason;
      return verdict;
    },
  };
}

/** Yields the verdict so far whenever it changes. Each variant that is tried keeps those before it. */
async function* verdictsOn(
  subject: Subject,
  options: CheckTrialOptions,
  context: Context,
): AsyncGenerator<BaseVerdict> {
  const failure = await findFailure(subject, options, context);
  if (failure === undefined) return yield { kind: 'usable' };
  yield { kind: 'failed', failure };
  options.onPhase(`${failure.phase} has failed`);
  const directory = join(subject.repository, subject.task.worktree.directory ?? '');
  const detect = (variants: readonly Variant[]) =>
    detectCommands(directory, context.environment, variants, subject.base);
  const usual = await detect([]);
  const seen = new Set<Variant>();
  let latest = { failure, variants: [] as readonly Variant[], choices: [] as readonly DetectedSetting[] };
  for (;;) {
    const variant = variantsFor(latest.failure, context).find((one) => !seen.has(one));
    if (variant === undefined) return yield { kind: 'failed', failure };
    seen.add(variant);
    const variants = [...latest.variants, variant];
    const choices = (await detect(variants)).filter((choice) => !includesCommand(usual, choice));
    const isNew = choices.some((choice) => !includesCommand(latest.choices, choice));
    if (!isNew || !choices.every(({ what }) => isDetected(what, subject, usual))) continue;
    yield { kind: 'failed', failure, unfinished: choices };
    const next = await findFailure({ ...subject, task: withChoices(subject.task, choices) }, options, context);
    if (next === undefined) return yield { kind: 'replaced', choices, failure };
    latest = { failure: next, variants, choices };
  }
}

/** The variants that may help after a failure, the most likely first. */
function variantsFor({ output = '', phase }: TrialFailure, { environment }: Context): readonly Variant[] {
  const python = findPython(environment);
  return [
    ...(phase === 'setup' && /\bERESOLVE\b/.test(output) ? (['legacy-peers'] as const) : []),
    ...(phase === 'verify' ? (['build-first'] as const) : []),
    ...(python !== undefined && prefixOf(python) !== undefined ? (['active-python'] as const) : []),
  ];
}

function includesCommand(choices: readonly DetectedSetting[], { value, what }: DetectedSetting): boolean {
  return choices.some((one) => one.what === what && one.value === value);
}

/** Whether the task has the `usual` command, and the user has not chosen it with a flag or in a file. */
function isDetected(what: DetectedSetting['what'], { choices, task }: Subject, usual: readonly DetectedSetting[]) {
  const choice = choices.find((one) => one.what === what);
  if (choice === undefined || choice.what === 'client' || choice.source !== undefined) return false;
  return includesCommand(usual, choice) && (task.worktree[choice.what] ?? null) === choice.value;
}

function withChoices(task: Subject['task'], choices: readonly DetectedSetting[]): Subject['task'] {
  const commands = Object.fromEntries(choices.map(({ value, what }) => [what, value ?? undefined]));
  return { ...task, worktree: present({ ...task.worktree, ...commands }) as WorktreeSpec };
}

/** Tries the checks unless they have passed before, and leaves a pass to the merge queue. */
async function findFailure(
  subject: Subject,
  options: CheckTrialOptions,
  context: Context,
): Promise<TrialFailure | undefined> {
  const { base: commit, task: spec } = subject;
  const taskId = qualifiedId(spec.worktree.run, spec.id);
  const task: CheckedTask = { ...spec, taskId, attempts: 1, worktree: withSomeVerify(spec.worktree) };
  if (haveChecksPassed(subject, task)) return undefined;
  const outcome = await tryChecks(subject, options, context);
  if (outcome.kind === 'failed') return outcome.failure;
  options.onPhase('passed');
  await leavePass(subject, { commit, task }, outcome);
  return undefined;
}
