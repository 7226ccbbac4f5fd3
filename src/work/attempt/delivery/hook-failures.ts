/** Decides when a rejection by a git hook is one that the agent cannot fix. */
import { missingProgramIn } from '../../git/hook-programs.ts';
import { firstLine } from '../../merge-queue/output.ts';

/** The rejections of one attempt. */
export class HookFailures {
  #previous: string | undefined;

  /**
   * The reason for a review if a hook lacks a program or package; undefined if the agent should get the rejection. With
   * `setup`, the agent's changes may be the cause, so it is told once.
   */
  reasonForReview(output: string, { setup }: { readonly setup?: string }): string | undefined {
    const [previous, line] = [this.#previous, missingProgramIn(output)];
    this.#previous = line;
    if (line === undefined || (setup !== undefined && line !== previous)) return undefined;
    const remedy = setup === undefined ? 'add a `setup` that installs it, such as "npm ci"' : 'install it in `setup`';
    return `a git hook needs a program that the worktree lacks; ${remedy}: ${firstLine(line)}`;
  }
}
