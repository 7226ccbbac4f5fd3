/** Attributes the listening ports of this machine to worktrees. */
import { basename } from 'node:path';
import { listListeners } from '#base/shell/listening.ts';
import { idOf, type RunPlace, type Worktree } from '../../git/place.ts';
import { isMergeCheckout } from '../open/merge-checkout.ts';
import { listActivities } from '../shared-state/guard.ts';
import { realPath } from '../shared-state/snapshot.ts';

/** The lowest port that systems assign by themselves. A lower one was chosen by a program or a framework. */
export const FIRST_EPHEMERAL_PORT = 32_768;

export interface HeldPort {
  readonly port: number;
  /**
   * Who holds the port, such as `task api`. Undefined for a process outside the worktrees: one of the user, or of a
   * task's container.
   */
  readonly holder: string | undefined;
  /** True if a command or agent that may have opened the port is still running, so waiting may free it. */
  readonly isTemporary: boolean;
}

/**
 * The ports that a check in `checkout` cannot bind. A process belongs to the worktree of its working directory, because
 * task runners filter variables. `jobs`: maximum concurrent runs of `verify`.
 */
export async function listHeldPorts(
  checkout: Worktree,
  { jobs = 1 }: { readonly jobs: number | undefined },
): Promise<readonly HeldPort[]> {
  const worktrees = new Map(listActivities(checkout.place.repository).map((one) => [realPath(one.path), one]));
  const isAnyBusy = [...worktrees.values()].some(({ isBusy, record }) => isBusy && record !== checkout.record);
  return (await listListeners([...worktrees.keys()])).flatMap(({ directory = '', port }): HeldPort[] => {
    const worktree = worktrees.get(directory);
    if (worktree === undefined) return [{ port, holder: undefined, isTemporary: isAnyBusy }];
    const name = basename(worktree.record);
    const takesTurns = jobs === 1 && isMergeCheckout(name) && worktree.kind === 'command';
    if (takesTurns || worktree.record === checkout.record) return [];
    const holder = isMergeCheckout(name) ? 'another check' : `task ${idOf(name)}`;
    return [{ port, holder, isTemporary: worktree.isBusy }];
  });
}

/** Whether a process in one of the repository's clean checkouts listens on a port that it has chosen itself. */
export async function hasCheckOnFixedPort({ repository }: Pick<RunPlace, 'repository'>): Promise<boolean> {
  const checks = listActivities(repository).filter(({ isBusy, record }) => isBusy && isMergeCheckout(basename(record)));
  const listeners = checks.length === 0 ? [] : await listListeners(checks.map(({ path }) => realPath(path)));
  return listeners.some(({ directory, port }) => directory !== undefined && port < FIRST_EPHEMERAL_PORT);
}
