import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { RunPlace, Worktree } from '#work/git/place.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import type { TestRepository } from './repository.ts';

/** Commits files on top of `parent` without moving a branch. Null deletes a file. */
export function commitOn(
  repository: TestRepository,
  parent: string,
  files: Readonly<Record<string, string | null>>,
  message = 'work',
): string {
  const data = (text: string): string => `data ${Buffer.byteLength(text)}\n${text}`;
  const changes = Object.entries(files).map(([name, text]) =>
    text === null ? `D ${JSON.stringify(name)}` : `M 100644 inline ${JSON.stringify(name)}\n${data(text)}`,
  );
  const input = [
    'commit refs/unwritten',
    'mark :1',
    'author Zoë <zoe@example.com> 1577914445 +0530',
    `committer Ann <ann@example.com> ${Math.floor(Date.now() / 1000)} +0000`,
    data(message.endsWith('\n') ? message : `${message}\n`),
    `from ${parent}`,
    ...changes,
    // Git does not write a ref that is reset to no commit.
    'reset refs/unwritten',
    '',
    'get-mark :1',
    '',
  ].join('\n');
  return execFileSync('git', ['fast-import', '--quiet'], { cwd: repository.top, input, encoding: 'utf8' }).trim();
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
