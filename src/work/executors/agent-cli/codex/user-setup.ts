import { join } from 'node:path';
import { grantsOf } from '../../permissions/grants.ts';
import { scriptPlace } from '../checkout-scripts.ts';
import { readSettingsFile, table } from '../settings-files.ts';
import { listingNotice, type UserSetup, withheldNotices } from '../user-setup.ts';
import { readCodexSettings } from './settings.ts';

/** The user's servers and hooks of Codex. */
export const codexSetup: UserSetup = {
  async agentNotices(agent, { directory, environment }) {
    const { reviewedHooks, servers } = await readCodexSettings(directory, environment);
    const skipsHooks =
      reviewedHooks.some((key) => key.includes(':subagent_')) && grantsOf({ agent }).withheld.includes('subagents');
    return [
      ...withheldNotices(agent, { servers: servers.map(({ name }) => name) }),
      ...(skipsHooks
        ? [`the agent ${agent.name} cannot start subagents, so it does not trigger your hooks for them`]
        : []),
    ];
  },
  async worktreeNotices({ directory, environment }) {
    const { reviewedHooks, trust } = await readCodexSettings(directory, environment);
    const skipped: string[] = [];
    for (const parent of scriptPlace(directory, environment).directories) {
      for (const path of ['hooks.json', 'config.toml'].map((name) => join(parent, '.codex', name))) {
        const keys = await guardKeys(path);
        if (keys.some((key) => trust !== 'trusted' || !reviewedHooks.includes(key))) skipped.push(path);
      }
    }
    return listingNotice(
      'Codex skips PreToolUse hooks of these files until you trust the project and review them with /hooks',
      skipped,
    );
  },
};

/** The keys under which the client records the review of each `PreToolUse` hook of a file. */
async function guardKeys(path: string): Promise<readonly string[]> {
  const groups = [table.parse((await readSettingsFile(path)).hooks).PreToolUse ?? []].flat();
  return groups.flatMap((group, at) =>
    [table.parse(group).hooks ?? []].flat().map((_hook, position) => `${path}:pre_tool_use:${at}:${position}`),
  );
}
