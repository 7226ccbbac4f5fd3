/**
 * Applies the keys of an agent file to one call of Claude Code. The client gets them as the definition of the session's
 * agent, and applies most of them itself. Those that it applies only to subagents become flags, settings or text.
 */

import { join } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import { clip, oneLine } from '#base/values/text.ts';
import { clientHooks, clientValue, declaredServers } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { unknownEntries } from '#definitions/agents/key-fates.ts';
import { managedFolder } from '#definitions/agents/places.ts';
import { deniesServer } from '../../permissions/restrictions.ts';
import { settingsError } from '../../results/causes.ts';
import { scriptPlace, withCheckoutScripts } from '../checkout-scripts.ts';
import type { ClientCall, ClientCommand, Environment } from '../client.ts';
import { directoriesUpTo, mergeSettings, realPathOf, type Settings, userDirectoryOf } from '../settings-files.ts';
import { TaskHooks } from '../task-hooks.ts';
import { agentHooks, FILTER_SCRIPT, type HookPlace } from './agent-hooks.ts';
import { checkoutHooks } from './checkout-hooks.ts';
import { restrictionsSchema } from './checkout-settings.ts';
import { guardSettings, requireGuardScripts } from './guard-scripts.ts';
import { lendLocalMemory } from './local-memory.ts';
import { cacheSettings } from './prompt-cache.ts';
import { readSettingsLayers, type SettingsLayer, whyNoHooks } from './settings.ts';
import { findSkills } from './skill-files.ts';
import { hasSkillTool, skillHook } from './skill-hook.ts';
import { preloadSkills } from './skills.ts';

interface AgentKeys extends Required<Pick<ClientCommand, 'args' | 'files' | 'hooks' | 'notices' | 'prepare'>> {
  readonly settings: Settings;
  /** The text that precedes the prompt. */
  readonly preface: string;
}

/** Maximum length of the client's complaint in a failure reason. It leaves room for the remedy. */
const MAX_PROBLEM_CHARS = 200;

const DEFINITION_FILE = 'agent.json';
const FILTER_FILE = 'hook.sh';

/**
 * Translates the keys of the agent file into arguments, files, settings and text for one call of Claude Code.
 *
 * @throws SwarmError BAD_INPUT if the agent's guard is turned off or lacks a script, or a settings file cannot be read.
 */
export async function agentKeys({
  environment,
  execution,
  session,
  tempDir,
}: Pick<ClientCall, 'environment' | 'execution' | 'session' | 'tempDir'>): Promise<AgentKeys> {
  const { agent, cwd } = execution;
  const layers = await readSettingsLayers(cwd, environment);
  const denied = layers.flatMap(({ content }) => restrictionsSchema.parse(content).permissions.deny);
  const own = realPathOf(await userDirectoryOf(execution));
  const hooks = await TaskHooks.open(execution);
  const place = { ...scriptPlace(own, environment), cwd, hooks, filter: join(tempDir, FILTER_FILE) };
  // A script may have left the checkout since the attempt began.
  requireGuardScripts(agent, place);
  const definition = definitionOf(agent, place, [...denied, ...agent.tools.denied]);
  const hasDefinition = Object.keys(definition).length > 0;
  const name = sessionName(agent, environment);
  // Without a prompt, the client keeps its own system prompt, to which the agent's instructions are appended.
  const agents = { [name]: { ...definition, description: agent.description || name, prompt: '' } };
  const names = session.kind === 'new' ? (clientValue(agent, 'skills') ?? []) : [];
  const directories = [...new Set([...place.directories, ...directoriesUpTo(cwd, execution.worktree?.root)])];
  const found = names.length > 0 || hasSkillTool(agent) ? await findSkills(directories, environment) : [];
  const sources = { ...place, agent, environment, layers, sessionId: session.id, skills: found };
  const [skills, offered] = [preloadSkills(names, sources), skillHook(sources, tempDir)];
  const effort = clientValue(agent, 'effort');
  const switches = hookSettings(agent, layers, environment);
  // The draft of a plan has no `userDirectory`. It must run no hook of a repository that the user has merely cloned.
  const ofCheckout = execution.userDirectory === undefined ? {} : await checkoutHooks(layers, place, environment);
  const ofGuard = guardSettings(agent, place, execution.checkout?.worktree.path);
  const cache = cacheSettings(execution, layers, environment);
  return {
    args: [
      ...(hasDefinition ? [`--agents=${join(tempDir, DEFINITION_FILE)}`, `--agent=${name}`] : []),
      ...(effort === undefined ? [] : [`--effort=${effort}`]),
    ],
    files: {
      ...offered.files,
      ...(hasDefinition && { [DEFINITION_FILE]: JSON.stringify(agents), [FILTER_FILE]: FILTER_SCRIPT }),
    },
    settings: [switches.settings, ofGuard, ofCheckout, cache, settingsOf(agent), offered.settings].reduce(
      mergeSettings,
    ),
    hooks,
    notices: [...switches.notices, ...skills.notices],
    preface: skills.text,
    prepare: () => lendLocalMemory(execution, { name, userDirectory: own }),
  };
}

/**
 * The agent's name for the client, which also names its memory. The colon of a plugin's agent becomes a dash, as in the
 * name of its memory. A managed agent needs another name, because its file would take precedence over our definition.
 */
function sessionName({ name, source }: AgentDefinition, environment: Environment): string {
  const isManaged = isWithin(managedFolder(environment.CLAUDE_CODE_MANAGED_SETTINGS_PATH), source.path);
  return isManaged ? `${name}-task` : name.replaceAll(':', '-');
}

/** The keys that the client applies to the agent of a session. `denied`: the deny rules of the user and the agent. */
function definitionOf(agent: AgentDefinition, place: HookPlace, denied: readonly string[]): Settings {
  const hooks = agentHooks(agent, place);
  const servers = [...declaredServers(agent)]
    .filter(([name]) => !deniesServer(denied, name))
    .map(([name, server]) => (server === undefined ? name : { [name]: withCheckoutScripts(server, place) }));
  return {
    ...unknownEntries(agent),
    ...(Object.keys(hooks).length > 0 && { hooks }),
    ...(servers.length > 0 && { mcpServers: servers }),
    ...present({ memory: clientValue(agent, 'memory') }),
  };
}

/** The settings that do for a session what a key does for a subagent. */
function settingsOf(agent: AgentDefinition): Settings {
  return present({
    // The client never excludes the instructions of an administrator.
    claudeMdExcludes: clientValue(agent, 'omitClaudeMd') ? ['**'] : undefined,
    autoCompactWindow: clientValue(agent, 'autoCompactWindow'),
    promptCacheTtl: clientValue(agent, 'experimental')?.cacheTtl,
  });
}

/** Keeps a task from turning off its hooks in a settings file, and reports settings that have done so already. */
function hookSettings(
  agent: AgentDefinition,
  layers: readonly SettingsLayer[],
  environment: Environment,
): Pick<AgentKeys, 'notices' | 'settings'> {
  const hooks = clientHooks(agent);
  if (hooks.size === 0) return { notices: [], settings: {} };
  const cause = whyNoHooks(environment, layers);
  if (cause === undefined) return { notices: [], settings: { disableAllHooks: false } };
  const message = `${cause} turns off the hooks in ${agent.source.path}`;
  if (!hooks.has('PreToolUse')) return { notices: [message], settings: {} };
  throw settingsError({ problem: `${message}, which has a PreToolUse guard`, remedy: 'change one of them' });
}

/**
 * Implements `AgentClient.rejectionIn`: reports the keys of the agent file that the client has rejected. The client
 * checks a definition more strictly than we do.
 */
export function rejectedKeys(stderr: string): Record<'problem' | 'remedy', string> | undefined {
  const problems = /Invalid --agents configuration:\n([\s\S]*?)(?:\n\(read from |$)/.exec(stderr)?.[1];
  if (!problems) return undefined;
  return {
    problem: `the agent file has an invalid key (${clip(oneLine(problems), MAX_PROBLEM_CHARS)})`,
    remedy: 'correct it, trust the file again',
  };
}
