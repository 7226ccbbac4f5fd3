/** Reads and changes tasks by the names that a user gives, whether or not their swarm is running. */
import { hasCode, SwarmError } from '../protocol/errors.ts';
import { type ClusterClient, expectRunning, withClient } from '../swarm/client/client.ts';
import { applyDefaultScope } from '../swarm/client/run-scope.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import { findSwarmOrJoined, isUp } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import type { RunJson } from '../tasks/run.ts';
import type { TaskDetail, TaskJson } from '../tasks/task.ts';
import { qualifiedId, splitTaskId } from '../tasks/task-id.ts';
import { type Catalog, type TaskEntry, withCatalog } from './catalog.ts';
import type { ReadContext, RunContext } from './context.ts';
import { unknownTaskAmong } from './names.ts';

export interface TaskFilter {
  /** The id, key or unique prefix of a run. Only its tasks count, and they have bare ids. */
  readonly run?: string | undefined;
}

/** Where a task was found. */
export interface FoundTask {
  /** With a bare id if the caller sees a single run, and with its full id otherwise. */
  readonly task: TaskDetail;
  readonly folder: SwarmFolder;
  /** Absent for a task without a run, and for one of the caller's default scope. */
  readonly run?: RunJson | undefined;
}

type Context = ReadContext & Pick<RunContext, 'environment'>;

/** The running swarm, in the default scope of the caller. */
interface Live {
  readonly client: ClusterClient;
  readonly folder: SwarmFolder;
  /** The caller sees a single run, or a swarm whose files cannot be read here. The other logs do not count. */
  readonly isExclusive: boolean;
}

/**
 * Without a filter: the tasks of the caller's default scope, or else all tasks of the project with their full ids.
 *
 * @throws SwarmError UNKNOWN_RUN; NOT_RUNNING if no swarm is running and the project has no runs.
 */
export function listTasks(context: Context, { run }: TaskFilter): Promise<readonly TaskJson[]> {
  if (run !== undefined) {
    return withCatalog(context, async (catalog) => {
      const entry = await catalog.run(run);
      return withBareIds(entry.run.id, await entry.log.tasks(entry.run.id));
    });
  }
  return liveOrStored(
    context,
    async ({ client, isExclusive }) => (isExclusive ? client.query({ kind: 'tasks' }) : undefined),
    (catalog) => catalog.tasks(),
  );
}

/**
 * `name`: `RUN/TASK`, or a bare id in the filter's run, in the caller's default scope, or unambiguous in the project.
 *
 * @throws SwarmError UNKNOWN_TASK or UNKNOWN_RUN with the candidates; NOT_RUNNING as `listTasks`.
 */
export function findTask(context: Context, name: string, filter: TaskFilter): Promise<FoundTask> {
  return locate<FoundTask>(
    context,
    { name, run: filter.run },
    async ({ folder }, task) => ({ folder, task }),
    async (entry) => ({
      ...entry,
      task: filter.run === undefined ? entry.task : withBareIds(entry.task.runId ?? '', entry.task),
    }),
  );
}

/** The run of the caller's default scope; undefined if it has none, or no swarm is running. */
export async function defaultRun(context: Context): Promise<string | undefined> {
  const found = await inLiveSwarm(context, async ({ client }) => client.runId);
  return found instanceof SwarmError ? undefined : found;
}

async function locate<T>(
  context: Context,
  { name, run }: TaskFilter & { readonly name: string },
  ifLive: (live: Live, task: TaskDetail) => Promise<T>,
  ifStored: (entry: TaskEntry) => Promise<T>,
): Promise<T> {
  const stored = async (catalog: Catalog): Promise<T> => ifStored(await entryIn(catalog, name, run));
  if (run !== undefined) return withCatalog(context, stored);
  const live = async (swarm: Live): Promise<T | undefined> => {
    const { client, isExclusive } = swarm;
    const named = splitTaskId(name).run;
    if (named !== undefined && named !== client.runId && isUp(swarm.folder)) return undefined;
    const task = await client.query({ kind: 'task', id: name });
    if (task !== null && (isExclusive || task.runId == null)) return ifLive(swarm, task);
    if (!isExclusive) return undefined;
    throw unknownTaskAmong(name, await client.query({ kind: 'tasks' }));
  };
  return liveOrStored(context, live, stored);
}

async function entryIn(catalog: Catalog, name: string, run: string | undefined): Promise<TaskEntry> {
  if (run === undefined) return catalog.task(name);
  const entry = await catalog.run(run);
  const { id } = entry.run;
  const task = await entry.log.task(qualifiedId(id, name));
  if (task?.runId === id) return { ...entry, task };
  throw unknownTaskAmong(qualifiedId(id, splitTaskId(name).task), await entry.log.tasks(id));
}

/** `live` returns undefined to defer to `stored`. */
async function liveOrStored<T>(
  context: Context,
  live: (swarm: Live) => Promise<T | undefined>,
  stored: (catalog: Catalog) => Promise<T>,
): Promise<T> {
  const found = await inLiveSwarm(context, live);
  if (found !== undefined && !(found instanceof SwarmError)) return found;
  // Without runs, a stopped swarm is only an error, so its other problems are not reported.
  const quiet = found === undefined ? context : { ...context, warn: () => undefined };
  return withCatalog(quiet, async (catalog) => {
    if (found !== undefined && (await catalog.runs()).length === 0) throw found;
    return stored(catalog);
  });
}

/** Returns the error instead of throwing it if no swarm is running. */
async function inLiveSwarm<T>(
  { environment, identity, project }: Context,
  use: (swarm: Live) => Promise<T>,
): Promise<T | SwarmError> {
  let folder: SwarmFolder;
  try {
    folder = findSwarmOrJoined(project);
    await expectRunning({ ...identity, folder });
  } catch (error) {
    if (hasCode(error, 'NOT_RUNNING')) return error;
    throw error;
  }
  return withClient({ ...identity, folder }, async (client) => {
    const { runId } = await applyDefaultScope(client, { folder, environment });
    return use({ client, folder, isExclusive: runId !== undefined || !isUp(folder) });
  });
}
