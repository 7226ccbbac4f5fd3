import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { commitOf, gitAt, type RunPlace, resultBranch } from '#work/git/place.ts';
import { type CommitOutcome, commitTask } from '#work/worktree/commit/commit.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { ownStart, taskOf } from '#work/worktree/record/task-start.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import { stackWork } from '#work/worktree/result/stack.ts';
import { type DirectoryCopy, readCopy, writeCopy } from './directory-copy.ts';

type Files = Readonly<Record<string, string>>;

/** The repositories that this process has created with git, by their files. Later tests get a copy. */
const prepared = new Map<string, DirectoryCopy>();

/** A repository on the branch `main`, and a place for the worktrees of a run beside it. */
export class TestRepository {
  readonly folder: string;
  readonly top: string;
  readonly place: RunPlace;

  /** Has one commit with `files`, or no commit without them. */
  constructor(name = 'project', files?: Files) {
    this.folder = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-test-')));
    this.top = join(this.folder, name);
    this.place = { repository: this.top, root: `${this.top}.worktrees`, run: 'r1' };
    this.attachToTest();
    writeFileSync(join(this.folder, '.gitconfig'), '[user]\n\tname = Ann\n\temail = ann@example.com\n');
    const key = JSON.stringify({ files });
    const copy = prepared.get(key);
    if (copy === undefined) {
      this.#create(files);
      prepared.set(key, readCopy(this.top));
    } else {
      writeCopy(this.top, copy);
      if (files !== undefined) this.refreshIndex(this.top);
    }
  }

  /** A repository whose only commit has these files. Cheaper than `commit` when several tests use the same files. */
  static withFiles(files: Files): TestRepository {
    return new TestRepository(undefined, files);
  }

  #create(files: Files | undefined): void {
    mkdirSync(this.top);
    this.git('init', '--quiet');
    this.git('symbolic-ref', 'HEAD', 'refs/heads/main');
    // The sample hooks would be most of the files of each copy.
    rmSync(join(this.top, '.git/hooks'), { recursive: true, force: true });
    mkdirSync(join(this.top, '.git/hooks'));
    if (files !== undefined) this.commit(files);
  }

  /** For a copied checkout: commands such as `read-tree -u` take a file with another inode or timestamp for modified. */
  refreshIndex(checkout: string): void {
    this.in(checkout, 'update-index', '-q', '--unmerged', '--refresh');
  }

  /** Makes the folder the home directory of the current test, and removes it when that test ends. */
  attachToTest(): void {
    onTestFinished(() => {
      vi.unstubAllEnvs();
      rmSync(this.folder, { recursive: true, force: true });
    });
    vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(this.folder, 'state'));
    // Before git 2.32, only the home folder decides which configuration is read.
    vi.stubEnv('HOME', this.folder);
    vi.stubEnv('XDG_CONFIG_HOME', this.folder);
    vi.stubEnv('GIT_CONFIG_GLOBAL', undefined);
    vi.stubEnv('GIT_CONFIG_NOSYSTEM', '1');
  }

  /** Runs git at the top of the repository. */
  readonly git = (...args: readonly string[]): string => this.in(this.top, ...args);

  readonly in = (folder: string, ...args: readonly string[]): string =>
    execFileSync('git', args, { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();

  /** Branch, commit and changes of the checkout. */
  state(): readonly string[] {
    return [['symbolic-ref', 'HEAD'], ['rev-parse', 'HEAD'], ['status', '--porcelain'], ['diff']].map((args) =>
      this.git(...args),
    );
  }

  /** The only run: its branch with the merged work, and the tasks in the order of their merges. */
  merges(): { readonly result: string; readonly tasks: readonly (string | undefined)[] } {
    const result = this.git('for-each-ref', '--format=%(refname:short)', 'refs/heads/raft/*/result');
    const messages = this.git('log', '--first-parent', '--reverse', '--format=%B', result);
    return { result, tasks: [...messages.matchAll(/^Raft-Task: .+\/(.+)$/gm)].map(([, task]) => task) };
  }

  /** Writes files, and commits them all. Returns the commit. */
  commit(files: Files): string {
    write(this.top, files);
    this.git('add', '--all');
    this.git('-c', 'maintenance.auto=false', 'commit', '--quiet', '--message', 'work');
    return this.git('rev-parse', 'HEAD');
  }
}

/** A repository with these files committed, and `result` at that commit. */
export async function startedRun(files: Files, name?: string): Promise<TestRepository> {
  const repository = new TestRepository(name, files);
  await readResultTip(repository.place, { base: repository.git('rev-parse', 'HEAD') });
  return repository;
}

export function write(folder: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}

export function read(...path: readonly string[]): string {
  return readFileSync(join(...path), 'utf8');
}

/** Commits as the task of the worktree, with this title. */
export function commitWork(worktree: TaskWorktree, title = 'work'): Promise<CommitOutcome> {
  return commitTask(worktree, { task: { id: taskOf(worktree.record), title }, output: '' });
}

export async function committed(worktree: TaskWorktree, message = 'work'): Promise<string> {
  const outcome = await commitWork(worktree, message);
  if ('refused' in outcome || outcome.commit === undefined) throw new Error(JSON.stringify(outcome));
  return outcome.commit;
}

/** A task with these files, merged into the result. */
export async function finish(place: RunPlace, taskId: string, files: Files): Promise<TaskWorktree> {
  const worktree = await openWorktree(place, taskId);
  write(worktree.path, files);
  const commit = await committed(worktree);
  const result = `refs/heads/${resultBranch(place.run)}`;
  const checkout = await openCheckout(place);
  const work = { taskId, commit, start: await ownStart(worktree, commit) };
  const stack = await stackWork(checkout, [work], { parent: (await commitOf(place, result)) ?? '', history: 'merge' });
  checkout.release();
  await gitAt(place, ['update-ref', result, stack.commit]);
  return worktree;
}
