/** How an instance verifies and merges the work of a merge queue. */
import { raftVariables } from '../../hooks/environment.ts';
import { present } from '../../protocol/present.ts';
import { locateWorktrees } from '../../workspace/check.ts';
import type { RunPlace } from '../../workspace/place.ts';
import { GitWorkspace } from '../merge-queue/git-workspace.ts';
import type { MergeSettings } from '../merge-queue/keeper.ts';
import { ResultFollower } from '../merge-queue/result-follower.ts';
import type { PluginFactory } from '../server/instance-plugin.ts';
import type { AttemptOptions } from './attempt-options.ts';

export function mergeSettingsOf(options: AttemptOptions): MergeSettings {
  return { jobs: options.verifyJobs, openWorkspace: (queue) => workspaceOf(options, () => placeOf(options, queue)) };
}

/** The plugin that updates the result branches of the instance's clone. */
export function resultFollowerOf(options: AttemptOptions): PluginFactory {
  return (host) => new ResultFollower({ ...host, placeOf: (run) => placeOf(options, run) });
}

async function placeOf({ workspace, worktrees }: AttemptOptions, run: string): Promise<RunPlace> {
  return { ...(await locateWorktrees(workspace, { worktrees })), run };
}

export function workspaceOf(options: AttemptOptions, place: () => Promise<RunPlace>): GitWorkspace {
  const { environment, swarmRoot, verifyJobs } = options;
  const { definition } = options.worktreeAgent ?? options;
  return new GitWorkspace({
    environment,
    place,
    swarmRoot,
    verifyJobs,
    variables: ({ runId }) => ({ ...instanceVariables(options, runId), AGENT_NAME: definition.name }),
  });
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
