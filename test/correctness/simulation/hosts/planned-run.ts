/** What the commands `run` and `runs resume` pass to a simulated host. No file of its project exists. */

import { swarmFolder } from '#base/state/state-layout.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { checkResumable, checkSubmitted, storedRun } from '#runs/prepare/stored-run.ts';
import type { RunContext } from '#runs/record/context.ts';
import { type RunSettings, settingsOf } from '#runs/record/settings.ts';
import type { Roster } from '#swarm/data-dir/roster.ts';

/** What the directory of a run holds. */
export interface Order {
  readonly tasks: readonly TaskSpec[];
  readonly isStandIn: boolean;
}

/** The branch on which simulated runs land. */
export const TARGET = 'main';
export const SWARM_FOLDER = swarmFolder('/simulated/.raft-manager/swarm');
/** The fields that admission gives every task. */
export const PLAIN_TASK = { dependsOn: [], env: {}, priority: 'normal', requires: [] } as const;

/** Has only what landing reads. With `embedWorkers`, landing does not look for the clients of this process. */
export const CONTEXT = {
  project: { runs: '/simulated/.raft-manager/runs', state: '/simulated/.raft-manager' },
  environment: { TOKEN: 'secret' },
  embedWorkers: () => undefined,
} as unknown as RunContext;

const PLACE = { repository: '/simulated', root: '/simulated-worktrees', continues: [] };

interface SettingsOptions extends Partial<Pick<RunSettings, 'outageLimitMs' | 'usesMembers'>> {
  readonly roster: Pick<Roster, 'leaseMs'> & Partial<Pick<Roster, 'executor'>>;
  /** Present for a run in worktrees. */
  readonly worktrees?: { readonly remote?: string };
}

/** The settings of a new run. Its roster lists no workers, because each simulation starts its own. */
export function runSettings({ roster, worktrees, ...rest }: SettingsOptions): RunSettings {
  const swarm = { format: 1, name: 'crew', clusterId: 'crew', createdAt: '', workspace: PLACE.repository, nodes: [] };
  return {
    ...rest,
    ...(worktrees && { worktrees: { ...PLACE, ...worktrees } }),
    roster: { ...swarm, executor: 'command', requireHooks: false, ...roster },
    besides: { given: {}, otherwise: {} },
  };
}

/** The plan for a further host of `run`, on a machine whose directory of the run holds `order`. */
export function continuedRun(run: RunJson, order: Order | undefined): PlannedRun {
  const settings = settingsOf(CONTEXT.project, run);
  return storedRun(run, { resumedIn: SWARM_FOLDER.root, settings, tasks: order?.tasks ?? [] });
}

/** As `continuedRun`, for a user. @throws SwarmError if `runs resume` refuses the run. */
export function resumedRun(run: RunJson, order: Order | undefined): PlannedRun {
  checkResumable(run);
  const planned = continuedRun(run, order);
  checkSubmitted(planned, run);
  return planned;
}
