/** Reads from the description of a pull request what its run has done with each issue, for a clone that lacks the run. */

import type { IssueAttempt, IssueOutcome } from '#consensus/tasks/issue/attempt.ts';
import { sourceOf } from '../import/source.ts';
import { splitDescription } from './description.ts';

/** Matches a row for an issue. The groups are its mark, the number of an issue that it closes or of another, and its details. */
const ROW = /^- (?:\*\*([^*\n]+)\*\* )?.*(?:Closes #(\d+)|\(#(\d+)\))$((?:\n {2}- .*)*)/gm;
const COMMITS = /^[0-9a-f]{8}(?:, [0-9a-f]{8})*$/;
const ADVICE = /^(?:to [a-z ]+: raft-manager |continued in run|Answer in a comment)/;

const OUTCOMES: readonly (readonly [RegExp, IssueOutcome])[] = [
  [/^open/, 'asked'],
  [/^(?:no change|duplicate)/, 'needless'],
  [/^(?:taken out|unmet|waits for task|to be taken out)/, 'given-up'],
  [/^reverted/, 'reverted'],
];

/** The attempts at issues of the repository `path`. Their commits are abbreviated, and their time is that of the pull request. */
export function listDescribedAttempts(
  { body, createdAt, url }: { readonly body: string; readonly createdAt: number; readonly url: string },
  path: string,
): readonly IssueAttempt[] {
  const rows = splitDescription(body).generated.replaceAll('\r\n', '\n').matchAll(ROW);
  return Array.from(rows, ([, mark = '', closed, other = '', details = '']) => {
    const lines = details.split('\n  - ').map((line) => line.replace(/\u200B|\\(.)/g, '$1'));
    const outcome = closed ? 'fixed' : (OUTCOMES.find(([start]) => start.test(mark))?.[1] ?? 'unfinished');
    const said = lines.filter((line) => line !== '' && !COMMITS.test(line) && !ADVICE.test(line));
    return {
      ...{ source: sourceOf(path, closed ?? other), pullRequest: url, startedAt: createdAt, endedAt: createdAt },
      outcome,
      account: closed ? '' : said.join('\n'),
      of: /item-\d+/.exec(mark)?.[0],
      commits: lines.find((line) => COMMITS.test(line))?.split(', ') ?? [],
    };
  });
}
