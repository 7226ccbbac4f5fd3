/** The user, who keeps working with git while the run does. */
import type { Ledger } from './ledger.ts';
import type { UserRepository } from './repository.ts';
import { isAt, type Point } from './scenario.ts';
import { leavesOperation, type UserAction, type UserStep } from './user-script.ts';

export class User {
  readonly #repository: UserRepository;
  readonly #ledger: Ledger;
  readonly #steps: UserStep[];
  /** The checkout in which the user works on `main`. */
  readonly #top: string;
  #isInOperation = false;

  constructor(repository: UserRepository, ledger: Ledger, steps: readonly UserStep[]) {
    this.#repository = repository;
    this.#ledger = ledger;
    this.#steps = [...steps];
    this.#top = repository.targetCheckout() ?? repository.top;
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

  /** Moves `main` back to where the user had left it. */
  undoLanding(): void {
    const { tip } = this.#repository;
    this.#record('undo the landing', () => {
      if (this.#repository.targetCheckout() === undefined) this.#git('branch', '--force', 'main', tip);
      else this.#git('reset', '--hard', tip);
    });
  }

  #take(count: number): void {
    for (const { action } of this.#steps.splice(0, count)) {
      this.#record(action, () => {
        if (!this.#isInOperation) this.#git('switch', 'main');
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

  /** Returns a new commit that forks from `main` two commits before its tip. */
  #commitAside(): string {
    this.#git('switch', '--detach', 'HEAD~2');
    const commit = this.#repository.commit(this.#top);
    this.#git('switch', 'main');
    return commit;
  }

  #git(...args: readonly string[]): string {
    return this.#repository.gitIn(this.#top)(...args);
  }
}
