/** Gives a task the `PreToolUse` and `Stop` hooks of the user's settings that its worktree would lack. */
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isWithin } from '#base/shell/files.ts';
import { HOOK_GROUPS, type HookGroup } from '#definitions/agents/client-keys.ts';
import { readSettings } from '../../../sandbox/paths.ts';
import { type ScriptPlace, scriptsOf } from '../checkout-scripts.ts';
import { mergeSettings, realPathOf, type Settings, table } from '../settings-files.ts';
import { hookWithCheckoutScripts } from './agent-hooks.ts';
import { rulePath } from './checkout-settings.ts';
import type { SettingsLayer } from './settings.ts';

type HookEvent = 'PreToolUse' | 'Stop';

/**
 * The settings that add each hook that only the user's checkout has, and that deny edits of a guard's scripts. A hook
 * runs the checkout's script if the worktree has none, because the client ignores a missing one. A guard also does so
 * if the worktree's script differs.
 */
export function checkoutHooks(layers: readonly SettingsLayer[], place: ScriptPlace): Settings {
  const [cwd, [own = cwd]] = [realPathOf(place.cwd), place.directories];
  const appliesIn = (directory: string, { path, source }: SettingsLayer): boolean =>
    source !== 'project' || dirname(path) === join(directory, '.claude');
  const ofUser = layers.filter((layer) => appliesIn(own, layer));
  const ofTask = layers.filter(
    (layer) => appliesIn(cwd, layer) || layer.path === join(own, '.claude/settings.local.json'),
  );
  const settingsFor = (event: HookEvent, group: HookGroup): readonly Settings[] => {
    const [originals, copies] = [
      scriptsIn(group, { ...place, directories: [own] }),
      scriptsIn(group, { ...place, directories: [cwd] }),
    ];
    const isGuard = event === 'PreToolUse';
    const needsOriginal = isGuard
      ? !isDeepStrictEqual(originals.map(readSettings), copies.map(readSettings))
      : copies.length < originals.length;
    const isLoaded = !needsOriginal && singleHooks(ofTask, event).some((one) => isDeepStrictEqual(one, group));
    const hooks = group.hooks.map((hook) => (needsOriginal ? hookWithCheckoutScripts(hook, place) : hook));
    const guarded = copies.filter((path) => isGuard && isWithin(cwd, path));
    return [
      isLoaded ? {} : { hooks: { [event]: [{ ...group, hooks }] } },
      ...guarded.map((path) => ({ permissions: { deny: [`Edit(${rulePath(path)})`] } })),
    ];
  };
  return (['PreToolUse', 'Stop'] as const)
    .flatMap((event) => singleHooks(ofUser, event).flatMap((group) => settingsFor(event, group)))
    .reduce(mergeSettings, {});
}

/** The hooks of `layers` for `event`, each in a group of its own. */
function singleHooks(layers: readonly SettingsLayer[], event: HookEvent): readonly HookGroup[] {
  return layers
    .flatMap(({ content }) => HOOK_GROUPS.schema.safeParse(table.parse(content.hooks)[event]).data ?? [])
    .flatMap((group) => group.hooks.map((hook) => ({ ...group, hooks: [hook] })));
}

function scriptsIn({ hooks }: HookGroup, place: ScriptPlace): readonly string[] {
  return hooks.flatMap((hook) => (hook.type === 'command' ? scriptsOf(hook, place).paths : []));
}
