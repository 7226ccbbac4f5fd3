import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { openCheckout } from '../../../src/workspace/merge-checkout.ts';
import type { RunPlace, Worktree } from '../../../src/workspace/place.ts';
import { type TestRepository, write } from './repository.ts';

/** Commits files on top of `parent` without moving a branch. Null deletes a file. */
export function commitOn(
  repository: TestRepository,
  parent: string,
  files: Readonly<Record<string, string | null>>,
  message = 'work',
): string {
  const entries = Object.entries(files);
  const deleted = entries.filter(([, text]) => text === null).map(([name]) => name);
  repository.git('checkout', '--quiet', '--detach', parent);
  if (deleted.length > 0) repository.git('rm', '--quiet', '--', ...deleted);
  write(repository.top, Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== null)));
  repository.git('add', '--all', '--force');
  const author = ['--author=Zoë <zoe@example.com>', '--date=2020-01-02T03:04:05+05:30'];
  repository.git('commit', '--quiet', '--allow-empty', '--no-gpg-sign', '--cleanup=verbatim', ...author, '-m', message);
  const commit = repository.git('rev-parse', 'HEAD');
  repository.git('checkout', '--quiet', 'main');
  return commit;
}

/** A checkout of the merge queue, which is released after the test. */
export async function checkoutOf(place: RunPlace): Promise<Worktree> {
  const checkout = await openCheckout(place);
  onTestFinished(() => checkout.release());
  return checkout;
}

/** Adds a bare repository with `main` as the remote `origin`, and returns its path. */
export function addRemote({ folder, git }: TestRepository): string {
  const path = join(folder, 'remote.git');
  git('init', '--quiet', '--bare', path);
  git('remote', 'add', 'origin', path);
  git('push', '--quiet', 'origin', 'main');
  return path;
}

/** The same run in a new clone of `origin`, which has only the objects of `main`. */
export function cloneOf({ folder, git, place }: TestRepository): RunPlace {
  const repository = join(folder, 'clone');
  git('clone', '--quiet', '--no-local', '--single-branch', '--branch=main', join(folder, 'remote.git'), repository);
  return { ...place, repository, root: `${repository}.worktrees` };
}
