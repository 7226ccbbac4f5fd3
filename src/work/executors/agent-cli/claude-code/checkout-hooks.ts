/** Protects the hooks in the settings of Claude Code, which loads them by itself, also from the worktree. */
import { dirname, join } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import { HOOK_GROUPS } from '#definitions/agents/client-keys.ts';
import { settingsError } from '../../results/causes.ts';
import { listCommandHooks } from '../checkout-scripts.ts';
import type { Environment } from '../client.ts';
import { mergeSettings, realPathOf, type Settings, table } from '../settings-files.ts';
import type { HookPlace } from './agent-hooks.ts';
import { denyEdits } from './checkout-settings.ts';
import { hooklessMode, readSettingsLayers, type SettingsLayer, whyNoHooks } from './settings.ts';
import { addPrefix, PREFIX_VARIABLE, prefixScript } from './shell-prefix.ts';

/**
 * The settings with which the user's hooks run in a worktree, whatever the task does to its own settings. `layers` are
 * those that apply in the worktree.
 *
 * @throws SwarmError BAD_INPUT if only the worktree sets a mode without hooks, or a settings file cannot be read.
 */
export async function checkoutHooks(
  layers: readonly SettingsLayer[],
  place: HookPlace,
  environment: Environment,
): Promise<Settings> {
  if (place.hooks.directory === undefined) return {};
  const ofTask = layers.filter((layer) => isProjectLayer(layer, realPathOf(place.cwd)));
  const project = await readUserProject(place, environment);
  // The client also reads the local settings of the main checkout.
  const others = layers.filter(({ path, source }) => source !== 'project' || path.endsWith('.local.json'));
  const ofUser = [...project, ...others.filter((layer) => !ofTask.includes(layer))];
  const protection = protectHooks({ ofTask, ofUser }, place, environment);
  if (whyNoHooks(environment, ofUser) !== undefined || ofUser.every(({ content }) => !content.hooks)) return protection;
  const mode = hooklessMode(environment, ofTask);
  if (mode !== undefined) throw settingsError({ problem: `${mode} turns off your hooks`, remedy: 'remove it there' });
  // The client runs a hook only once, even if several settings have it.
  return [...project.flatMap(validHooks), { disableAllHooks: false }].reduce(mergeSettings, protection);
}

function isProjectLayer({ path, source }: SettingsLayer, directory: string): boolean {
  return source === 'project' && dirname(path) === join(directory, '.claude');
}

/** The settings files of the task's directory in the user's checkout, and the hooks that they have lost with their branch. */
async function readUserProject(place: HookPlace, environment: Environment): Promise<readonly SettingsLayer[]> {
  const [own = place.cwd] = place.directories;
  const path = join(own, '.claude/settings.json');
  const { hooks } = await place.hooks.readLostSettings(path);
  const layers = (await readSettingsLayers(own, environment)).filter((layer) => isProjectLayer(layer, own));
  return [...layers, { path, source: 'project', content: { hooks } }];
}

/** One set of settings for each event of a file. The client would ignore all of `--settings` for one invalid value. */
function validHooks({ content }: SettingsLayer): readonly Settings[] {
  return Object.entries(table.parse(content.hooks)).flatMap(([event, groups]) =>
    HOOK_GROUPS.schema.safeParse(groups).success ? { hooks: { [event]: groups } } : [],
  );
}

/** The settings that replace the command of each hook with a script of the project, and skip those that only the task has. */
function protectHooks(
  { ofTask, ofUser }: Record<'ofTask' | 'ofUser', readonly SettingsLayer[]>,
  place: HookPlace,
  environment: Environment,
): Settings {
  const hooksIn = (layers: readonly SettingsLayer[]) =>
    layers.flatMap(({ content }) => listCommandHooks(content.hooks));
  const commands = new Map(hooksIn(ofTask).map(({ command }) => [command, 'true']));
  const pinned: string[] = [];
  for (const hook of hooksIn(ofUser)) {
    // A hook with `args` is started without a shell, and so without the prefix.
    if (hook.args !== undefined) pinned.push(...place.hooks.pin(hook, place));
    commands.set(hook.command, (hook.args ? hook : place.hooks.protect(hook, place)).command ?? '');
  }
  const replaced = [...commands].filter(([written, command]) => written !== command);
  const own = [...ofUser.map(({ content }) => table.parse(content.env)), environment].find(
    (one) => one[PREFIX_VARIABLE],
  );
  const cases = replaced.map(([written, command]) => `${shellWord(written)}) set -- ${shellWord(command)} ;;`);
  const script = prefixScript(['case $1 in', ...cases, 'esac'].join('\n'), own?.[PREFIX_VARIABLE]);
  const prefix = replaced.length > 0 && addPrefix(script, (name, text) => place.hooks.addScript(name, text));
  // After a command that no deny rule has stopped, an empty hook sets its edits aside.
  const afterCommand = [{ matcher: 'Bash', hooks: [{ type: 'command', command: place.hooks.guard('true') }] }];
  return {
    ...(prefix && { env: { [PREFIX_VARIABLE]: prefix } }),
    ...(pinned.length > 0 && {
      ...denyEdits(pinned),
      hooks: { PostToolUse: afterCommand, PostToolUseFailure: afterCommand },
    }),
  };
}
