/** Decides which files an include or exclude entry selects. No regular expression is built from a repository's text. */
import { mayMean } from '#consensus/tasks/machine/glob.ts';

const MAX_ALTERNATIVES = 64;

/**
 * Returns a test for paths relative to the directory of the pattern. A pattern also selects the contents of a directory
 * that it matches. `anywhere`: a pattern without a slash matches at any depth, as in `.gitignore`.
 */
export function globMatcher(pattern: string, start: 'top' | 'anywhere'): (path: string) => boolean {
  const alternatives = withoutBraces(pattern).map((one) => {
    const segments = one.split('/').filter((segment) => segment !== '' && segment !== '.');
    const isFloating = one.startsWith('*/') || (start === 'anywhere' && !one.slice(0, -1).includes('/'));
    return isFloating ? ['**', ...segments.slice(one.startsWith('*/') ? 1 : 0)] : segments;
  });
  return (path) => alternatives.some((segments) => matches(segments, path.split('/')));
}

function matches(segments: readonly string[], names: readonly string[]): boolean {
  // The numbers of names that the segments so far can have consumed, in ascending order.
  let ends = [0];
  for (const segment of segments) {
    const [first] = ends;
    if (first === undefined) return false;
    if (segment === '**') ends = Array.from({ length: names.length - first + 1 }, (_, at) => first + at);
    else ends = ends.filter((at) => matchesName(segment, names[at])).map((at) => at + 1);
  }
  return ends.length > 0;
}

function matchesName(segment: string, name: string | undefined): boolean {
  if (name === undefined || segment === name) return name !== undefined;
  if (!/[*?[(]/.test(segment) || !mayMean(segment, name)) return false;
  // `mayMean` compares only the ends, so the literal parts between stars are left.
  let at = 0;
  for (const part of /[?[(]/.test(segment) ? [] : segment.split('*')) {
    at = name.indexOf(part, at);
    if (at === -1) return false;
    at += part.length;
  }
  return true;
}

function withoutBraces(pattern: string): readonly string[] {
  const done: string[] = [];
  const open = [pattern];
  for (let one = open.pop(); one !== undefined && done.length < MAX_ALTERNATIVES; one = open.pop()) {
    const [all, choices] = /\{([^{}]*)\}/.exec(one) ?? [];
    if (all === undefined || choices === undefined) done.push(one);
    else for (const choice of choices.split(',')) open.push(one.replace(all, () => choice));
  }
  return done;
}

/** Approximates a regular expression: a path matches if it contains the literal parts of one alternative. */
export function expressionMatcher(expression: string): (path: string) => boolean {
  const alternatives = expression
    .replace(/\(\?\w+\)|<rootDir>|\[[^\]]*\]|\\[a-z]/gi, '*')
    .split('|')
    .map((one) => one.match(/[\w-]+/g) ?? []);
  return (path) => alternatives.some((words) => words.every((word) => path.includes(word)));
}
