/** What the settings files of Claude Code say about its sandbox. */

import { basename, dirname, relative } from 'node:path';
import * as z from 'zod';
import { runGit } from '#base/shell/git.ts';
import { canonicalCommand, isWellFormed, patternOf, toolOf } from '#definitions/agents/tool-rule.ts';
import type { Execution } from '../../port.ts';
import type { Environment } from '../client.ts';
import { checkoutOf, realPathOf, strings, table } from '../settings-files.ts';
import { hooklessMode, readSettingsLayers, type SettingsLayer } from './settings.ts';

export interface SandboxSettings {
  /** Who has enabled the sandbox already. `user` includes the administrator. */
  readonly enabledBy: 'user' | 'project' | undefined;
  /** Why the settings do not let commands run unasked in the sandbox. */
  readonly obstacle: string | undefined;
  /** A setting forbids `dangerouslyDisableSandbox`, or disables the hook that controls it. */
  readonly isLocked: boolean;
  /** The user has commands that never run in the sandbox. Allowing every command would allow those. */
  readonly hasExclusions: boolean;
  /** A file sets `network.allowLocalBinding` to false. */
  readonly forbidsLocalBinding: boolean;
  /** A file sets `enableWeakerNetworkIsolation` to false. */
  readonly forbidsTrustService: boolean;
  /** Patterns of the commands that the user's own rules allow. */
  readonly allowed: readonly string[];
  /** The ask rules of all files. */
  readonly ask: readonly string[];
  /** Files of the project with settings that may widen the sandbox. */
  readonly widening: readonly string[];
}

const flag = z.boolean().optional().catch(undefined);
const fileSchema = z.object({
  disableAllHooks: flag,
  allowManagedHooksOnly: flag,
  allowManagedPermissionRulesOnly: flag,
  permissions: table.pipe(z.object({ allow: strings, ask: strings, additionalDirectories: strings })),
  sandbox: table,
});

type Layer = z.output<typeof fileSchema> & Pick<SettingsLayer, 'path' | 'source'>;

/**
 * Reads what the settings files that apply to a task say about the sandbox.
 *
 * @throws SwarmError BAD_INPUT when a file exists and cannot be read.
 */
export async function readSandboxSettings(
  { cwd, worktree }: Pick<Execution, 'cwd' | 'worktree'>,
  environment: Environment,
): Promise<SandboxSettings> {
  // What is in a task's worktree is never the user's own.
  const checkout = (await checkoutOf(cwd)) ?? (worktree === undefined ? cwd : undefined);
  const layers: Layer[] = [];
  const files = await readSettingsLayers(cwd, environment);
  for (const { content, path, source } of files) {
    const isOwn = source === 'project' && Object.keys(content).length > 0 && (await isUsersOwn(path, checkout));
    layers.push({ ...fileSchema.parse(content), path, source: isOwn ? 'user' : source });
  }
  const own = layers.filter(({ source }) => source !== 'project');
  const enables = ({ sandbox }: Layer): boolean => sandbox.enabled === true;
  return {
    enabledBy: own.some(enables) ? 'user' : layers.some(enables) ? 'project' : undefined,
    obstacle: layers.map(obstacleIn).find((one) => one !== undefined),
    isLocked:
      hooklessMode(environment, files) !== undefined ||
      layers.some(
        (one) => one.sandbox.allowUnsandboxedCommands === false || one.disableAllHooks || one.allowManagedHooksOnly,
      ),
    hasExclusions: own.some(({ sandbox }) => strings.parse(sandbox.excludedCommands).length > 0),
    forbidsLocalBinding: layers.some(({ sandbox }) => table.parse(sandbox.network).allowLocalBinding === false),
    forbidsTrustService: layers.some(({ sandbox }) => sandbox.enableWeakerNetworkIsolation === false),
    allowed: own.flatMap(({ permissions }) => commandPatterns(permissions.allow.filter(isWellFormed))),
    ask: layers.flatMap(({ permissions }) => permissions.ask),
    widening: layers.filter((one) => one.source === 'project' && mayWiden(one)).map(({ path }) => path),
  };
}

/** The patterns of the rules for `Bash`. `git:*` is an older form of `git *`. */
export function commandPatterns(rules: readonly string[]): readonly string[] {
  const shell = rules.filter((rule) => toolOf(rule) === 'Bash');
  return shell.map((rule) => canonicalCommand(patternOf(rule) ?? '*'));
}

function obstacleIn({ allowManagedPermissionRulesOnly, path, sandbox, source }: Layer): string | undefined {
  if (sandbox.autoAllowBashIfSandboxed === false) return `${path} sets sandbox.autoAllowBashIfSandboxed to false`;
  if (source !== 'managed') return undefined;
  if (sandbox.enabled === false || 'enabledPlatforms' in sandbox) return `${path} disables or limits the sandbox`;
  return allowManagedPermissionRulesOnly ? `${path} sets allowManagedPermissionRulesOnly` : undefined;
}

const RESTRICTIONS = ['enabled', 'failIfUnavailable', 'allowUnsandboxedCommands', 'autoAllowBashIfSandboxed'];
const DENY_LISTS = ['denyRead', 'denyWrite', 'deniedDomains'];

/**
 * Whether a settings file may widen the sandbox. An unknown key counts, because releases of the client add settings. So
 * do the allow rules for which the client opens the sandbox.
 */
function mayWiden({ permissions, sandbox }: Layer): boolean {
  const { filesystem, network, ...switches } = sandbox;
  return (
    Object.keys(switches).some((key) => !RESTRICTIONS.includes(key)) ||
    Object.keys({ ...table.parse(filesystem), ...table.parse(network) }).some((key) => !DENY_LISTS.includes(key)) ||
    permissions.additionalDirectories.length > 0 ||
    permissions.allow.some((rule) => ['Edit', 'Write', 'WebFetch'].includes(toolOf(rule)))
  );
}

/** Whether `path` is a `settings.local.json` that the user has in `checkout` or above it, and that no commit brought. */
async function isUsersOwn(path: string, checkout: string | undefined): Promise<boolean> {
  const directory = dirname(dirname(path));
  const isInCheckout = checkout !== undefined && !relative(directory, realPathOf(checkout)).startsWith('..');
  if (basename(path) !== 'settings.local.json' || !isInCheckout || realPathOf(path) !== path) return false;
  const args = ['ls-files', '-z', '--', ':(icase,literal).claude'];
  const { exitCode, stdout } = await runGit(args, { cwd: directory, exitCodes: [128] });
  // `.claude` itself is listed if it is a submodule.
  return exitCode === 0 && !stdout.split('\0').some((name) => /^\.claude(\/settings\.local\.json)?$/i.test(name));
}
