/** Names the parts of the user's setup of Claude Code that the agent of a task does not get. */
import { join } from 'node:path';
import { runGit } from '#base/shell/git.ts';
import { clip } from '#base/values/text.ts';
import { quoted } from '#base/values/words.ts';
import { clientValue } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { allowsServer, serverOf, serverRules } from '../../restrictions.ts';
import type { Environment } from '../client.ts';
import { homeOf, readSettingsFile, table } from '../settings-files.ts';
import { scriptPlace } from './checkout-scripts.ts';
import { OWN_PLUGIN, pluginServers } from './plugins.ts';
import { readSettingsLayers, whyNoHooks } from './settings.ts';
import { findSkills } from './skill-files.ts';
import { hasSkillTool } from './skill-hook.ts';
import { activeKeys, hasCommands, preloadSkills, whyUnavailable } from './skills.ts';

/** Matches the skills that `init` installs. They are for the user's session. */
const OWN_SKILL = /^swarm-(?:run|status)$/;

/** Maximum length of the list of names in a notice. */
const MAX_LIST_CHARS = 160;

/** The notices for an agent that works for the project in `directory`. @throws SwarmError as `readSettingsLayers` does. */
export async function setupNotices(
  agent: AgentDefinition,
  directory: string,
  environment: Environment,
): Promise<readonly string[]> {
  const place = scriptPlace(directory, environment);
  const layers = await readSettingsLayers(directory, environment);
  const sources = { ...place, agent, environment, layers, skills: await findSkills(place.directories, environment) };
  const offered = sources.skills.filter(
    (skill) => !OWN_SKILL.test(skill.names[0] ?? '') && !whyUnavailable(skill, sources),
  );
  const noHooks = whyNoHooks(environment, layers);
  const limited = offered.filter((skill) => activeKeys(skill).length > 0 || (noHooks && hasCommands(skill)));
  const limit = noHooks
    ? `${noHooks} turns off hooks, without which tasks cannot load these skills`
    : 'tasks get only the text of these skills, without their allowed-tools, hooks or subagent';
  const [skills, fate] = hasSkillTool(agent)
    ? [limited, limit]
    : [offered, `the agent ${agent.name} lacks the tool Skill, so it is not offered these skills`];
  const allowed = agent.tools.allowed?.concat(serverRules(agent)).map((rule) => `mcp__${serverOf(rule)}`);
  const servers = await serversOf(place.directories, environment);
  return [
    ...preloadSkills(clientValue(agent, 'skills') ?? [], sources).notices,
    ...listing(
      fate,
      skills.flatMap(({ names }) => names.slice(0, 1)),
    ),
    ...listing(
      `the agent ${agent.name} does not get these MCP servers, unless an agent file of yours names them in mcpServers`,
      servers.filter((name) => name !== OWN_PLUGIN && !allowsServer({ allowed, denied: [] }, name)),
    ),
  ];
}

/** The notice for the MCP servers of an untracked file in `directory`, which a worktree lacks. */
export async function untrackedServerNotices(directory: string): Promise<readonly string[]> {
  const { mcpServers } = await readSettingsFile(join(directory, '.mcp.json'));
  const names = Object.keys(table.parse(mcpServers)).filter((name) => name !== OWN_PLUGIN);
  if (names.length === 0) return [];
  const args = ['ls-files', '--others', '--exclude-per-directory=.worktreeinclude', '--', '.mcp.json'];
  if ((await runGit(args, { cwd: directory })).stdout === '') return [];
  return listing(
    'worktrees lack these MCP servers, unless you commit .mcp.json or add it to .gitignore and .worktreeinclude',
    names,
  );
}

function listing(statement: string, names: readonly string[]): readonly string[] {
  const list = [...new Set(names)].map((name) => quoted(name)).join(', ');
  return list === '' ? [] : [`${statement}: ${clip(list, MAX_LIST_CHARS)}`];
}

/** The names of the MCP servers of the user, the project and the plugins. */
async function serversOf(directories: readonly string[], environment: Environment): Promise<readonly string[]> {
  const user = await readSettingsFile(join(environment.CLAUDE_CONFIG_DIR || homeOf(environment), '.claude.json'));
  const local = directories.map((one) => table.parse(table.parse(user.projects)[one]));
  const shared = await Promise.all(directories.map((one) => readSettingsFile(join(one, '.mcp.json'))));
  const own = [user, ...local, ...shared].flatMap(({ mcpServers }) => Object.keys(table.parse(mcpServers)));
  return [...own, ...(await pluginServers(directories[0] ?? '.', environment))];
}
