/** Collects the facts about a repository that a coder is told besides its task. */

import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { lastVerifyTime } from '../../checks/verify-time.ts';
import type { Execution } from '../../executors/port.ts';
import type { Worktree } from '../../git/place.ts';
import { recentSubjects } from '../../worktree/commit/commit.ts';

export type CoderHints = Pick<NonNullable<Execution['worktree']>, 'recentSubjects' | 'verifyMs'>;

/** Reads the hints for a task. They are empty for a shell command, which reads no prompt. */
export async function coderHints(worktree: Worktree, spec: TaskSpec): Promise<CoderHints> {
  if (spec.prompt === undefined) return {};
  const [subjects, verifyMs] = await Promise.all([
    recentSubjects(worktree),
    lastVerifyTime(worktree.place, spec.worktree ?? {}),
  ]);
  return present({ recentSubjects: subjects, verifyMs });
}
