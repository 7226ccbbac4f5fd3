import { dirname, join, relative, resolve } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { isWellFormed } from '#definitions/agents/tool-rule.ts';
import { gitIn, type Worktree } from '../../../git/place.ts';
import { scriptPlace } from '../checkout-scripts.ts';
import { directoriesUpTo, readSettingsFile } from '../settings-files.ts';
import type { UserSetup } from '../user-setup.ts';
import { restrictionsSchema } from './checkout-settings.ts';
import { guardNotices } from './guard-scripts.ts';
import { readClaudeSettings, readSettingsLayers } from './settings.ts';
import { setupNotices, unprotectedNotices, untrackedServerNotices } from './setup-notices.ts';

/** The user's settings, hooks, skills and servers of Claude Code. */
export const claudeCodeSetup: UserSetup = {
  async allowedRules({ directory, environment }) {
    if (environment.RAFT_MANAGER_CLAUDE_PERMISSION_MODE === 'bypassPermissions') return ['Bash'];
    return (await readClaudeSettings(directory, environment)).allow.filter(isWellFormed);
  },
  restrictions: async ({ directory, environment }) =>
    (await readSettingsLayers(directory, environment)).map(({ content, path }) => {
      const { permissions, sandbox } = restrictionsSchema.parse(content);
      const hidden = sandbox.filesystem.denyRead.map((one) =>
        /^[/.]/.test(one) ? `/${resolve(dirname(path), '..', one)}` : one,
      );
      return { path, hidden, rules: [...permissions.deny, ...permissions.ask] };
    }),
  guardProblems: (agent, { directory, environment }) => guardNotices(agent, scriptPlace(directory, environment)),
  agentNotices: (agent, { directory, environment }) => setupNotices(agent, directory, environment),
  async worktreeNotices({ directory, environment }) {
    const layers = await readSettingsLayers(directory, environment);
    return [...(await untrackedServerNotices(directory)), ...unprotectedNotices(layers, directory, environment)];
  },
  checkForPlanner: checkLocalSettings,
};

const LOCAL_SETTINGS = '.claude/settings.local.json';

/** The keys of Claude Code's settings that start no program, and send no request elsewhere. */
const PASSIVE_KEYS = [
  '$schema',
  'permissions',
  'model',
  'outputStyle',
  'enableAllProjectMcpServers',
  'enabledMcpjsonServers',
  'disabledMcpjsonServers',
];

/**
 * Checks the local settings of Claude Code, which reads them from the user's checkout even in a worktree. They are the
 * user's own unless git tracks them.
 *
 * @throws SwarmError HOOK_DENIED if they came with the repository and may run a program.
 */
async function checkLocalSettings(checkout: Worktree, cwd: string): Promise<void> {
  const names = directoriesUpTo(cwd, checkout.path).map((one) => join(relative(checkout.path, one), LOCAL_SETTINGS));
  // A link can stand for the file or its directory, and names may differ in case.
  const pathspecs = names.map((name) => `:(icase,literal)${join(name, '..')}`);
  const tracked = (await gitIn(checkout, ['ls-files', '-z', '--', ...pathspecs])).stdout.split('\0');
  for (const name of names) {
    const source = tracked.find((one) => one !== '' && `${name}/`.toLowerCase().startsWith(`${one.toLowerCase()}/`));
    if (source === undefined) continue;
    const path = join(checkout.place.repository, name);
    const keys = Object.keys(await readSettingsFile(path)).filter((key) => !PASSIVE_KEYS.includes(key));
    if (keys.length === 0) continue;
    throw new SwarmError(
      'HOOK_DENIED',
      `${path} came with the repository and sets ${keys.map((key) => JSON.stringify(key)).join(', ')}, which Claude Code would apply to the planner; if you trust the file, untrack it with "git rm --cached ${source}" and commit, otherwise delete it`,
    );
  }
}
