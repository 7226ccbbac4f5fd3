import { gitAt, type RunPlace } from './place.ts';

/** The line that names run and task in a commit message. `taskId` is the bare id. */
export function taskTrailer(run: string, taskId: string): string {
  return `Raft-Task: ${run}/${taskId}`;
}

/** True if the message of `commit` has the trailer of this task. False if the repository lacks the commit. */
export async function isCommitOf(place: RunPlace, commit: string, taskId: string): Promise<boolean> {
  const { stdout } = await gitAt(place, ['cat-file', 'commit', commit], { exitCodes: [128] });
  return stdout.split('\n').includes(taskTrailer(place.run, taskId));
}
