/**
 * Allows commands in Claude Code with a `PreToolUse` hook that compares the whole command. An allow rule would permit
 * more: `*` is a wildcard in it, and it also matches the command behind a wrapper or as a part of a compound one.
 * Deny rules, ask rules and other hooks take precedence over the hook. Source: https://code.claude.com/docs/en/hooks
 */

import { sha256Of } from '#base/shell/digest.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { Settings } from '../settings-files.ts';

export interface HookRules {
  /** The commands that are allowed, exactly as written. */
  readonly commands: readonly string[];
  /** Every other command is allowed, too. */
  readonly allowsAll?: boolean;
  /**
   * The commands that run outside the sandbox. Exactly these get `dangerouslyDisableSandbox`, whatever the model asks
   * for. The hook answers the prompt that this causes, and cannot tell it from the prompt of an ask rule. Default: a
   * call that asks to leave the sandbox is left to the user's settings.
   */
  readonly outside?: readonly string[];
}

/**
 * The hook's Node.js script. Its arguments are the options and the digests of the commands. It must not change a
 * command, because the permission rules would see the changed one.
 */
const SCRIPT = `
const { hook_event_name: hookEventName, tool_name, tool_input } = JSON.parse(require("fs").readFileSync(0, "utf8"));
const digest = require("crypto").createHash("sha256").update(String(tool_input.command)).digest("hex");
const has = (word) => process.argv.includes(word);
const asks = Boolean(tool_input.dangerouslyDisableSandbox);
const isOutside = has("outside:" + digest);
const leaves = has("confined") ? isOutside : asks;
const output = {};
if (hookEventName === "PermissionRequest") {
  if (isOutside) output.decision = { behavior: "allow" };
} else {
  if (leaves !== asks) output.updatedInput = { ...tool_input, dangerouslyDisableSandbox: leaves };
  if (!leaves && (has(digest) || has("all")))
    Object.assign(output, { permissionDecision: "allow", permissionDecisionReason: "allowed by the user in raft-manager" });
}
if (tool_name === "Bash" && Object.keys(output).length > 0)
  console.log(JSON.stringify({ hookSpecificOutput: { hookEventName, ...output } }));
`;

/** The settings that install the hook. It is inline, so the agent cannot add to it by editing a file. */
export function grantHook({ allowsAll = false, commands, outside }: HookRules): Settings {
  const words = [
    ...(allowsAll ? ['all'] : []),
    ...commands.map(sha256Of),
    ...(outside === undefined ? [] : ['confined', ...outside.map((one) => `outside:${sha256Of(one)}`)]),
  ];
  if (words.length === 0) return {};
  // The task's NODE_OPTIONS may load files that the agent can change.
  const command = `NODE_OPTIONS= ${shellWord(process.execPath)} -e ${shellWord(SCRIPT)} ${words.join(' ')}`;
  const hook = [{ matcher: 'Bash', hooks: [{ type: 'command', command }] }];
  return { hooks: { PreToolUse: hook, ...(outside?.length ? { PermissionRequest: hook } : {}) } };
}
