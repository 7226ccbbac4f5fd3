/** Tries the `setup` and `verify` of a task outside a run, as a run checks its base. */

import { ifSwarmError, invariant, SwarmError } from '#base/errors/errors.ts';
import { outageOfError } from '#base/errors/outage.ts';
import { networkErrorIn } from '#base/shell/network-errors.ts';
import { OutputTail } from '#base/shell/output.ts';
import { present } from '#base/values/present.ts';
import { asPath, listText } from '#base/values/text.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import type { WorktreeSpec } from '#consensus/tasks/task/worktree.ts';
import type { RunPlace } from '#work/git/place.ts';
import { firstLine } from '#work/merge-queue/output.ts';
import type { CheckPhase, PassedCheck } from '#work/merge-queue/port.ts';
import type { CheckedRepository } from '#work/worktree/checkout/check.ts';
import { newFiles } from '#work/worktree/commit/stage.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { leaveTrialCheckout, withDisposablePlace } from '#work/worktree/planning-checkout.ts';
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
}

/** The settings that `tryChecks` uses for a task. Without a `verify`, a check would not run `setup` either. */
export function withSomeVerify(worktree: WorktreeSpec): WorktreeSpec {
  const { testReport: _ofVerify, ...others } = worktree;
  return worktree.verify === undefined ? { ...others, verify: 'true' } : worktree;
}

/**
 * Runs the commands of `task`, which the user must have allowed, in a disposable checkout of `base`. An outage counts as
 * a failure. The checkout and the output of `setup` are left to the next trial or run; without one, call `discardTrials`.
 *
 * @throws the reason of `signal`
 */
export async function tryChecks(
  { base, repository, root, task }: Omit<CheckedRepository, 'notes'> & { readonly task: TaskSpec },
  { areShown, onPhase, signal }: CheckTrialOptions,
  { environment, project, warn }: Pick<RunContext, 'environment' | 'project' | 'warn'>,
): Promise<PassedCheck | { readonly kind: 'failed'; readonly failure: TrialFailure }> {
  const { worktree } = task;
  invariant(worktree !== undefined, 'a tried task has a worktree');
  // The output of `setup` is collected here, because the error for an outage does not include it.
  const setupOutput = new OutputTail();
  let phase: CheckPhase = worktree.setup === undefined ? 'verify' : 'setup';
  const onCommand = (next: CheckPhase): void => {
    phase = next;
    const command = worktree[next];
    if (command === undefined) return;
    const quoted = next === 'setup' ? firstLine(command) : command.trimEnd();
    onPhase(areShown ? `running ${next}` : `${next}: ${quoted}`);
  };
  const onWait = (reason: string | undefined): unknown => reason !== undefined && onPhase(reason);
  const outcome = await withDisposablePlace({ commit: base, repository, root, signal, warn }, async (place) => {
    const checked = await verifyOnce(base, {
      place,
      task: { ...task, worktree: { ...withSomeVerify(worktree), run: place.run } },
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
    if (checked.kind === 'passed') await warnOfOutput(place, warn).catch(ifSwarmError);
    await leaveTrialCheckout(place);
    return checked;
  }).catch((error: unknown) => {
    if (!(error instanceof SwarmError)) throw error;
    if (outageOfError(error)?.cause === 'sandbox')
      return { kind: 'failed', failure: { reason: error.message, output: '', isBlocked: true } } as const;
    const advice =
      networkErrorIn(setupOutput.text) === undefined ? '' : '; check the network, and your proxy and registry settings';
    return { kind: 'failed', failure: { reason: `${error.message}${advice}`, output: setupOutput.text } } as const;
  });
  signal.throwIfAborted();
  if (outcome.kind === 'passed') return outcome;
  const { failure } = outcome;
  const isBlocked = 'isBlocked' in failure || undefined;
  return {
    kind: 'failed',
    failure: { phase, reason: failure.reason, output: failure.output, ...present({ isBlocked }) },
  };
}

/** Names the files that `verify` has left in the checkout of `place`, and that a task would commit as its agent's. */
async function warnOfOutput(place: RunPlace, warn: RunContext['warn']): Promise<void> {
  const checkout = await openCheckout(place);
  try {
    const files = await newFiles(checkout, undefined);
    if (files.length === 0) return;
    const risk = 'An agent that runs your tests may commit them; add them to .gitignore, and commit that';
    warn(`verify creates files that git does not ignore: ${listText(files.map(asPath), 3)}. ${risk}`);
  } finally {
    checkout.release();
  }
}
