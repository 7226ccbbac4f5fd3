/** A disposable checkout in which a reviewer reads the work of a task. */
import { join, relative } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { isBeyondLink } from '../../git/linked-paths.ts';
import { gitAt, gitIn, type RunPlace, type Worktree } from '../../git/place.ts';
import { pathsBelow } from '../../sandbox/paths.ts';
import { CLIENT_DIRECTORY, CLIENT_FILES, instructionNames, isAtOrBelow } from '../checkout/instruction-files.ts';
import { copyLocalInstructions, findLocalInstructions } from '../checkout/local-instructions.ts';
import { recordMiseTrust } from '../checkout/mise-trust.ts';
import { changesAt, redirectImports } from './base-instructions.ts';
import { makeClean } from './clean-checkout.ts';
import { openCheckout } from './merge-checkout.ts';

export interface ReviewCheckout {
  readonly checkout: Worktree;
  /** The paths that are as in `base`, although `commit` has changed them. */
  readonly restored: readonly string[];
}

interface Request {
  readonly commit: string;
  /** The user's commit, whose settings and instructions apply. */
  readonly base: string;
  /** Further paths that must be as in `base`, relative to the top of the repository. */
  readonly trusted: readonly string[];
  readonly signal: AbortSignal;
}

/**
 * Calls `use` with a clean checkout of `commit`, in which the files that configure a client are as in `base`. Nothing in
 * it is ever committed: it is cleaned before its next use.
 */
export async function withReviewCheckout<T>(
  place: RunPlace,
  request: Request & { readonly owner?: string },
  use: (opened: ReviewCheckout) => Promise<T>,
): Promise<T> {
  const checkout = await openCheckout(place, { ...request, purpose: 'review' });
  try {
    return await use({ checkout, restored: await resetReviewCheckout(checkout, request) });
  } finally {
    checkout.release();
  }
}

/** Gives an open checkout the files that `withReviewCheckout` describes, and returns `ReviewCheckout.restored`. */
export async function resetReviewCheckout(checkout: Worktree, request: Request): Promise<readonly string[]> {
  const { commit, signal } = request;
  await makeClean(checkout, commit, { signal });
  const restored = await restoreClientFiles(checkout, request);
  await recordMiseTrust(checkout, signal);
  return restored;
}

/** Gives the checkout the settings and instructions of the user, and returns the paths whose changes that undoes. */
async function restoreClientFiles(checkout: Worktree, request: Request): Promise<readonly string[]> {
  const [{ base, commit, signal, trusted }, { path: top, place }] = [request, checkout];
  const [diff, tree, local] = await Promise.all([
    gitAt(place, ['diff-tree', '-r', '-z', '--no-renames', '--name-status', base, commit, '--'], { signal }),
    gitAt(place, ['ls-tree', '-r', '-z', '--name-only', base], { signal }),
    findLocalInstructions(place.repository, signal),
  ]);
  const changes = new Map(
    [...diff.stdout.matchAll(/([A-Z])\0([^\0]+)\0/g)].map(([, status, path = '']) => [path, status]),
  );
  const { isLoaded, isSetup } = instructionNames(place.repository);
  const roots = [...tree.stdout.split('\0').filter((path) => isSetup(path) || CLIENT_DIRECTORY.test(path)), ...local];
  const instructions = () => roots.flatMap((root) => pathsBelow(join(top, root))).map((path) => relative(top, path));
  const restored: string[] = [];
  const named = [...changes.keys()].filter(
    (path) => CLIENT_FILES.test(path) || isLoaded(path) || trusted.includes(path),
  );
  let paths = [...changes.keys()].filter((path) =>
    named.some((one) => isAtOrBelow(one, path) || isAtOrBelow(path, one)),
  );
  // A link that is restored may lead to further changes.
  do {
    await restore(
      checkout,
      request,
      paths.map((path) => ({ path, isAdded: changes.get(path) === 'A' })),
    );
    for (const path of paths) changes.delete(path);
    restored.push(...paths);
    paths = [...new Set(instructions().flatMap((path) => changesAt(checkout, path, [...changes.keys()])))];
  } while (paths.length > 0);
  await copyLocalInstructions(checkout, local);
  await redirectImports(checkout, { base, changed: [...changes.keys()], loaded: instructions().filter(isLoaded) });
  return restored;
}

async function restore(
  checkout: Worktree,
  { base, signal }: Request,
  changes: readonly { readonly isAdded: boolean; readonly path: string }[],
): Promise<void> {
  for (const { isAdded, path } of changes) {
    // An earlier call may have replaced the file's parent with a link of `base`.
    if (isAdded && !isBeyondLink(checkout.path, path))
      await rm(join(checkout.path, path), { recursive: true, force: true });
  }
  const input = changes.flatMap(({ isAdded, path }) => (isAdded ? [] : path)).join('\0');
  const args = ['checkout', '--pathspec-from-file=-', '--pathspec-file-nul', base];
  if (input !== '') await gitIn(checkout, ['--literal-pathspecs', ...args], { input, signal });
}
