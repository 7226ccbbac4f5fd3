import type { CommandOf, TaskFence } from '#domain/commands/command.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import type { Swarm, TaskCommand } from '#index.ts';
import { eventually } from './driver.ts';

/** The fields of `register` that all helpers share. */
export const HELPER = {
  agent: 'helper',
  capabilities: [PROMPT_WORK, WORKTREE_WORK],
  capacity: 1,
  isJoined: true,
} as const;

/** A task, and what distinguishes the instance that attempts it. */
interface Helper extends Pick<CommandOf<'register'>, 'clone' | 'declined' | 'executor' | 'instanceId' | 'machine'> {
  readonly taskId: string;
}

/**
 * One attempt by an instance on another machine, for a task that cannot be claimed. The commands are sent together, because
 * the coordinator soon unregisters an instance that is no member. They are sent again if one of its own comes between them.
 */
export async function attemptAsHelper(
  swarm: Swarm,
  { taskId, ...helper }: Helper,
  attempt: (lease: TaskFence) => readonly TaskCommand[],
): Promise<void> {
  const { instanceId } = helper;
  await eventually(`an attempt at ${taskId}`, async () => {
    const { appliedIndex } = await swarm.query({ kind: 'overview' });
    const life = `life-${appliedIndex}`;
    const commands: readonly TaskCommand[] = [
      { kind: 'register', ...helper, ...HELPER, life },
      { kind: 'assign', assignments: [{ taskId, instanceId }] },
      // A fence is the log index of the command that grants it.
      ...attempt({ taskId, fence: appliedIndex + 2 }),
      { kind: 'unregister', instanceId, life, cause: 'stopped' },
    ];
    const outcomes = await Promise.allSettled(commands.map((command) => swarm.execute(command)));
    const errors = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
    if (errors.length > 0 && errors[0].code !== 'STALE_FENCE') throw errors[0];
    return errors.length === 0;
  });
}
