/** A run as the surfaces print it. */
import type { RunJson } from '#domain/run/run.ts';
import { workCountsOf } from '#views/run-result.ts';
import type { WholeCost } from '#views/whole-cost.ts';
import { incidentsOf } from './incidents.ts';
import { wholeCostOf } from './whole-cost.ts';

/** A run as printed by `--json`. */
export type PublicRun = Omit<
  RunJson,
  'fence' | 'follower' | 'plannedGoal' | 'settings' | 'settledIndex' | 'workCounts'
> & {
  readonly wholeCost: WholeCost;
};

/** Leaves out what only the run service uses, counts only the work, and adds the whole cost and the takeovers among its followers. */
export function publicRun(run: RunJson): PublicRun {
  const {
    fence: _fence,
    follower: _follower,
    plannedGoal: _goal,
    settings: _settings,
    settledIndex: _settled,
    workCounts: _work,
    ...shown
  } = run;
  const incidents = incidentsOf(run);
  return {
    ...shown,
    counts: workCountsOf(run),
    ...(incidents.length > 0 && { incidents }),
    wholeCost: wholeCostOf(run),
  };
}
