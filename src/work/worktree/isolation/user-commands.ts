/**
 * Confines the user's own commands in a worktree under `auto`: commit hooks, the hooks of an agent file and `run` tasks.
 * They often start the tests, which agents have written, so they get the file sandbox of `verify`. Unlike `verify` they
 * may commit, stash and call raft-manager, so the git directory and the state stay open to them.
 */

import { dirname } from 'node:path';
import type { ProgramResult, ProgramRun } from '#base/shell/program.ts';
import { stateAround, trustFolder } from '#base/state/user-folder.ts';
import { gitFolder, type Worktree } from '../../git/place.ts';
import { canonical } from '../../sandbox/paths.ts';
import { type SandboxPolicy, stateSecrets } from '../../sandbox/policy.ts';
import { type Confinement, runIn } from './confinement.ts';

/** Returns the function that starts such a command. Undefined unless the mode is `auto`. */
export function userCommandLauncher(
  worktree: Pick<Worktree, 'path' | 'place' | 'record'>,
  confinement: Confinement | undefined,
): ((run: ProgramRun) => Promise<ProgramResult>) | undefined {
  if (confinement?.mode !== 'auto') return undefined;
  return (run) => {
    const { GIT_CONFIG_PARAMETERS: settings = '', RAFT_MANAGER_DIR: swarm } = run.environment;
    const policyIn = (root: string): SandboxPolicy => {
      const policy = confinement.policyIn(root);
      const readable = [...(policy.readable ?? []), canonical(trustFolder(confinement.environment))];
      return withGitAndState({ ...policy, readable }, worktree.place.repository, swarm);
    };
    // The signing keys are hidden. The commits of a task are signed when they are finished.
    const environment = { ...run.environment, GIT_CONFIG_PARAMETERS: `${settings} 'commit.gpgSign=false'`.trim() };
    return runIn(worktree, { ...confinement, policyIn }, { ...run, environment });
  };
}

/**
 * `policy` with the git directory of `checkout` and the state of `swarm` writable. Git needs all of its directory even to
 * drop a stash entry, so the directories around the two become unlistable, which stops an `rm -rf ~` before it gets there.
 */
export function withGitAndState(policy: SandboxPolicy, checkout: string, swarm: string | undefined): SandboxPolicy {
  const git = gitFolder(checkout);
  const writable = [...policy.writable, ...[git, ...(swarm ? stateSecrets(swarm) : [])].map(canonical)];
  const around = [git, ...(swarm ? [stateAround(swarm)] : [])].map((path) => dirname(canonical(path)));
  return { ...policy, unlistable: [...(policy.unlistable ?? []), ...around], writable };
}
