/** Runs the commands of a task in its sandbox, in whichever checkout has its files. */

import { SwarmError } from '#base/errors/errors.ts';
import { type ProgramResult, type ProgramRun, runProgram } from '#base/shell/program.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { unconfinedGitPrograms } from '../../git/git-programs.ts';
import type { Worktree } from '../../git/place.ts';
import { requireSandbox } from '../../sandbox/availability.ts';
import { pnpmVariables } from '../../sandbox/caches.ts';
import { runConfined } from '../../sandbox/confine.ts';
import { fileSandboxPrefix } from '../../sandbox/file-sandbox.ts';
import type { SandboxPolicy } from '../../sandbox/policy.ts';
import { detachSubmodules } from './planted-submodules.ts';

/** The sandbox of the commands that run a task's files. */
export interface Confinement {
  /** Which sandbox it is: the file sandbox for `auto`, and for `strict` the one that also limits the network. */
  readonly mode: SandboxPolicy['mode'];
  /** The user's environment, in which the programs of the sandbox are found. */
  readonly environment: Environment;
  /** The entries of `sandboxPaths`, as the user has written them. */
  readonly paths?: readonly string[] | undefined;
  /** The policy for commands that work in `root`. */
  policyIn(root: string): SandboxPolicy;
  /** Under `auto`, the program and arguments that come before a command. Default: `fileSandboxPrefix`. */
  readonly prefixOf?: ((policy: SandboxPolicy) => readonly string[]) | undefined;
}

export function isStrict(confinement: Confinement | undefined): confinement is Confinement & { mode: 'strict' } {
  return confinement?.mode === 'strict';
}

/** `confinement`, with a further directory that commands may write to. */
export function withWritable(confinement: Confinement, directory: string): Confinement {
  const policyIn = (root: string): SandboxPolicy => {
    const policy = confinement.policyIn(root);
    return { ...policy, writable: [...policy.writable, directory] };
  };
  return { ...confinement, policyIn };
}

/**
 * Runs a program that may execute files of `worktree`: as `runProgram` does, but in the sandbox if there is one.
 *
 * @throws SwarmError SANDBOX_UNAVAILABLE if the program must be confined and cannot be.
 */
export async function runIn(
  worktree: Pick<Worktree, 'path' | 'record'>,
  confinement: Confinement | undefined,
  run: ProgramRun,
): Promise<ProgramResult> {
  if (confinement === undefined) return runProgram(run);
  const { environment, mode } = confinement;
  const policy = confinement.policyIn(worktree.path);
  const writable = [...policy.writable, ...(policy.steps?.writable ?? [])];
  if (mode === 'auto') {
    const prefix = confinement.prefixOf?.(policy) ?? fileSandboxPrefix(policy, environment);
    const [program = run.program, ...args] = [...prefix, run.program, ...run.args];
    const defaults = pnpmVariables({ ...environment, ...run.environment }, writable, [run.cwd, worktree.path]);
    return runProgram({ ...run, program, args, environment: { ...defaults, ...run.environment } });
  }
  await requireSandbox(environment);
  // A path of `sandboxPaths` is open to these commands even if it is hidden from the agent's.
  const unreadable = policy.unreadable.filter((path) => !writable.includes(path));
  return guardSubmodules(worktree, confinement, () =>
    runConfined({ ...policy, unreadable, writable }, run, environment),
  );
}

/** Calls `work`, which lets a confined process write to `worktree`, and then makes the worktree safe for git again. */
export function guardSubmodules<T>(
  worktree: Pick<Worktree, 'path' | 'record'>,
  confinement: Confinement | undefined,
  work: () => Promise<T>,
): Promise<T> {
  return isStrict(confinement) ? work().finally(() => detachSubmodules(worktree)) : work();
}

/**
 * Checks that nothing would run the files of a strict task outside the sandbox on this machine.
 *
 * @param repository - undefined for a task without a worktree.
 * @throws SwarmError SANDBOX_UNAVAILABLE with what to install or change.
 */
export async function requireConfinement(environment: Environment, repository: string | undefined): Promise<void> {
  await requireSandbox(environment);
  const [program] = repository === undefined ? [] : await unconfinedGitPrograms(repository);
  if (program === undefined) return;
  const cause = `git would run ${program.key} (${JSON.stringify(program.command)}) on a task's files outside the sandbox`;
  const remedy = 'remove that setting, or override it with an empty value in this repository';
  throw new SwarmError('SANDBOX_UNAVAILABLE', `cannot use "sandbox: strict": ${cause}; ${remedy}`);
}
