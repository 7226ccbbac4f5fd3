/** Lands a run that has ended, from outside its host. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { counted } from '#base/values/text.ts';
import { wholeGoal } from '#domain/goal/specification.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { hasEnded, pullRequestOf, type RunJson } from '#domain/run/run.ts';
import { readIssueChanges } from '#integrations/issues/changes.ts';
import { removeIfOnlyLock, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { describeReading } from '#views/fixed-issues.ts';
import { notLandedText } from '#views/landing-text.ts';
import { requestName } from '#views/request-name.ts';
import { takeRunLock } from '../host/lock.ts';
import { landOnce, landsAsPullRequest, type TryOptions } from '../land/land-once.ts';
import { hasLanded, type Landing, type LandingOutcome, landingOf } from '../land/landing-outcome.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { readPlannedGoal } from '../project/items.ts';
import type { NamedRun } from '../project/run.ts';
import { checkOutsideRun } from '../record/own-work.ts';
import { settingsOf } from '../record/settings.ts';
import { watchStopRequest } from '../record/stop-request.ts';
import { tellIssuesOfRun } from '../result/issue-comments.ts';
import { readRecordedPulls } from '../result/open-pulls.ts';
import { withStore } from './ended-store.ts';
import { hostLandingRun, planLandingRun } from './landing-run.ts';

export interface LandOptions extends TryOptions {
  /** False leaves the issues that get no pull request without a comment. Default: as when the run started. */
  readonly comment?: boolean | undefined;
  /** Called before a run is started to resolve a conflict. May restrict that run, or throw to prevent it. */
  beforeAgent?(run: PlannedRun): Promise<PlannedRun>;
}

/** The outcome of one try to land. `agent` is the run that can make the landing succeed, or the reason why there is none. */
interface Attempt {
  readonly outcome: LandingOutcome;
  readonly agent?: PlannedRun | string;
}

/**
 * Lands the result of a run that has ended. Landing it again has no effect. If the result does not work with new commits on
 * the target, this hosts a further run in which an agent fixes that.
 *
 * @throws SwarmError BAD_INPUT for an invalid target; WRONG_STATE if the run is unfinished, has nothing to land,
 *   or its result was not accepted; UNAVAILABLE for an outage of the remote or the forge; SANDBOX_UNAVAILABLE.
 */
export async function landEndedRun(run: NamedRun, options: LandOptions): Promise<Landing> {
  const { context, record } = run;
  const { id, key } = record;
  checkOutsideRun('land', id, context.environment);
  checkLandable(record);
  await warnOfIssueChanges(run, options.signal);
  const { worktrees } = settingsOf(context.project, record);
  const isPullRequest = landsAsPullRequest(worktrees ?? {}, options);
  if (!isPullRequest) for (const warning of await listLocalLandingWarnings(run)) context.warn(warning);
  const unlock = await takeRunLock(context, key);
  const folder = runFolderOf(context.project, key);
  const stop = watchStopRequest(folder, options.signal);
  try {
    const outcome = await landWithAgent(run, { ...options, signal: stop.signal });
    if (isPullRequest && (options.comment ?? worktrees?.comment) !== false)
      await tellIssuesOfRun(record, { ...context, signal: stop.signal });
    const isUndone = outcome.kind === 'empty' && outcome.backlog === 'undone';
    const isProposed = outcome.kind === 'proposed' && !outcome.items?.failures.length;
    if (hasLanded(outcome) || isProposed || isUndone) return landingOf(outcome);
    throw new SwarmError(isOutage(outcome) ? 'UNAVAILABLE' : 'WRONG_STATE', notLandedText(outcome));
  } finally {
    stop.close();
    unlock();
    removeIfOnlyLock(folder);
  }
}

/** What a user should know before `run` lands on a local branch. */
export async function listLocalLandingWarnings({ context, record }: NamedRun): Promise<readonly string[]> {
  const worktrees = record.result?.into == null ? settingsOf(context.project, record).worktrees : undefined;
  const pulls = worktrees === undefined ? [] : await readRecordedPulls(context, worktrees, record);
  const urls = pulls.flatMap(({ isOpen, url }) => (isOpen ? url : []));
  if (urls.length === 0) return [];
  const open = `${counted(urls.length, `open ${requestName(urls[0])}`)}, which a local landing neither merges nor closes`;
  return [`this run has ${open}: ${urls.join(' ')}`];
}

function isOutage(outcome: LandingOutcome): boolean {
  if (outcome.kind === 'proposed') return outcome.items?.isOutage === true;
  return outcome.kind === 'blocked' && outcome.refusal.kind === 'error' && outcome.refusal.isOutage === true;
}

/** Names the issues that have changed since they were planned. An ended run takes nothing out, so the user decides. */
async function warnOfIssueChanges(run: NamedRun, signal: AbortSignal | undefined): Promise<void> {
  const { context, record } = run;
  const items = record.result?.into == null ? record.goal?.items : undefined;
  if (items === undefined) return;
  const goal = wholeGoal((await readPlannedGoal(run)) ?? {});
  // The run's own pull request is no reason to warn.
  const own = present({ pullRequest: record.pulls ? undefined : pullRequestOf(record) });
  const backlog = { goal, items: items.map((item) => ({ ...own, ...item })) };
  const reading = await readIssueChanges(backlog, { cwd: context.cwd, signal });
  for (const text of describeReading(reading)) context.warn(text);
}

function checkLandable({ branch, id, state }: RunJson): void {
  if (branch === null) throw new SwarmError('WRONG_STATE', `run ${id} has nothing to land: its tasks use no worktrees`);
  if (hasEnded(state)) return;
  const next = {
    running: 'wait for it to finish',
    'needs-review': 'retry or drop those that are failed or parked with "raft-manager review"',
    interrupted: `resume it with "raft-manager runs resume ${id}"`,
  }[state];
  const cancel = `to land only the work that is already merged, cancel it first: raft-manager runs cancel ${id}`;
  throw new SwarmError('WRONG_STATE', `run ${id} has unfinished tasks; ${next}; ${cancel}`);
}

async function landWithAgent(ended: NamedRun, options: LandOptions): Promise<LandingOutcome> {
  const { context, record } = ended;
  const { agent, outcome } = await withStore(ended, async (store): Promise<Attempt> => {
    const tried = await landOnce(context, store, { ...options, by: 'user' });
    if (tried.kind !== 'mismatched') return { outcome: tried };
    return { outcome: tried, agent: await planLandingRun(tried.mismatch, { context, run: await store.run(), store }) };
  });
  if (outcome.kind !== 'mismatched' || agent === undefined) return outcome;
  if (typeof agent === 'string') return { ...outcome, agent: { kind: 'unavailable', reason: agent } };
  const { run } = await hostLandingRun((await options.beforeAgent?.(agent)) ?? agent, context, options);
  if (run.result?.into == null) return { ...outcome, agent: { kind: 'failed', run: run.id } };
  // The target now contains the result, which remains to be recorded.
  const { into, setup } = run.result;
  const landed = await withStore(ended, (store) => landOnce(context, store, { ...options, by: 'user', into }));
  const isGoalUnchecked = goalStanding(record.goal).checkedCommit !== undefined;
  return { ...landed, reconciled: { run: run.id, into, isGoalUnchecked, ...present({ setup }) } };
}
