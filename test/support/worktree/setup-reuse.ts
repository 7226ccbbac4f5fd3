import { expect, onTestFinished } from 'vitest';
import type { Worktree } from '#work/git/place.ts';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { runSetup, type Step } from '#work/worktree/steps/step.ts';
import { bash, pathWith } from './isolation.ts';
import { startedRun } from './repository.ts';

/** A run whose checkouts start at the user's HEAD, and have this `setup`. */
export async function runWithSetup(files: Record<string, string>, setup: Partial<Step> & Pick<Step, 'command'>) {
  const repository = await startedRun(files);
  const environment = { HOME: repository.folder, ...pathWith(), ...setup.environment };
  const step = {
    confinement: undefined,
    timeoutMs: 120_000,
    signal: new AbortController().signal,
    ...setup,
    environment,
  };
  const head = (): string => repository.git('rev-parse', 'HEAD');
  const queue = await openCheckout(repository.place);
  onTestFinished(() => queue.release());
  const setUp = async (worktree: Worktree, changes: Partial<Step> = {}): Promise<'ran' | 'reused'> => {
    const { isReused, kind, output } = await runSetup(worktree, { ...step, ...changes });
    expect(kind, output).toBe('passed');
    return isReused ? 'reused' : 'ran';
  };
  return {
    repository,
    queue,
    step,
    setUp,
    /** Cleans the queue's checkout first. */
    async setUpQueue(changes: Partial<Step> = {}) {
      await makeClean(queue, head());
      return setUp(queue, changes);
    },
    async openTask(id: string) {
      const worktree = await openWorktree({ ...repository.place, head: head() }, id);
      onTestFinished(() => worktree.release());
      return worktree;
    },
    /** Commits what the script does in the user's checkout. */
    commit(script: string): void {
      bash(repository.top, script, environment);
      repository.git('add', '--all');
      repository.git('commit', '--message', 'change');
    },
  };
}

/** Replaces `v1` with `v9`, and keeps the inode, size and modification time. */
export function disguisedEdit(file: string): string {
  return `cp -p ${file} saved; sed s/v1/v9/ saved >${file}; touch -r saved ${file}; rm saved`;
}
