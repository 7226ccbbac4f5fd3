import { grantsOf } from '../../permissions/grants.ts';
import { type UserSetup, withheldNotices } from '../user-setup.ts';
import { readCodexSettings } from './settings.ts';

/** The user's servers and hooks of Codex. */
export const codexSetup: UserSetup = {
  async agentNotices(agent, { directory, environment }) {
    const { hasSubagentHooks, servers } = await readCodexSettings(directory, environment);
    const skipsHooks = hasSubagentHooks && grantsOf({ agent }).withheld.includes('subagents');
    return [
      ...withheldNotices(agent, { servers: servers.map(({ name }) => name) }),
      ...(skipsHooks
        ? [`the agent ${agent.name} cannot start subagents, so it does not trigger your hooks for them`]
        : []),
    ];
  },
};
