/** Shortens the absolute paths of this machine in text that others will read. */
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { isWithin } from './files.ts';

/** What may precede a path: anything but the rest of a URL or a relative path, an option such as `-I`, or an escape. */
const START = String.raw`(?:file://|(?<![\p{L}\p{N}_.~…)\]}<-])|(?<=\s-[A-Z]|\\[nrt]))`;
const SEGMENT = String.raw`/[\p{L}\p{M}\p{N}_.@+%~-]+`;
/** Matches a path in a worktree with a default location, on any machine. The group is the part below the worktree. */
const IN_WORKTREE = /\.worktrees\/[^/]+\/[^/]+\/(.+)/;
/** Matches the paths that are alike on all machines, such as `/dev/null` and `/usr/bin/env`. */
const SYSTEM = /^\/(?:s?bin|dev|etc|lib|proc|sys|usr|var\/(?:lib|log|run))\//;

/**
 * Returns a function that makes paths relative to their worktree, to `checkout` or to `~`. Of any other path, only the
 * last name is kept, if its first two names exist here. That tells a path from a route such as `/api/users`.
 */
export function pathShortener(checkout: string, home = '/'): (text: string) => string {
  // These directories are matched literally, because their names may have spaces.
  const roots = [checkout, dirname(checkout), home].filter((path) => /^\/./.test(path));
  const literal = roots.toSorted((a, b) => b.length - a.length).map(RegExp.escape);
  const pattern = new RegExp(
    `${START}((?:${[...literal, SEGMENT].map((one) => `${one}(?![\\w-]|\\.\\w)`).join('|')})(?:${SEGMENT}){0,100})`,
    'gu',
  );
  const isIn = (root: string, path: string): boolean => roots.includes(root) && isWithin(root, path);
  const shorten = (path: string): string | undefined => {
    const inWorktree = IN_WORKTREE.exec(path)?.[1];
    if (inWorktree !== undefined) return inWorktree;
    if (isIn(checkout, path)) return relative(checkout, path) || '.';
    if (isIn(home, path)) return join('~', relative(home, path));
    const top = /^\/[^/]+\/[^/]+/.exec(path)?.[0];
    const isHere = top !== undefined && !SYSTEM.test(path) && (top.startsWith('/tmp/') || existsSync(top));
    return isHere ? `…/${basename(path)}` : undefined;
  };
  return (text) => text.replace(pattern, (whole, path: string) => shorten(path) ?? whole);
}
