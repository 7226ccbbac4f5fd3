/** The search order of agent files, and the files in it that can take a role. */
import { homedir } from 'node:os';
import { basename } from 'node:path';
import { ifBadInput } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { type AgentPlace, RELEASED_AGENTS, standardPlaces } from '#definitions/agents/places.ts';
import { type ScannedFile, scanAgents } from '#definitions/agents/registry.ts';
import type { AgentSearch } from '#definitions/agents/roles.ts';
import type { TrustVerdict } from '#definitions/hooks/trust.ts';
import { pluginPlaces } from '../agent-cli/claude-code/plugins.ts';
import { realPathOf } from '../agent-cli/settings-files.ts';
import { openTrustStore } from '../trust/hook-policy.ts';

export const WHY_UNTRUSTED: Readonly<Record<Exclude<TrustVerdict, 'allowed' | 'packaged'>, string>> = {
  denied: 'was denied',
  changed: 'has changed since it was last trusted or denied',
  unknown: 'is not trusted',
};

/** The places in which agent files are searched, in order. */
export async function searchPlaces({ directory, environment }: AgentSearch): Promise<readonly AgentPlace[]> {
  const { CLAUDE_CODE_MANAGED_SETTINGS_PATH: managed, CLAUDE_CONFIG_DIR: config, HOME: home = homedir() } = environment;
  const plugins = await pluginPlaces(directory, environment);
  return [...standardPlaces({ project: directory, home, config, managed }), ...plugins];
}

/**
 * The files that the agent name `name` can mean, best first. An invalid `NAME.md` comes before a packaged agent, so
 * that the packaged one never replaces it unnoticed. The agent of a plugin needs no prefix if nothing else has its
 * name.
 */
export function filesNamed(name: string, files: readonly ScannedFile[]): readonly ScannedFile[] {
  const valid = files.filter(({ definition }) => definition?.name === name);
  const invalid = files.filter(({ isInvalid, path }) => isInvalid && basename(path, '.md') === name.split(':').at(-1));
  const isScoped = name.includes(':');
  const exact = [
    ...valid.filter(({ owner }) => owner !== 'package'),
    ...invalid.filter(({ owner }) => (owner === 'plugin') === isScoped),
    ...valid.filter(({ owner }) => owner === 'package'),
  ];
  if (exact.length > 0 || Object.hasOwn(RELEASED_AGENTS, `${name}.md`)) return exact;
  const scoped = files.filter(({ definition, owner }) => owner === 'plugin' && definition?.name.endsWith(`:${name}`));
  return new Set(scoped.map(({ definition }) => definition?.name)).size === 1 ? scoped : [];
}

/** The files outside this package that can take a role. Each method throws DATA_DAMAGED if trust cannot be read. */
export interface OwnAgents {
  /** The path of the file for the agent `name`; undefined if there is none. The file may be invalid. */
  pathOf(name: string): string | undefined;
  /**
   * Loads the agent from the file that `pathOf` finds, if any.
   *
   * @throws SwarmError BAD_INPUT if the file is invalid.
   */
  load(name: string): Promise<AgentDefinition | undefined>;
  /** One notice, with the remedy, for each earlier file of `name` in the search order that is skipped for lack of trust. */
  noticesOf(name: string): readonly string[];
}

/** Reads the agent files once. A file of an administrator, a plugin or a linked directory counts only if it is trusted. */
export async function findOwnAgents(search: AgentSearch): Promise<OwnAgents> {
  const { files } = await scanAgents((await searchPlaces(search)).filter(({ owner }) => owner !== 'package'));
  const choose = (name: string): { readonly file?: ScannedFile; readonly notices: readonly string[] } => {
    const notices = new Map<string, string>();
    for (const file of filesNamed(name, files)) {
      const obstacle = obstacleOf(file);
      if (obstacle !== undefined) notices.set(realPathOf(file.path), `not using ${file.path}, which ${obstacle}`);
      else
        return { file, notices: [...notices].flatMap(([path, text]) => (path === realPathOf(file.path) ? [] : text)) };
    }
    return { notices: [...notices.values()] };
  };
  return {
    pathOf: (name) => choose(name).file?.path,
    async load(name) {
      const { file } = choose(name);
      return file && (file.definition ?? loadAgentFile(file.path));
    },
    noticesOf: (name) => choose(name).notices,
  };
}

/** Why a file takes no role, and the remedy; undefined if it may take one. */
function obstacleOf({ definition, isLinked, owner, path }: ScannedFile): string | undefined {
  if (!isLinked && (owner === 'project' || owner === 'user')) return undefined;
  if (definition === undefined) return `is invalid; for details, run: raft-manager agents lint ${shellWord(path)}`;
  const verdict = openTrustStore().check(definition.source);
  if (verdict === 'allowed' || verdict === 'packaged') return undefined;
  return `${WHY_UNTRUSTED[verdict]}; to use it, run: raft-manager trust ${shellWord(path)}`;
}

/**
 * Loads an agent file that may belong to a plugin. Unlike with `loadAgentFile`, a plugin's file gets its `ignoredKeys`,
 * and only has to be valid as part of the plugin, where it may lack a `name`. A file that is valid by itself keeps the
 * values of those keys, because `--agent-file` applies them.
 *
 * @throws SwarmError as `loadAgentFile` does.
 */
export async function loadAnyAgent(file: string, { directory, environment }: AgentSearch): Promise<AgentDefinition> {
  const { agents } = await scanAgents((await pluginPlaces(directory, environment).catch(ifBadInput)) ?? []);
  const ofPlugin = agents.find(({ definition }) => realPathOf(definition.source.path) === realPathOf(file))?.definition;
  if (ofPlugin === undefined) return loadAgentFile(file);
  const alone = await loadAgentFile(file).catch(ifBadInput);
  return alone === undefined ? ofPlugin : { ...alone, ignoredKeys: ofPlugin.ignoredKeys ?? [] };
}
