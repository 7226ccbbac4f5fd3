import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };

const SCRIPT = fileURLToPath(new URL('../../../scripts/setup/check-install.js', import.meta.url));
const FROM_GIT = { _PACOTE_NO_PREPARE_: 'git+file:///clone#abc' };
const GLOBAL = { npm_config_global: 'true' };

const EXECUTABLE = fileURLToPath(new URL('../../../bin/raft-manager', import.meta.url));

const check = (env: NodeJS.ProcessEnv) => spawnSync(process.execPath, [SCRIPT], { env, encoding: 'utf8' });

test.each([
  { why: 'npm ci', env: {}, status: 0 },
  { why: 'a global link to a clone', env: GLOBAL, status: 0 },
  { why: 'a local dependency from git, npx or npm pack', env: FROM_GIT, status: 0 },
  { why: '--no-global from git', env: { ...FROM_GIT, npm_config_global: '' }, status: 0 },
  { why: '--global from git', env: { ...FROM_GIT, ...GLOBAL }, status: 1 },
  { why: '--location=global from git', env: { ...FROM_GIT, npm_config_location: 'global' }, status: 1 },
])('$why: exit code $status', ({ env, status }) => {
  const result = check(env);
  expect([result.status, result.stdout, result.stderr === '']).toEqual([status, '', status === 0]);
});

test('the advised command has the URL of this package and the prefix, as single words', () => {
  const env = {
    ...GLOBAL,
    _PACOTE_NO_PREPARE_: "git+file:///outer\ngit+file:///ann's $(x)#abc",
    npm_config_prefix: '/a b',
  };
  const line = check(env).stderr.trim().split('\n').at(-1);
  const script = `npm() { printf '%s|' "$@"; }; ${line}`;
  expect(spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stdout).toBe(
    "install|--global|--ignore-scripts|--prefix|/a b|./pack|--silent|git+file:///ann's $(x)#abc||",
  );
});

test('the executable refuses a Node below the range of package.json', () => {
  const least = Number(manifest.engines.node.replace('>=', ''));
  const pretend = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '${least - 1}.9.0' })`;
  const { status, stderr } = spawnSync(process.execPath, ['--import', pretend, EXECUTABLE, '--version']);
  expect([status, String(stderr)]).toEqual([1, expect.stringContaining(`expected Node ${least} or newer`)]);
});
