/** The sandbox policy of a task, and the confinement of `setup`, `verify` and the other commands that run its files. */
import { join } from 'node:path';
import { gitFolderOf } from '#base/shell/git.ts';
import { locateProject } from '#base/state/state-layout.ts';
import { hasFileSandbox } from '../../sandbox/file-sandbox.ts';
import { canonical, tryToCreate, UserDirectories } from '../../sandbox/paths.ts';
import { type PolicyRequest, type SandboxPolicy, sandboxPolicy } from '../../sandbox/policy.ts';
import { checkoutSecrets } from '../../worktree/files/checkout-secrets.ts';
import { isSecretPath } from '../../worktree/files/secret-files.ts';
import type { Confinement } from '../../worktree/isolation/confinement.ts';
import { checkoutsOf } from '../../worktree/isolation/other-checkouts.ts';
import { checkoutOf, type HostSpec, taskHosts } from './sandbox-trust.ts';

interface TaskPolicyRequest extends Omit<PolicyRequest, 'checkouts' | 'hosts' | 'paths' | 'secretFiles' | 'stateDirs'> {
  readonly spec: HostSpec;
  /** A directory in the user's checkout. */
  readonly workspace: string;
  /** The directory of the swarm, or the state directory. */
  readonly swarmRoot: string;
}

/**
 * The policy for a task's commands in `root`. Creates the missing directories of `sandboxPaths`, because a confined
 * process could not.
 *
 * @throws SwarmError DATA_DAMAGED if the trust store cannot be read.
 */
export function taskPolicy({ spec, swarmRoot, workspace, ...request }: TaskPolicyRequest): SandboxPolicy {
  // The project may have a state directory besides the one that `--dir` names.
  const stateDirs = [swarmRoot, locateProject(undefined, {}, workspace).state, join(request.root, '.raft-manager')];
  const top = checkoutOf(canonical(workspace));
  const checkouts = gitFolderOf(top) === undefined ? [] : checkoutsOf(top);
  const { hosts } = taskHosts(spec, workspace, request.environment);
  const others = checkouts.filter((path) => path === top || path !== canonical(request.root));
  const secretFiles = checkoutSecrets(top, others);
  const user = new UserDirectories(request.environment);
  const paths = (spec.sandboxPaths ?? []).map((path) => canonical(user.resolve(top, path)));
  const policy = sandboxPolicy({ ...request, checkouts, hosts, paths, secretFiles, stateDirs });
  // A missing secret such as `.env` is a file that this machine lacks, so no directory takes its place.
  for (const path of paths) if (policy.writable.includes(path) && !isSecretPath(path)) tryToCreate(path);
  return policy;
}

type CommandHost = Pick<TaskPolicyRequest, 'environment' | 'protectedFiles' | 'swarmRoot' | 'workspace'>;

/**
 * The confinement of a task's commands. A task that names no mode gets `auto`, because the merge queue does not know
 * whose work it runs. Undefined for `off`, and for `auto` on a machine without a sandbox.
 *
 * @param host - the process that runs the commands.
 */
export function confinementOf(spec: HostSpec, host: CommandHost): Confinement | undefined {
  const [{ sandbox: mode = 'auto' }, { environment }] = [spec, host];
  if (mode === 'off' || (mode === 'auto' && !hasFileSandbox(environment))) return undefined;
  return { mode, environment, paths: spec.sandboxPaths, policyIn: (root) => taskPolicy({ ...host, mode, root, spec }) };
}
