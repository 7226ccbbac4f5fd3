/** How the commands of a task are confined. */

/**
 * - `auto`: `setup`, `verify` and the agent's commands that no rule allows run in a sandbox, if one is available.
 * - `strict`: everything that the task executes runs in a sandbox.
 * - `off`: no sandbox.
 */
export const SANDBOX_MODES = ['auto', 'strict', 'off'] as const;

export type SandboxMode = (typeof SANDBOX_MODES)[number];

export interface SandboxSpec {
  /** Default: `auto` for `setup` and `verify`; for the agent what its file says, otherwise `off`. */
  readonly sandbox?: SandboxMode;
  /** Hosts that confined commands may connect to, besides the model's API and the package registries. */
  readonly sandboxHosts?: readonly string[];
  /** Further paths that confined commands may read and write: absolute, from `~/`, or from the top of the user's checkout. */
  readonly sandboxPaths?: readonly string[];
}

/** Only the keys of `SandboxSpec` that are set. */
export function sandboxSpecOf({ sandbox, sandboxHosts, sandboxPaths }: SandboxSpec): SandboxSpec {
  return { ...(sandbox && { sandbox }), ...(sandboxHosts && { sandboxHosts }), ...(sandboxPaths && { sandboxPaths }) };
}

/** The `sandboxPaths` of `spec` that `allowed` does not list. */
export function addedPaths({ sandboxPaths = [] }: SandboxSpec, allowed: SandboxSpec = {}): readonly string[] {
  return sandboxPaths.filter((path) => !allowed.sandboxPaths?.includes(path));
}

export const MAX_SANDBOX_PATHS = 100;

export const SANDBOX_PATH_RULE =
  'expected a path such as ~/.cache/tool, /srv/data or ../data, without wildcards or variables';

/** Matches an entry of `sandboxPaths`. No shell reads it, so `~user`, variables and wildcards would not be expanded. */
export const SANDBOX_PATH = /^(?!~(?!\/)|\s)[^\p{Cc}$*?[\]]{1,1024}$/u;

export const MAX_SANDBOX_HOSTS = 100;

export const SANDBOX_HOST_RULE =
  'expected a host such as api.example.com, *.example.com or 127.0.0.1:5000, without a scheme or path';

const LABEL = '[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?';
const HOST = new RegExp(`^(?:localhost|(?:\\*\\.)?${LABEL}(?:\\.${LABEL})+)(?::(\\d{1,5}))?$`, 'i');

/** A name with at least two labels, its subdomains, `localhost` or an IPv4 address; optionally with a port. */
export function isSandboxHost(text: string): boolean {
  const match = text.length > 260 ? null : HOST.exec(text);
  const port = Number(match?.[1] ?? 1);
  return match !== null && port >= 1 && port <= 65_535;
}
