/**
 * Keeps the secrets of a task out of what a worker reports about it. The process that later publishes these reports may
 * run on another machine, or with another environment, so its filter need not know them.
 */

import { ifSwarmError } from '#base/errors/errors.ts';
import type { TaskCommand, TaskSpec } from '#domain/commands/command.ts';
import { isPrompt } from '#domain/task/task.ts';
import { fullIdOf } from '#domain/task/task-id.ts';
import { type Filter, valueFilter } from '../../checks/held/filter.ts';
import { handedSecrets, readKnownSecrets } from '../../checks/held/known-secrets.ts';
import { findRepository } from '../../worktree/checkout/check.ts';
import type { AttemptOptions } from './attempt-options.ts';
import type { WorkerOptions } from './worker.ts';

type Options = Pick<AttemptOptions, 'environment' | 'workspace'> & Pick<WorkerOptions, 'machine' | 'session'>;

/** The commands that quote an agent or a failed program. */
const REPORTS: readonly TaskCommand['kind'][] = ['fail', 'note', 'record-pass', 'record-review', 'reject-merge'];
/** The commands with the result of a task. That of a shell command stays as it is, because other tasks use it. */
const RESULTS: readonly TaskCommand['kind'][] = ['complete', 'enqueue'];
/** The fields of these commands that have free text. */
const TEXTS = [
  'findings',
  'hooks',
  'instructions',
  'output',
  'reason',
  'rejection',
  'result',
  'review',
  'text',
  'whyUndivided',
];

/** Wraps the session of a worker. The secrets are read once for each task, and only if it reports something. */
export function filteredSession({ environment, machine, session, workspace }: Options): Options['session'] {
  const filters = new WeakMap<TaskSpec, Promise<Filter>>();
  const open = async (task: TaskSpec): Promise<Filter> => {
    const handover = { environment, tasks: [task] };
    const read = async () => readKnownSecrets(await findRepository(workspace), handover);
    // A report must reach the log even if git fails.
    const known = task.worktree && (await read().catch(ifSwarmError));
    return valueFilter(known?.values ?? handedSecrets(workspace, handover));
  };
  return {
    async execute(command, options) {
      const task = 'taskId' in command ? machine.tasks.get(fullIdOf({}, command.taskId ?? ''))?.spec : undefined;
      if (task === undefined || !(REPORTS.includes(command.kind) || (RESULTS.includes(command.kind) && isPrompt(task))))
        return session.execute(command, options);
      const filter = await filters.getOrInsertComputed(task, open);
      const texts = Object.entries(command).filter(([field]) => TEXTS.includes(field));
      return session.execute({ ...command, ...filter(Object.fromEntries(texts)) }, options);
    },
  };
}
