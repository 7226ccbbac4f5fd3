/** A model of git on one machine: the commits that its clone has, and its target branch. */

import type { Change, Repository } from '../merge-queue/repository.ts';

export class Clone {
  /** The tip of the branch on which runs land. Each clone has its own. */
  target: string;
  readonly #repository: Repository;
  /** The commits that this clone has, with their ancestors. */
  readonly #tips = new Set<string>();

  constructor(repository: Repository) {
    this.#repository = repository;
    this.target = repository.base;
    this.#tips.add(repository.base);
  }

  has(commit: string): boolean {
    return [...this.#tips].some((tip) => this.#repository.contains(tip, commit));
  }

  /** Keeps a commit that was created on this machine, and returns it. */
  keep(commit: string): string {
    this.#tips.add(commit);
    return commit;
  }

  /** Adds a commit of the user to the target. It is not pushed. */
  commit(change: Change): void {
    this.target = this.keep(this.#repository.commit(this.target, change));
  }

  /** Fetches the branches of the run, as `fetchCommits` does. Returns whether the clone has `commit` afterwards. */
  fetch(commit: string): boolean {
    if (this.#repository.isInRemote(commit)) this.#tips.add(commit);
    return this.has(commit);
  }
}
