/**
 * Makes OpenCode load the project's settings, plugins and instructions from the user's checkout instead of a worktree,
 * where a task could rewrite them. The client takes one extra file and one extra directory, just before and after those of
 * the project, so each call gets one of each that combines several. Source: https://opencode.ai/docs/config
 */
import { dirname, join, relative } from 'node:path';
import { mkdir, rm, symlink, writeFile } from '#base/shell/files.ts';
import { runGit } from '#base/shell/git.ts';
import { isFile, pathsBelow } from '../../../sandbox/paths.ts';
import { instructionNames } from '../../../worktree/checkout/instruction-files.ts';
import { settingsError } from '../../results/causes.ts';
import { mirrorCheckout } from '../checkout-mirror.ts';
import type { ScriptPlace } from '../checkout-scripts.ts';
import type { ClientCall } from '../client.ts';
import { directoriesUpTo, realPathOf, type Settings, strings, table } from '../settings-files.ts';
import {
  type ConfigPlaces,
  configSources,
  directoriesOfKind,
  discoverPlugins,
  readConfigFiles,
} from './config-files.ts';
import { importCheckSource } from './plugin-check.ts';

/** Finds the place whose files apply to a call. @throws SwarmError as `mirrorCheckout`. */
export async function openConfigPlaces(call: ClientCall, checkout: ScriptPlace): Promise<ConfigPlaces> {
  // Links do not suffice for these files: a plugin finds its imports by its real path, and `**` in a pattern follows no link.
  const listCopied = async (top: string): Promise<readonly string[]> => {
    const names = [top, call.execution.checkout?.worktree.path ?? top].map(instructionNames);
    const tracked = (await runGit(['ls-files', '-z'], { cwd: top })).stdout.split('\0');
    return [
      ...checkout.directories.flatMap((one) => pathsBelow(join(one, '.opencode'))),
      ...tracked.filter((path) => names.some(({ isLoaded }) => isLoaded(path))).map((path) => join(top, path)),
    ];
  };
  return { checkout, loaded: await mirrorCheckout(call, checkout, listCopied) };
}

/**
 * Writes the configuration into the call's temporary directory, and returns the variables that select it.
 *
 * @throws SwarmError BAD_INPUT if a file cannot be read.
 */
export async function writeCheckoutConfig(
  { environment, execution: { cwd, worktree }, tempDir }: ClientCall,
  place: ScriptPlace,
): Promise<Readonly<Record<string, string>>> {
  const target = join(tempDir, 'opencode');
  const { directories } = place;
  const sources = configSources(place, environment);
  const all = await readConfigFiles(sources.all, environment);
  const plugins = [all.plugin ?? [], await discoverPlugins(sources.directories)].flat();
  // The client finds the global plugins by itself.
  const checked = [...(await discoverPlugins([sources.global])), ...plugins];
  // Skills stay in the worktree, because the agent must be able to read the files beside them.
  const skills = directoriesOfKind('skill', [
    ...directoriesUpTo(cwd, worktree?.root).map((one) => join(one, '.opencode')),
    ...sources.custom,
  ]);
  const files = {
    'early.json': await readConfigFiles(sources.early, environment),
    'opencode.json': {
      ...(await readConfigFiles(sources.late, environment)),
      plugin: checked.length === 0 ? [] : [...plugins, './check.js'],
      instructions: [...documentsIn(directories, environment), ...patternsOf(all, directories, target)],
      skills: { ...table.parse(all.skills), paths: [...skills, ...strings.parse(table.parse(all.skills).paths)] },
    },
    // With this file and `node_modules`, the client installs nothing. Plugins find their packages where they are.
    'package-lock.json': { packages: { '': { dependencies: { '@opencode-ai/plugin': '*' } } } },
  };
  await mkdir(join(target, 'node_modules'), { recursive: true });
  for (const [name, content] of Object.entries(files)) await writeFile(join(target, name), JSON.stringify(content));
  await writeFile(join(target, 'check.js'), importCheckSource(checked));
  // The client fails if it cannot create this file, as under `sandbox: strict`.
  await writeFile(join(target, '.gitignore'), '');
  // The client takes the user's own instructions from the extra directory, if there is one.
  await symlink(join(sources.custom[0] ?? sources.global, 'AGENTS.md'), join(target, 'AGENTS.md'));
  await linkDefinitions(sources.directories, target);
  return {
    OPENCODE_DISABLE_PROJECT_CONFIG: '1',
    OPENCODE_CONFIG: join(target, 'early.json'),
    OPENCODE_CONFIG_DIR: target,
  };
}

/** The instruction files in `directories` with the first of the usual names that any of them has. */
function documentsIn(directories: readonly string[], environment: ClientCall['environment']): readonly string[] {
  const skipsClaude =
    isFlagEnabled(environment.OPENCODE_DISABLE_CLAUDE_CODE) ||
    isFlagEnabled(environment.OPENCODE_DISABLE_CLAUDE_CODE_PROMPT);
  const names = ['AGENTS.md', ...(skipsClaude ? [] : ['CLAUDE.md']), 'CONTEXT.md'];
  return (
    names.map((name) => directories.map((one) => join(one, name)).filter(isFile)).find((paths) => paths.length > 0) ??
    []
  );
}

/**
 * The relative patterns of `instructions` for each of `directories`. They start at `target`, because the client expands
 * only the last segment of an absolute pattern.
 */
function patternsOf({ instructions }: Settings, directories: readonly string[], target: string): readonly string[] {
  const starts = directories.map((one) => relative(target, one).replaceAll(/[\\*?[\]{}()]/g, '\\$&'));
  return strings
    .parse(instructions)
    .flatMap((pattern) => (/^(~?\/|https?:)/.test(pattern) ? pattern : starts.map((start) => join(start, pattern))));
}

/** Links the agents, commands and tools of `sources` into `target`. */
async function linkDefinitions(sources: readonly string[], target: string): Promise<void> {
  for (const source of sources) {
    for (const path of ['agent', 'command', 'mode', 'tool']
      .flatMap((kind) => directoriesOfKind(kind, [source]))
      .flatMap((one) => pathsBelow(one))
      .filter(isFile)) {
      const link = join(target, relative(source, path));
      // The client would merge two files of one agent, and either may have restrictions.
      if (isFile(link) && /^(agent|mode)/.test(relative(source, path))) {
        throw settingsError({
          problem: `${path} and ${realPathOf(link)} define the same agent`,
          remedy: 'merge them into one file',
        });
      }
      await mkdir(dirname(link), { recursive: true });
      await rm(link, { force: true });
      await symlink(path, link);
    }
  }
}

/** Whether a variable turns on a flag of the client. */
export function isFlagEnabled(value = ''): boolean {
  return /^(1|true)$/i.test(value);
}
