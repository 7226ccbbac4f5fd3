import { join } from 'node:path';
import { grantsOf } from '../../permissions/grants.ts';
import { listCommandHooks, scriptPlace, unprotectedHookNotices } from '../checkout-scripts.ts';
import { homeOf, readSettingsFile, table } from '../settings-files.ts';
import { listingNotice, type UserSetup, withheldNotices } from '../user-setup.ts';
import { directoryOf } from './descriptor.ts';
import { HOOK_FILES, listHookFiles, readCodexSettings } from './settings.ts';

/** The user's servers and hooks of Codex. */
export const codexSetup: UserSetup = {
  async agentNotices(agent, { directory, environment }) {
    const { reviewedHooks, servers } = await readCodexSettings(directory, environment);
    const skipsHooks =
      reviewedHooks.some(({ key }) => key.includes(':subagent_')) && grantsOf({ agent }).withheld.includes('subagents');
    return [
      ...withheldNotices(agent, { servers: servers.map(({ name }) => name) }),
      ...(skipsHooks
        ? [`the agent ${agent.name} cannot start subagents, so it does not trigger your hooks for them`]
        : []),
    ];
  },
  async worktreeNotices({ directory, environment }) {
    const { reviewedHooks, trust } = await readCodexSettings(directory, environment);
    const isReviewed = (key: string): boolean => trust === 'trusted' && reviewedHooks.some((one) => one.key === key);
    const ofProject = listHookFiles(scriptPlace(directory, environment).directories);
    const skipped: string[] = [];
    for (const path of ofProject) if (!(await guardKeys(path)).every(isReviewed)) skipped.push(path);
    const ofUser = HOOK_FILES.map((name) => join(directoryOf(environment, homeOf(environment)), name));
    const files = await Promise.all([...ofUser, ...(trust === 'trusted' ? ofProject : [])].map(readSettingsFile));
    return [
      ...listingNotice(
        'Codex skips PreToolUse hooks of these files until you trust the project and review them with /hooks',
        skipped,
      ),
      ...unprotectedHookNotices(files.flatMap(({ hooks }) => listCommandHooks(hooks))),
    ];
  },
};

/** The keys under which the client records the review of each `PreToolUse` hook of a file. */
async function guardKeys(path: string): Promise<readonly string[]> {
  const groups = [table.parse((await readSettingsFile(path)).hooks).PreToolUse ?? []].flat();
  return groups.flatMap((group, at) =>
    [table.parse(group).hooks ?? []].flat().map((_hook, position) => `${path}:pre_tool_use:${at}:${position}`),
  );
}
