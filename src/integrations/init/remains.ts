/** Lists what swarms and runs have left of a project, which `init --undo` does not remove. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { gitFolderOf, sharedFolder } from '#base/shell/git.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { counted } from '#base/values/text.ts';
import { hasLiveProcess, runFolders, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { hostOf } from '#swarm/data-dir/run-folder.ts';
import { openProject, placeOf } from '#swarm/data-dir/state-folder.ts';
import { keeperOf } from '#swarm/hosting/background-swarm.ts';

export interface Remainder {
  readonly kind: 'runs' | 'swarm' | 'worktrees' | 'branches' | 'state' | 'trust';
  readonly what: string;
  /** The shell command that removes it. */
  readonly remove: string;
}

/**
 * Lists what swarms and runs have left, in the order in which to remove it: cleaning up requires that nothing runs, and
 * reads the state directory.
 */
export async function findRemains(top: string, environment: NodeJS.ProcessEnv): Promise<readonly Remainder[]> {
  const { state } = placeOf({ cwd: top, environment });
  const directories = [
    { kind: 'state', path: state, what: 'the state directory, with the task log and the history of runs' },
    ...gitStateOf(top),
    {
      kind: 'trust',
      path: trustFolder(environment),
      what: 'your allowed hooks and state key, for all projects; keep it if you use raft-manager elsewhere',
    },
  ] as const;
  return [
    ...(existsSync(state) ? processesOf(top, environment) : []),
    ...(await workOf(top)),
    ...directories
      .filter(({ path }) => existsSync(path))
      .map(({ kind, path, what }) => ({ kind, what, remove: `rm -r ${shellWord(path)}` })),
  ];
}

function gitStateOf(top: string) {
  const gitDir = gitFolderOf(top);
  const shared = gitDir === undefined ? undefined : sharedFolder(gitDir);
  const what = 'the records of worktrees, and the archived files of agents';
  return shared === undefined ? [] : [{ kind: 'state', path: join(shared, 'raft-manager'), what } as const];
}

function processesOf(top: string, environment: NodeJS.ProcessEnv): readonly Remainder[] {
  // Nothing runs in a state directory that is refused.
  const project = orElse(() => openProject({ cwd: top, environment }), ifSwarmError);
  if (project === undefined) return [];
  const runs = runFolders(project).filter((run) => hostOf(run) !== undefined || hasLiveProcess(run)).length;
  const remains: Remainder[] = [];
  if (runs > 0) {
    const what = `${counted(runs, 'run')} in progress; "raft-manager runs list" shows the names`;
    remains.push({ kind: 'runs', what, remove: 'raft-manager runs cancel RUN' });
  }
  if (keeperOf(standingSwarm(project)) !== undefined) {
    remains.push({ kind: 'swarm', what: 'the running swarm', remove: 'raft-manager down' });
  }
  return remains;
}

async function workOf(top: string): Promise<readonly Remainder[]> {
  const { listWorktrees } = await import('#work/worktree/cleanup/inventory.ts');
  // There is no repository, or no git.
  const entries = (await listWorktrees(top).catch(ifSwarmError)) ?? [];
  const worktrees = entries.filter(({ path }) => path !== null).length;
  const runs = [...new Set(entries.map(({ run }) => run))];
  const remains: Remainder[] = [];
  if (worktrees > 0) {
    const what = `${counted(worktrees, 'worktree')}; "raft-manager worktrees list" shows the paths`;
    remains.push({ kind: 'worktrees', what, remove: 'raft-manager worktrees clean' });
  }
  if (runs.length > 0) {
    const what = `the raft/* branches of ${runs.join(', ')}; to discard work that has not landed, add --run RUN --force`;
    remains.push({ kind: 'branches', what, remove: 'raft-manager worktrees clean' });
  }
  return remains;
}
