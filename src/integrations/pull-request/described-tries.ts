/** Reads from a pull request what its run has done with each issue, for a clone that lacks the run. */

import type { IssueOutcome, IssueTry } from '#domain/item/issue-try.ts';
import { sourceOf } from '../import/source.ts';
import { findTryRecord, listRecordedTries } from '../issues/try-record.ts';
import { splitDescription } from './description.ts';

interface DescribedPullRequest {
  readonly url: string;
  readonly branch: string;
  /** GitHub's time, in ms. */
  readonly createdAt: number;
  /** Its description, and any earlier versions of that, newest first. */
  readonly versions: readonly string[];
}

/**
 * The tries at issues of the repository `path`. They come from the latest record, which an edit may have left only in an earlier
 * version. Releases up to 0.11.0 wrote no record, so their rows are read. The last resort is the name of an item's branch.
 */
export function listPullTries(
  { branch, createdAt, url, versions }: DescribedPullRequest,
  path: string,
): readonly IssueTry[] {
  const record = versions.map(findTryRecord).find((one) => one !== undefined);
  if (record !== undefined) return listRecordedTries(record, { path, createdAt, pullRequest: url });
  const body = versions.find((version) => splitDescription(version).generated !== '');
  if (body !== undefined) return listDescribedTries({ body, createdAt, url }, path);
  const number = /\/item\/item-(\d+)(?:-\d+)?$/.exec(branch)?.[1];
  if (number === undefined) return [];
  const times = { startedAt: createdAt, endedAt: createdAt };
  return [{ source: sourceOf(path, number), outcome: 'fixed', pullRequest: url, account: '', commits: [], ...times }];
}

/** Whether an edit may have removed what `listPullTries` reads from a description. One without issues never had a record. */
export function mayHaveLostRecord(body: string): boolean {
  const { generated } = splitDescription(body);
  return generated === '' || (findTryRecord(body) === undefined && /#\d/.test(generated));
}

/**
 * Matches a row of the table of a closing message. The groups are `Closes ` or what an edit has made of that, the number of the
 * issue, its commits, its mark and its reason.
 */
const TABLE_ROW = /^\| ([A-Za-z :]+ )?#(\d+) \| ([0-9a-f, ]*) \| (?:[^|\\]|\\.)* \| (?:\*\*([^*\n]+)\*\* )?(.*) \|$/gm;

/** Matches a row for an issue, as releases up to 0.10.0 wrote it. The groups are its mark, the number of an issue that it closes or of another, and its details. */
const ROW = /^- (?:\*\*([^*\n]+)\*\* )?.*(?:Closes #(\d+)|\(#(\d+)\))$((?:\n {2}- .*)*)/gm;
const COMMITS = /^[0-9a-f]{8}(?:, [0-9a-f]{8})*$/;
const NEEDS = /\bIt needs ((?:(?:item-|#)\d+, )+)which was taken out/;
const ADVICE = /^(?:to [a-z ]+: raft-manager |continued in run|Answer in a comment)/;

const OUTCOMES: readonly (readonly [RegExp, IssueOutcome])[] = [
  [/^open/, 'asked'],
  [/^(?:no change|duplicate)/, 'needless'],
  [/^(?:taken out|unmet|waits for (?:task|you)|to be taken out)/, 'given-up'],
  [/^reverted/, 'reverted'],
];

/** The tries in the rows of a description. Their commits are abbreviated, and their time is that of the pull request. */
export function listDescribedTries(
  { body, createdAt, url }: { readonly body: string; readonly createdAt: number; readonly url: string },
  path: string,
): readonly IssueTry[] {
  const text = splitDescription(body).generated.replaceAll('\r\n', '\n');
  const rows = [...readTableRows(text), ...readListRows(text)];
  return rows.map(({ commits, isClosed, mark, number, said }) => ({
    ...{ source: sourceOf(path, number), pullRequest: url, startedAt: createdAt, endedAt: createdAt },
    outcome: isClosed ? 'fixed' : (OUTCOMES.find(([start]) => start.test(mark))?.[1] ?? 'unfinished'),
    account: isClosed ? '' : unescaped(said),
    of: /(?:item-|#)\d+/.exec(unescaped(mark))?.[0].replace('#', 'item-'),
    needs: (NEEDS.exec(unescaped(said))?.[1]?.match(/\d+/g) ?? []).map((needed) => `item-${needed}`),
    commits: commits === '' ? [] : commits.split(', '),
  }));
}

type Row = Readonly<Record<'commits' | 'mark' | 'number' | 'said', string>> & { readonly isClosed: boolean };

function readTableRows(text: string): readonly Row[] {
  return Array.from(text.matchAll(TABLE_ROW), ([, closes, number = '', commits = '', mark = '', said = '']) => ({
    ...{ number, commits, mark, said, isClosed: closes !== undefined },
  }));
}

function readListRows(text: string): readonly Row[] {
  return Array.from(text.matchAll(ROW), ([, mark = '', closed, other = '', details = '']) => {
    const lines = details.split('\n  - ');
    const said = lines.filter((line) => line !== '' && !COMMITS.test(line) && !ADVICE.test(line)).join('\n');
    const commits = lines.find((line) => COMMITS.test(line)) ?? '';
    return { number: closed ?? other, commits, mark, said, isClosed: closed !== undefined };
  });
}

/** Undoes `markdownText`. A code span has no escapes. */
function unescaped(text: string): string {
  return text.replace(/\\(.)|`[^`]*`/g, (span, escaped) => escaped ?? span).replaceAll('\u200B', '');
}
