/** Recognizes lines that are nothing but complete tests, by the first line of each test and by their indentation. */

import type { Block } from '../../git/line-merge.ts';

/** The kinds of the lines that have the indentation of a test. The first match counts, and any other line is an `x`. */
const KINDS: readonly (readonly [string, RegExp])[] = [
  // The start of a test or of a group of tests.
  ['T', /^(?:\w+\.)?(?:it|test|describe|context|scenario)(?:\.(?:each|for|skip|concurrent))*(?:\(| .* do$)/],
  ['T', /^(?:(?:public|async) )*(?:def|func|function|void|class) [tT]est|^TEST(?:_[FP])?\(|^@[tT]est\s+["\w]/],
  // An annotation that makes the next declaration a test.
  ['A', /^(?:@|#?\[)(?:\w*Test|(?:\w+::)?test|Fact|Theory|TestCase|TestMethod)\b/],
  // Another annotation, and a comment. Both belong to what follows.
  ['@', /^(?:[@#[]|\/[/*])/],
  // A line that continues or ends a test.
  ['', /^(?:[)\]}{]|end\b)/],
];
const TESTS = /^(?:@*(?:T|A[@A]*[Tx]))+$/;

/** Whether the lines of `block` are complete tests, or there are none. */
export function isWholeTests({ end, lines, start }: Block): boolean {
  if (start === end || isTestsAt({ end, lines, start })) return true;
  // Tests often begin with the same annotation, so a comparison may take that of the next test for this one's.
  for (let by = 1; by <= start && lines[start - by] === lines[end - by]; by++)
    if (isTestsAt({ end: end - by, lines, start: start - by })) return true;
  return false;
}

function isTestsAt({ end, lines, start }: Block): boolean {
  const isFilled = (line: string): boolean => line.trim() !== '';
  const own = lines.slice(start, end).filter(isFilled);
  const depth = own[0]?.search(/\S/) ?? 0;
  // A deeper line continues what is above it, and a shallower one is outside the tests.
  const kindOf = (line: string | undefined): string => {
    if (line === undefined || line.search(/\S/) < depth) return '<';
    return line.search(/\S/) > depth ? '' : (KINDS.find(([, pattern]) => pattern.test(line.trim()))?.[0] ?? 'x');
  };
  const kinds = own.map(kindOf);
  const isAnnotated = /[@A]/.test(kindOf(lines[start - 1]));
  const isContinued = kindOf(lines.slice(end).find(isFilled)) === '';
  return kinds[0] !== '' && TESTS.test(kinds.join('')) && !isAnnotated && !isContinued;
}
