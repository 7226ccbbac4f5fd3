import { execFile } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { scanAgents } from '#definitions/agents/registry.ts';
import { searchPlaces } from '#work/executors/agent-files/agent-search.ts';
import { agentText, installation } from '../../support/agents/installation.ts';
import { says } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';

const CLIENT = process.env.CLAUDE_CLIENT ?? 'claude';

/** Agent files whose descriptions are their paths, which shows which of several files with one name was chosen. */
const AGENTS = {
  'project/.claude/agents/twin.md': 'twin',
  'home/.claude/agents/twin.md': 'twin',
  'home/.claude/agents/db.md': 'db',
  'team/member.md': 'member',
  'shop/kit/agents/db.md': 'db',
  'shop/kit/agents/review/file.md': 'sql',
  'shop/listed/agents/hidden.md': 'hidden',
  'shop/listed/more/shown.md': 'shown',
  'shop/off/agents/unused.md': 'unused',
  'home/.claude/skills/mine/agents/helper.md': 'helper',
};
const PLUGINS = ['kit', 'listed', 'off'];

test('we find the same agents as the client, and choose the same file for each name', async () => {
  const { root, search } = installation({
    ...Object.fromEntries(Object.entries(AGENTS).map(([path, name]) => [path, agentText(name, `from=${path}`)])),
    'shop/kit/agents/nameless.md': '---\ndescription: from=nameless\n---\nWork.\n',
    'shop/kit/agents/bare.md': 'Work.\n',
    'shop/.claude-plugin/marketplace.json': {
      name: 'shop',
      owner: { name: 'Ann' },
      plugins: PLUGINS.map((name) => ({ name, source: `./${name}` })),
    },
    'shop/listed/.claude-plugin/plugin.json': { name: 'renamed', agents: ['./more/shown.md'] },
    'home/.claude/skills/mine/.claude-plugin/plugin.json': { name: 'mine' },
    'project/.claude/settings.json': { enabledPlugins: { 'off@shop': false } },
  });
  symlinkSync(join(root, 'team'), join(root, 'home/.claude/agents/team'));
  symlinkSync(join(root, 'home/.claude/agents'), join(root, 'team/back'));
  const api = await startClaudeApi([says('done')], () => undefined);
  const env = {
    ...search.environment,
    PATH: process.env.PATH,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_TELEMETRY: '1',
  };
  const client = (...args: string[]) => {
    const running = promisify(execFile)(CLIENT, args, { cwd: search.directory, env });
    running.child.stdin?.end();
    return running;
  };
  await client('plugin', 'marketplace', 'add', join(root, 'shop'));
  for (const name of PLUGINS) await client('plugin', 'install', `${name}@shop`);
  await client('-p', 'go');

  const offered = JSON.stringify(api.requests.map(({ body }) => body)).matchAll(
    /- ([\w:]+): (?:(from=[\w./]+)|Agent from)/g,
  );
  const { agents } = await scanAgents((await searchPlaces(search)).filter(({ owner }) => owner !== 'package'));
  const ours = agents.map(({ definition: { description, name } }) => `${name}: ${/from=.*/.exec(description)?.[0]}`);
  expect(ours.toSorted()).toEqual([...new Set([...offered].map(([, name, from]) => `${name}: ${from}`))].toSorted());
  expect(ours).toHaveLength(9);
});
