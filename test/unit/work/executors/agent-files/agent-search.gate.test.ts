import { mkdirSync, symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scanAgents } from '#definitions/agents/registry.ts';
import { findOwnAgents, loadAnyAgent, searchPlaces } from '#work/executors/agent-files/agent-search.ts';
import { findNamedAgents } from '#work/executors/agent-files/named-agents.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';
import { agentText, installation, KIT } from '../../../../support/agents/installation.ts';

type Files = Parameters<typeof installation>[0];

function installed(files: Files) {
  const { root, search } = installation(files);
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(root, 'trust'));
  onTestFinished(() => void vi.unstubAllEnvs());
  return {
    root,
    search,
    scan: async () => scanAgents((await searchPlaces(search)).filter(({ owner }) => owner !== 'package')),
    trust: async (path: string) => openTrustStore().allow((await loadAnyAgent(join(root, path), search)).source),
  };
}

const enabling = (isEnabled: boolean) => ({ enabledPlugins: { 'kit@shop': isEnabled } });

const shop = (source: string, entry: object = {}): Files => ({
  'home/.claude/plugins/known_marketplaces.json': { shop: { source: { source }, installLocation: 'ROOT/shop' } },
  'shop/.claude-plugin/marketplace.json': { plugins: [{ name: 'kit', source: './tools', ...entry }] },
  'shop/tools/agents/db.md': agentText('db', 'of shop'),
});

const SYNCED = {
  'home/.claude.json': { oauthAccount: { organizationUuid: 'org', accountUuid: 'me' } },
  'home/.claude/plugins/synced/org_me/manifest.json': { plugins: [{ name: 'kit', generation: 2 }] },
  'home/.claude/plugins/synced/org_me/kit/agents/old.md': agentText('old', 'd'),
  'home/.claude/plugins/synced/org_me/kit~g2/agents/new.md': agentText('new', 'd'),
  'home/.claude/plugins/synced/org_other/box/agents/x.md': agentText('x', 'd'),
};

test.each<{ why: string; files: Files; found: readonly string[] }>([
  {
    why: 'a managed agent comes before those of the project and the user',
    files: Object.fromEntries(
      ['home', 'managed', 'project'].map((at) => [`${at}/.claude/agents/a.md`, agentText('a', at)]),
    ),
    found: ['a managed'],
  },
  {
    why: 'the agents of a plugin have its name and their directory as a prefix',
    files: {
      ...KIT,
      'kit/agents/review/x.md': agentText('sql', 'nested'),
      'home/.claude/agents/db.md': agentText('db', 'own'),
    },
    found: ['db own', 'kit:db of kit', 'kit:review:sql nested'],
  },
  {
    why: 'the project disables a plugin',
    files: { ...KIT, 'project/.claude/settings.json': enabling(false) },
    found: [],
  },
  {
    why: 'the administrator enables it again',
    files: {
      ...KIT,
      'project/.claude/settings.local.json': enabling(false),
      'managed/managed-settings.json': enabling(true),
    },
    found: ['kit:db of kit'],
  },
  { why: 'an installed plugin is not enabled', files: { ...KIT, 'home/.claude/settings.json': {} }, found: [] },
  {
    why: 'a manifest has another name, and a list that replaces the directory',
    files: {
      ...KIT,
      'kit/.claude-plugin/plugin.json': { name: 'tools', agents: ['./more/x.md', '../outside.md'] },
      'kit/more/x.md': '---\ndescription: nameless\n---\n',
      'outside.md': agentText('outside', 'd'),
    },
    found: ['tools:x nameless'],
  },
  { why: 'a local marketplace is read in place', files: { ...KIT, ...shop('directory') }, found: ['kit:db of shop'] },
  { why: 'of any other, the installed copy counts', files: { ...KIT, ...shop('github') }, found: ['kit:db of kit'] },
  {
    why: 'a marketplace lists the agents',
    files: { ...KIT, ...shop('github', { agents: './x.md' }), 'kit/x.md': agentText('x', 'listed') },
    found: ['kit:x listed'],
  },
  {
    why: 'a plugin is among the skills',
    files: {
      'home/.claude/skills/s/.claude-plugin/plugin.json': { name: 'mine' },
      'home/.claude/skills/s/agents/a.md': agentText('a', 'd'),
    },
    found: ['mine:a d'],
  },
  {
    why: "a plugin's file needs no keys",
    files: { ...KIT, 'kit/agents/bare.md': 'Work.', 'kit/agents/db.md': '---\nprose\n---\nWork.' },
    found: ['kit:bare An agent of the plugin kit.', 'kit:db An agent of the plugin kit.'],
  },
  { why: "of the account's synced plugins, the latest download counts", files: SYNCED, found: ['kit:new d'] },
  { why: 'any other plugin with its name replaces it', files: { ...SYNCED, ...KIT }, found: ['kit:db of kit'] },
  ...[{ enabledPlugins: { 'kit@synced': false } }, { syncClaudeAiPlugins: false }].map((settings) => ({
    why: `${Object.keys(settings)} turns it off`,
    files: { ...SYNCED, 'home/.claude/settings.json': settings },
    found: [],
  })),
  {
    why: 'corrupt records enable nothing',
    files: {
      ...KIT,
      'home/.claude/plugins/installed_plugins.json': '{"plugins": [',
      'home/.claude/plugins/known_marketplaces.json': '7',
    },
    found: [],
  },
])('$why', async ({ files, found }) => {
  const { agents } = await installed(files).scan();
  expect(agents.map(({ definition: { description, name } }) => `${name} ${description}`)).toEqual(found);
});

test('the agent of a plugin loses the keys that Claude Code ignores, with a warning for each', async () => {
  const keys = ['permissionMode: acceptEdits', 'mcpServers: [db]', 'hooks: {pre: rm x, Stop: []}', 'effort: low'];
  const text = `${agentText('db', 'd', ...keys)}See \${CLAUDE_PLUGIN_ROOT}/rules.md`;
  const { root, scan } = installed({ ...KIT, 'kit/agents/db.md': text });
  const { agents, diagnostics } = await scan();
  const { body, extra, hooks, ignoredKeys } = agents[0]?.definition ?? {};
  expect([extra, hooks?.pre, hooks?.claudeCode]).toEqual([{ effort: 'low' }, [], {}]);
  expect(ignoredKeys).toEqual(['hooks', 'mcpServers', 'permissionMode']);
  expect(diagnostics.map(({ code, line }) => `${line} ${code}`)).toEqual(
    [4, 5, 6].map((line) => `${line} ignored-field`),
  );
  expect(body).toContain(`See ${root}/kit/rules.md`);
});

test('a task names the trusted agent of a plugin, without the prefix unless that is ambiguous', async () => {
  const files = {
    'kit/agents/db.md': '---\ndescription: d\n---\n',
    'kit/agents/a/x.md': agentText('x', 'd'),
    'kit/agents/b/x.md': agentText('x', 'd'),
  };
  const { root, search, trust } = installed({ ...KIT, ...files, 'kit/agents/coder.md': '---\nname: [\n---\n' });
  const { get } = await findNamedAgents(search);
  await expect(get('kit:db', {})).rejects.toThrow(`raft-manager trust ${root}/kit/agents/db.md`);
  await trust('kit/agents/db.md');
  expect([(await get('kit:db', {})).name, (await get('db', {})).name]).toEqual(['kit:db', 'kit:db']);
  await expect(get('x', {})).rejects.toThrow('several plugins have one: `kit:a:x`, `kit:b:x`');
  expect((await get('coder', {})).name).toBe('coder');
});

test.each([
  { why: 'an administrator', file: 'managed/.claude/agents/r.md', found: 'managed/.claude/agents/r.md' },
  { why: 'a linked directory', file: 'team/r.md', found: 'project/.claude/agents/team/r.md' },
])('the file of $why takes a role only once it is trusted', async ({ file, found }) => {
  const own = 'home/.claude/agents/r.md';
  const { root, search, trust } = installed({
    [file]: agentText('reviewer', 'd'),
    [own]: agentText('reviewer', 'own'),
  });
  mkdirSync(join(root, 'project/.claude/agents'), { recursive: true });
  symlinkSync(join(root, 'team'), join(root, 'project/.claude/agents/team'));
  const { noticesOf, pathOf } = await findOwnAgents(search);
  const choice = () => [relative(root, pathOf('reviewer') ?? ''), ...noticesOf('reviewer')];
  expect(choice()).toEqual([own, expect.stringContaining(`raft-manager trust ${join(root, found)}`)]);
  await trust(file);
  expect(choice()).toEqual([found]);
});

test("the user's file keeps its role if the project links to its directory", async () => {
  const { root, search } = installed({
    'home/.claude/agents/r.md': agentText('reviewer', 'd'),
    'project/.claude/agents/x': '',
  });
  symlinkSync(join(root, 'home/.claude/agents'), join(root, 'project/.claude/agents/mine'));
  const { noticesOf, pathOf } = await findOwnAgents(search);
  expect([pathOf('reviewer'), noticesOf('reviewer')]).toEqual([join(root, 'home/.claude/agents/r.md'), []]);
});

test('the agent of a plugin takes a role only by its full name, and with trust', async () => {
  const { search, trust } = installed({ ...KIT, 'kit/agents/r.md': agentText('reviewer', 'd') });
  const { load } = await findOwnAgents(search);
  expect(await load('kit:reviewer')).toBeUndefined();
  await trust('kit/agents/r.md');
  expect([(await load('kit:reviewer'))?.name, await load('reviewer')]).toEqual(['kit:reviewer', undefined]);
});

test('the file of a plugin is shown with its ignored keys, and with the hooks that --agent-file would run', async () => {
  const { root, search } = installed({ ...KIT, 'kit/agents/db.md': agentText('db', 'd', 'hooks: {pre: a}') });
  const { hooks, ignoredKeys } = await loadAnyAgent(join(root, 'kit/agents/db.md'), search);
  expect([ignoredKeys, hooks.pre]).toEqual([['hooks'], ['a']]);
});
