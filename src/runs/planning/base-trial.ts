/** Tries the checks of a plan on its base before the run starts: other detected commands if they fail, and then the checks of CI. */

import { join } from 'node:path';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { sleep, whenAborted } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { isPerTask } from '#consensus/tasks/queue/check-key.ts';
import type { CheckedTask } from '#consensus/tasks/queue/queue-view.ts';
import { qualifiedId } from '#consensus/tasks/task/task-id.ts';
import type { WorktreeSpec } from '#consensus/tasks/task/worktree.ts';
import { haveChecksPassed, leaveOutcome } from '#work/merge-queue/passes.ts';
import type { CheckedRepository } from '#work/worktree/checkout/check.ts';
import { type DetectedSetting, toCommandKeys } from '../config/detect/choice.ts';
import { detectCommands } from '../config/detect/commands.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import { type CheckTrialOptions, type TrialFailure, tryChecks, withSomeVerify } from '../result/try-checks.ts';
import { addCiChecks } from './ci-trial.ts';
import { searchOtherCommands } from './other-commands.ts';

/** The longest time for which the start of a run waits for the trial. */
export const MAX_TRIAL_WAIT_MS: Millis = 5 * 60_000;

/** What the trial has shown. With `usable`, the commands have passed, now or earlier, or there is nothing to try. */
export type BaseVerdict =
  | { readonly kind: 'usable' }
  /** `choices` has the commands that differ. `failure` is that of the plan's; without it, `verify` has only gained checks of CI. */
  | { readonly kind: 'replaced'; readonly choices: readonly DetectedSetting[]; readonly failure?: TrialFailure }
  /** `unfinished` has the other commands that were still running when the wait ended. */
  | { readonly kind: 'failed'; readonly failure: TrialFailure; readonly unfinished?: readonly DetectedSetting[] }
  | { readonly kind: 'unfinished' };

/** A trial that has started. */
export interface BaseTrial {
  /** Aborted with a SwarmError BAD_INPUT as soon as the base is known to fail only because of the sandbox. */
  readonly blocked: AbortSignal;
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
  const blocked = new AbortController();
  // The queue does not run the checks of a single task on the base either.
  if (base === undefined || worktrees === undefined || task === undefined || isPerTask(task))
    return { blocked: blocked.signal, finish: async () => ({ kind: 'usable' }) };
  const stop = new AbortController();
  let verdict: BaseVerdict = { kind: 'unfinished' };
  const search = async (): Promise<void> => {
    const subject = { ...worktrees, base, choices, task };
    const options = { onPhase, signal: stop.signal };
    for await (verdict of verdictsOn(subject, options, context));
    if (verdict.kind === 'failed' && verdict.failure.isBlocked)
      blocked.abort(new SwarmError('BAD_INPUT', verdict.failure.reason));
    verdict = await withCiChecks(verdict, { ...subject, ...options }, context);
  };
  // A bug is thrown by `finish`, so that it cannot end a planner that has been paid for.
  const ended = Promise.allSettled([search().catch((error: unknown) => stop.signal.aborted || ifSwarmError(error))]);
  return {
    blocked: blocked.signal,
    async finish({ limitMs = MAX_TRIAL_WAIT_MS, signal = stop.signal }) {
      await Promise.race([ended, sleep(limitMs, stop.signal), whenAborted(signal, stop.signal)]);
      stop.abort();
      const [end] = await ended;
      if (end.status === 'rejected') throw end.reason;
      return verdict;
    },
  };
}

/** Yields the verdict so far whenever it changes. */
async function* verdictsOn(
  subject: Subject,
  options: CheckTrialOptions,
  context: Context,
): AsyncGenerator<BaseVerdict> {
  const failure = await findFailure(subject, options, context);
  if (failure === undefined) return yield { kind: 'usable' };
  yield { kind: 'failed', failure };
  options.onPhase(`${failure.phase} has failed`);
  const { environment } = context;
  const directory = join(subject.repository, subject.task.worktree.directory ?? '');
  const search = searchOtherCommands(failure, {
    environment,
    detect: (variants) => detectCommands(directory, environment, variants, subject.base),
    isReplaceable: ({ value, what }) => findDetected(what, subject)?.value === value,
    findFailure: (choices) => findFailure({ ...subject, task: withChoices(subject.task, choices) }, options, context),
  });
  for await (const { choices, passed } of search) {
    if (passed) return yield { kind: 'replaced', choices, failure };
    yield { kind: 'failed', failure, unfinished: choices };
  }
  yield { kind: 'failed', failure };
}

/** The choice of a command, if the task has it and the user has not made it with a flag or in a file. */
function findDetected(what: DetectedSetting['what'], { choices, task }: Subject): DetectedSetting | undefined {
  const choice = choices.find((one) => one.what === what);
  if (choice === undefined || choice.what === 'client' || choice.source !== undefined) return undefined;
  return (task.worktree[choice.what] ?? null) === choice.value ? choice : undefined;
}

/** Adds to a `verify` that passes those checks of CI that pass too, and change no file. */
async function withCiChecks(
  verdict: BaseVerdict,
  trial: Subject & CheckTrialOptions,
  context: Context,
): Promise<BaseVerdict> {
  const detected = findDetected('verify', trial);
  if (detected?.ci === undefined || (verdict.kind !== 'usable' && verdict.kind !== 'replaced')) return verdict;
  const replaced = verdict.kind === 'replaced' ? verdict.choices : [];
  const others = replaced.filter(({ what }) => what !== 'verify');
  const tests = replaced.find(({ what }) => what === 'verify') ?? detected;
  const verify = await addCiChecks(tests, async (value) => {
    const subject = { ...trial, task: withChoices(trial.task, [...others, { ...tests, value }]) };
    // The first trial has named the files that the tests write.
    const outcome = await tryAndLeavePass(subject, trial, { ...context, warn: () => undefined });
    const problem = outcome.kind === 'failed' ? outcome.failure.reason : outcome.notice && 'it changes tracked files';
    if (problem === undefined) return 'passes';
    trial.onPhase(problem);
    return outcome.kind === 'failed' ? 'fails' : 'changes';
  });
  return verify === undefined ? verdict : { ...verdict, kind: 'replaced', choices: [...others, verify] };
}

function withChoices(task: Subject['task'], choices: readonly DetectedSetting[]): Subject['task'] {
  return { ...task, worktree: present({ ...task.worktree, ...toCommandKeys(choices) }) as WorktreeSpec };
}

type Outcome = Awaited<ReturnType<typeof tryChecks>>;

/** Tries the checks unless they have passed before. */
async function findFailure(
  subject: Subject,
  options: CheckTrialOptions,
  context: Context,
): Promise<TrialFailure | undefined> {
  if (haveChecksPassed(subject, checkedTaskOf(subject))) return undefined;
  const outcome = await tryAndLeavePass(subject, options, context);
  return outcome.kind === 'failed' ? outcome.failure : undefined;
}

/** Tries the checks, and leaves a pass to the merge queue. */
async function tryAndLeavePass(subject: Subject, options: CheckTrialOptions, context: Context): Promise<Outcome> {
  const outcome = await tryChecks(subject, options, context);
  if (outcome.kind === 'failed') return outcome;
  options.onPhase('passed');
  await leaveOutcome(subject, { commit: subject.base, task: checkedTaskOf(subject) }, outcome);
  return outcome;
}

function checkedTaskOf({ task }: Subject): CheckedTask {
  return {
    ...task,
    taskId: qualifiedId(task.worktree.run, task.id),
    attempts: 1,
    worktree: withSomeVerify(task.worktree),
  };
}
