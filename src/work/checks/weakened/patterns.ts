/** Decides which files an include or exclude entry selects. No regular expression is built from a repository's text. */
import { alternatives, matchesSegments, matchesStars } from '#base/values/wildcard.ts';
import { mayMean } from '#domain/machine/glob.ts';

/**
 * Returns a test for paths relative to the directory of the pattern. A pattern also selects the contents of a directory
 * that it matches. `anywhere`: a pattern without a slash matches at any depth, as in `.gitignore`.
 */
export function globMatcher(pattern: string, start: 'top' | 'anywhere'): (path: string) => boolean {
  const globs = alternatives(pattern).map((one) => {
    const segments = one.split('/').filter((segment) => segment !== '' && segment !== '.');
    const isFloating = one.startsWith('*/') || (start === 'anywhere' && !one.slice(0, -1).includes('/'));
    return isFloating ? ['**', ...segments.slice(one.startsWith('*/') ? 1 : 0)] : segments;
  });
  return (path) => globs.some((segments) => matchesSegments([...segments, '**'], path.split('/'), mayMatchName));
}

/** Whether a segment of a glob may match `name`. Tools differ on character classes and groups, so those match any text. */
function mayMatchName(segment: string, name: string): boolean {
  if (segment === name) return true;
  if (!/[*?[(]/.test(segment) || !mayMean(segment, name)) return false;
  // `mayMean` compares only the ends, and not the literal parts between stars.
  return /[?[(]/.test(segment) || matchesStars(`*${segment}*`, name);
}

/** Approximates a regular expression: a path matches if it contains the literal parts of one alternative. */
export function expressionMatcher(expression: string): (path: string) => boolean {
  const choices = expression
    .replace(/\(\?\w+\)|<rootDir>|\[[^\]]*\]|\\[a-z]/gi, '*')
    .split('|')
    .map((one) => one.match(/[\w-]+/g) ?? []);
  return (path) => choices.some((words) => words.every((word) => path.includes(word)));
}
