import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { pathShortener } from '#base/shell/machine-paths.ts';
import { openFilter } from '#work/checks/held/filter.ts';
import { type Handover, handedSecrets } from '#work/checks/held/known-secrets.ts';
import { searchFor } from '#work/checks/held/secret-values.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';
import { madeUp, madeUpKey, madeUpToken } from '../../../../support/worktree/made-up-secrets.ts';
import { write } from '../../../../support/worktree/repository.ts';

const SECRET = 'm4deUpPassw0rd7Qz';

interface Source {
  readonly why: string;
  readonly variables?: Readonly<Record<string, string>>;
  readonly task?: Handover['tasks'][number];
  /** Files below the home directory, in which `shop` is the checkout. */
  readonly files?: Readonly<Record<string, string>>;
}

function isFound({ files = {}, task = {}, variables }: Source, text: string): boolean {
  const home = ownFolder();
  write(home, files);
  const handover = { environment: { ...variables, HOME: home }, tasks: [task] };
  return searchFor(handedSecrets(join(home, 'shop'), handover))(text).length > 0;
}

describe('the search', () => {
  test.each<Source>([
    { why: '`envFrom` under any name', variables: { SHOP: SECRET }, task: { envFrom: ['SHOP'] } },
    { why: '`env`', task: { env: { DB_PASSWORD: SECRET } } },
    { why: 'the key of a model', variables: { OPENROUTER_API_KEY: SECRET } },
    { why: 'the token of Bedrock', variables: { AWS_BEARER_TOKEN_BEDROCK: SECRET } },
    { why: 'a header', variables: { ANTHROPIC_CUSTOM_HEADERS: `x-api-key: ${SECRET}` } },
    { why: 'the token of the swarm', variables: { RAFT_MANAGER_TOKEN: SECRET } },
    { why: 'a proxy without a scheme', variables: { https_proxy: `me:${SECRET}@proxy.test:3128` } },
    { why: 'the URL of a registry', variables: { PIP_INDEX_URL: `https://me:${SECRET}@pypi.test/simple` } },
    { why: 'a registry with a port', files: { '.npmrc': `//npm.test:4873/:_authToken=${SECRET}\n` } },
    { why: '.netrc', files: { '.netrc': `machine pypi.test login me password ${SECRET}\n` } },
    { why: 'RubyGems', files: { '.gem/credentials': `:github: Bearer ${SECRET}\n` } },
    { why: 'Maven', files: { '.m2/settings.xml': `<server><password>${SECRET}</password></server>` } },
    { why: "a client's login", files: { '.codex/auth.json': `{"tokens":{"id":"a","access_token":"${SECRET}"}}` } },
    { why: 'a hook', files: { 'shop/.claude/settings.local.json': `{"command": "TOKEN=${SECRET} ./hook"}` } },
    { why: "a client's settings", files: { '.codex/config.toml': `env = { API_KEY = "${SECRET}" }` } },
    { why: 'the arguments of an MCP server', files: { 'shop/.mcp.json': `["--api-key",\n  "${SECRET}"]` } },
    { why: 'the header of one', files: { '.gemini/settings.json': `{"Authorization": "Bearer ${SECRET}"}` } },
    { why: 'an agent file', files: { '.claude/agents/a.md': `---\nenv:\n  API_KEY: ${SECRET}\n---\nWork.` } },
    { why: '`sandboxPaths`', files: { 'data/a/.env': `TOKEN=${SECRET}` }, task: { sandboxPaths: ['~/data'] } },
  ])('knows a secret from $why', (source) => {
    expect(isFound(source, `const a = '${SECRET}';`)).toBe(true);
  });

  test.each([
    ['NODE_ENV', 'production'],
    ['AWS_REGION', 'ap-southeast-2'],
    ['MODEL', 'claude-sonnet-4-5-20250929'],
    ['DATABASE_URL', 'postgres://postgres:postgres@localhost:5432/shop_test'],
    ['AUTH_URL', 'http://auth:8080/api/v1/login'],
    ['BASE_COMMIT', '2d82187ff2d9893e6aba903e8d2aa6b42d69b4e3'],
    ['PWD', '/home/me/projects/shop-2'],
    ['GIT_CONFIG_KEY_0', 'remote.origin.partialclonefilter'],
  ])('takes %s=%s for no secret, even from `envFrom`', (name, value) => {
    expect(isFound({ why: name, variables: { [name]: value }, task: { envFrom: [name] } }, `${name}=${value}`)).toBe(
      false,
    );
  });
});

describe('the filter', () => {
  const [long, odd] = [`${'head'.repeat(100)}${madeUp(200, '5')}`, 'a "quoted" p@ss/1'];
  const open = () => {
    const home = ownFolder();
    const environment = { HOME: home, A_TOKEN: SECRET, B_TOKEN: long, C_PASSWORD: odd, D_PASSWORD: 'shop-for-all-2' };
    return openFilter(join(home, 'shop'), { environment, tasks: [] });
  };

  test.each([
    { why: 'a value', text: `as ${SECRET}.`, shown: 'as ***.' },
    { why: 'a token of a known format', text: `a ${madeUpToken()} b`, shown: 'a *** b' },
    { why: 'a whole private key', text: `a\n${madeUpKey()}b`, shown: 'a\n***\nb' },
    { why: 'a whole long value', text: `a ${long} b`, shown: 'a *** b' },
    { why: 'a value in JSON', text: JSON.stringify([odd]), shown: '["***"]' },
    { why: 'a value in a URL', text: `?p=${encodeURIComponent(odd)}`, shown: '?p=***' },
    { why: 'a value that is cut', text: `a ${SECRET.slice(0, 12)}…`, shown: 'a ***…' },
    { why: 'a value with colours in it', text: 'a m4deUp\u001b[1mPassw0\u200Brd7Qz', shown: 'a ***' },
    { why: 'the password of any URL', text: 'mysql://me:unknown-one@db/a', shown: 'mysql://me:***@db/a' },
    { why: 'nothing else', text: 'a\t\u001b[1mb\r\n', shown: 'a\t\u001b[1mb\r\n' },
  ])('hides $why', async ({ shown, text }) => {
    expect((await open())(text)).toBe(shown);
  });

  test('reaches all text, and leaves what identifies an issue', async () => {
    const { signal } = new AbortController();
    const data = (text: string) => ({
      signal,
      source: 'acme/shop-for-all-2#1',
      a: [{ b: new Map([['c', text]]) }],
      d: null,
    });
    expect((await open())(data(SECRET))).toEqual(data('***'));
  });

  test.each(['/a', '://a:', 'a1', madeUpKey().slice(0, 100), SECRET])(
    'ends on a million characters of %j',
    async (unit) => {
      expect((await open())(unit.repeat(1e6 / unit.length))).not.toContain(SECRET);
    },
  );
});

test.each([
  { why: 'in the checkout', text: 'at (/home/me/my work/shop/src/a.js:3)', shown: 'at (src/a.js:3)' },
  { why: 'of the checkout', text: 'in /home/me/my work/shop, or', shown: 'in ., or' },
  { why: 'in a worktree', text: 'file:///home/me/my work/shop.worktrees/r1/a/src/a.js', shown: 'src/a.js' },
  { why: 'in a worktree elsewhere', text: '"/Users/ann/shop.worktrees/r1/a/b.js"', shown: '"b.js"' },
  { why: 'in the home directory', text: 'PATH=/home/me/bin:/home/me/.a -I/home/me/b', shown: 'PATH=~/bin:~/.a -I~/b' },
  { why: 'that is temporary', text: '**/tmp/build-1/out.log**', shown: '**…/out.log**' },
  { why: 'of any other directory', text: import.meta.filename, shown: '…/filter.test.ts' },
  ...['GET /api/users', '/home/menu', 'https://a.test/home/me/b', 'src/tmp/a', '#!/usr/bin/env node', '</a> 1/2'].map(
    (text) => ({ why: `is not ${text}`, text, shown: text }),
  ),
])('a path $why', ({ shown, text }) => {
  expect(pathShortener('/home/me/my work/shop', '/home/me')(text)).toBe(shown);
});
