/** Reverts commits with git for a task with `WorktreeSpec.reverts`, as far as that needs no agent. */

import { ifBadInput } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import { listRevertedCommits } from '#domain/task/reverts.ts';
import { revertConflictText } from '#prompts/feedback.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { commitOf, gitIn } from '../../git/place.ts';
import { beginAgain, openConflicts } from '../../worktree/commit/catch-up.ts';
import { mergeEncryptedFiles } from '../../worktree/conflicts/filtered-conflicts.ts';
import { ownStart } from '../../worktree/record/task-start.ts';
import { previewRevert, revertCommits } from '../../worktree/result/revert.ts';
import { followUpOf } from '../lease/comments.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

/** The result of the round, or what the agent must be told; undefined for its prompt alone. */
type Round = { readonly result: ExecutionResult } | { readonly message: string | undefined };

export class RevertRounds {
  readonly #commits: readonly string[];
  readonly #attempt: ActiveAttempt;

  constructor(attempt: ActiveAttempt) {
    this.#commits = listRevertedCommits(attempt.spec);
    this.#attempt = attempt;
  }

  /**
   * Applies the revert, in place of a round that has no feedback. Work that an agent or the user has left in the
   * worktree is kept.
   */
  async start(): Promise<Round> {
    const { report, signal, spec, task, worktree } = this.#attempt;
    const startedAt = performance.now();
    const done = (output: string): ExecutionResult => {
      return {
        outcome: 'completed',
        exitCode: 0,
        reason: undefined,
        output,
        durationMs: performance.now() - startedAt,
      };
    };
    if (await this.#hasWork()) {
      const message = await this.#messageOfUnedited();
      if (message !== undefined) return { result: done(`COMMIT: ${message}`) };
      return task.prompt === undefined ? { result: done('') } : { message: undefined };
    }
    const { head } = worktree.place;
    if (!worktree.isNew && head !== undefined) {
      await beginAgain(worktree, { head, base: spec.base, signal });
    }
    const { conflicts, message, remaining } = await revertCommits(worktree, this.#commits, {
      remote: spec.remote,
      signal,
    });
    if (conflicts.length === 0) {
      report(`${message}\n`);
      const isEmpty = !(await this.#hasWork());
      return { result: done(isEmpty ? 'NO CHANGES: the changes are already undone' : `COMMIT: ${message}`) };
    }
    if (task.prompt !== undefined) {
      await mergeEncryptedFiles(worktree, signal);
      return { message: revertConflictText(await openConflicts(worktree, { signal }), message, remaining) };
    }
    // A retry must be able to revert again, on a later head.
    await gitIn(worktree, ['reset', '--quiet', '--hard'], { signal });
    const reason = `the revert conflicts with later work; revert that first, or undo the changes in ${worktree.path}, then retry. Files: ${conflicts.join(', ')}`;
    const failure = { outcome: 'failed', exitCode: 1, code: 'MERGE_CONFLICT', next: 'park' } as const;
    return { result: { ...done(''), ...failure, reason: clip(reason, MAX_LINE_CHARS) } };
  }

  /**
   * Whether `commit` has exactly the files that git produces. The user asked for those, including the removal of tests.
   * Only git is asked, so a later attempt on any machine gets the same answer.
   */
  async isUnedited(commit: string): Promise<boolean> {
    const [preview, tree] = [await this.#preview(commit), await this.#git('rev-parse', `${commit}^{tree}`)];
    return preview?.tree === tree;
  }

  /** The commit message, if an earlier attempt has left git's own revert, and no user has a message for the agent. */
  async #messageOfUnedited(): Promise<string | undefined> {
    if (followUpOf(this.#attempt.task).followUp !== undefined) return undefined;
    const hasUnstagedChanges = (await this.#git('diff', '--name-only')) !== '';
    const preview = hasUnstagedChanges ? undefined : await this.#preview('HEAD');
    return preview !== undefined && preview.tree === (await this.#git('write-tree')) ? preview.message : undefined;
  }

  /** Computes what git's revert produces on the commit at which the work in `revision` starts. */
  async #preview(revision: string): ReturnType<typeof previewRevert> {
    const { signal, spec, worktree } = this.#attempt;
    const start = await ownStart(worktree, await this.#git('rev-parse', revision));
    return previewRevert(worktree, this.#commits, { remote: spec.remote, signal, start }).catch(ifBadInput);
  }

  async #git(...args: readonly string[]): Promise<string> {
    const { signal, worktree } = this.#attempt;
    return (await gitIn(worktree, args, { signal })).stdout.trim();
  }

  async #hasWork(): Promise<boolean> {
    const { worktree } = this.#attempt;
    const status = await this.#git('status', '--porcelain', '--untracked-files=no');
    const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
    return status !== '' || (tip !== undefined && (await ownStart(worktree, tip)) !== tip);
  }
}
