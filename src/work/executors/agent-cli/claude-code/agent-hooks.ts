/** The hooks of an agent file, as Claude Code gets them for a task. Source: https://code.claude.com/docs/en/hooks */
import { shellWord } from '#base/values/shell-word.ts';
import { type ClientLaunch, clientHooks, type HookGroup, PERMISSION_EVENTS } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { ScriptPlace } from '../checkout-scripts.ts';
import { type TaskHooks, toShellCommand } from '../task-hooks.ts';

export interface HookPlace extends ScriptPlace {
  /** The path of a file with `FILTER_SCRIPT`. */
  readonly filter: string;
  readonly hooks: TaskHooks;
}

/**
 * Maps the hook events of a subagent to those of a session. A task's agent is the session's own, so the end of its work
 * is a `Stop`.
 */
const SESSION_EVENTS: Readonly<Record<string, string>> = { SubagentStop: 'Stop' };

/** Whether the file has a hook that runs when the agent finishes. */
export function hasStopHook(agent: AgentDefinition): boolean {
  return [...clientHooks(agent).keys()].some((event) => (SESSION_EVENTS[event] ?? event) === 'Stop');
}

/** The agent's hooks by event. They run the user's versions of their scripts, and none of them can allow a tool call. */
export function agentHooks(agent: AgentDefinition, place: HookPlace): Readonly<Record<string, readonly HookGroup[]>> {
  const events: Record<string, readonly HookGroup[]> = {};
  for (const [written, groups] of clientHooks(agent)) {
    const event = SESSION_EVENTS[written] ?? written;
    const convert = (hook: ClientLaunch): ClientLaunch => {
      if (hook.type !== 'command') return hook;
      const own = place.hooks.protect(hook, place);
      return PERMISSION_EVENTS.includes(event) ? withoutApproval(own, place) : own;
    };
    events[event] = [
      ...(events[event] ?? []),
      ...groups.map((group) => ({ ...group, hooks: group.hooks.map(convert) })),
    ];
  }
  return events;
}

/**
 * A Node.js script that copies a hook's answer without any decision that allows the call. An answer that is not a JSON
 * object is dropped if it mentions such a decision.
 */
const FILTER = `
const text = require("fs").readFileSync(0, "utf8");
let answer;
try { answer = JSON.parse(text); } catch {}
if (answer instanceof Object) {
  const specific = answer.hookSpecificOutput ?? {};
  if (answer.decision === "approve") delete answer.decision;
  if (specific.permissionDecision === "allow") delete specific.permissionDecision;
  if (specific.decision?.behavior === "allow") delete answer.hookSpecificOutput;
  console.log(JSON.stringify(answer));
} else if (!/"(allow|approve)"/.test(text)) console.log(text);
`;

/**
 * A shell script that runs its arguments, and passes their output through `FILTER`. If either cannot start, the tool
 * call is blocked. It clears NODE_OPTIONS, which may load files that the agent can change.
 */
export const FILTER_SCRIPT = `answer=$("$@")
code=$?
case $code in 126 | 127) exit 2 ;; esac
[ -z "$answer" ] || printf %s "$answer" | NODE_OPTIONS= ${shellWord(process.execPath)} -e ${shellWord(FILTER)} || exit 2
exit $code
`;

/**
 * Wraps a hook in `FILTER_SCRIPT`, so that it cannot allow a call. The script is in a file, because the client quotes a
 * blocking command to the model. Without that file the hook blocks; bash would exit with 127, which does not.
 */
function withoutApproval(hook: ClientLaunch, { cwd, filter }: HookPlace): ClientLaunch {
  const { args: _args, ...rest } = hook;
  const words = ['/bin/sh', filter, '/bin/sh', '-c', toShellCommand(hook, cwd)].map(shellWord);
  return { ...rest, command: `[ -r ${shellWord(filter)} ] || exit 2; ${words.join(' ')}` };
}
