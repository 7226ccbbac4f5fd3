/**
 * Allows granted commands in Claude Code with a `PreToolUse` hook that compares the whole command. An allow rule would
 * permit more: `*` is a wildcard in it, and it also matches the command behind a wrapper or as a part of a compound one.
 * Deny rules, ask rules and other hooks take precedence over the hook. Source: https://code.claude.com/docs/en/hooks
 */
import { createHash } from 'node:crypto';
import { shellWord } from '../../../shell/processes.ts';
import { table } from '../settings-files.ts';

const ALLOW = {
  hookSpecificOutput: {
    hookEventName: 'PreToolUse',
    permissionDecision: 'allow',
    permissionDecisionReason: 'granted by the user in raft-manager',
  },
};

/** Its arguments are the digests of the granted commands. A grant does not let a command leave the user's sandbox. */
const SCRIPT = `
const { tool_name, tool_input } = JSON.parse(require("fs").readFileSync(0, "utf8"));
const digest = require("crypto").createHash("sha256").update(String(tool_input.command)).digest("hex");
if (tool_name === "Bash" && !tool_input.dangerouslyDisableSandbox && process.argv.includes(digest))
  console.log(JSON.stringify(${JSON.stringify(ALLOW)}));
`;

/** Adds the hook to `settings`, the JSON for `--settings`. It is inline, so the agent cannot add to it by editing a file. */
export function withGrantHook(settings: string | undefined, commands: readonly string[]): string | undefined {
  if (commands.length === 0) return settings;
  const digests = commands.map((one) => createHash('sha256').update(one).digest('hex'));
  // The task's NODE_OPTIONS may load files that the agent can change.
  const command = `NODE_OPTIONS= ${shellWord(process.execPath)} -e ${shellWord(SCRIPT)} ${digests.join(' ')}`;
  const hooks = { PreToolUse: [{ matcher: 'Bash', hooks: [{ type: 'command', command }] }] };
  return JSON.stringify({ ...table.parse(JSON.parse(settings ?? '{}')), hooks });
}
