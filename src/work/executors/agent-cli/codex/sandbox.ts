/** Expresses a sandbox policy as a permission profile of Codex. Source: https://developers.openai.com/codex/permissions */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import * as z from 'zod';
import { hiddenPaths, type SandboxPolicy } from '../../../sandbox/policy.ts';
import { temporaryVariables } from '../../../sandbox/variables.ts';
import { filesIn, readSettingsText, strings, table } from '../settings-files.ts';
import { isUnproxied, LOOPBACK, PRIVATE_NETWORKS } from '../unproxied-hosts.ts';
import { inlineToml } from './inline-toml.ts';

const flag = z.boolean().optional().catch(undefined);

/** The keys of a configuration file that `limitsOf` reads. */
export const limitsSchema = z.object({
  features: table,
  sandbox_workspace_write: table.pipe(z.object({ network_access: flag, writable_roots: strings })),
});

type Layer = z.output<typeof limitsSchema>;

/** What the configuration adds to a profile or takes from it. */
export interface CodexLimits {
  /** Why commands get no network; undefined if the configuration allows it. */
  readonly offline: string | undefined;
  /** A file sets `allow_local_binding` to false. */
  readonly forbidsLocalBinding: boolean;
  /** Further directories that the user lets commands write. */
  readonly writable: readonly string[];
  /** The user has rules that run commands outside the sandbox. */
  readonly hasAllowRules: boolean;
}

interface Configuration {
  /** `CODEX_HOME`. */
  readonly home: string;
  /** The files of the user and the system. */
  readonly own: readonly Layer[];
  readonly project: readonly Layer[];
  /** The client loads the files of the project. */
  readonly isTrusted: boolean;
}

/**
 * Derives the limits on the permission profile from the configuration and the user's rules.
 *
 * @throws SwarmError BAD_INPUT when a file of rules exists and cannot be read.
 */
export async function limitsOf({ home, isTrusted, own, project }: Configuration): Promise<CodexLimits> {
  const isOff = ({ features: { network_proxy: proxy }, sandbox_workspace_write: { network_access } }: Layer): boolean =>
    network_access === false || proxy === false || table.parse(proxy).enabled === false;
  // The client merges this table with ours, so it could add hosts.
  const configuresProxy = ({ features }: Layer): boolean =>
    Object.keys(table.parse(features.network_proxy)).some((key) => key !== 'enabled');
  const causes = [
    [...project, ...own].some(isOff) && 'your Codex configuration disables network_access or network_proxy',
    isTrusted &&
      project.some(configuresProxy) &&
      'features.network_proxy in .codex/config.toml could widen the sandbox; move it to your own configuration',
  ];
  const rules = await Promise.all((await filesIn(join(home, 'rules'), '.rules')).map(readSettingsText));
  return {
    offline: causes.find((cause) => cause !== false),
    forbidsLocalBinding: [...project, ...own].some(
      ({ features }) => table.parse(features.network_proxy).allow_local_binding === false,
    ),
    writable: own.flatMap((layer) => layer.sandbox_workspace_write.writable_roots).filter((path) => isAbsolute(path)),
    hasAllowRules: rules.some((text) => /["']allow["']/.test(text)),
  };
}

interface Profile {
  /** Values for `--config`. They take precedence over `sandbox_mode` in any file. */
  readonly overrides: readonly string[];
  readonly notices: readonly string[];
}

/** The profile for `policy`. `tempDir` is used if the policy has no temporary directory. */
export function permissionProfile(
  policy: SandboxPolicy,
  limits: CodexLimits,
  tempDir: string,
  platform: NodeJS.Platform = process.platform,
): Profile {
  const { hosts, readable = [], readOnly, temporary = tempDir, writable } = policy;
  // The client would create a placeholder for a missing path.
  const access = (paths: readonly string[], value: string) =>
    paths.filter(existsSync).map((path) => [path, value] as const);
  // The most specific path applies, and the last entry for the same path.
  const filesystem = new Map([
    [':root', 'read'],
    ...access([...limits.writable, ...writable, temporary], 'write'),
    ...access([...readable, ...readOnly], 'read'),
    // Below a denied path the client allows writable paths, but not readable ones.
    ...access(hiddenPaths({ ...policy, writable: [] }), 'deny'),
  ]);
  const isOnline = limits.offline === undefined && hosts.length > 0;
  // The client ignores ports.
  const domains = new Map(hosts.map((host) => [host.replace(/^(\[.*\]|[^:]*):\d+$/, '$1'), 'allow']));
  // Local binding lets commands reach their own servers, and allowed names that resolve to private addresses. It also
  // exempts local addresses from the proxy, which is the only route to them, except to loopback on macOS.
  const unreachable = platform === 'darwin' ? PRIVATE_NETWORKS : [...LOOPBACK, ...PRIVATE_NETWORKS];
  const localHost = hosts.find((host) => isUnproxied(host, unreachable));
  const mayBind = !limits.forbidsLocalBinding && localHost === undefined;
  const network = isOnline
    ? `{enabled=true,allow_local_binding=${mayBind},domains=${inlineToml(Object.fromEntries(domains))}}`
    : '{enabled=false}';
  // Tables are merged, so a file that knew the name could add to the profile.
  const name = `raft-manager-${randomUUID()}`;
  return {
    overrides: [
      `default_permissions="${name}"`,
      `permissions.${name}={filesystem=${inlineToml(Object.fromEntries(filesystem))},network=${network}}`,
      // Without the proxy every host would be reachable.
      ...(isOnline ? ['features.network_proxy=true'] : []),
      ...Object.entries(temporaryVariables(temporary)).map(
        ([variable, path]) => `shell_environment_policy.set.${variable}=${JSON.stringify(path)}`,
      ),
    ],
    notices: [
      ...(limits.offline === undefined ? [] : [`commands have no network: ${limits.offline}`]),
      ...(isOnline && localHost !== undefined
        ? [
            `commands may not reach servers that they start, because Codex must proxy local addresses for ${localHost}; use a DNS name for that host`,
          ]
        : []),
      ...(limits.hasAllowRules
        ? ['commands that your Codex rules allow run inside the sandbox, too; use --sandbox off if they need more']
        : []),
    ],
  };
}
