/** The options of a landing, and the helpers that run one of its steps while this process holds the merge queue. */

import { availableParallelism } from 'node:os';
import { hasCode, hasExternalCode, isTransient, messageOf, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { RunJson } from '#domain/run/run.ts';
import { refusalOf } from '#integrations/pull-request/push.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import {
  type Blocker,
  type Delivery,
  type DeliveryOperation,
  isMismatch,
  type LandingActor,
  type Refusal,
} from '#views/landing-outcome.ts';
import { resultBranch } from '#work/git/place.ts';
import type { LogEntry } from '#work/worktree/record/task-commits.ts';
import { divideResult } from '#work/worktree/result/base-commits.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { settingsOf } from '../record/settings.ts';
import type { NamedCommit } from '../result/landing-base.ts';
import { readResultWork } from '../result/result-work.ts';
import { type HeldResult, type ResultOptions, withResult } from './held-result.ts';
import { type LandingPort, SYSTEM_PORT } from './port.ts';

export interface LanderOptions {
  readonly context: RunContext;
  readonly run: RunJson;
  /** The run's worktree settings, with the target of this landing. */
  readonly worktrees: RunWorktrees;
  readonly store: RunStore;
  /** Who lands. `whyOtherLogin` says how the login of a stand-in on the forge differs from that of the run's user, if it does. */
  readonly by:
    | { readonly kind: Exclude<LandingActor, 'stand-in'> }
    | { readonly kind: 'stand-in'; whyOtherLogin(): Promise<string | undefined> };
  /** Aborts `verify` and waiting, and prevents a pull request. */
  readonly signal: AbortSignal;
  readonly onEvent: RunListener;
  /** Default: the clock and git of this process. */
  readonly port?: LandingPort;
}

export type StepOptions = LanderOptions &
  Pick<ResultOptions, 'checkedCommits' | 'hasEnded' | 'port'> & {
    /** The commit that this host has pushed before it closed the run. */
    readonly pushedHead?: string | undefined;
  };

/** The value of a step, and the notices that it has for the user. */
export interface Noted<T> {
  readonly value: T;
  readonly notices: readonly string[];
}

/** Completes the options for all steps of one landing. */
export function stepOptionsOf(options: LanderOptions): StepOptions {
  const { kind } = options.by;
  return { port: SYSTEM_PORT, ...options, checkedCommits: new Set(), hasEnded: kind === 'returned' || kind === 'user' };
}

/** Calls `use` while holding the merge queue. An error of git is returned as a refusal; an error of the log is thrown. */
export function tryHolding<T>(
  options: StepOptions,
  use: (result: HeldResult) => Promise<T>,
): Promise<Noted<T | Refusal>> {
  return holding(options, use, (error): Refusal => {
    if (options.signal.aborted && hasCode(error, 'STOPPED')) return { kind: 'interrupted' };
    if (!hasExternalCode(error) && !hasCode(error, 'SANDBOX_UNAVAILABLE') && !isTransient(error)) throw error;
    return errorRefusal(error);
  });
}

/** The refusal for an error of git, a remote or the forge. */
export function errorRefusal(error: unknown): Refusal {
  const refused = present({ refused: error instanceof SwarmError ? refusalOf(error) : undefined });
  return {
    kind: 'error',
    reason: messageOf(error),
    ...refused,
    ...(hasCode(error, 'UNAVAILABLE') && { isOutage: true }),
  };
}

/** Moves the result branch to the head that the log records, without waiting for a lock or a remote. Returns notices for the user. */
export async function syncBranches(options: StepOptions): Promise<readonly string[]> {
  if ((await options.store.queue()) === undefined) return [];
  const lagging = (error: unknown): string[] => {
    if (!hasExternalCode(error) && !hasCode(error, 'STOPPED')) throw error;
    const branch = resultBranch(options.run.id);
    return [`${branch} may lack merged work until the run is resumed or landed: ${messageOf(error)}`];
  };
  const { notices, value } = await holding({ ...options, signal: AbortSignal.abort() }, async () => [], lagging);
  return [...notices, ...value];
}

/** The outcome of a delivery that `blocker` has stopped. */
export async function failedAt(
  operation: DeliveryOperation,
  blocker: Blocker,
  { hasEnded, port, signal, worktrees }: StepOptions,
): Promise<Delivery> {
  // An interrupted host gives no mismatch to an agent, so its run must stay resumable.
  const isForAgent = isMismatch(blocker) || blocker.kind === 'pull-branch-moved';
  if (isForAgent && signal.aborted && !hasEnded)
    return { kind: 'blocked', operation, refusal: { kind: 'interrupted' } };
  if (!isMismatch(blocker)) return { kind: 'blocked', operation, refusal: blocker };
  const merge = await port.mergeCommand(worktrees, blocker.into, resultBranch(worktrees.run));
  return { kind: 'mismatched', operation, mismatch: blocker, merge };
}

/** The user's commits that the result builds on and `branch` lacks. */
export async function baseLackedBy(
  { context, store, worktrees }: LanderOptions,
  branch: NamedCommit | undefined,
): Promise<readonly LogEntry[]> {
  const head = (await store.queue())?.head;
  if (branch === undefined || head === undefined) return [];
  return (await divideResult(worktrees, { head, target: branch.commit }, await readResultWork(context, store))).base;
}

async function holding<T, Failure>(
  options: StepOptions,
  use: (result: HeldResult) => Promise<T>,
  onError: (error: unknown) => Failure,
): Promise<Noted<T | Failure>> {
  const { context, run, store, worktrees } = options;
  const settings = settingsOf(context.project, run);
  const notices = new Set<string>();
  const resultOptions: ResultOptions = {
    ...options,
    place: { repository: worktrees.repository, root: worktrees.root, run: run.id },
    base: run.base ?? 'HEAD',
    readWork: () => readResultWork(context, store),
    findMissingRevert: (shipment) => options.port.findMissingRevert({ context, place: worktrees, run }, shipment),
    remote: settings.worktrees?.remote,
    environment: context.environment,
    stateDir: context.project.state,
    verifyJobs: settings.roster.verifyJobs,
    trialJobs: settings.roster.verifyJobs ?? Math.min(settings.roster.nodes.length, availableParallelism()),
    onNotice: (notice) => notices.add(notice),
  };
  const value = await withResult(resultOptions, use).catch(onError);
  return { value, notices: [...notices] };
}
