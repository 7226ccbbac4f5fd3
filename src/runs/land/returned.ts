/** The landing of a machine that returns to a run which has stopped or ended under another host. */

import { present } from '#base/values/present.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { resultBranch } from '#work/git/place.ts';
import { thenFollow } from '../read/following.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { type RunSettings, worktreesOf } from '../record/settings.ts';
import type { Landing, LandingOutcome } from './landing-outcome.ts';
import { isLandingDue } from './landing-rule.ts';

interface ReturnOptions {
  /** The settings with which the user has started or resumed the run. They may differ from the stored ones. */
  readonly settings: RunSettings;
  readonly signal: AbortSignal;
  readonly onEvent: RunListener;
}

/** Delivers the result if that is due, and otherwise reports what the other host has recorded. @throws as `landOnce` */
export async function landOnReturn(
  context: RunContext,
  store: RunStore,
  { onEvent, settings, signal }: ReturnOptions,
): Promise<LandingOutcome> {
  const run = await store.run();
  const { prePush, pullRequest } = settings.worktrees ?? {};
  const wantsPullRequest = pullRequest !== undefined;
  if (!isLandingDue(run, { wantsPullRequest })) return recordedLanding(run);
  const isAsStored = wantsPullRequest === (worktreesOf(context.project, run)?.pullRequest !== undefined);
  const pr = isAsStored ? undefined : wantsPullRequest;
  const { landOnce } = await import('./land-once.ts');
  const { landing, mismatch } = await landOnce(context, store, { isAutomatic: true, onEvent, pr, prePush, signal });
  if (mismatch === undefined) return landing;
  const land = thenFollow(`raft-manager land ${run.id}`, run);
  return { ...landing, lines: [...landing.lines, `to let an agent fix this: ${land}`] };
}

function recordedLanding(run: RunJson): Landing {
  const { follow, id, result, state } = run;
  const { error, into, machine, pullRequest } = result ?? {};
  const branch = resultBranch(id);
  const landing = { result: branch, into: null, ...present({ pullRequest: pullRequest ?? undefined }) };
  if (pullRequest != null) {
    // With a `record`, the caller follows the pull request, which must not displace the follower of a stand-in.
    const record = follow === undefined ? { pullRequest } : undefined;
    return { ...landing, lines: [`opened pull request ${pullRequest}`], ...present({ record }) };
  }
  if (into != null) return { ...landing, lines: [`merged into ${into} on ${machine}`] };
  const land = thenFollow(`raft-manager land ${id}`, run);
  const advice = state === 'finished' || state === 'cancelled' ? [`to land it as it is: ${land}`] : [];
  const lines = [error ?? `the merged work is on ${branch}`, ...advice];
  return { ...landing, lines, ...(error != null && { record: { error } }) };
}
