import { join } from 'node:path';
import { filesIn, readSettingsFile, type Settings, table } from '../settings-files.ts';

/**
 * The MCP servers of each installed version of the plugin `NAME@MARKETPLACE`, by name. `home` is `CODEX_HOME`.
 * Source: https://developers.openai.com/codex/plugins/build
 */
export async function readPluginServers({
  home,
  plugin,
}: Record<'home' | 'plugin', string>): Promise<readonly Settings[]> {
  const versions = await filesIn(join(home, 'plugins/cache', ...plugin.split('@').reverse()));
  return Promise.all(
    versions.map(async (root) => {
      const { mcpServers: declared = '.mcp.json' } = await readSettingsFile(join(root, '.codex-plugin/plugin.json'));
      const servers =
        typeof declared === 'string' ? await readSettingsFile(join(root, declared)) : table.parse(declared);
      return table.parse(servers.mcpServers ?? servers);
    }),
  );
}
