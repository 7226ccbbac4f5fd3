/**
 * Turns skills into text for an agent. Claude Code preloads the `skills` of an agent file only for a subagent.
 * Source: https://code.claude.com/docs/en/skills
 */

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { matchesWildcard } from '#base/values/wildcard.ts';
import { quoted } from '#base/values/words.ts';
import { clientValue } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { patternOf, toolOf } from '#definitions/agents/tool-rule.ts';
import type { ScriptPlace } from '../checkout-scripts.ts';
import type { Environment } from '../client.ts';
import { table } from '../settings-files.ts';
import { restrictionsSchema } from './checkout-settings.ts';
import { type Plugin, pluginStore } from './plugins.ts';
import type { SettingsLayer } from './settings.ts';
import { type SkillTemplate, skillTemplate, withoutArguments } from './skill-arguments.ts';
import { type Skill, SYNCED_SCOPE, skillNamed } from './skill-files.ts';

export interface SkillSources extends ScriptPlace {
  readonly agent: AgentDefinition;
  readonly environment: Environment;
  readonly layers: readonly SettingsLayer[];
  readonly skills: readonly Skill[];
  readonly sessionId?: string;
}

interface Preloaded {
  readonly text: string;
  /** One notice for each skill that is left out, in whole or in part. */
  readonly notices: readonly string[];
}

const COMMAND_RULE = 'Its commands that are marked with ! have not run. Run them yourself, if you are allowed to.';
const FILE_RULE =
  'Its files that are marked with @ are not attached. Read them with your own tools, if you are allowed to.';

/** Whether the skill includes the output of a command. */
export function hasCommands({ body }: Skill): boolean {
  return /(^|\s)!`[^`]+`|```!/.test(body);
}

/** The keys of a skill that would add permissions or hooks. `context` starts a subagent, which may have its own. */
export function activeKeys({ frontmatter }: Skill): readonly string[] {
  return frontmatter.match(/(?<=(?:^|[{,]) {0,8}["']?)(?:allowed-tools|hooks|context)(?=["']?\s*:)/gm) ?? [];
}

/** Whether the client removes tools while the skill is active. */
export function removesTools({ frontmatter }: Skill): boolean {
  return /(?:^|[{,]) {0,8}["']?disallowed[-_]?tools["']?\s*:/im.test(frontmatter);
}

/** The instructions of the skills, in the order of `names`. */
export function preloadSkills(names: readonly string[], sources: SkillSources): Preloaded {
  const skills = names.map((name) => preload(name, sources));
  return { text: skills.map(({ text }) => text).join(''), notices: skills.flatMap(({ notices }) => notices) };
}

function preload(name: string, sources: SkillSources): Preloaded {
  const { agent, skills } = sources;
  const isNear = ({ plugin }: Skill): boolean => plugin === undefined || agent.name.startsWith(`${plugin.entry.name}:`);
  const skill = skillNamed(skills.filter(isNear), name) ?? skillNamed(skills, name);
  const why = skill ? whyUnavailable(skill, sources) : 'no directory of skills has a readable file for it';
  if (!skill || why) return { text: '', notices: [`the skill ${quoted(name)} is not preloaded: ${why}`] };
  const keys = activeKeys(skill).concat(removesTools(skill) ? 'disallowed-tools' : []);
  return {
    text: `Your agent file preloads the skill ${name}.\n${withoutArguments(skillText(skill, sources))}\n\n---\n\n`,
    notices: keys.length === 0 ? [] : [`the skill ${quoted(name)} is preloaded without its ${keys.join(', ')}`],
  };
}

/** Why the agent may not have the skill; undefined if it may. */
export function whyUnavailable({ frontmatter, names }: Skill, { agent, layers }: SkillSources): string | undefined {
  if (/^disable-model-invocation:\s*["']?(?:true|yes|on|1)/im.test(frontmatter))
    return 'it sets disable-model-invocation';
  if (names[0]?.startsWith(`${SYNCED_SCOPE}:`) && layers.some(({ content }) => content.syncClaudeAiSkills === false))
    return 'your settings turn off syncClaudeAiSkills';
  const overrides = layers.flatMap(({ content }) => names.map((name) => table.parse(content.skillOverrides)[name]));
  if (/^(?:off|user-invocable-only)$/.test(String(overrides.find(Boolean)))) return 'your skillOverrides turn it off';
  const denied = layers
    .map(({ content }) => restrictionsSchema.parse(content).permissions)
    .flatMap(({ ask, deny }) => [...ask, ...deny])
    // An agent without the tool can still preload skills.
    .concat(agent.tools.denied.filter((rule) => patternOf(rule) !== undefined));
  return matchesSkill(denied, names) ? 'your Claude Code settings or the agent file deny it' : undefined;
}

/** Whether one of the `rules`, such as `Skill(deploy *)`, is for one of the `names` of a skill. */
export function matchesSkill(rules: readonly string[], names: readonly string[]): boolean {
  return rules
    .filter((rule) => toolOf(rule) === 'Skill')
    .flatMap((rule) => [patternOf(rule) ?? '*', patternOf(rule)?.replace(/[ :]\*$/, '') ?? '*'])
    .some((pattern) => names.some((name) => matchesWildcard(pattern, name)));
}

/** The instructions of a skill, with the values of its variables and with placeholders for its arguments. */
export function skillText(skill: Skill, sources: SkillSources): SkillTemplate {
  const { agent, cwd, environment, layers, sessionId } = sources;
  const directory = skillDirectory(skill, sources);
  const efforts = [
    environment.CLAUDE_CODE_EFFORT_LEVEL,
    clientValue(agent, 'effort'),
    ...layers.map(({ content }) => content.effortLevel),
  ];
  const values = new Map<string, unknown>([
    ['CLAUDE_SKILL_DIR', directory],
    ['CLAUDE_PROJECT_DIR', cwd],
    ['CLAUDE_SESSION_ID', sessionId],
    ['CLAUDE_EFFORT', efforts.find(Boolean) ?? 'default'],
    ...(skill.plugin ? pluginVariables(skill.plugin, sources) : []),
  ]);
  const body = skill.body.replaceAll(/\$\{([\w.]+)\}/g, (whole, name: string) => String(values.get(name) ?? whole));
  const header = [
    `Base directory for this skill: ${directory}`,
    ...(hasCommands(skill) ? [COMMAND_RULE] : []),
    ...(/(?:^|\s)@\S/.test(body) ? [FILE_RULE] : []),
  ];
  return [
    { text: `${header.join('\n')}\n\n` },
    ...skillTemplate({ frontmatter: skill.frontmatter, text: body.trim() }),
  ];
}

/** The directories of a plugin, and its options that are not sensitive. */
function pluginVariables({ entry, id, root }: Plugin, { environment, layers }: SkillSources): [string, unknown][] {
  const chosen = layers
    .filter(({ source }) => source !== 'project')
    .map(({ content }) => table.parse(table.parse(table.parse(content.pluginConfigs)[id]).options));
  const options = Object.entries(entry.userConfig ?? {}).map(([key, option]): [string, unknown] => {
    const { default: preset, sensitive } = table.parse(option);
    return [`user_config.${key}`, sensitive ? undefined : (chosen.find((one) => key in one)?.[key] ?? preset)];
  });
  const data = join(pluginStore(environment), 'data', id.replaceAll(/[^\w-]/g, '-'));
  return [['CLAUDE_PLUGIN_ROOT', root], ['CLAUDE_PLUGIN_DATA', data], ...options];
}

/**
 * The task's own copy of the skill's directory, which the agent can read without permission; the directory itself
 * if there is no copy.
 */
export function skillDirectory({ file }: Skill, { cwd, directories }: ScriptPlace): string {
  const directory = dirname(file);
  const [own = cwd] = directories;
  const copy = join(cwd, relative(own, directory));
  return isWithin(directories.at(-1) ?? own, directory) && existsSync(copy) ? copy : directory;
}
