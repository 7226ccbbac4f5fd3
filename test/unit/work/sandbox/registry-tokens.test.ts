import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { toolVariables } from '#base/shell/tool-variables.ts';
import { createMasks } from '#work/sandbox/masks.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

const server = (id: string, password: string): string =>
  `<server><id>${id}</id><password>${password}</password></server>`;
const MIRROR = '<mirror><id>central</id><url>https://shop.test/maven</url></mirror>';

/** In each text, `GONE` must be hidden and each `kept` must stay. */
test.each([
  {
    why: 'npm with both kinds of registry, and a token in a comment',
    file: '.npmrc',
    text: 'registry=https://shop.test/kept\r\n//shop.test/:_authToken=kept\r\n//registry.npmjs.org/:_authToken=GONE\r\n;//registry.npmjs.org/:_password = "GONE"\r\ncache=/kept\r\nproxy=http://a:kept@proxy.test',
  },
  { why: 'no host means the default registry', file: '.npmrc', text: '@a:registry=https://kept.test\n_authToken=GONE' },
  { why: 'a private default registry', file: '.npmrc', text: 'registry=https://shop.test\n_auth=kept' },
  { why: 'one from a variable', file: '.npmrc', text: '_auth=kept', NPM_CONFIG_REGISTRY: 'https://shop.test' },
  { why: 'a host that only resembles npm', file: '.npmrc', text: '//registry.npmjs.org.shop.test/:_authToken=kept' },
  { why: 'pnpm', file: '.config/pnpm/auth.ini', text: '//registry.npmjs.org/:_authToken=GONE\n//a.test/:_auth=kept' },
  { why: 'Yarn 1', file: '.yarnrc', text: '"//registry.yarnpkg.com/:_authToken" "GONE"\nemail kept' },
  {
    why: 'Yarn',
    file: '.yarnrc.yml',
    text: 'npmAuthToken: GONE\nnpmRegistries:\n  "https://registry.npmjs.org":\n    npmAuthToken: GONE\n  //shop.test:\n    npmAuthToken: kept\nnpmScopes:\n  open:\n    npmAuthToken: GONE\n  shop:\n    npmAuthToken: kept\n    npmRegistryServer: https://shop.test\n',
  },
  {
    why: 'Bun',
    file: '.bunfig.toml',
    text: '[install]\nregistry = { url = "https://registry.npmjs.org", token = "GONE" }\n[install.scopes]\na = { token = "kept", url = "https://a.test" }\n[install.scopes.b]\nurl = "https://b.test"\ntoken = "kept"',
  },
  { why: 'twine', file: '.pypirc', text: '[pypi]\npassword = GONE' },
  { why: 'pip', file: '.config/pip/pip.conf', text: 'index-url = https://a:GONE@pypi.org https://a:kept@shop.test' },
  { why: 'netrc', file: '.netrc', text: 'machine upload.pypi.org\n password GONE\nmachine shop.test password kept' },
  {
    why: 'Poetry',
    file: '.config/pypoetry/auth.toml',
    text: '[pypi-token]\npypi = "GONE"\n\n[http-basic.shop]\npassword = "kept"',
  },
  {
    why: 'Cargo',
    file: '.cargo/credentials.toml',
    text: '[registry]\ntoken = "GONE"\n\n[registries.shop]\ntoken = "kept"',
  },
  { why: 'RubyGems', file: '.local/share/gem/credentials', text: ':rubygems_api_key: GONE' },
  {
    why: 'Maven',
    file: '.m2/settings.xml',
    text: `${server('central', 'GONE')}${server('shop', 'kept')}<gpg.passphrase>GONE</gpg.passphrase>`,
  },
  { why: 'a private mirror named central', file: '.m2/settings.xml', text: server('central', 'kept') + MIRROR },
  {
    why: 'Gradle',
    file: '.gradle/gradle.properties',
    text: 'signingKey=GONE\\\n  GONE\nshopPassword=kept\nmavenCentralPassword=GONE\ngradle.publish.secret: GONE',
  },
  {
    why: 'NuGet',
    file: '.nuget/NuGet/NuGet.Config',
    text: '<apikeys>\n<add value="GONE"/></apikeys><packageSourceCredentials>kept</packageSourceCredentials>',
  },
  {
    why: 'the remotes of git',
    file: 'git/config',
    text: 'url = https://a:GONE@shop.test/kept\nurl = ssh://kept@shop.test/a\n\textraheader = AUTHORIZATION: basic GONE',
  },
])('hides only what installs do not need: $why', ({ file, text, why: _why, ...variables }) => {
  const HOME = ownFolder();
  mkdirSync(dirname(join(HOME, file)), { recursive: true });
  writeFileSync(join(HOME, file), text);
  const [mask] = createMasks({ environment: { HOME, ...variables }, gitDir: join(HOME, 'git'), secretFiles: [] });
  const seen = mask === undefined ? text : readFileSync(mask.substitute, 'utf8');
  expect(seen.match(/GONE|kept/g)).toEqual(text.match(/kept/g));
});

test('variables lose the login of a public registry only', () => {
  const PIP_INDEX_URL = 'https://a:kept@shop.test/simple';
  expect(toolVariables({ NPM_CONFIG_REGISTRY: 'https://a:GONE@registry.npmjs.org/', PIP_INDEX_URL })).toEqual({
    NPM_CONFIG_REGISTRY: 'https://registry.npmjs.org/',
    PIP_INDEX_URL,
  });
});
