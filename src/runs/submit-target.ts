/** Decides which run receives submitted tasks, and connects to its swarm. */
import { SwarmError } from '../protocol/errors.ts';
import { type ClientIdentity, expectRunning, withClient } from '../swarm/client/client.ts';
import { findSwarmOrJoined } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import type { ProjectFolder } from '../swarm/data-dir/state-folder.ts';
import type { Swarm } from '../swarm/port.ts';
import type { TaskDefaults } from '../swarm/task-file/fields.ts';

/** A `RunContext` is one. */
export interface SubmitContext {
  readonly project: ProjectFolder;
  /** A directory inside the repository that the tasks work on. */
  readonly cwd: string;
  readonly environment: NodeJS.ProcessEnv;
  readonly identity: ClientIdentity;
}

export interface TargetChoice {
  /**
   * The id, key or unique prefix of a run. Default: `RAFT_MANAGER_RUN`; else the default run of a swarm that `up` or
   * Claude Code started; else the only active run.
   */
  readonly run?: string;
  /** An open client of the project's swarm that is not scoped to a run. It stays open. Default: a new connection. */
  readonly client?: Pick<Swarm, 'execute' | 'query'>;
}

export interface Target {
  readonly client: Pick<Swarm, 'execute' | 'query'>;
  readonly folder: SwarmFolder;
  /** For tasks without their own values. */
  readonly defaults: TaskDefaults;
}

/** @throws SwarmError NOT_RUNNING, UNKNOWN_RUN */
export async function withTarget<T>(
  { identity, project }: SubmitContext,
  { client, run }: TargetChoice,
  use: (target: Target) => Promise<T>,
): Promise<T> {
  if (run !== undefined) throw new SwarmError('BAD_INPUT', `run ${run} does not exist`);
  const folder = findSwarmOrJoined(project);
  if (client !== undefined) return use({ client, folder, defaults: {} });
  await expectRunning({ ...identity, folder });
  return withClient({ ...identity, folder }, (opened) => use({ client: opened, folder, defaults: {} }));
}
