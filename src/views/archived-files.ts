/** The retention and description of the archive of the files that a task has not committed. */

import { ARCHIVE_DAYS, LARGE_ARCHIVE_BYTES, LARGE_ARCHIVE_DAYS } from '#base/limits/local.ts';
import { plain } from '#base/shell/plain-text.ts';
import { asPath, counted, megabytes } from '#base/values/text.ts';
import type { ArchivedFiles } from '#domain/task/worktree.ts';

const MAX_NAMED = 5;

/** How many days an archive of this size is kept. */
export function retentionDays(bytes: number): number {
  return bytes > LARGE_ARCHIVE_BYTES ? LARGE_ARCHIVE_DAYS : ARCHIVE_DAYS;
}

/** One line for the archives of a run, which names files only if there is a single archive. Empty without any. Safe to print. */
export function runArchivesLines(archives: readonly (ArchivedFiles & { readonly task: string })[]): string[] {
  const [first, second] = archives;
  if (first === undefined) return [];
  if (second === undefined) return [`${plain(first.task)}: archived ${archiveText(first)}`];
  const files = archives.reduce((sum, archive) => sum + archive.files, 0);
  const tasks = counted(new Set(archives.map(({ task }) => task)).size, 'task');
  // Each machine has its own directory for the run.
  const places = new Set(archives.map(({ location }) => asPath(location.replace(/\/[^/]*$/, ''))));
  const days = [...new Set(archives.map(({ bytes }) => retentionDays(bytes)))].sort((a, b) => a - b);
  return [
    `archived ${files} uncommitted files of ${tasks} in ${[...places].join(' and ')} (kept for ${days.join(' or ')} days)`,
  ];
}

/** `2 files in LOCATION (kept for 90 days): a, b`. Safe to print. */
export function archiveText({ bytes, files, location, paths }: ArchivedFiles, most = MAX_NAMED): string {
  const named = paths.slice(0, most).map(asPath);
  const more = files > named.length ? ` and ${files - named.length} more` : '';
  const size = bytes < 1e6 ? '' : `${megabytes(bytes)}, `;
  const count = counted(files, 'file');
  return `${count} in ${asPath(location)} (${size}kept for ${retentionDays(bytes)} days): ${named.join(', ')}${more}`;
}
