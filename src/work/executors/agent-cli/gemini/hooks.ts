import { type ScriptPlace, scriptsOf, scriptWithCheckoutScripts } from '../checkout-scripts.ts';
import { type Settings, strings, table, tables } from '../settings-files.ts';

/** A hook that the client would run. */
export interface GeminiHook {
  readonly event: string;
  /** Its `name`, or else its command. */
  readonly name: string;
  /** The words of its command that may start something other than a script of the user. */
  readonly unresolved: readonly string[];
}

/** Matches the events at which a hook can deny a prompt, a request, a tool call or a result. */
export const BLOCKING_EVENT: RegExp = /^(Before|After)/;

/** The command hooks of `settings`, except those that `config`, the merged `hooksConfig`, turns off. */
export function activeHooks({ hooks }: Settings, config: Settings, place: ScriptPlace): readonly GeminiHook[] {
  if (config.enabled === false) return [];
  const disabled = strings.parse(config.disabled);
  return Object.entries(table.parse(hooks)).flatMap(([event, groups]) =>
    tables
      .parse(groups)
      .flatMap((group) => tables.parse(group.hooks))
      .flatMap(({ command, name }) =>
        typeof command === 'string' ? { event, name: String(name || command), ...scriptsOf({ command }, place) } : [],
      )
      .filter(({ name }) => !disabled.includes(name)),
  );
}

/** `settings` with hooks that run their scripts from the user's checkout. */
export function withCheckoutHooks(settings: Settings, place: ScriptPlace): Settings {
  const rewriteHook = (hook: Settings): Settings => {
    const command = typeof hook.command === 'string' ? scriptWithCheckoutScripts(hook.command, place) : hook.command;
    // `hooksConfig.disabled` lists a hook without a name by its original command.
    return command === hook.command ? hook : { ...hook, command, name: hook.name || hook.command };
  };
  const events = Object.entries(table.parse(settings.hooks)).map(([event, groups]) => [
    event,
    tables.parse(groups).map((group) => ({ ...group, hooks: tables.parse(group.hooks).map(rewriteHook) })),
  ]);
  return events.length === 0 ? settings : { ...settings, hooks: Object.fromEntries(events) };
}
