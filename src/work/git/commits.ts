/** Reads and writes commit objects. No hook runs, and no ref, index or file changes. */
import { gitIn, type Worktree } from './place.ts';
import { type CommitSettings, signingOption } from './signing.ts';

export interface Commit {
  readonly id: string;
  readonly tree: string;
  readonly parents: readonly string[];
  /** The `GIT_AUTHOR_*` variables. Empty if git would not accept the stored author for a new commit. */
  readonly author: Readonly<Record<string, string>>;
  readonly message: string;
  /** The trailers that git finds in the message, each as one line `KEY: VALUE`. */
  readonly trailers: readonly string[];
}

/** A commit to write. Without `author`, the user is its author. */
export type CommitDraft = Omit<Commit, 'id' | 'author' | 'trailers'> & Partial<Pick<Commit, 'author'>>;

/** The git settings that declare commit messages as UTF-8. We pass them so, whatever the user's editor writes. */
export const UTF8_MESSAGES = ['i18n.commitEncoding=UTF-8'];

const FIELDS = ['%H', '%T', '%P', '%an', '%ae', '%ad', '%B', '%(trailers:only,unfold)'];

/** The commits that these arguments of `git rev-list` select. */
export async function listCommits(
  worktree: Worktree,
  selection: readonly string[],
  signal?: AbortSignal,
): Promise<readonly Commit[]> {
  const options = ['--encoding=UTF-8', '--date=raw', `--format=%x00${FIELDS.join('%x00')}%x00`];
  const { stdout } = await gitIn(worktree, ['rev-list', ...options, ...selection, '--'], { signal });
  const values = stdout.split('\0');
  const commits: Commit[] = [];
  // Git prints a line of its own before the fields of each commit.
  for (let at = 1; at < values.length; at += FIELDS.length + 1) {
    const [id = '', tree = '', parents = '', name, email = '', date, message = '', block = ''] = values.slice(
      at,
      at + FIELDS.length,
    );
    const author = name && date ? { GIT_AUTHOR_NAME: name, GIT_AUTHOR_EMAIL: email, GIT_AUTHOR_DATE: `@${date}` } : {};
    const trailers = block.split('\n').filter((line) => line !== '');
    commits.push({ id, tree, parents: parents === '' ? [] : parents.split(' '), author, message, trailers });
  }
  return commits;
}

/** Whether a commit has a signature. It is not verified. */
export async function hasSignature(worktree: Worktree, commit: string, signal?: AbortSignal): Promise<boolean> {
  const { stdout } = await gitIn(worktree, ['cat-file', 'commit', commit], { signal });
  return /^gpgsig/m.test(stdout.slice(0, stdout.indexOf('\n\n')));
}

/** Writes a commit, and returns its id. */
export async function writeCommit(
  worktree: Worktree,
  { author, message, parents, tree }: CommitDraft,
  { settings, signal }: { readonly settings: CommitSettings; readonly signal: AbortSignal | undefined },
): Promise<string> {
  const args = ['commit-tree', signingOption(settings), ...parents.flatMap((id) => ['-p', id]), tree];
  const environment = { ...settings.identity, ...author };
  return (await gitIn(worktree, args, { input: message, settings: UTF8_MESSAGES, environment, signal })).stdout.trim();
}
