import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { markdown, markingServer, openComparison } from './comparison.ts';
import { CODEX } from './scripted-clients.ts';

export const CODEX_EVENTS = ['SessionStart', 'UserPromptSubmit', 'PreToolUse', 'PostToolUse', 'Stop'];

/** A file with one hook for each event in `commands`, and the entries of `hooks.state` that `/hooks` writes for it. */
export function reviewedHooks(key: string, commands: Record<string, string>) {
  const handler = (event: string) => ({ async: false, command: commands[event], timeout: 60, type: 'command' });
  const state = Object.keys(commands).map((event) => {
    const name = event.replaceAll(/\B[A-Z]/g, '_$&').toLowerCase();
    const hash = createHash('sha256').update(JSON.stringify({ event_name: name, hooks: [handler(event)] }));
    return [`${key}:${name}:0:0`, { trusted_hash: `sha256:${hash.digest('hex')}` }];
  });
  const hooks = Object.fromEntries(Object.keys(commands).map((event) => [event, [{ hooks: [handler(event)] }]]));
  return { file: { hooks }, state: Object.fromEntries(state) };
}

/** `reviewedHooks` that run `command` for each event, and beside each a hook that the user has not reviewed. */
function trustedHooks(key: string, command: string) {
  const reviewed = reviewedHooks(key, Object.fromEntries(CODEX_EVENTS.map((event) => [event, `${command} ${event}`])));
  for (const groups of Object.values(reviewed.file.hooks))
    groups.push({ hooks: [{ type: 'command', command: `${command} unreviewed` }] });
  return reviewed;
}

/** A comparison with a full setup of the user, a plugin and the project. Each guard blocks a command with `guarded-SOURCE`. */
export async function setUpCodex(source: 'committed' | 'ignored', trust: string | undefined) {
  const comparison = await openComparison(CODEX);
  const { home, log, repository } = comparison;
  const hooks = {
    user: trustedHooks(join(home, 'hooks.json'), 'sh "$CODEX_HOME/guard.sh"'),
    plugin: trustedHooks('kit@market:hooks/hooks.json', 'sh "$PLUGIN_ROOT/guard.sh"'),
    project: trustedHooks(join(repository.top, '.codex/hooks.json'), 'sh "$(git rev-parse --show-toplevel)/guard.sh"'),
  };
  const filesOf = (name: string, directory = '.'): Files => ({
    'AGENTS.md': `MARK-instructions:${name}`,
    'guard.sh': `echo MARK-$1:${name} >>${log}\nif grep -q guarded-${name}; then echo MARK-block:${name} >&2; exit 2; fi`,
    [`${directory}/skills/${name}/SKILL.md`]: markdown({ name: `MARK-skill:${name}`, description: 'Digs.' }, 'Dig.'),
    [`${directory}/rules/a.rules`]: `prefix_rule(pattern=["touch", "denied-${name}"], decision="forbidden", justification="MARK-deny:${name}")`,
  });
  writeFiles(join(home, 'plugins/cache/market/kit/local'), {
    ...filesOf('plugin'),
    '.codex-plugin/plugin.json': { name: 'kit' },
    '.mcp.json': { mcpServers: { plugin: markingServer('plugin', log) } },
    'hooks/hooks.json': hooks.plugin.file,
  });
  writeFiles(home, {
    ...filesOf('user'),
    'hooks.json': hooks.user.file,
    'config.toml': {
      hooks: { state: { ...hooks.user.state, ...hooks.plugin.state, ...hooks.project.state } },
      mcp_servers: { user: markingServer('user', log) },
      plugins: { 'kit@market': { enabled: true } },
      projects: trust === undefined ? {} : { [repository.top]: { trust_level: trust } },
    },
  });
  writeFiles(repository.top, {
    ...filesOf(source, '.codex'),
    '.gitignore': source === 'ignored' ? '.codex\nAGENTS.md\nguard.sh\n' : '',
    '.codex/hooks.json': hooks.project.file,
    '.codex/config.toml': {
      developer_instructions: `MARK-setting:${source}`,
      mcp_servers: { [source]: markingServer(source, log) },
    },
  });
  repository.git('add', '--all');
  repository.git('commit', '--message=Set up');
  const turns = ['user', source]
    .flatMap((name) => [`guarded-${name}`, `denied-${name}`])
    .concat('guarded-plugin', 'work');
  return { ...comparison, turns: turns.map((file) => CODEX.run(`touch ${file}`)) };
}
