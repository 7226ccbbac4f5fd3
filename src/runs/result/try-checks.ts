/** Tries the `setup` and `verify` of a task outside a run, as a run checks its base. */

import { ifSwarmError, invariant, SwarmError } from '#base/errors/errors.ts';
import { outageOfError } from '#base/errors/outage.ts';
import { networkErrorIn } from '#base/shell/network-errors.ts';
import { OutputTail } from '#base/shell/output.ts';
import { present } from '#base/values/present.ts';
import { asPath, listText } from '#base/values/text.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import { confinementOf } from '#work/executors/trust/task-confinement.ts';
import type { RunPlace, Worktree } from '#work/git/place.ts';
import { checkVerify } from '#work/merge-queue/check.ts';
import { firstLine } from '#work/merge-queue/output.ts';
import { takeOutcome } from '#work/merge-queue/passes.ts';
import type { CheckOutcome, CheckPhase, PassedCheck } from '#work/merge-queue/port.ts';
import type { CheckedRepository } from '#work/worktree/checkout/check.ts';
import { newFiles } from '#work/worktree/commit/stage.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { leaveTrialCheckout, withDisposablePlace } from '#work/worktree/planning-checkout.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import type { RunContext } from '../record/context.ts';
import { verifyOnce } from './verify-commit.ts';

export interface TrialFailure {
  readonly phase: CheckPhase;
  readonly reason: string;
  /** The end of what the failed command printed. */
  readonly output?: string;
  /** Set if only the sandbox makes the command fail. `reason` then has the remedy. */
  readonly isBlocked?: true;
}

export interface CheckTrialOptions {
  readonly signal: AbortSignal;
  /** Called with a line of text when a command starts, or has to wait. */
  onPhase(line: string): void;
  /** Whether the user has just read the commands. `onPhase` then names them without quoting them. */
  readonly areShown?: boolean;
  /** Called when `setup` has passed. */
  onVerify?(): void;
  /** Further commands. After a pass each runs alone, in the checkout as `verify` has left it. */
  readonly checks?: readonly string[];
}

/** `outcome` is what the merge queue would have found. A failure that is not that of a command, such as an outage, has none. */
type TriedChecks =
  /** `checks` has those that pass and change no tracked file. `outcome` includes their time. */
  | { readonly kind: 'passed'; readonly outcome: PassedCheck; readonly checks: readonly string[] }
  | { readonly kind: 'failed'; readonly outcome?: CheckOutcome; readonly failure: TrialFailure };

type Context = Pick<RunContext, 'environment' | 'project' | 'warn'>;

/** A task as `tryChecks` checks it. Without a `verify`, a check would not run `setup` either. */
export function toTriedTask({ worktree, ...task }: TaskSpec): CheckedTask {
  invariant(worktree !== undefined, 'a tried task has a worktree');
  const { testReport: _ofVerify, ...others } = worktree;
  const tried = worktree.verify === undefined ? { ...others, verify: 'true' } : worktree;
  return { ...task, taskId: qualifiedId(worktree.run, task.id), attempts: 1, worktree: tried };
}

/**
 * Runs the commands of `task`, which the user must have allowed, in a disposable checkout of `base`. An outage counts as
 * a failure. The checkout and the output of `setup` are left to the next trial or run; without one, call `discardTrials`.
 *
 * @throws the reason of `signal`
 */
export async function tryChecks(
  { base, repository, root, task }: Omit<CheckedRepository, 'notes'> & { readonly task: TaskSpec },
  options: CheckTrialOptions,
  context: Context,
): Promise<TriedChecks> {
  const { areShown, onPhase, onVerify, signal } = options;
  const { environment, project, warn } = context;
  const triedTask = toTriedTask(task);
  const { worktree } = triedTask;
  // What an earlier trial has left for a merge queue must not answer for this one.
  await takeOutcome({ repository }, { commit: base, task: triedTask });
  // The output of `setup` is collected here, because the error for an outage does not include it.
  const setupOutput = new OutputTail();
  let phase: CheckPhase = worktree.setup === undefined ? 'verify' : 'setup';
  const onCommand = (next: CheckPhase): void => {
    phase = next;
    if (next === 'verify') onVerify?.();
    const command = task.worktree?.[next];
    if (command === undefined) return;
    const quoted = next === 'setup' ? firstLine(command) : command.trimEnd();
    onPhase(areShown ? `running ${next}` : `${next}: ${quoted}`);
  };
  const onWait = (reason: string | undefined): unknown => reason !== undefined && onPhase(reason);
  const tried = await withDisposablePlace({ commit: base, repository, root, signal, warn }, async (place) => {
    const checked = await verifyOnce(base, {
      place,
      task: { ...task, worktree: { ...worktree, run: place.run } },
      environment,
      stateDir: project.state,
      verifyJobs: undefined,
      signal,
      onOutput: () => undefined,
      onPhase: onCommand,
      onSetupOutput: (text) => setupOutput.add(text),
      onTurn: onWait,
      onWait,
    });
    const concluded =
      checked.kind === 'failed'
        ? describeFailure(checked, phase)
        : await concludePass(checked, { ...options, place, task }, context);
    await leaveTrialCheckout(place);
    return concluded;
  }).catch((error: unknown): TriedChecks => {
    if (!(error instanceof SwarmError)) throw error;
    if (outageOfError(error)?.cause === 'sandbox')
      return { kind: 'failed', failure: { phase, reason: error.message, output: '', isBlocked: true } };
    const advice =
      networkErrorIn(setupOutput.text) === undefined ? '' : '; check the network, and your proxy and registry settings';
    return { kind: 'failed', failure: { phase, reason: `${error.message}${advice}`, output: setupOutput.text } };
  });
  signal.throwIfAborted();
  return tried;
}

function describeFailure(checked: Exclude<CheckOutcome, PassedCheck>, phase: CheckPhase): TriedChecks {
  const { output, reason, whole } = checked.failure;
  // The queue compares failures by their reason without its advice.
  const outcome = { ...checked, failure: { ...checked.failure, reason: whole?.reason ?? reason } };
  return { kind: 'failed', outcome, failure: { phase, reason, output } };
}

/** Examines the checkout of `place` as a passing `verify` has left it, and runs each of the `checks` there. */
async function concludePass(
  pass: PassedCheck,
  {
    checks = [],
    onPhase,
    place,
    signal,
    task,
  }: CheckTrialOptions & { readonly place: RunPlace; readonly task: TaskSpec },
  { environment, project, warn }: Context,
): Promise<TriedChecks> {
  const checkout = await openCheckout(place);
  try {
    await warnOfOutput(checkout, warn).catch(ifSwarmError);
    const passed: string[] = [];
    let { durationMs = 0 } = pass;
    for (const command of checks) {
      onPhase(`check of CI: ${command}`);
      const outcome = await checkVerify(checkout, command, {
        confinement: confinementOf(task, { environment, swarmRoot: project.state, workspace: place.repository }),
        environment: taskEnvironment(task, environment, checkout),
        jobs: undefined,
        onOutput: () => undefined,
        signal,
        ...present({ directory: task.worktree?.directory }),
      });
      if (outcome.kind === 'failed') onPhase(outcome.failure.reason);
      else if (outcome.notice !== undefined) onPhase('it changes tracked files');
      else {
        passed.push(command);
        durationMs += outcome.durationMs ?? 0;
      }
    }
    return { kind: 'passed', outcome: { ...pass, durationMs }, checks: passed };
  } finally {
    checkout.release();
  }
}

/** Names the files that `verify` has left in the checkout, and that a task would commit as its agent's. */
async function warnOfOutput(checkout: Worktree, warn: RunContext['warn']): Promise<void> {
  const files = await newFiles(checkout, undefined);
  if (files.length === 0) return;
  const risk = 'An agent that runs your tests may commit them; add them to .gitignore, and commit that';
  warn(`verify creates files that git does not ignore: ${listText(files.map(asPath), 3)}. ${risk}`);
}
