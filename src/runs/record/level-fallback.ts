/** Passes tasks with optional keys of later log levels to a swarm that may have members of an earlier release. */

import type { TaskCommand, TaskSpec } from '#consensus/tasks/commands/command.ts';
import { hasWorktreeKey } from '#consensus/tasks/commands/level.ts';
import { ITEM_LEVEL } from '#consensus/tasks/goal/item.ts';
import { SECOND_PASS_LEVEL } from '#consensus/tasks/task/second-pass-record.ts';
import type { WorktreeSpec } from '#consensus/tasks/task/worktree.ts';
import { withChecks } from '#definitions/task-file/checks.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { settledLevel } from './unattended-keys.ts';

/** What becomes of a key while the log is below its `level`. */
interface Fallback {
  readonly key: keyof WorktreeSpec;
  readonly level: number;
  replace(worktree: WorktreeSpec): WorktreeSpec;
  /** `cause` names the two levels. */
  warning(cause: string): string;
}

const FALLBACKS: readonly Fallback[] = [
  {
    key: 'secondPass',
    level: SECOND_PASS_LEVEL,
    replace: (worktree) => withChecks(worktree, { secondPass: false, review: worktree.review !== undefined }),
    warning: (cause) =>
      `there is no second pass, because \`secondPass\` ${cause}; tasks with a reviewer get a full review instead`,
  },
  {
    key: 'commitPerItem',
    level: ITEM_LEVEL,
    replace: ({ commitPerItem: _items, ...worktree }) => worktree,
    warning: (cause) => `each task lands as one commit, because \`history: items\` ${cause}`,
  },
];

/** A client that replaces the keys for which the log level is too low. It warns once of each. */
export function withLevelFallbacks(client: TaskClient, warn: (text: string) => void): TaskClient {
  const warned = new Set<Fallback>();
  return {
    query: (query, options) => client.query(query, options),
    async execute(command, options) {
      let supported = command;
      for (const fallback of FALLBACKS.filter(({ key }) => hasWorktreeKey(command, key))) {
        const level = await settledLevel(client, { wanted: fallback.level, ...(warned.size > 0 && { waitMs: 0 }) });
        if (level >= fallback.level) continue;
        if (!warned.has(fallback))
          warn(fallback.warning(`requires log level ${fallback.level}, and the swarm is at level ${level}`));
        warned.add(fallback);
        supported = applyFallback(supported, fallback);
      }
      return client.execute(supported, options);
    },
  };
}

function applyFallback<C extends TaskCommand>(command: C, { key, replace }: Fallback): C {
  const apply = (task: TaskSpec): TaskSpec =>
    task.worktree?.[key] === undefined ? task : { ...task, worktree: replace(task.worktree) };
  if (command.kind === 'submit') return { ...command, tasks: command.tasks.map(apply) };
  return command.kind === 'revise' ? { ...command, task: apply(command.task) } : command;
}
