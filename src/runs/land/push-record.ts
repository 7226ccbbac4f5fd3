/** What a run records about the push of its pull requests, for `land` and for later nights. */

import { present } from '#base/values/present.ts';
import { listPullRequests, type RunJson } from '#domain/run/run.ts';
import type { DeliveryRefusal, RunResult } from '#domain/run/run-result.ts';
import type { Delivery } from '#views/landing-outcome.ts';
import { settingsOf } from '../record/settings.ts';
import type { StepOptions } from './landing-steps.ts';

/** The refusal that `delivery` has met, and the remote if it is another than the run has started with. */
export function describePush(
  { context, worktrees: { pullRequest: plan } }: StepOptions,
  delivery: Delivery,
  run: RunJson,
): Pick<RunResult, 'refusal' | 'remote'> {
  const planned = settingsOf(context.project, run).worktrees?.pullRequest?.remote ?? plan?.remote;
  const remote = delivery.kind === 'proposed' && plan?.remote !== planned ? plan?.remote : run.result?.remote;
  const refusal = plan && findRefusal(delivery, run);
  // A remote that has accepted other work of the run will accept that of a later one.
  const hasPull = plan?.branch !== undefined || listPullRequests(run).length > 0;
  return present({ refusal: refusal && hasPull ? 'work' : refusal, remote });
}

function findRefusal(delivery: Delivery, { result }: RunJson): DeliveryRefusal | undefined {
  if (delivery.kind === 'proposed') return delivery.items?.refused;
  if (delivery.kind !== 'blocked') return undefined;
  const { operation, refusal } = delivery;
  if (refusal.kind === 'error' && operation === 'push' && !refusal.isOutage) return refusal.refused;
  // A try that got no answer from the remote leaves the earlier one in force.
  return refusal.kind === 'error' || refusal.kind === 'interrupted' ? result?.refusal : undefined;
}
