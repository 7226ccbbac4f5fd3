/** Expresses a sandbox policy in the settings of Claude Code. Source: https://code.claude.com/docs/en/sandboxing */

import { shellWord } from '#base/values/shell-word.ts';
import { toolOf } from '#definitions/agents/tool-rule.ts';
import { hiddenPaths, type SandboxPolicy } from '../../../sandbox/policy.ts';
import { temporaryVariables } from '../../../sandbox/variables.ts';
import { exactCommands } from '../../permissions/denials.ts';
import { editsOf } from '../../permissions/restrictions.ts';
import type { Execution } from '../../port.ts';
import type { Settings } from '../settings-files.ts';
import { isUnproxied, LOOPBACK, PRIVATE_NETWORKS } from '../unproxied-hosts.ts';
import { rulePath } from './checkout-settings.ts';
import { grantHook } from './grant-hook.ts';
import { commandPatterns, type SandboxSettings } from './sandbox-settings.ts';

type Task = Pick<Execution, 'agent' | 'granted' | 'worktree'>;

/** A command that an entry of `excludedCommands` matches as written: no operator, expansion, wildcard or assignment. */
const PLAIN_COMMAND = /^(?!cd |\w+=)[\w./@:=,+-]+(?: (?:[\w./@:=,+-]|'[\w ./@:=,+-]*'|"[\w ./@:=,+-]*")+)*$/;

/**
 * Matches wildcard patterns for `git diff`, `git log` and `git show`. These commands work in the sandbox, and outside
 * it their options could read and write any file.
 */
const READING_GIT = /^git (?:diff|log|show)\b.*\*/;

/**
 * The settings that run every command without approval in the client's sandbox. Commands that were allowed without the
 * sandbox run outside it, where `guardPrefix` protects the user's files.
 *
 * With `allowUnsandboxedCommands: false` in `--settings`, the client ignores whatever the project's files add to the
 * sandbox. Then only `excludedCommands` leave it, which cannot express every command. For the others the hook sets
 * `dangerouslyDisableSandbox`, unless the project's files would take effect.
 */
export function sandboxOf(
  policy: SandboxPolicy,
  task: Task,
  own: SandboxSettings,
  platform: NodeJS.Platform = process.platform,
): Settings {
  const { agent } = task;
  const commands = exactCommands(task);
  // In a sandbox that the settings enable, allowed commands have always run inside.
  const mayLeave = own.enabledBy === undefined;
  const mayUseHook = mayLeave && !own.isLocked && own.widening.length === 0;
  const outside = commands.filter((one) => mayUseHook && !PLAIN_COMMAND.test(one) && !mayAsk(own.ask, one));
  const listed = commandPatterns(agent.tools.allowed ?? []);
  const excludedCommands = [
    ...commands.filter((one) => !outside.includes(one)).flatMap(plainParts),
    ...listed.filter((one) => one !== '*' && !READING_GIT.test(one)),
    ...own.allowed,
  ];
  const isWidened = own.enabledBy !== 'user';
  const isWidenedOnMacOs = isWidened && platform === 'darwin';
  const isEditor = editsOf(agent.tools) === 'some';
  return {
    ...grantHook({ commands, allowsAll: !own.hasExclusions, outside }),
    sandbox: {
      enabled: true,
      failIfUnavailable: true,
      autoAllowBashIfSandboxed: true,
      allowUnsandboxedCommands: outside.length > 0,
      ...(mayLeave && { excludedCommands }),
      filesystem: {
        allowWrite: isWidened ? policy.writable : [],
        // A read-only git directory also keeps the client from leaving a `config.lock` in it.
        denyWrite: [...(mayLeave ? policy.readOnly : []), ...(isEditor ? [] : policy.writable.slice(0, 1))],
        denyRead: hiddenPaths(policy),
      },
      network: {
        allowedDomains: isWidened ? policy.hosts : [],
        // Tests need local binding to listen on a port. It also opens the machine's loopback ports.
        ...(isWidenedOnMacOs && !own.forbidsLocalBinding && { allowLocalBinding: true }),
      },
      // Go needs the weaker isolation to verify certificates.
      ...(isWidenedOnMacOs && !own.forbidsTrustService && { enableWeakerNetworkIsolation: true }),
    },
  };
}

/**
 * The `excludedCommands` entries for a command or an `&&` chain; empty unless every part is plain. The client excludes
 * a chain if it excludes each part, but then also each part by itself, whereas the hook matches exactly.
 */
function plainParts(command: string): readonly string[] {
  const parts = command.split(' && ');
  return parts.every((part) => PLAIN_COMMAND.test(part)) ? parts : [];
}

/** Whether one of the ask `rules` may apply to a part of `command`. Errs towards true. */
function mayAsk(rules: readonly string[], command: string): boolean {
  const text = command.replaceAll(/['"\\]/g, '');
  const occurs = (pattern: string): boolean => pattern.split(/[\s*'"\\]+/).every((word) => text.includes(word));
  // Rules for files also apply to the arguments and redirections of commands.
  return (
    commandPatterns(rules).some(occurs) ||
    rules.some((rule) => /^(?:Read|Edit|Write)$|\*/.test(toolOf(rule)) && !rule.startsWith('mcp__'))
  );
}

/** The rules that hide the unreadable paths from the client's file tools, which run outside its sandbox. */
export function readRules(policy: SandboxPolicy): Settings {
  const patterns = hiddenPaths(policy).map(rulePath);
  return { permissions: { deny: patterns.flatMap((one) => [`Read(${one})`, `Edit(${one})`]) } };
}

/** The addresses that bypass the proxy in the sandbox, and so lead to the sandbox's own network. */
const UNPROXIED = [...LOOPBACK, '169.254.0.0/16', ...PRIVATE_NETWORKS];

/**
 * A script for `CLAUDE_ENV_FILE` that sets the variables of sandboxed commands; undefined if there are none. The client's own
 * `TMPDIR` is the same for all sessions, so one task could overwrite the script of another, which would then run it.
 */
export function commandScript({ hosts, temporary }: Pick<SandboxPolicy, 'hosts' | 'temporary'>): string | undefined {
  const variables = { ...proxyVariables(hosts), ...(temporary !== undefined && temporaryVariables(temporary)) };
  const exported = Object.entries(variables).map(([name, value]) => `${name}=${shellWord(value)}`);
  return exported.length === 0
    ? undefined
    : `if [ -n "\${SANDBOX_RUNTIME-}" ]; then export ${exported.join(' ')}; fi\n`;
}

/** The variables that send connections to the local addresses among `hosts` through the proxy. Empty if there are none. */
function proxyVariables(hosts: readonly string[]): Readonly<Record<string, string>> {
  const kept = UNPROXIED.filter((entry) => !hosts.some((host) => isUnproxied(host, [entry])));
  if (kept.length === UNPROXIED.length) return {};
  // An empty list would make some tools fall back to their default.
  const list = kept.join(',') || 'none.invalid';
  return { NO_PROXY: list, no_proxy: list };
}
