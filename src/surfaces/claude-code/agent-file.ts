import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '#base/package-root.ts';
import { walkDirectory } from '#definitions/agents/directory-walk.ts';
import { managedAgentFolder, projectAgentFolders, userAgentFolder } from '#definitions/agents/places.ts';
import type { Session } from './session.ts';

/** Name of this package's plugin, whose agents are named `raft-manager:NAME`. */
const PLUGIN = 'raft-manager';

/**
 * Finds the file that defines an agent, if it may contain hooks. Does not parse: most agents have no hooks, and their
 * calls must not wait for a parser.
 */
export async function fileWithHooks(agentType: string, session: Session): Promise<string | undefined> {
  const at = agentType.indexOf(':');
  const owner = at === -1 ? undefined : agentType.slice(0, at);
  const name = agentType.slice(at + 1);
  if (owner !== undefined && owner !== PLUGIN) return undefined;
  const folders = owner === PLUGIN ? [ownAgents(session)] : projectAgents(session);
  for (const path of (await Promise.all(folders.map(markdownIn))).flat()) {
    const text = readFileSync(path, 'utf8');
    if (!namePattern(name).test(text)) continue;
    // The first file that defines the name takes precedence.
    return HOOK_KEY.test(text) ? path : undefined;
  }
  return undefined;
}

/** Matches every frontmatter key that can define a hook. */
const HOOK_KEY = /^\s*["']?(hooks|pre|post|pre_task|post_task|pre_execution|post_execution)["']?\s*:/m;

function namePattern(name: string): RegExp {
  const literal = RegExp.escape(name);
  return new RegExp(`^\\s*["']?name["']?\\s*:\\s*["']?${literal}["']?\\s*(#.*)?$`, 'm');
}

function ownAgents({ environment }: Session): string {
  const { CLAUDE_PLUGIN_ROOT: root = PACKAGE_ROOT } = environment;
  return join(root, 'agents');
}

/** The directories of agents, in Claude Code's order: the administrator's, the project's, then the user's. */
function projectAgents({ project, environment }: Session): readonly string[] {
  const { CLAUDE_CONFIG_DIR: config, CLAUDE_PROJECT_DIR, HOME } = environment;
  const managed = managedAgentFolder({ managed: environment.CLAUDE_CODE_MANAGED_SETTINGS_PATH });
  const folders = [managed, ...projectAgentFolders(CLAUDE_PROJECT_DIR ?? project.project)];
  if (HOME === undefined && config === undefined) return folders;
  return [...folders, userAgentFolder({ project: project.project, home: HOME ?? '', config })];
}

/** Bounds the time of the search. */
const MAX_FILES = 500;

async function markdownIn(folder: string): Promise<readonly string[]> {
  if (!existsSync(folder)) return [];
  return (await walkDirectory(folder)).files.slice(0, MAX_FILES).map(({ path }) => path);
}
