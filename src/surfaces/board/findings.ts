/** Locates the comments of reviewers in the current diff of a task, which may have changed since the review. */
import { clip } from '#base/values/text.ts';
import type { Review, ReviewComment } from '#domain/task/evidence.ts';
import { MAX_QUOTE_CHARS } from '#views/line-comments.ts';
import { readLinesAt } from '#work/worktree/diff/task-work.ts';
import type { ChangedFile, Finding } from './task-wire.ts';

/** The agent gets two rounds of changes, and a third request parks the task. */
const MAX_REVIEWS = 3;

interface Diff {
  readonly files: readonly ChangedFile[];
  readonly repository: string | undefined;
  readonly signal: AbortSignal;
}

/** The comments of the latest reviews that have any, oldest first. `current`: the review of the latest work, if there is one. */
export async function findingsOn(
  diff: Diff,
  reviews: readonly Review[],
  current: Review | undefined,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const review of reviews.filter(({ comments }) => comments.length > 0).slice(-MAX_REVIEWS)) {
    findings.push(...(await findingsOf({ ...review, isLatest: review === current }, diff)));
  }
  return findings;
}

async function findingsOf(review: Review & Pick<Finding, 'isLatest'>, diff: Diff): Promise<readonly Finding[]> {
  const { agent: reviewer, comments, commit, isLatest } = review;
  const findings: Finding[] = [];
  const contents = new Map<string, readonly string[] | undefined>();
  for (const { file, line, text } of comments) {
    const path = file.replace(/^\.\//, '');
    if (line !== undefined && !contents.has(path)) contents.set(path, await readLinesAt(diff, { commit, path }));
    const reviewed = line === undefined ? undefined : contents.get(path)?.[line - 1];
    const changed = diff.files.find((one) => one.path === path);
    // Without the reviewed commit, only the line numbers of the latest review can be trusted.
    const at = reviewed === undefined && !isLatest ? null : lineIn(changed, line, reviewed);
    const quote = reviewed === undefined ? null : clip(reviewed, MAX_QUOTE_CHARS);
    findings.push({ path, line: line ?? null, at, quote, text, reviewer, commit, isLatest });
  }
  return findings;
}

/** The nearest line of the diff that has the reviewed text, or the same number if that text is unknown. */
function lineIn(file: ChangedFile | undefined, line: ReviewComment['line'], text: string | undefined): number | null {
  if (file === undefined || line === undefined) return null;
  const matches = file.hunks
    .flatMap(({ lines }) => lines)
    // Blank lines and closing brackets occur everywhere, so they identify no line that has moved.
    .filter((one) => (text === undefined || one.text === text) && (one.to === line || /[\p{L}\p{N}]/u.test(text ?? '')))
    .flatMap(({ to }) => to ?? []);
  return matches.toSorted((a, b) => Math.abs(a - line) - Math.abs(b - line))[0] ?? null;
}
