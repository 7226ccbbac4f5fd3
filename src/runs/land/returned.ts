/** The landing of a machine that returns to a run which has stopped or ended under another host. */

import { hasEnded } from '#domain/run/run.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { type RunSettings, worktreesOf } from '../record/settings.ts';
import { factsOf, type LandingOutcome } from './landing-outcome.ts';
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
  if (!isLandingDue(run, { wantsPullRequest })) {
    const facts = { record: run.result, hasEnded: hasEnded(run.state), isFollowed: run.follow !== undefined };
    return { ...factsOf('returned', run), kind: 'recorded', ...facts };
  }
  const isAsStored = wantsPullRequest === (worktreesOf(context.project, run)?.pullRequest !== undefined);
  const pr = isAsStored ? undefined : wantsPullRequest;
  const { landOnce } = await import('./land-once.ts');
  return landOnce(context, store, { by: 'returned', onEvent, pr, prePush, signal });
}
