/**
 * Keeps a description from claiming anything about commits that it has not seen. Hidden marks name the commit for which its parts
 * were written, so that any clone can list the later ones in a notice. The notice comes first, above the answers of a template.
 */

import { commitOf, type RunPlace } from '#work/git/place.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';
import { splitDescription } from './description.ts';
import { markdownText } from './text.ts';

/** Matches a mark. The first one counts, because the notice and the template are older than the generated part. */
const MARK = /^<!-- raft-manager describes ([0-9a-f]{40,64}) -->/m;
const NOTICE_END = '<!-- end of later commits -->';
/** Matches the notice, but not a user's text that has replaced it. GitHub's editor changes line endings to CRLF. */
const NOTICE = new RegExp(`${MARK.source}\\r?\\n(?:>.*\\r?\\n)+${NOTICE_END}(?:\\r?\\n){0,2}`, 'm');

const MAX_LISTED_COMMITS = 10;
const MAX_SUBJECT_CHARS = 100;

function markOf(commit: string): string {
  return `<!-- raft-manager describes ${commit} -->`;
}

/** A template that was filled in for `commit`, with the rule that separates it from the generated part. */
export function markTemplate(template: string, commit: string): string {
  return template === '' ? '' : `${template}\n\n${markOf(commit)}\n\n---`;
}

/** `body`, whose generated part has just been written for `commit`, with the mark of that part. */
export function markGenerated(body: string, commit: string): string {
  const { generated } = splitDescription(body);
  const end = body.lastIndexOf(generated) + generated.length;
  return `${body.slice(0, end)}\n${markOf(commit)}\n${body.slice(end)}`;
}

interface Branch {
  readonly place: RunPlace;
  /** The latest commit of the pull request. */
  readonly head: string;
  /** The one before this push. It stands in for the mark of a description that has none. */
  readonly tip: string;
}

/** `body` with a notice of the commits that it does not describe. One that a user has replaced as a whole stays as it is. */
export async function noteLaterCommits(body: string, { head, place, tip }: Branch): Promise<string> {
  const described = MARK.exec(body)?.[1] ?? tip;
  if (described === head || splitDescription(body).generated === '') return body;
  // The path leaves out what a merge has brought from the base. It is empty if the branch was rewritten.
  const path = ['--ancestry-path', '--topo-order', '--reverse', `${described}..${head}`];
  const later = (await commitOf(place, described)) === undefined ? [] : await readLog(place, path);
  const omitted = later.length - MAX_LISTED_COMMITS;
  const since = later.length === 0 ? 'The branch has been rewritten since.' : 'These commits came later:';
  const lines = [
    `**This description may be out of date.** Its text, answers and evidence were written for commit ${described.slice(0, 8)}. ${since}`,
    ...(omitted > 0 ? [`- … ${omitted} more, and then:`] : []),
    ...later
      .slice(-MAX_LISTED_COMMITS)
      .map(({ id, subject }) => `- ${id.slice(0, 8)} ${markdownText(subject, MAX_SUBJECT_CHARS)}`),
  ];
  const notice = [markOf(described), ...lines.map((line) => `> ${line}`), NOTICE_END].join('\n');
  return `${notice}\n\n${body.replace(NOTICE, '')}`;
}
