/** Finds the skills of Claude Code, and commands, which are their older form. Source: https://code.claude.com/docs/en/skills */
import { basename, dirname, join, relative } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { runGit } from '#base/shell/git.ts';
import { splitFrontmatter } from '#definitions/agents/frontmatter.ts';
import { withoutCrLineEnds } from '#definitions/agents/line-ends.ts';
import { managedFolder } from '#definitions/agents/places.ts';
import { entriesIn, isFile, pathsBelow, readSettings } from '../../../sandbox/paths.ts';
import type { Environment } from '../client.ts';
import { configOf, enabledPlugins, type Plugin, pluginPaths, syncedDirectory } from './plugins.ts';

export interface Skill {
  /** The name from its path, then the one in its frontmatter. Both start with `PLUGIN:` in a plugin. See also `scoped`. */
  readonly names: readonly string[];
  readonly file: string;
  readonly frontmatter: string;
  readonly body: string;
  readonly plugin: Plugin | undefined;
}

/** The scope of the skills that the client downloads from claude.ai. */
export const SYNCED_SCOPE = 'anthropic-skills';

/** The readable skills, in the client's order of precedence. `directories` are those of the project, nearest first. */
export async function findSkills(directories: readonly string[], environment: Environment): Promise<readonly Skill[]> {
  const roots = [
    join(managedFolder(environment.CLAUDE_CODE_MANAGED_SETTINGS_PATH), '.claude'),
    configOf(environment),
    ...directories.map((directory) => join(directory, '.claude')),
  ];
  const synced = skillsIn(await syncedDirectory(join(configOf(environment), 'skills'), environment));
  return [
    ...roots.flatMap((root) => skillsIn(join(root, 'skills'))),
    ...roots.flatMap((root) => commandsIn(join(root, 'commands'))),
    ...(await enabledPlugins(directories[0] ?? '.', environment)).flatMap((plugin) => [
      ...pluginPaths(plugin, 'skills').flatMap((path) => skillsIn(path, plugin)),
      ...pluginPaths(plugin, 'commands').flatMap((path) => commandsIn(path, plugin)),
    ]),
    ...(await nestedSkills(directories[0] ?? '.')),
    ...synced.map((skill) => scoped(skill, SYNCED_SCOPE)),
  ];
}

/** Puts `SCOPE:NAME` before the names of a skill. The client uses that name if another skill has the plain one. */
function scoped(skill: Skill, scope: string): Skill {
  return { ...skill, names: [`${scope}:${skill.names[0]}`, ...skill.names] };
}

/** The skills of the directories below `cwd` that git does not ignore. The client offers them once the agent works there. */
async function nestedSkills(cwd: string): Promise<readonly Skill[]> {
  const evenIgnored = ['', '/skills', '/skills/**'].map((rest) => `--exclude=!**/.claude${rest}`);
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', ...evenIgnored, '*/.claude/skills*'];
  const paths = (await runGit(args, { cwd }).catch(ifSwarmError))?.stdout.split('\0').slice(0, -1) ?? [];
  return [...new Set(paths.map((path) => path.slice(0, path.indexOf('/.claude/skills'))))].flatMap((directory) =>
    skillsIn(join(cwd, directory, '.claude/skills')).map((skill) => scoped(skill, directory)),
  );
}

function skillsIn(path: string, plugin?: Plugin): readonly Skill[] {
  const isSkill = plugin !== undefined && isFile(join(path, 'SKILL.md'));
  const directories = isSkill ? [path] : entriesIn(path).map(({ name }) => join(path, name));
  return directories.flatMap((one) => readSkill({ file: join(one, 'SKILL.md'), name: basename(one), plugin }) ?? []);
}

function commandsIn(path: string, plugin?: Plugin): readonly Skill[] {
  return pathsBelow(path).flatMap((file) => {
    const name = relative(file === path ? dirname(path) : path, file).replace(/(\/SKILL)?\.md$/, '');
    return (file.endsWith('.md') && readSkill({ file, name: name.replaceAll('/', ':'), plugin })) || [];
  });
}

function readSkill({ name, ...place }: Pick<Skill, 'file' | 'plugin'> & { readonly name: string }): Skill | undefined {
  const text = withoutCrLineEnds(readSettings(place.file)?.toString() ?? '');
  const parts = splitFrontmatter(text);
  if (text === '' || parts.kind === 'refused') return undefined;
  const [frontmatter, body] = parts.kind === 'split' ? [parts.frontmatter.text, parts.body] : ['', text];
  const prefix = place.plugin === undefined ? '' : `${place.plugin.entry.name}:`;
  const own = /^name:\s*["']?(.+?)["']?\s*(?: #.*)?$/m.exec(frontmatter)?.[1] ?? name;
  return {
    ...place,
    body,
    frontmatter,
    names: [name, own].map((one) => (one.startsWith(prefix) ? one : prefix + one)),
  };
}

/** The skill that `name` means. The plugin or directory before a colon is optional. */
export function skillNamed(skills: readonly Skill[], name: string): Skill | undefined {
  return (
    skills.find(({ names }) => names[0] === name) ??
    skills.find(({ names }) => names.includes(name)) ??
    skills.find(({ names }) => names.some((one) => one.endsWith(`:${name}`)))
  );
}
