/**
 * The names of the directories in which commands run. They have only letters, digits, `.`, `_` and `-`, because tools put
 * their working directory into regular expressions, globs and URLs without escaping it.
 */
import { basename, dirname, join, relative } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import { refName } from '../../git/place.ts';

/** A regular expression for the directory of a merge or review checkout, also as releases before 0.4.0 named it. */
export const MERGE_DIRECTORY_PATTERN = String.raw`(?:merge|review)\d*(?:--raft|\+|%2B)`;

/**
 * The directory of a run or task. No two ids get the same name, even ignoring case.
 *
 * Most ids are their own name. The others get `--` and a hexadecimal mask of the characters that `refName` escapes, and `_`
 * for such a dot: `Fix..x` is `Fix_.x--9`. An internal id, which ends with `+`, gets `--raft`, which is no mask. Docker
 * Compose names images after the directory, and accepts `--` but not a trailing `_`.
 */
export function directoryName(id: string): string {
  if (id.endsWith('+')) return `${id.slice(0, -1)}--raft`;
  const characters: readonly string[] = refName(id).match(/\+2e|\+?./g) ?? [];
  const mask = characters.reduce((bits, text, at) => (text.startsWith('+') ? bits | (1n << BigInt(at)) : bits), 0n);
  // Node would look for the packages of the other checkouts in `node_modules`.
  if (mask === 0n && !id.includes('--') && id !== 'node_modules') return id;
  return `${characters.map((text, at) => (text === '+2e' ? '_' : id[at])).join('')}--${mask.toString(16)}`;
}

/** The directory for all worktrees of the repository `name`. A hash keeps `c++` and `c#` apart. */
export function rootName(name: string): string {
  const words = name.match(/[\w.-]+/g) ?? [];
  if (words[0] === name) return `${name}.worktrees`;
  return `${[...words, sha256Of(name).slice(0, 8)].join('-')}.worktrees`;
}

/** Every path that `defaultRoot` may return for `repository` or has returned in any release. Reads no file. */
export function possibleRoots(repository: string): readonly string[] {
  const roots = new Set([`${repository}.worktrees`]);
  for (let checkout = repository; checkout !== dirname(checkout); checkout = dirname(checkout)) {
    const parent = dirname(checkout);
    for (const name of [basename(checkout), relative(parent, repository)]) roots.add(join(parent, rootName(name)));
  }
  return [...roots];
}
