import type { ClientIdentity } from '#swarm/client/client.ts';
import type { Roster } from '#swarm/data-dir/roster.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { HostOptions } from '#swarm/hosting/host.ts';
import type { TimeLimit } from './time-limit.ts';

/** The project whose runs are managed, and the caller. */
export interface RunContext {
  readonly project: ProjectFolder;
  /** A directory inside the repository that the tasks work on. */
  readonly cwd: string;
  /** The variables that workers will inherit. */
  readonly environment: NodeJS.ProcessEnv;
  readonly identity: ClientIdentity;
  /** When the caller's command must have ended. It covers planning, every run that it hosts, and following. */
  readonly timeLimit?: TimeLimit | undefined;
  warn(text: string): void;
  /** Reports a choice that was made for the user, such as the detected client. Default: `warn`. */
  inform?(text: string): void;
  /** Deletes the log of a swarm from etcd. */
  removeLog(roster: Roster): Promise<void>;
  /**
   * Provides workers that execute the tasks with a function of this process. If present, it replaces the executors of
   * the run's settings.
   */
  readonly embedWorkers?: HostOptions['embedWorkers'];
}

/** The part of the context that reading needs. */
export type ReadContext = Pick<RunContext, 'identity' | 'project' | 'warn'>;
