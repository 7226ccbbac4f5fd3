/** The working trees of a repository. */
import { gitAt, type RunPlace } from './place.ts';

type Repository = Pick<RunPlace, 'repository'>;

interface ListedCheckout {
  /** It may have been deleted. For a bare repository and the main checkout of a submodule, this is the git directory. */
  readonly path: string;
  /** Undefined for a detached HEAD. */
  readonly branch: string | undefined;
}

/** What `git worktree list` prints, the main checkout first. */
export async function listCheckouts(place: Repository): Promise<readonly ListedCheckout[]> {
  const { stdout } = await gitAt(place, ['worktree', 'list', '--porcelain']);
  return stdout.split('\n\n').flatMap((entry) => {
    const path = /^worktree (.+)$/m.exec(entry)?.[1];
    return path === undefined ? [] : [{ path, branch: /^branch refs\/heads\/(.+)$/m.exec(entry)?.[1] }];
  });
}
