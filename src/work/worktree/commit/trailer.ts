/** The line that names run and task in a commit message. `taskId` is the bare id. */
export function taskTrailer(run: string, taskId: string): string {
  return `Raft-Task: ${run}/${taskId}`;
}
