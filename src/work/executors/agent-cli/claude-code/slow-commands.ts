/**
 * Tells an agent of Claude Code about a slow command. The client's own notice names no command, is repeated, and advises
 * running test suites at the same time, although other agents need the same cores. So a hook gives ours in its place.
 */
import type { Millis } from '#base/values/ids.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { SLOW_COMMAND_ADVICE } from '#prompts/passages.ts';
import type { Environment } from '../client.ts';
import type { Settings } from '../settings-files.ts';

/** The shortest duration of a command that gets a notice. */
const SLOW_COMMAND_MS: Millis = 30_000;

/** The longest quotation of a command. The agent needs only enough to recognize it. */
const MAX_COMMAND_CHARS = 200;

/** The hook's Node.js script. The transcript has the earlier notices, also those of a session that was resumed. */
const SCRIPT = `
const fs = require("fs");
const { duration_ms: ms, hook_event_name: hookEventName, tool_input, transcript_path: path } = JSON.parse(fs.readFileSync(0, "utf8"));
const subject = "The command " + JSON.stringify(String(tool_input.command).slice(0, ${MAX_COMMAND_CHARS})) + " took ";
const additionalContext = subject + Math.round(ms / 1000) + " seconds. " + ${JSON.stringify(SLOW_COMMAND_ADVICE)};
if (ms >= ${SLOW_COMMAND_MS} && !(fs.existsSync(path) && fs.readFileSync(path).includes(JSON.stringify(subject).slice(1, -1))))
  console.log(JSON.stringify({ hookSpecificOutput: { hookEventName, additionalContext } }));
`;

/** The settings that install the hook. Source: https://code.claude.com/docs/en/hooks */
export function slowCommandHook(): Settings {
  const command = `NODE_OPTIONS= ${shellWord(process.execPath)} -e ${shellWord(SCRIPT)}`;
  const hook = [{ matcher: 'Bash', hooks: [{ type: 'command', command }] }];
  return { hooks: { PostToolUse: hook, PostToolUseFailure: hook } };
}

/**
 * The variable that turns off the client's notice for every model. The client does not document it, and has no other switch.
 * The user's entries come last, so they take precedence.
 */
export function withoutClientNotice({ CLAUDE_CODE_MODEL_CAPABILITIES: own }: Environment): Record<string, string> {
  return { CLAUDE_CODE_MODEL_CAPABILITIES: ['-slow_command_note', own ?? []].flat().join(';') };
}
