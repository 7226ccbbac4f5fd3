import { join } from 'node:path';
import * as z from 'zod';
import { isFile } from '../../../sandbox/paths.ts';
import type { Environment } from '../client.ts';
import {
  directoriesUpTo,
  homeOf,
  projectDirectories,
  readSettingsFile,
  realPathOf,
  strings,
  table,
} from '../settings-files.ts';
import { checkoutOverrides } from './checkout-settings.ts';
import { directoryOf } from './descriptor.ts';
import { readPluginServers } from './plugin-servers.ts';
import { type CodexLimits, limitsOf, limitsSchema } from './sandbox.ts';

/** The parts of Codex's configuration that our flags could override. */
export interface CodexSettings {
  /**
   * The configured sandbox. `profile` is a custom permission profile, which `--sandbox` would replace, including its
   * denied paths.
   */
  readonly sandbox: 'read-only' | 'profile' | 'unrestricted';
  /** The `trust_level` of the project, if the user has chosen one. */
  readonly trust: string | undefined;
  /** Whether the user has reviewed a hook in some project, or the system has one. */
  readonly mayHaveHooks: boolean;
  /** The hooks that the user has reviewed, in any project. `key` is `FILE:EVENT:GROUP:POSITION`; a disabled hook has no `hash`. */
  readonly reviewedHooks: readonly { readonly key: string; readonly hash: unknown }[];
  /** Every command needs approval: the project or the approval policy is `untrusted`. */
  readonly isUntrusted: boolean;
  /** Patterns of variables that are hidden from commands. */
  readonly excluded: readonly string[];
  /** The patterns are in the table `filters`, which a list in a higher layer would replace. */
  readonly hasFilters: boolean;
  /** Commands inherit all other variables. */
  readonly inheritsAll: boolean;
  /** MCP servers, with the key that configures the transport of each. */
  readonly servers: readonly { readonly name: string; readonly transport: (typeof TRANSPORTS)[number] }[];
  /** Values for `--config`: what the main checkout switches off and the worktree does not. */
  readonly switches: readonly string[];
  readonly limits: CodexLimits;
}

/** The names of the files with hooks in a directory of the client. */
export const HOOK_FILES: readonly string[] = ['hooks.json', 'config.toml'];

const TRANSPORTS = ['command', 'url'] as const;

const optionalText = z.string().optional().catch(undefined);
const profileSchema = z.object({
  sandbox_mode: optionalText,
  default_permissions: optionalText,
  approval_policy: optionalText,
});
const layerSchema = profileSchema.extend({
  ...limitsSchema.shape,
  profile: optionalText,
  profiles: table,
  projects: table,
  hooks: table,
  plugins: table,
  mcp_servers: table,
  shell_environment_policy: table.pipe(z.object({ inherit: optionalText, exclude: strings, filters: table })),
});
const trustSchema = z.object({ trust_level: z.string() });

type Layer = z.output<typeof layerSchema>;

/** Reads one configuration file, and applies the profile that it selects, as older releases do in the file itself. */
async function readLayer(path: string): Promise<Layer> {
  const layer = layerSchema.parse(await readSettingsFile(path));
  return { ...layer, ...profileSchema.safeParse(layer.profiles[layer.profile ?? '']).data };
}

/**
 * Reads the configuration of the system, the user and the project. The client applies managed configuration and
 * requirements after our flags. Source: https://developers.openai.com/codex/config-basic
 *
 * @throws SwarmError BAD_INPUT when a file exists and cannot be read, or as `checkoutOverrides`.
 */
export async function readCodexSettings(cwd: string, environment: Environment, root?: string): Promise<CodexSettings> {
  const home = directoryOf(environment, homeOf(environment));
  const directories = await projectDirectories(cwd);
  // The layers are ordered with the highest precedence first.
  const own = await Promise.all(globalConfigFiles(environment).map(readLayer));
  const project = await Promise.all(directories.map((directory) => readLayer(join(directory, '.codex/config.toml'))));
  const projects = own.flatMap((layer) => Object.entries(layer.projects));
  const [trust] = directories
    .flatMap((directory) => projects.filter(([path]) => realPathOf(path) === directory))
    .flatMap(([, entry]) => trustSchema.safeParse(entry).data?.trust_level ?? []);
  const layers = [...project, ...own];
  // A project that is not trusted can add a restriction but not lift one.
  const sandboxes = (trust === 'trusted' ? [layers] : [project, own]).map(sandboxOf);
  const policies = layers.map((layer) => layer.shell_environment_policy);
  const filters = policies.flatMap((policy) => Object.entries(policy.filters));
  const plugins = layers.flatMap((layer) => Object.keys(layer.plugins));
  const ofPlugins = (await Promise.all(plugins.map((plugin) => readPluginServers({ home, plugin })))).flat();
  return {
    sandbox: sandboxes.findLast((one) => one !== 'unrestricted') ?? 'unrestricted',
    trust,
    mayHaveHooks: own.some(({ hooks }) => Object.keys(hooks).length > 0) || isFile('/etc/codex/hooks.json'),
    reviewedHooks: own
      .flatMap(({ hooks }) => Object.entries(table.parse(hooks.state)))
      .map(([key, state]) => {
        const { enabled, trusted_hash: hash } = table.parse(state);
        return { key, hash: enabled === false ? undefined : hash };
      }),
    isUntrusted: trust === 'untrusted' || layers.some((layer) => layer.approval_policy === 'untrusted'),
    excluded: [
      ...policies.flatMap(({ exclude }) => exclude),
      ...filters.filter(([, action]) => action === 'exclude').map(([pattern]) => pattern),
    ],
    hasFilters: filters.length > 0,
    inheritsAll: policies.every(({ inherit = 'all' }) => inherit === 'all'),
    servers: [...ofPlugins, ...layers.map((layer) => layer.mcp_servers)]
      .flatMap((servers) => Object.entries(servers))
      .flatMap(([name, server]) =>
        TRANSPORTS.filter((key) => key in table.parse(server)).map((transport) => ({ name, transport })),
      ),
    // The client loads the files of a trusted project only.
    switches: trust === 'trusted' ? (await Promise.all(directoriesUpTo(cwd, root).map(checkoutOverrides))).flat() : [],
    limits: await limitsOf({ home, own, project, isTrusted: trust === 'trusted' }),
  };
}

/** The configuration files of the user and the system. */
export function globalConfigFiles(environment: Environment): readonly string[] {
  return [directoryOf(environment, homeOf(environment)), '/etc/codex'].map((one) => join(one, 'config.toml'));
}

/** The files that can have the hooks of a project in these directories. */
export function listHookFiles(directories: readonly string[]): readonly string[] {
  return directories.flatMap((directory) => HOOK_FILES.map((name) => join(directory, '.codex', name)));
}

function sandboxOf(layers: readonly Layer[]): CodexSettings['sandbox'] {
  const layer = layers.find((one) => (one.default_permissions ?? one.sandbox_mode) !== undefined);
  const { default_permissions: profile, sandbox_mode: mode } = layer ?? {};
  // The names of built-in profiles begin with a colon.
  if (profile !== undefined && !profile.startsWith(':')) return 'profile';
  return profile === ':read-only' || mode === 'read-only' ? 'read-only' : 'unrestricted';
}
