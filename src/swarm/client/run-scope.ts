/** Chooses the run that a client works with. */
import { dirname } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#domain/run/run.ts';
import { loneRunOf } from '../data-dir/discovery.ts';
import type { Swarm } from '../port.ts';

const MAX_LISTED = 10;

/** An id without random digits. It is no prefix of another: once `plan-1226-0715` is deleted, it must not name `plan-1226-0715-2`. */
const SHORT_ID = /-\d{4}-\d{4}(-\d{1,5})?$/;

/**
 * Finds a run by its id, its key, or the start of its id. `runs`: newest first.
 *
 * @throws SwarmError UNKNOWN_RUN with the candidates if there is none, or more than one.
 */
export function findRun<Run extends Pick<RunJson, 'id' | 'key' | 'state'>>(runs: readonly Run[], name: string): Run {
  const exact = runs.filter(({ id, key }) => id === name || key === name);
  const started = runs.filter(({ id }) => id.startsWith(name) && !(SHORT_ID.test(name) && SHORT_ID.test(id)));
  const found = exact.length > 0 || name === '' ? exact : started;
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;
  const candidates = first === undefined ? runs : found;
  const details = { candidates: candidates.map(({ id }) => id) };
  if (first !== undefined) {
    throw new SwarmError('UNKNOWN_RUN', `run ${name} is ambiguous; specify one of ${runListText(found)}`, details);
  }
  const known = runs.length === 0 ? 'this project has no runs' : `runs: ${runListText(runs)}`;
  throw new SwarmError('UNKNOWN_RUN', `run ${name} does not exist; ${known}`, details);
}

/** `a (running), b (finished)`; at most ten. */
export function runListText(runs: readonly Pick<RunJson, 'id' | 'state'>[]): string {
  const listed = runs.slice(0, MAX_LISTED).map(({ id, state }) => `${id} (${state})`);
  return listed.join(', ') + (runs.length > MAX_LISTED ? `, and ${runs.length - MAX_LISTED} more` : '');
}

/** The runs in the log of a swarm, newest first. */
export async function queryRuns(client: Pick<Swarm, 'query'>): Promise<readonly RunJson[]> {
  return (await client.query({ kind: 'runs' })).toReversed();
}

/** The run of the calling task. Undefined if `folder` is not its swarm: a task may also talk to another one, with --dir. */
export function runOfTask(folder: SwarmFolder, environment: NodeJS.ProcessEnv): string | undefined {
  return environment.RAFT_MANAGER_DIR === folder.root ? environment.RAFT_MANAGER_RUN : undefined;
}

export interface ScopeRequest {
  /** The data directory that `client` is connected to. */
  readonly folder: SwarmFolder;
  readonly environment: NodeJS.ProcessEnv;
}

export interface Scope {
  /** Undefined: the client sees all tasks, and submits tasks without a run. */
  readonly runId: string | undefined;
  /** The active runs, if a run started the swarm and several are active. Adding a task then requires a choice. */
  readonly candidates: readonly string[];
}

/** The run of the calling task, else the only active run of a swarm that a run has started. */
export async function chooseScope(client: Pick<Swarm, 'query'>, { environment, folder }: ScopeRequest): Promise<Scope> {
  const own = runOfTask(folder, environment);
  if (own !== undefined) return { runId: own, candidates: [] };
  const isPrivate = dirname(folder.root).endsWith('/runs');
  if (!isPrivate && loneRunOf(folder) === undefined) return { runId: undefined, candidates: [] };
  const runs = await queryRuns(client);
  const active = (isPrivate ? runs : runs.filter(({ state }) => state === 'running')).map(({ id }) => id);
  return active.length > 1 ? { runId: undefined, candidates: active } : { runId: active[0], candidates: [] };
}
