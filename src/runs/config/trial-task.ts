import type { TaskFile } from '#definitions/task-file/admit.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';

/** A task file with one task, which has the commands, variables and sandbox that `project` gives to every task. */
export function trialTaskFile(project: ProjectKeys): TaskFile {
  return parseTaskFile(PROJECT_FILE_NAME, 'workspace: worktree\ntasks: [{id: trial, prompt: trial}]', { project });
}
