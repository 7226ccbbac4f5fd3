import { randomUUID } from 'node:crypto';
import type { RunContext } from '../runs/context.ts';
import { buildTask } from '../swarm/client/task-requests.ts';
import { loadRoster } from '../swarm/data-dir/roster.ts';
import { openProject } from '../swarm/data-dir/state-folder.ts';
import { KEYS, TASK_KEYS } from '../swarm/task-file/fields.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { bareId } from '../tasks/task-id.ts';
import type { NewTask, SubmitOptions } from './client-port.ts';
import { type Connection, severalRuns } from './connect.ts';

/** The keys of the task file that the log does not have. */
const FILE_KEYS = TASK_KEYS.filter((key) => key === 'workspace' || KEYS[key].worktree || KEYS[key].field);

/** Tasks that need no branch, defaults or warnings take one command. All others go through the service. */
export async function submitThrough(
  connection: Connection,
  tasks: readonly NewTask[],
  options: SubmitOptions,
): Promise<readonly string[]> {
  const { folder, identity, scope, swarm } = connection;
  const { key = randomUUID(), onWarning = (text) => process.emitWarning(text) } = options;
  const specs = tasks.map(buildTask);
  const isPlain = scope.runId === undefined && options.onWarning === undefined && !tasks.some(hasFileKey);
  // `execute` validates them, and fills in their defaults.
  if (isPlain) return (await swarm.execute({ kind: 'submit', key, tasks: specs as readonly TaskSpec[] })).taskIds;
  if (scope.candidates.length > 0) throw severalRuns(scope.candidates);
  const [{ submitTasks }, { Project }] = await Promise.all([import('../runs/submit.ts'), import('../runs/project.ts')]);
  const project = openProject({ dir: folder.root });
  const context: RunContext = {
    cwd: loadRoster(folder).workspace,
    environment: process.env,
    identity,
    project,
    warn: () => undefined,
    removeLog: async (roster) => (await import('../compose.ts')).removeLog(roster),
  };
  const { taskIds, warnings } = await submitTasks(new Project(context, connection), { key, tasks: specs });
  for (const warning of warnings) onWarning(warning);
  return scope.runId === undefined ? taskIds : taskIds.map(bareId);
}

function hasFileKey(task: NewTask): boolean {
  return FILE_KEYS.some((key) => key in task);
}
