import type { BareId } from '#base/values/ids.ts';

/** The line that names run and task in a commit message. */
export function taskTrailer(run: string, taskId: BareId): string {
  return `Raft-Task: ${run}/${taskId}`;
}
