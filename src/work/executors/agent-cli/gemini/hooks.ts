import { listCommandHooks, type ScriptPlace } from '../checkout-scripts.ts';
import { type Settings, strings, table, tables } from '../settings-files.ts';
import type { TaskHooks } from '../task-hooks.ts';

/** A hook that the client would run. `name` is its own, or else its command. */
export type GeminiHook = Readonly<Record<'command' | 'event' | 'name', string>>;

/** Matches the events at which a hook can deny a prompt, a request, a tool call or a result. */
export const BLOCKING_EVENT: RegExp = /^(Before|After)/;

/** The command hooks of `settings`, except those that `config`, the merged `hooksConfig`, turns off. */
export function activeHooks({ hooks }: Settings, config: Settings): readonly GeminiHook[] {
  if (config.enabled === false) return [];
  const disabled = strings.parse(config.disabled);
  return listCommandHooks(hooks)
    .map(({ command, event, name }) => ({ command, event, name: String(name || command) }))
    .filter(({ name }) => !disabled.includes(name));
}

/** `settings` with protected hooks. */
export function withProtectedHooks(settings: Settings, place: ScriptPlace, hooks: TaskHooks): Settings {
  const protect = (hook: Settings): Settings => {
    const { command } = typeof hook.command === 'string' ? hooks.protect({ command: hook.command }, place) : hook;
    // `hooksConfig.disabled` lists a hook without a name by its original command.
    return command === hook.command ? hook : { ...hook, command, name: hook.name || hook.command };
  };
  const events = Object.entries(table.parse(settings.hooks)).map(([event, groups]) => [
    event,
    tables.parse(groups).map((group) => ({ ...group, hooks: tables.parse(group.hooks).map(protect) })),
  ]);
  return events.length === 0 ? settings : { ...settings, hooks: Object.fromEntries(events) };
}
