/** Decides which run receives submitted tasks, and connects to its swarm. */
import { SwarmError } from '../protocol/errors.ts';
import { expectRunning, withClient } from '../swarm/client/client.ts';
import { chooseScope, findRun, type Scope } from '../swarm/client/run-scope.ts';
import { commandInRun, queryInRun, withBareIds } from '../swarm/client/run-view.ts';
import { findSwarmOrJoined } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import type { Swarm } from '../swarm/port.ts';
import type { RunJson } from '../tasks/run.ts';
import type { TaskJson } from '../tasks/task.ts';
import type { RunContext } from './context.ts';

export type SubmitContext = Pick<RunContext, 'cwd' | 'environment' | 'identity' | 'project'>;

/** `runId`: the run that it is scoped to. */
type Client = Pick<Swarm, 'execute' | 'query'> & { readonly runId?: string | undefined };

export interface TargetChoice {
  /**
   * The id, key or unique prefix of a run. Default: the run of the calling task; else the default run of a swarm that `up`
   * or Claude Code started; else the only active run.
   */
  readonly run?: string;
  /** An open client of the project's swarm, which stays open. One that is scoped to a run selects that run. */
  readonly client?: Client;
}

export interface Target {
  /** Sees only the tasks of the run, under their bare ids. */
  readonly client: Client;
  readonly folder: SwarmFolder;
  /** Undefined: the default run. */
  readonly run: RunJson | undefined;
}

/**
 * Calls `use` with the chosen run. The swarm of a named run is started for the call if it is down.
 *
 * @throws SwarmError NOT_RUNNING; UNKNOWN_RUN; BAD_INPUT if none is named and several are active.
 */
export async function withTarget<T>(
  context: SubmitContext,
  choice: TargetChoice,
  use: (target: Target) => Promise<T>,
): Promise<T> {
  const { client: given, run: name } = choice;
  const { identity } = context;
  if (name !== undefined && name !== given?.runId) return withNamedRun(context, name, use);
  const folder = findSwarmOrJoined(context.project);
  if (given !== undefined) return use(await defaultTarget(given, folder, context));
  await expectRunning({ ...identity, folder });
  return withClient({ ...identity, folder }, async (client) => use(await defaultTarget(client, folder, context)));
}

async function withNamedRun<T>(context: SubmitContext, name: string, use: (target: Target) => Promise<T>): Promise<T> {
  // Most submissions need neither the readers of stored logs nor the code that starts a swarm.
  const [{ withCatalog }, { withRunClient }] = await Promise.all([import('./catalog.ts'), import('./connect.ts')]);
  const entry = await withCatalog({ warn: () => undefined, ...context }, (catalog) => catalog.run(name));
  const { folder, run } = entry;
  return withRunClient(context, entry, (client) => use({ client, folder, run }));
}

async function defaultTarget(client: Client, folder: SwarmFolder, { environment }: SubmitContext): Promise<Target> {
  const own: Scope = { runId: client.runId, candidates: [] };
  const { candidates, runId } = own.runId === undefined ? await chooseScope(client, { environment, folder }) : own;
  if (candidates.length > 0) {
    const message = `several runs are active: ${candidates.join(', ')}; specify the run that receives the tasks (--in RUN for "task add", --run RUN for imports)`;
    throw new SwarmError('BAD_INPUT', message, { candidates });
  }
  if (runId === undefined) return { client: withoutRuns(client), folder, run: undefined };
  const run = findRun(await client.query({ kind: 'runs', runId }), runId);
  return { client: client.runId === undefined ? inRun(client, runId) : client, folder, run };
}

/** Like `scopeTo`, which would change the client for its owner too. */
function inRun(client: Client, runId: string): Client {
  return {
    execute: async (command, options) =>
      withBareIds(runId, await client.execute(commandInRun(runId, command) as typeof command, options)),
    query: async (query, options) =>
      withBareIds(runId, await client.query(queryInRun(runId, query) as typeof query, options)),
  };
}

function withoutRuns(client: Client): Client {
  return {
    execute: (command, options) => client.execute(command, options),
    async query(query, options) {
      const answer = await client.query(query, options);
      if (query.kind !== 'tasks' || query.runId !== undefined) return answer;
      return (answer as readonly TaskJson[]).filter(({ runId = null }) => runId === null) as unknown as typeof answer;
    },
  };
}
