/** How an instance verifies and merges the work of a merge queue. */

import { present } from '#base/values/present.ts';
import { raftVariables } from '#definitions/hooks/environment.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import type { RunPlace } from '../../git/place.ts';
import { GitWorkspace } from '../../merge-queue/git-workspace.ts';
import type { MergeSettings } from '../../merge-queue/keeper.ts';
import { locateWorktrees } from '../../worktree/checkout/check.ts';
import type { AttemptOptions } from './attempt-options.ts';

export function mergeSettingsOf(options: AttemptOptions): MergeSettings {
  const { definition } = options.worktreeAgent ?? options;
  const variables = ({ runId }: CheckedTask) => instanceVariables({ ...options, definition }, runId);
  return {
    jobs: options.verifyJobs,
    openWorkspace: (queue) =>
      new GitWorkspace({
        ...options,
        variables,
        mayLeaveBase: () => options.machine.mayLeaveBase(options.instanceId, queue),
        place: () => resultPlaceOf(options, queue),
      }),
  };
}

/** Where the instance's clone has the result of this name. @throws SwarmError BAD_INPUT outside a repository. */
export async function resultPlaceOf({ workspace, worktrees }: AttemptOptions, run: string): Promise<RunPlace> {
  return { ...(await locateWorktrees(workspace, { worktrees })), run };
}

/** The variables that tell the commands of a task about the instance, its swarm and the run. */
export function instanceVariables(options: AttemptOptions, runId: string | undefined) {
  const { definition, instanceId, life, machine, status, swarmName, swarmRoot } = options;
  return {
    AGENT_ID: instanceId,
    AGENT_NAME: definition.name,
    SWARM_ID: machine.runs.get(runId ?? '')?.key ?? swarmName,
    SESSION_ID: life,
    ...raftVariables(status()),
    RAFT_MANAGER_DIR: swarmRoot,
    ...present({ RAFT_MANAGER_RUN: runId }),
  };
}
