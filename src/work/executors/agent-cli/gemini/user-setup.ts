import { dirname, join } from 'node:path';
import type { AgentSearch } from '#definitions/agents/roles.ts';
import { causeText } from '#views/cause-text.ts';
import { unprotectedHookNotices } from '../checkout-scripts.ts';
import { filesIn } from '../settings-files.ts';
import { definitionNames, listingNotice, type UserSetup, withheldNotices } from '../user-setup.ts';
import { activeHooksOfFile, checkoutGuardProblem, keysInUse, WIDENING_KEYS } from './checkout-setup.ts';
import { findSessionDirectory } from './confinement.ts';
import { type GeminiSettings, readGeminiSettings, type SettingsFile } from './settings.ts';
import { checkNoOwnSandbox } from './shell.ts';

/** Names the parts of the user's setup of Gemini CLI that the agent of a task does not get. */
export const geminiSetup: UserSetup = {
  async agentNotices(agent, where) {
    const { checkout, servers, user } = await settingsFor(where);
    const files = [user, ...checkout];
    return withheldNotices(agent, {
      servers,
      subagents: await namesBeside(files, 'agents'),
      skills: await namesBeside(files, 'skills', '../.agents/skills'),
    });
  },
  async worktreeNotices(where) {
    const settings = await settingsFor(where);
    const { checkout, restartsInSandbox, user } = settings;
    const guard = checkoutGuardProblem(settings);
    if (guard !== undefined) return [causeText(guard)];
    const passed = checkout.filter(({ isTrusted }) => isTrusted && !restartsInSandbox);
    const cause = restartsInSandbox
      ? 'Gemini CLI starts its own sandbox'
      : 'you have not trusted their folder in Gemini CLI';
    const sessions = await findSessionDirectory(dirname(user.path), user.place.cwd);
    return [
      ...listingNotice(
        `tasks get only the restrictions of these files, because ${cause}`,
        checkout.flatMap((file) => (passed.includes(file) || Object.keys(file.content).length === 0 ? [] : file.path)),
      ),
      ...listingNotice(
        'tasks get no permissions, tools or directories from these Gemini CLI settings of the project',
        passed.flatMap((file) => keysInUse(file, WIDENING_KEYS)),
      ),
      ...unprotectedHookNotices([user, ...passed].flatMap((file) => activeHooksOfFile(file, settings))),
      ...listingNotice('worktrees lack these subagents of the project', await namesBeside(checkout, 'agents')),
      ...listingNotice(
        "worktrees lack Gemini CLI's private memory of your checkout",
        sessions === undefined ? [] : await filesIn(join(sessions, 'memory'), '.md'),
      ),
    ];
  },
  checkForStrict: async (where) => checkNoOwnSandbox(await settingsFor(where)),
};

function settingsFor({ directory, environment }: AgentSearch): Promise<GeminiSettings> {
  return readGeminiSettings({ cwd: directory, userDirectory: directory }, { environment, processEnv: environment });
}

/** The names of the skills or subagents in `directories`, which are relative to those of `files`. */
function namesBeside(files: readonly SettingsFile[], ...directories: string[]): Promise<readonly string[]> {
  return definitionNames(files.flatMap(({ path }) => directories.map((name) => join(dirname(path), name))));
}
