/** The user, who keeps working with git while the run does. */
import { rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Ledger } from './ledger.ts';
import { SUBMODULE, type UserRepository } from './repository.ts';
import { isAt, type Point, type Scenario } from './scenario.ts';
import { type Chore, leavesOperation, type UserAction, type UserStep } from './user-script.ts';

export class User {
  readonly #repository: UserRepository;
  readonly #ledger: Ledger;
  readonly #steps: UserStep[];
  readonly #chores: (readonly Chore[])[];
  /** Whether the user works on `main` in the checkout in which the run starts. */
  readonly #worksInTop: boolean;
  #isInOperation = false;

  constructor(repository: UserRepository, ledger: Ledger, { chores, user }: Scenario) {
    this.#repository = repository;
    this.#ledger = ledger;
    this.#steps = [...user];
    this.#chores = [...chores];
    this.#worksInTop = (repository.targetCheckout() ?? repository.top) === repository.top;
  }

  /** True while `main` must not move. */
  get isBusy(): boolean {
    return this.#isInOperation;
  }

  isWaitingFor(point: Point): boolean {
    return this.#steps.some((step) => isAt(step, point));
  }

  /** Takes the steps of this point, after any earlier ones that are left. */
  reach(point: Point): void {
    this.#take(this.#steps.findLastIndex((step) => isAt(step, point)) + 1);
  }

  /** Takes the remaining steps, so that `main` can move. */
  finish(): void {
    this.#take(this.#steps.length);
  }

  /** Does the chores of the next stop. An operation in progress postpones them. */
  tidyUp(): void {
    if (this.#isInOperation) return;
    for (const chore of this.#chores.shift() ?? []) this.#record(chore, this.#choreActions[chore]);
  }

  /** Moves `main` back to where the user had left it. */
  undoLanding(): void {
    const { tip } = this.#repository;
    this.#record('undo the landing', () => {
      if (this.#repository.targetCheckout() === undefined) this.#git('branch', '--force', this.#repository.target, tip);
      else this.#git('reset', '--hard', tip);
    });
  }

  #take(count: number): void {
    for (const { action } of this.#steps.splice(0, count)) {
      this.#record(action, () => {
        if (!this.#isInOperation) this.#git('switch', this.#repository.target);
        this.#actions[action]();
        this.#isInOperation = leavesOperation(action);
      });
    }
  }

  #record(name: string, work: () => void): void {
    this.#ledger.trace.push(`the user: ${name}`);
    for (const key of this.#repository.change(work)) {
      this.#ledger.violations.push(`5: ${JSON.stringify(key)} had changed before the user's "${name}"`);
    }
  }

  readonly #actions: Record<UserAction, () => void> = {
    commit: () => this.#repository.commit(this.#top),
    // Takes back the file that the commit has added.
    amend: () => {
      const added = this.#git('show', '--format=', '--name-only', '--diff-filter=A').trim();
      this.#git('rm', '--', added);
      this.#git('commit', '--no-verify', '--amend', '--no-edit', '--', added);
    },
    reset: () => this.#git('reset', '--keep', 'HEAD~'),
    switch: () => this.#git('switch', '--create', 'experiment', this.#commitAside()),
    // Drops the last commit but one.
    rebase: () => this.#git('rebase', '--onto', this.#commitAside(), 'HEAD~'),
    'stop-rebase': () =>
      this.#git('-c', 'sequence.editor=sed -i 1s/pick/edit/', 'rebase', '--interactive', this.#commitAside()),
    'abort-rebase': () => this.#git('rebase', '--abort'),
    'continue-rebase': () => this.#git('rebase', '--continue'),
    // No changed file gives this merge away.
    'stop-merge': () => this.#git('merge', '--no-commit', '--strategy=ours', this.#commitAside()),
    'abort-merge': () => this.#git('merge', '--abort'),
    'start-bisect': () => this.#git('bisect', 'start', 'HEAD', 'HEAD~2'),
    'end-bisect': () => this.#git('bisect', 'reset'),
  };

  readonly #choreActions: Record<Chore, () => void> = {
    'move-repository': () => this.#repository.move(),
    'remove-own-worktree': () => this.#repository.removeLinked(),
    'rename-target': () => this.#repository.renameTarget(),
    'remove-run-worktrees': () => {
      const paths = this.#git('worktree', 'list', '--porcelain').match(/(?<=^worktree ).*/gm) ?? [];
      const { checkouts } = this.#repository;
      for (const path of paths.filter((one) => !checkouts.includes(one) && this.#isExpendable(basename(one)))) {
        rmSync(path, { force: true, recursive: true });
      }
      // After a move, this would delete the only copy of a commit in a submodule.
      const problems = [...this.#ledger.tasks.values()].flatMap((task) => [...task.problems]);
      if (!problems.some(({ name }) => name === SUBMODULE)) this.#git('worktree', 'prune');
    },
    // Git refuses to delete a branch that is checked out.
    'delete-run-branches': () => {
      const format = '--format=%(if)%(worktreepath)%(then)%(else)%(refname:short)%(end)';
      const branches = this.#git('for-each-ref', format, 'refs/heads/raft').match(/.+/g) ?? [];
      for (const branch of branches.filter((one) => this.#isExpendable(basename(one)))) {
        // As git advises, for the lock of a command that was killed.
        rmSync(join(this.#repository.gitDirectory, `refs/heads/${branch}.lock`), { force: true });
        this.#git('branch', '-D', branch);
      }
    },
  };

  /** Whether the worktree or branch with this name belongs to no task, or to one that has handed in all its work. */
  #isExpendable(name: string): boolean {
    const task = this.#ledger.tasks.get(name);
    return task === undefined || (task.isSubmitted && task.problems.size + task.ignored.size === 0);
  }

  /** The checkout in which the user works on `main`. */
  get #top(): string {
    return this.#worksInTop ? this.#repository.top : this.#repository.mainCheckout;
  }

  /** Returns a new commit that forks from `main` two commits before its tip. */
  #commitAside(): string {
    this.#git('switch', '--detach', 'HEAD~2');
    const commit = this.#repository.commit(this.#top);
    this.#git('switch', this.#repository.target);
    return commit;
  }

  #git(...args: readonly string[]): string {
    return this.#repository.gitIn(this.#top)(...args);
  }
}
