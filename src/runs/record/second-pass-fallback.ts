/** Passes tasks with `secondPass` to a swarm that may have members of an earlier release. */

import type { TaskCommand, TaskSpec } from '#consensus/tasks/commands/command.ts';
import { asksForSecondPass } from '#consensus/tasks/commands/level.ts';
import { SECOND_PASS_LEVEL } from '#consensus/tasks/task/second-pass-record.ts';
import { withChecks } from '#definitions/task-file/checks.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { settledLevel } from './unattended-keys.ts';

/** A client that replaces the second pass with a full review while the log is below `SECOND_PASS_LEVEL`. It warns once. */
export function withSecondPassFallback(client: TaskClient, warn: (text: string) => void): TaskClient {
  let hasWarned = false;
  return {
    query: (query, options) => client.query(query, options),
    async execute(command, options) {
      if (!asksForSecondPass(command)) return client.execute(command, options);
      const level = await settledLevel(client, { wanted: SECOND_PASS_LEVEL, ...(hasWarned && { waitMs: 0 }) });
      if (level >= SECOND_PASS_LEVEL) return client.execute(command, options);
      const cause = `\`secondPass\` requires log level ${SECOND_PASS_LEVEL}, and the swarm is at level ${level}`;
      if (!hasWarned)
        warn(`there is no second pass, because ${cause}; tasks with a reviewer get a full review instead`);
      hasWarned = true;
      return client.execute(withFullReviews(command), options);
    },
  };
}

function withFullReviews<C extends TaskCommand>(command: C): C {
  if (command.kind === 'submit') return { ...command, tasks: command.tasks.map(withFullReview) };
  return command.kind === 'revise' ? { ...command, task: withFullReview(command.task) } : command;
}

function withFullReview(task: TaskSpec): TaskSpec {
  const { worktree } = task;
  if (!worktree?.secondPass) return task;
  return { ...task, worktree: withChecks(worktree, { secondPass: false, review: worktree.review !== undefined }) };
}
