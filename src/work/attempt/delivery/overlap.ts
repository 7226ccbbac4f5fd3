/** An attempt's part in repairing conflicts one at a time; see `domain/queue/repair-turns.ts`. */

import { MAX_LINE_CHARS, MAX_REQUEST_FILES } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import type { Rejection, RequestedWork } from '#domain/commands/queue-command.ts';
import { Objects } from '../../git/objects.ts';
import { isMergedInto, type RunPlace } from '../../git/place.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

type Range = Pick<RequestedWork, 'commit' | 'start'>;

/** The paths that the work changes, as the `files` of a merge request. */
export async function requestedFiles({ worktree }: ActiveAttempt, work: Range): Promise<Pick<RequestedWork, 'files'>> {
  if (work.commit === work.start) return {};
  const paths = await pathsIn(worktree.place, work);
  return { files: paths.slice(0, MAX_REQUEST_FILES).map((path) => clip(path, MAX_LINE_CHARS)) };
}

/**
 * The commit on which rejected work is revised: `head`, unless that has changed the same files since the rejection. It may
 * then conflict, which is left for the queue to find, so that the repair gets a turn.
 */
export async function headForRevision(attempt: ActiveAttempt, rejection: Rejection, head: string): Promise<string> {
  if (rejection.code === 'MERGE_CONFLICT' || rejection.head === head) return head;
  const { place } = attempt.worktree;
  const files = new Set((await attempt.merger.submittedWork())?.files);
  if (files.size === 0 || !(await isMergedInto(place, rejection.head, head))) return head;
  const merged = await pathsIn(place, { start: rejection.head, commit: head });
  return merged.some((path) => files.has(path)) ? rejection.head : head;
}

async function pathsIn(place: RunPlace, { commit, start }: Range): Promise<readonly string[]> {
  return (await new Objects(place, undefined).changes(start, commit)).map(({ path }) => path);
}
