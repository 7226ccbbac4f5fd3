import type { SandboxPolicy } from './policy.ts';

/** What `confine` passes to the launcher, as JSON in the variable `LAUNCH_VARIABLE`. */
export interface Launch {
  readonly policy: SandboxPolicy;
  /** A private directory that is not writable in the sandbox. */
  readonly folder: string;
  /** The bash script that starts the command inside the sandbox. */
  readonly script: string;
  /** The program and arguments that apply the policy's masks. The masks themselves may be too many for a variable. */
  readonly prefix: readonly string[];
  /** The process that needs the command. The launcher ends the command if it dies. */
  readonly owner: { readonly pid: number; readonly start: string | undefined };
}

export const LAUNCH_VARIABLE = 'RAFT_MANAGER_LAUNCH';

/** The environment variable that identifies a confined command and its descendants. */
export const SANDBOX_VARIABLE = 'RAFT_MANAGER_SANDBOX_ID';

/** Prefix of the variables that only the start script reads. The launcher adds `CWD` and `ID`. */
export const CARRIER = 'RAFT_MANAGER_CARRIED_';

/** The file in `folder` to which the launcher appends each refused `HOST:PORT`, one per line. */
export const REFUSED_FILE = 'refused';

/** Exit code of a launcher that could not start the sandbox. `env` and `docker run` use the same code. */
export const LAUNCH_FAILED = 125;
