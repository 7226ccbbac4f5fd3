/** A model of git: a commit is the list of the changes that it contains. */
import type { Rewrite, StackedWork } from '#domain/commands/queue-command.ts';
import { type Effect, MAIN_VERIFY } from './plan.ts';

export interface Change extends Effect {
  /** Unique. */
  readonly name: string;
  /** Absent: the user made it. */
  readonly taskId?: string;
  /** The command whose tests it affects. */
  readonly verify?: string | undefined;
  /** The suite whose files it removes, in a commit that is only verified. */
  readonly removes?: string;
  /** Its agent has not finished it. */
  readonly isPartial?: true;
}

/** The files, the branch and the record of a task's worktree. They survive its attempts and their processes, but not their machine. */
export interface ModelWorktree {
  /** Of the latest attempt that has opened it. */
  readonly fence: number;
  /** What the agent's latest finished version does. */
  effect: Effect;
  /** The files that are not committed, and the commit on which they were written. */
  draft?: { readonly start: string; readonly change: Change } | undefined;
  tip?: string;
  /** The parent of `tip`. */
  start?: string;
  isUnfinished?: boolean;
  isRevising?: boolean;
  /** The commit that the merge queue has rejected with TESTS_LOST. */
  lostTests?: string | undefined;
  wasAskedAboutLoss?: boolean;
  /** The record is gone, and stays so until the next attempt opens the worktree. */
  isRecordLost?: boolean;
  /** The agent has asked its question. */
  hasAsked?: boolean;
  /** The step that the attempt is about to execute. */
  pausedAt?: string | undefined;
}

interface Commit {
  readonly parents: readonly string[];
  readonly changes: readonly Change[];
}

export interface Applied {
  readonly commit: string;
  readonly rewritten: readonly Rewrite[];
}

/** The objects and refs that all workers share: one repository, or a remote. */
export class Repository {
  readonly base: string;
  /** The result branch. */
  branch: string;
  /** The private ref that follows the head. */
  pinnedHead: string;
  /** Candidates by fence. */
  readonly staging = new Map<number, string>();
  /** The commits that a host has pushed, as bases of tasks. */
  readonly pushed = new Set<string>();
  /** By task id. */
  readonly worktrees = new Map<string, ModelWorktree>();
  readonly #failing: readonly string[];
  readonly #commits = new Map<string, Commit>();
  readonly #passed = new Set<string>();

  /** `failing`: tests of `MAIN_VERIFY` that fail on the base. */
  constructor(failing: readonly string[]) {
    this.#failing = failing;
    this.base = this.#write({ parents: [], changes: [] });
    this.branch = this.base;
    this.pinnedHead = this.base;
  }

  changesOf(commit: string): readonly Change[] {
    return this.#read(commit).changes;
  }

  /** The change that `commit` adds to its parent. */
  changeOf(commit: string): Change {
    const change = this.changesOf(commit).at(-1);
    if (change === undefined) throw new Error(`${commit} has no change`);
    return change;
  }

  /** Unlike git, it adds a change that is already there a second time, so that a repeated merge shows. */
  commit(parent: string, change: Change): string {
    return this.#write({ parents: [parent], changes: [...this.changesOf(parent), change] });
  }

  /** As `commit`, but each edit of a divided change gets a commit. The last one stands for the task. */
  commitParts(parent: string, change: Change): StackedWork {
    const { edits = [], isDivided, name } = change;
    if (!isDivided) return { commit: this.commit(parent, change) };
    let commit = parent;
    const parts = edits.map((edit, at) => {
      commit = this.commit(commit, at === edits.length - 1 ? change : { name: `${name} part ${at}`, edits: [edit] });
      const neededBy = edits.slice(at + 1).flatMap(({ item, needs }) => (needs && needs === edit.item && item) || []);
      return { commit, items: edit.item === undefined ? [] : [edit.item], ...(neededBy.length > 0 && { neededBy }) };
    });
    return { commit, parts };
  }

  contains(commit: string, ancestor: string): boolean {
    const reached = new Set([commit]);
    for (const one of reached) for (const parent of this.#read(one).parents) reached.add(parent);
    return reached.has(ancestor);
  }

  /** False if garbage collection may remove it, and no other clone can fetch it. */
  isReachable(commit: string): boolean {
    return [this.branch, this.pinnedHead, ...this.staging.values()].some((tip) => this.contains(tip, commit));
  }

  /** Whether one of the run's branches in the remote contains `commit`. */
  isInRemote(commit: string): boolean {
    const ofTasks = [...this.worktrees.values()].flatMap(({ tip }) => tip ?? []);
    return this.isReachable(commit) || [...this.pushed, ...ofTasks].some((tip) => this.contains(tip, commit));
  }

  /** The files that both commits have changed since they diverged. */
  conflictsBetween(one: string, other: string): readonly string[] {
    const filesOf = (commit: string, without: string) =>
      this.changesOf(commit).flatMap((change) => (this.changesOf(without).includes(change) ? [] : (change.file ?? [])));
    return filesOf(one, other).filter((file) => filesOf(other, one).includes(file));
  }

  /** The file in which the change of `commit` conflicts with `tip`. */
  conflictOf(tip: string, commit: string): string | undefined {
    const { file } = this.changeOf(commit);
    const seen = this.changesOf(commit);
    return this.changesOf(tip).some((other) => other.file === file && !seen.includes(other)) ? file : undefined;
  }

  merge(tip: string, other: string): string {
    if (this.contains(tip, other)) return tip;
    const changes = new Set([...this.changesOf(tip), ...this.changesOf(other)]);
    return this.#write({ parents: [tip, other], changes: [...changes] });
  }

  /** Brings `tip` up to date with `onto`. A result that other machines fetch is never rewritten, so it is not linear. */
  moveOnto(tip: string, onto: string, { isLinear }: { readonly isLinear: boolean }): Applied {
    return isLinear ? this.restack(tip, onto) : { commit: this.merge(tip, onto), rewritten: [] };
  }

  /**
   * Points the result branch at `head`, and returns its previous tip. As in `followHead`, a fast-forward needs no fence,
   * and any other move is confirmed between the read and the swap.
   */
  async follow(head: string, { confirm, step }: Record<'confirm' | 'step', () => Promise<void>>): Promise<string> {
    for (;;) {
      await step();
      const { branch, pinnedHead } = this;
      if (!this.contains(head, branch) || !this.contains(head, pinnedHead)) await confirm();
      await step();
      if (this.branch !== branch || this.pinnedHead !== pinnedHead) continue;
      this.branch = head;
      this.pinnedHead = head;
      await step();
      return branch;
    }
  }

  /** Deletes the candidates of the holder `fence` and of earlier ones. */
  unpin(fence: number): void {
    for (const pinned of [...this.staging.keys()]) if (pinned <= fence) this.staging.delete(pinned);
  }

  /** Replays the commits of a linear `tip` on `onto`. */
  restack(tip: string, onto: string): Applied {
    if (this.contains(tip, onto)) return { commit: tip, rewritten: [] };
    if (this.contains(onto, tip)) return { commit: onto, rewritten: [] };
    const below = this.restack(this.#read(tip).parents[0] ?? this.base, onto);
    const commit = this.commit(below.commit, this.changeOf(tip));
    return { commit, rewritten: [...below.rewritten, { from: tip, to: commit }] };
  }

  /** The tests of `verify` that fail on these changes in every run. */
  failuresOf(verify: string | undefined, all: readonly Change[]): readonly string[] {
    const changes = all.filter((change) => change.verify === verify);
    const inherited = verify === MAIN_VERIFY ? this.#failing : [];
    const clashes = changes.flatMap((change) => change.clashes ?? []);
    const isUnfixed = (test: string): boolean => !changes.some(({ fixes }) => fixes === test);
    return [
      ...inherited.filter(isUnfixed),
      ...changes.flatMap(({ breaks }) => breaks ?? []),
      ...clashes.filter((test, at) => clashes.indexOf(test) !== at && isUnfixed(test)),
    ];
  }

  markPassed(verify: string, commit: string): void {
    this.#passed.add(`${verify} ${commit}`);
  }

  hasPassed(verify: string, commit: string): boolean {
    return this.#passed.has(`${verify} ${commit}`);
  }

  #write(commit: Commit): string {
    const id = String(this.#commits.size).padStart(40, '0');
    this.#commits.set(id, commit);
    return id;
  }

  #read(id: string): Commit {
    const commit = this.#commits.get(id);
    if (commit === undefined) throw new Error(`there is no commit ${id}`);
    return commit;
  }
}
