import { scriptPlace } from '../checkout-scripts.ts';
import { table } from '../settings-files.ts';
import { definitionNames, type UserSetup, withheldNotices } from '../user-setup.ts';
import { configSources, directoriesOfKind, readConfigFiles } from './config-files.ts';

/** The user's servers, subagents and skills of OpenCode. */
export const openCodeSetup: UserSetup = {
  async agentNotices(agent, { directory, environment }) {
    const { all, directories, global } = configSources(scriptPlace(directory, environment), environment);
    const { mcp } = await readConfigFiles(all, environment);
    const names = (kind: string) => definitionNames(directoriesOfKind(kind, [global, ...directories]));
    return withheldNotices(agent, {
      servers: Object.keys(table.parse(mcp)),
      subagents: await names('agent'),
      skills: await names('skill'),
    });
  },
};
