/** Builds the value of `--settings` for one call of Claude Code. */

import { join } from 'node:path';
import { MAX_SOCKET_DIRECTORY_BYTES, socketRoot } from '#base/shell/files.ts';
import { removeStalePlaceholders } from '#base/shell/placeholders.ts';
import { exactCommands, grantedCommands } from '../../permissions/denials.ts';
import { simpleCommand } from '../../permissions/shell-grant.ts';
import { verifyCommand } from '../../permissions/verify-command.ts';
import type { ClientCall, ClientCommand } from '../client.ts';
import { loginsDirectory } from '../confinement/access.ts';
import { mergeSettings, realPathOf, type Settings, table } from '../settings-files.ts';
import { checkoutSettings } from './checkout-settings.ts';
import { grantHook } from './grant-hook.ts';
import { withParentSettings } from './parent-settings.ts';
import { missingPaths, PLACEHOLDERS } from './placeholders.ts';
import { commandScript, readRules, sandboxOf } from './sandbox.ts';
import { readSandboxSettings, type SandboxSettings } from './sandbox-settings.ts';
import { allowsOnlyManagedRules, isRestrictive, readSettingsLayers } from './settings.ts';
import { guardPrefix } from './shell-prefix.ts';

type Call = Pick<ClientCall, 'environment' | 'execution' | 'processEnv' | 'tempDir'>;

interface Extras extends Pick<ClientCommand, 'environment' | 'files' | 'notices'> {
  /** The paths at which the client needs empty directories. */
  readonly placeholders?: readonly string[];
}

interface Additions extends Extras {
  readonly settings: Settings;
}

const ENV_FILE = 'sandbox-env.sh';

/**
 * The `--settings` flag, if one is needed, with the restrictions that the client would miss, the grants and the sandbox.
 * `mode` is the permission mode in effect, and `ofAgent` has the settings for the keys of the agent file.
 *
 * @throws SwarmError BAD_INPUT when a settings file exists and cannot be read.
 */
export async function sessionSettings(
  call: Call,
  mode: string | undefined,
  ofAgent: Settings = {},
): Promise<Extras & Pick<ClientCommand, 'args'>> {
  const { environment, execution } = call;
  const inherited = await withParentSettings(await checkoutSettings(execution.cwd), execution, environment);
  const { settings, ...extras } = await additionsOf(call, mode);
  const given = mergeSettings(table.parse(JSON.parse(inherited ?? '{}')), mergeSettings(ofAgent, settings));
  const all = mergeSettings(given, await guardPrefix(call, given));
  return { ...extras, args: Object.keys(all).length === 0 ? [] : [`--settings=${JSON.stringify(all)}`] };
}

async function additionsOf(call: Call, mode: string | undefined): Promise<Additions> {
  const { environment, execution } = call;
  const { cwd, sandbox: policy } = execution;
  // A restrictive permission mode gets no grants, because the hook that applies them would override the mode.
  const isRestricted = isRestrictive({ defaultMode: mode });
  const commands = isRestricted ? [] : await hookCommands(call);
  if (policy === undefined) return { settings: grantHook({ commands }) };
  const own = await readSandboxSettings(execution, environment);
  const isUnasked = policy.unasked && !isRestricted;
  if (policy.mode === 'strict') {
    // The whole client is confined already, but the user's rules for the login do not name its copy.
    const unreadable = [loginsDirectory(call)];
    const sandbox = own.enabledBy === undefined ? { enabled: false } : { filesystem: { denyRead: unreadable } };
    const hook = grantHook({ commands, allowsAll: isUnasked && own.obstacle === undefined });
    return { settings: { sandbox, ...readRules({ ...policy, unreadable }), ...hook } };
  }
  const withoutSandbox = { ...readRules(policy), ...grantHook({ commands }) };
  if (!isUnasked) return { settings: withoutSandbox };
  const obstacle = mode === 'bypassPermissions' ? 'the permission mode is bypassPermissions' : own.obstacle;
  if (obstacle !== undefined) return { settings: withoutSandbox, notices: [`not using the sandbox: ${obstacle}`] };
  // Worktrees are cleaned when an attempt opens them.
  if (execution.worktree === undefined) removeStalePlaceholders(realPathOf(cwd), PLACEHOLDERS);
  const script = own.enabledBy === 'user' ? undefined : commandScript(policy);
  return {
    settings: { ...readRules(policy), ...sandboxOf(policy, execution, own) },
    notices: noticesOf(own),
    placeholders: missingPaths(execution, exactCommands(execution)),
    ...sandboxVariables(call, script),
  };
}

/**
 * The commands that the `grantHook` allows. They include a `verify` with shell syntax, which an allow rule may not match,
 * unless only the administrator may allow commands.
 */
async function hookCommands({ environment, execution }: Call): Promise<readonly string[]> {
  const verify = verifyCommand(execution);
  if (verify === undefined || simpleCommand(verify) !== undefined) return grantedCommands(execution);
  const layers = await readSettingsLayers(execution.cwd, environment);
  return layers.some(allowsOnlyManagedRules) ? grantedCommands(execution) : exactCommands(execution);
}

/**
 * The variables and files for the client's sandbox: a `TMPDIR` that is short enough for the sockets on which it
 * listens, and a `CLAUDE_ENV_FILE` that runs `script` before each command, unless one is set already.
 */
function sandboxVariables({ environment, tempDir }: Call, script: string | undefined): Extras {
  const isTooLong = Buffer.byteLength(environment.TMPDIR ?? '') > MAX_SOCKET_DIRECTORY_BYTES;
  const temporary = isTooLong ? { TMPDIR: socketRoot() } : {};
  if (script === undefined || environment.CLAUDE_ENV_FILE !== undefined) return { environment: temporary };
  return { files: { [ENV_FILE]: script }, environment: { ...temporary, CLAUDE_ENV_FILE: join(tempDir, ENV_FILE) } };
}

function noticesOf({ enabledBy, widening: [file] }: SandboxSettings): readonly string[] {
  return [
    ...(enabledBy === 'user'
      ? ['your Claude Code settings enable its sandbox, so they decide which directories and hosts commands can use']
      : []),
    ...(file === undefined
      ? []
      : [`${file} cannot widen the sandbox; copy what you need to your user settings, or use --sandbox-host`]),
  ];
}
