/** Names the parts of the user's setup of Claude Code that the agent of a task does not get. */

import { basename, join } from 'node:path';
import { runGit } from '#base/shell/git.ts';
import { clientValue } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { managedFolder, RELEASED_AGENTS, standardPlaces } from '#definitions/agents/places.ts';
import { toolOf } from '#definitions/agents/tool-rule.ts';
import { findHookScripts } from '../../../clients/hook-scripts.ts';
import { pathsBelow } from '../../../sandbox/paths.ts';
import { allowsServer, covers, serverOf, serverRules } from '../../permissions/restrictions.ts';
import { listCommandHooks, scriptPlace, unprotectedHookNotices } from '../checkout-scripts.ts';
import type { Environment } from '../client.ts';
import { homeOf, readSettingsFile, strings, table } from '../settings-files.ts';
import { listingNotice } from '../user-setup.ts';
import { configuredHooks, OWN_PLUGIN, pluginPlaces, pluginServers, readClientState } from './plugins.ts';
import { readSettingsLayers, type SettingsLayer, whyNoHooks } from './settings.ts';
import { findSkills } from './skill-files.ts';
import { allowsUnknownSkills, hasSkillTool, limitOf, type SkillLimit, wantsBuiltInSkills } from './skill-hook.ts';
import { preloadSkills, type SkillSources, whyUnavailable } from './skills.ts';

/** Matches the skills that `init` installs. They are for the user's session. */
const OWN_SKILL = /^swarm-(?:run|status)$/;

/** Matches the hooks that `init` installs, in JSON. */
const OWN_HOOK = /raft-manager hook"/;

/** The names of the tool that starts a subagent. */
const AGENT_TOOL = ['Agent', 'Task'];

/** The hook events that need a tool, each with the tools that cause it. */
const TOOL_EVENTS = {
  SubagentStart: AGENT_TOOL,
  SubagentStop: AGENT_TOOL,
  TaskCreated: ['TaskCreate'],
  TaskCompleted: ['TaskUpdate'],
  WorktreeCreate: ['EnterWorktree', ...AGENT_TOOL],
  WorktreeRemove: ['ExitWorktree', ...AGENT_TOOL],
};

const NO_BUILT_IN_SKILLS =
  'tasks cannot load the built-in skills, because a rule for Skill in your permissions.allow would let them add permissions';

/** The notices for an agent that works for the project in `directory`. @throws SwarmError as `readSettingsLayers` does. */
export async function setupNotices(
  agent: AgentDefinition,
  directory: string,
  environment: Environment,
): Promise<readonly string[]> {
  const place = scriptPlace(directory, environment);
  const layers = await readSettingsLayers(directory, environment);
  const sources = { ...place, agent, environment, layers, skills: await findSkills(place.directories, environment) };
  const offered = sources.skills
    .filter((skill) => !OWN_SKILL.test(skill.names[0] ?? '') && !whyUnavailable(skill, sources))
    .flatMap(({ names }) => names.slice(0, 1));
  const limits: Record<SkillLimit, string> = {
    text: 'tasks get only the text of these skills, without their allowed-tools, hooks, subagent or command output',
    restricting: 'tasks cannot load these skills, because their disallowed-tools would not apply',
    unlisted: `the agent ${agent.name} cannot load these skills, which its tools do not list`,
    hookless: `${whyNoHooks(environment, layers)} turns off hooks, without which tasks cannot load these skills`,
  };
  const aboutSkills = hasSkillTool(agent)
    ? Object.entries(limits).flatMap(([limit, text]) =>
        listingNotice(
          text,
          offered.filter((name) => limitOf(name, sources) === limit),
        ),
      )
    : listingNotice(`the agent ${agent.name} lacks the tool Skill, so it is not offered these skills`, offered);
  const allowed = agent.tools.allowed?.concat(serverRules(agent)).map((rule) => `mcp__${serverOf(rule)}`);
  const servers = await serversOf(place.directories, environment);
  return [
    ...preloadSkills(clientValue(agent, 'skills') ?? [], sources).notices,
    ...aboutSkills,
    ...(hasSkillTool(agent) && wantsBuiltInSkills(sources) && allowsUnknownSkills(sources) ? [NO_BUILT_IN_SKILLS] : []),
    ...(await subagentNotices(sources)),
    ...(await hookNotices(sources)),
    ...listingNotice(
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
  return listingNotice(
    'worktrees lack these MCP servers, unless you commit .mcp.json or add it to .gitignore and .worktreeinclude',
    names,
  );
}

/** The notices for the hooks of `layers` that cannot be protected in a worktree of the checkout around `directory`. */
export function unprotectedNotices(
  layers: readonly SettingsLayer[],
  directory: string,
  environment: Environment,
): readonly string[] {
  const top = scriptPlace(directory, environment).directories.at(-1);
  const hooks = layers
    .flatMap(({ content }) => listCommandHooks(content.hooks))
    .filter((hook) => !OWN_HOOK.test(JSON.stringify(hook)));
  return [
    ...unprotectedHookNotices(hooks),
    ...listingNotice(
      // biome-ignore lint/suspicious/noTemplateCurlyInString: a placeholder of the client.
      'hooks with "args" run these scripts in your checkout, not in that of the task, unless their paths start with ${CLAUDE_PROJECT_DIR}',
      hooks
        .flatMap((hook) => (hook.args ? findHookScripts(hook).paths : []))
        .filter((path) => path.startsWith(`${top}/`)),
    ),
  ];
}

function hasTool({ tools: { allowed = ['*'], denied } }: AgentDefinition, names: readonly string[]): boolean {
  return covers(allowed.map(toolOf), ...names) && !covers(denied, ...names);
}

/** The notice for the user's subagents, if the agent cannot start them. */
async function subagentNotices({ agent, cwd: project, environment }: SkillSources): Promise<readonly string[]> {
  if (hasTool(agent, AGENT_TOOL)) return [];
  const { CLAUDE_CONFIG_DIR: config, CLAUDE_CODE_MANAGED_SETTINGS_PATH: managed } = environment;
  const subagents = standardPlaces({ config, home: homeOf(environment), managed, project })
    .concat(await pluginPlaces(project, environment))
    .flatMap(({ path }) => pathsBelow(path).map((file) => basename(file)))
    .filter((name) => name.endsWith('.md') && !(name in RELEASED_AGENTS) && name !== basename(agent.source.path))
    .map((name) => basename(name, '.md'));
  return listingNotice(`the agent ${agent.name} cannot start these subagents`, subagents);
}

/** The notice for the user's hooks whose events no tool of the agent causes. */
async function hookNotices({ agent, cwd, environment, layers }: SkillSources): Promise<readonly string[]> {
  const hooks = await configuredHooks(layers, cwd, environment);
  const hasHook = (event: string): boolean =>
    hooks.flatMap((one) => table.parse(one)[event] ?? []).some((group) => !OWN_HOOK.test(JSON.stringify(group)));
  const events = Object.entries(TOOL_EVENTS).flatMap(([event, tools]) => (hasTool(agent, tools) ? [] : event));
  return listingNotice(
    `the agent ${agent.name} lacks the tools that trigger these hooks of yours`,
    events.filter(hasHook),
  );
}

/** The names of the MCP servers of the administrator, the user, the project, the plugins and claude.ai. */
async function serversOf(directories: readonly string[], environment: Environment): Promise<readonly string[]> {
  const user = await readClientState(environment);
  const local = directories.map((one) => table.parse(table.parse(user.projects)[one]));
  const managed = join(managedFolder(environment.CLAUDE_CODE_MANAGED_SETTINGS_PATH), 'managed-mcp.json');
  const shared = await Promise.all(
    [managed, ...directories.map((one) => join(one, '.mcp.json'))].map((path) => readSettingsFile(path)),
  );
  const own = [user, ...local, ...shared].flatMap(({ mcpServers }) => Object.keys(table.parse(mcpServers)));
  return [
    ...own,
    ...(await pluginServers(directories[0] ?? '.', environment)),
    ...strings.parse(user.claudeAiMcpEverConnected),
  ];
}
