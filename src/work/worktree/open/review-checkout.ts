/** A disposable checkout in which a reviewer reads the work of a task. */
import { join } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { gitAt, gitIn, type RunPlace, type Worktree } from '../../git/place.ts';
import { copyLocalInstructions } from '../checkout/include.ts';
import { recordMiseTrust } from '../checkout/mise-trust.ts';
import { makeClean } from './clean-checkout.ts';
import { openCheckout } from './merge-checkout.ts';

/** Matches the directories and files from which agents' clients read settings and instructions, at any depth. */
export const CLIENT_FILES: RegExp =
  /(?:^|\/)(?:\.(?:agents|claude|codex|gemini|opencode|env)(?:\/|$)|(?:(?:AGENTS|CLAUDE|CONTEXT|GEMINI)(?:\.[^/]+)?\.md|\.mcp\.json|opencode\.jsonc?|\.(?:gemini|rg)?ignore)$)/i;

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
  request: Request,
  use: (opened: ReviewCheckout) => Promise<T>,
): Promise<T> {
  const checkout = await openCheckout(place, { purpose: 'review', signal: request.signal });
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
  await Promise.all([copyLocalInstructions(checkout, signal), recordMiseTrust(checkout, signal)]);
  return restored;
}

async function restoreClientFiles(
  checkout: Worktree,
  { base, commit, signal, trusted }: Request,
): Promise<readonly string[]> {
  const args = ['diff-tree', '-r', '-z', '--no-renames', '--name-status', base, commit, '--'];
  const { stdout } = await gitAt(checkout.place, args, { signal });
  const changes = [...stdout.matchAll(/([A-Z])\0([^\0]+)\0/g)]
    .map(([, status, path = '']) => ({ isAdded: status === 'A', path }))
    .filter(({ path }) => CLIENT_FILES.test(path) || trusted.includes(path));
  for (const { isAdded, path } of changes) {
    if (isAdded) await rm(join(checkout.path, path), { recursive: true, force: true });
  }
  const input = changes.flatMap(({ isAdded, path }) => (isAdded ? [] : path)).join('\0');
  const restore = ['checkout', '--pathspec-from-file=-', '--pathspec-file-nul', base];
  if (input !== '') await gitIn(checkout, ['--literal-pathspecs', ...restore], { input, signal });
  return changes.map(({ path }) => path);
}
