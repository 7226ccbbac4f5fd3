/** Shortens the absolute paths in what an agent has said or done. */

import type { BareId } from '#base/values/ids.ts';
import { refName } from '#work/git/place.ts';
import { directoryName, MERGE_DIRECTORY_PATTERN, possibleRoots } from '#work/worktree/checkout/directory-names.ts';

export interface TaskPlace {
  readonly taskId: BareId;
  /** The run in the path of its worktree. */
  readonly run: string;
  readonly repository: string | undefined;
  /**
   * Whether the task may work in the user's checkout. False if it is known to have a worktree; paths in the user's
   * checkout then stay absolute.
   */
  readonly mayShareCheckout: boolean;
}

/** The end of a directory in a path, or of the whole path. */
const BOUNDARY = String.raw`(?:(/)(?=[^\s"'])|/?(?=$|[\s"'\x60,:;)]))`;
/** The longest unknown root that is matched. It bounds the search from each slash in a long word. */
const MAX_ROOT_CHARS = 256;

/**
 * Returns a function that makes paths relative to the task's worktree `ROOT/RUN/TASK`, or to the checkout of its reviewer. The
 * root is not known for a task on another machine, so any absolute path matches. Beside the repository, where it is by default,
 * the root may contain spaces.
 */
export function relativeTo({ mayShareCheckout, repository, run, taskId }: TaskPlace): (text: string) => string {
  const own = `/(?:${namesOf(run)})/(?:${namesOf(taskId)}|${MERGE_DIRECTORY_PATTERN})`;
  const directories = [
    ...(repository !== undefined && mayShareCheckout ? [RegExp.escape(repository)] : []),
    ...(repository === undefined ? [] : possibleRoots(repository).map((root) => RegExp.escape(root) + own)),
    String.raw`/[^\s"']{0,${MAX_ROOT_CHARS}}?${own}`,
  ];
  const pattern = new RegExp(String.raw`(?<=^|[\s"'\x60=(])(?:file://)?(?:${directories.join('|')})${BOUNDARY}`, 'g');
  return (text) => text.replace(pattern, (_, slash?: string) => (slash === undefined ? '.' : ''));
}

/** A pattern for the two directory names that an id may have. The second is that of releases before 0.4.0. */
function namesOf(id: string): string {
  return [directoryName(id), refName(id)].map(RegExp.escape).join('|');
}
