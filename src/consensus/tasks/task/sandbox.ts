/** How the commands of a task are confined. */

/**
 * - `auto`: commands that no rule allows run in a sandbox, if one is available.
 * - `strict`: everything that the task executes runs in a sandbox.
 * - `off`: no sandbox.
 */
export const SANDBOX_MODES = ['auto', 'strict', 'off'] as const;

export type SandboxMode = (typeof SANDBOX_MODES)[number];

export interface SandboxSpec {
  /** Default: what the agent file says, otherwise `off`. */
  readonly sandbox?: SandboxMode;
  /** Hosts that confined commands may connect to, besides the model's API and the package registries. */
  readonly sandboxHosts?: readonly string[];
}

/** Only the keys of `SandboxSpec` that are set. */
export function sandboxSpecOf({ sandbox, sandboxHosts }: SandboxSpec): SandboxSpec {
  return { ...(sandbox && { sandbox }), ...(sandboxHosts && { sandboxHosts }) };
}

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
