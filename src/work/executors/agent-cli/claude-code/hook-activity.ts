/** Tells a worktree's `HookWatch` which files the hooks of Claude Code may write, and when the agent's own tools write. */
import type { HookWatch, WritingCall } from '../../../worktree/commit/hook-files.ts';
import { scriptPlace } from '../checkout-scripts.ts';
import type { ClientCall } from '../client.ts';
import { table } from '../settings-files.ts';
import { STRUCTURED_TOOL } from './descriptor.ts';
import type { AssistantEvent, ClaudeEvent } from './events.ts';
import { outputsOf } from './hook-outputs.ts';
import { configuredHooks } from './plugins.ts';
import { readSettingsLayers } from './settings.ts';

/** The tools that write no file. An unknown tool may write any. */
const READING_TOOLS = [
  'Glob',
  'Grep',
  'Read',
  'Skill',
  'TodoWrite',
  'ToolSearch',
  'WebFetch',
  'WebSearch',
  STRUCTURED_TOOL,
];
const EDITING_TOOLS = ['Edit', 'MultiEdit', 'NotebookEdit', 'Write'];

/** Matches a shell command that may leave a process running. */
const DETACHES = /(?<![&>|])&(?![&>])|\b(?:nohup|setsid|tmux|screen|coproc)\b|--(?:daemon|detach|watch)|\sup -d\b/;

/** Starts the watch, unless the session can have no hooks of the user. @throws SwarmError as `readSettingsLayers` does. */
export async function watchHooks({
  environment,
  execution,
  session,
}: Pick<ClientCall, 'environment' | 'execution' | 'session'>): Promise<void> {
  const { agent, cwd, hookWatch, userDirectory = cwd } = execution;
  if (hookWatch === undefined) return;
  const layers = await readSettingsLayers(cwd, environment);
  const hooks = [agent.hooks.claudeCode, ...(await configuredHooks(layers, userDirectory, environment))];
  const hasPlugin = layers.some(({ content }) => Object.values(table.parse(content.enabledPlugins)).some(Boolean));
  if (stringsIn(hooks).length === 0 && !hasPlugin) return;
  const isOutput = await outputsOf(hooks, { ...scriptPlace(userDirectory, environment), cwd });
  await hookWatch.begin({ sessionId: session.id, isOutput });
}

function stringsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(stringsIn) : [];
}

/** Passes an event of the client to the watch. */
export function reportActivity(watch: Pick<HookWatch, 'onCall' | 'onProgress'>, event: ClaudeEvent): void {
  if (event.type === 'started') watch.onProgress();
  if (event.type === 'tool-result') watch.onProgress(event.results.map(({ tool_use_id: id }) => id));
  if (event.type !== 'assistant') return;
  for (const call of event.calls) if (!READING_TOOLS.includes(call.name)) watch.onCall(writingCall(call, event.at));
}

function writingCall({ id, input, name }: AssistantEvent['calls'][number], at: number | undefined): WritingCall {
  const { command, file_path: path = input.notebook_path } = input;
  if (EDITING_TOOLS.includes(name) && typeof path === 'string') return { kind: 'edit', path };
  const isCommand = name === 'Bash' && !DETACHES.test(String(command)) && !input.run_in_background;
  return { kind: isCommand ? 'command' : 'process', id, at, text: stringsIn(input).join('\n') };
}
