/** Runs `setup` in the worktree of a task. */
import { lstatSync } from 'node:fs';
import { resolve } from 'node:path';
import { present } from '#base/values/present.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { checkSetup } from '../../merge-queue/check.ts';
import type { CheckOutcome } from '../../merge-queue/port.ts';
import { ruleOutOutage } from '../../merge-queue/setup-outage.ts';
import { uncommittedWork } from '../../worktree/files/provenance.ts';
import { removeAll } from '../../worktree/files/remove-all.ts';
import { endDaemons } from '../../worktree/isolation/daemons.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import { despiteOutages, untilOthersMayTry } from './outages.ts';

/** Whether a worktree has been used. A `fresh` one was just checked out, and has neither conflicts nor an agent's files. */
export type WorktreeState = 'fresh' | 'used';

/**
 * Runs `setup` if the worktree needs it, waits out outages, and returns any other failure. Watchers see the output of
 * `setup` only after such a failure.
 */
export async function setUpWorktree(attempt: ActiveAttempt, state: WorktreeState): Promise<Failure | undefined> {
  const { confinement, environment, host, lease, measure, report, setupKey, signal, spec, worktree } = attempt;
  const { directory, setup } = spec;
  if (setup === undefined) return undefined;
  const shown = new Set<string>();
  // Each line is shown once, because every try during an outage would repeat the same lines.
  const onOutput = (text: string): void => {
    if (!shown.has(text)) report(text, 'check');
    shown.add(text);
  };
  const onSetupOutput = (text: string): void => host.transcript?.record({ type: 'check', text });
  // Reused output may have caused an earlier failure, but unfinished work could make the command fail.
  const hasFailed = attempt.task.history?.some(({ outcome }) => outcome === 'failed' || outcome === 'parked') === true;
  const isFresh = hasFailed && (await uncommittedWork(worktree)).length === 0;
  const step = {
    confinement,
    environment,
    inputs: spec.setupInputs,
    isFresh,
    onOutput,
    signal,
    ...present({ directory }),
  };
  const check = { ...step, setup, setupKey, commit: state === 'fresh' ? await cleanCommitOf(attempt) : undefined };
  let leftovers: readonly string[] = [];
  const run = async (): Promise<CheckOutcome> => {
    // A command such as `mkdir build && npm ci` would fail on what its last try has left.
    if (leftovers.length > 0) await removeAll(leftovers);
    const startedAt = Date.now();
    let failure: Failure | undefined;
    let hasPassed = false;
    try {
      failure = await checkSetup(worktree, setup, { ...step, onSetupOutput, timeline: attempt.timeline });
      hasPassed = failure === undefined;
    } finally {
      // Leftovers are listed now, because a user may add files during the wait. A full disk throws, hence `finally`.
      if (state === 'fresh' && !hasPassed && !signal.aborted) leftovers = await listCreatedSince(worktree, startedAt);
    }
    return failure === undefined ? { kind: 'passed', output: '' } : { kind: 'failed', failure };
  };
  const runAndDiagnose = async (): Promise<CheckOutcome> => {
    const outcome = await ruleOutOutage(worktree, check, run);
    if (outcome.kind === 'failed' && !host.mayLeaveBase?.())
      await attempt.ruleOutSandbox(outcome.failure, check.commit);
    return outcome;
  };
  const untilDecided = async (): Promise<Failure | undefined> => {
    const outageOf = state === 'fresh' ? untilOthersMayTry(host) : undefined;
    const outcome = await despiteOutages(attempt, runAndDiagnose, outageOf);
    if (outcome.kind !== 'failed') return undefined;
    const output = outcome.failure.output.trimEnd();
    if (output !== '') for (const source of ['check', 'failure'] as const) lease.showProgress(`${output}\n`, source);
    return outcome.failure;
  };
  return measure('setup', untilDecided, (failure) => ({ error: failure?.reason }));
}

/** The commit that the worktree has checked out. Undefined if a pre hook has added files, which a clean checkout lacks. */
async function cleanCommitOf({ host, worktree }: ActiveAttempt): Promise<string | undefined> {
  if (host.hooks.length > 0 && (await uncommittedWork(worktree)).length > 0) return undefined;
  return (await gitIn(worktree, ['rev-parse', 'HEAD'])).stdout.trim();
}

async function listCreatedSince(worktree: Worktree, time: number): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['ls-files', '--others', '--directory', '-z']);
  const paths = stdout
    .split('\0')
    .slice(0, -1)
    .map((name) => resolve(worktree.path, name));
  return paths.filter((path) => (lstatSync(path, { throwIfNoEntry: false })?.birthtimeMs ?? 0) > time);
}

/** Ends the processes that `setup` has left running in the worktree. The next `setup` starts them again. */
export async function endSetupDaemons({ spec, worktree }: ActiveAttempt): Promise<void> {
  if (spec.setup !== undefined) await endDaemons(worktree);
}
