import { basename } from 'node:path';
import { scriptPlace } from '../checkout-scripts.ts';
import { table } from '../settings-files.ts';
import { type UserSetup, withheldNotices } from '../user-setup.ts';
import { configSources, entriesOfKind, readConfigFiles } from './config-files.ts';

/** The user's servers, subagents and skills of OpenCode. */
export const openCodeSetup: UserSetup = {
  async agentNotices(agent, { directory, environment }) {
    const { all, directories, global } = configSources(scriptPlace(directory, environment), environment);
    const { mcp } = await readConfigFiles(all, environment);
    const names = async (kind: string) =>
      (await entriesOfKind(kind, [global, ...directories])).map((path) => basename(path, '.md'));
    return withheldNotices(agent, {
      servers: Object.keys(table.parse(mcp)),
      subagents: await names('agent'),
      skills: await names('skill'),
    });
  },
};
