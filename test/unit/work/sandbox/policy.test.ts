import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { confine } from '#work/sandbox/confine.ts';
import { mayRead, mayWrite } from '#work/sandbox/policy.ts';
import { registriesIn, userRegistries } from '#work/sandbox/registries.ts';
import { makeMachine } from '../../../e2e/sandbox/machine.ts';
import { openBench } from '../../../support/executors/anthropic-api/tools-of.ts';
import { emptySwarm } from '../../../support/executors/execution.ts';

describe('a policy', () => {
  test('makes the caches of installed package managers writable, but not their programs or settings', () => {
    const { home, policy, top, write } = makeMachine();
    write('bin/cargo', '', 0o755);
    const made = policy({ environment: { HOME: home, PATH: join(top, 'bin') } });
    const paths = ['.cargo/registry/a', '.cargo/bin/a', '.cargo/config.toml', '.m2/repository/a'];
    expect(paths.filter((path) => mayWrite(made, join(home, path)))).toEqual(['.cargo/registry/a']);
    expect(existsSync(join(home, '.m2'))).toBe(false);
  });

  test('ignores a cache that contains the home directory or the repository, or is in the PATH', () => {
    const { checkout, home, policy, root, top, write } = makeMachine();
    write('bin/uv', '', 0o755);
    const bin = join(top, 'bin');
    for (const UV_CACHE_DIR of ['/', home, checkout, bin, 'relative']) {
      const { writable } = policy({ environment: { HOME: home, PATH: bin, UV_CACHE_DIR } });
      expect(writable[0]).toBe(root);
      expect(writable).not.toContain(UV_CACHE_DIR);
    }
  });

  test('protects the packages that npx has put in the PATH', () => {
    const { environment, home, policy } = makeMachine();
    const packages = join(home, '.npm/_npx/1/node_modules');
    mkdirSync(join(packages, '.bin'), { recursive: true });
    const made = policy({ environment: { HOME: home, PATH: `${packages}/.bin:${environment.PATH}` } });
    expect([`${packages}/tool/index.js`, `${home}/.npm/_npx/2`].map((path) => mayWrite(made, path))).toEqual([
      false,
      true,
    ]);
  });

  test("in the user's checkout protects git, settings, the agent file and the state", () => {
    const { checkout, policy, write } = makeMachine();
    for (const name of ['.claude/settings.json', 'agent.md']) write(`checkout/${name}`, '');
    const made = policy({ root: checkout, protectedFiles: [join(checkout, 'agent.md')] });
    const paths = ['README.md', '.git/hooks/pre-commit', '.claude/settings.json', 'agent.md', '.raft-manager/new'];
    expect(paths.filter((path) => mayWrite(made, join(checkout, path)))).toEqual(['README.md']);
  });

  test('hides only the secrets of a state directory that is also the project', () => {
    const { checkout, policy } = makeMachine();
    const made = policy({ root: checkout, stateDirs: [join(checkout, 'swarm')] });
    const paths = ['README.md', 'swarm/token', 'transcripts/a'];
    expect(paths.filter((path) => mayRead(made, join(checkout, path)))).toEqual(['README.md']);
  });

  test('hides the target of a linked credential directory', () => {
    const { home, policy, top, write } = makeMachine();
    write('dotfiles/aws/credentials', 'made up');
    symlinkSync(join(top, 'dotfiles/aws'), join(home, '.aws'));
    expect(mayRead(policy(), join(top, 'dotfiles/aws/credentials'))).toBe(false);
  });

  test('shows .netrc only if it has the login of a configured registry', () => {
    const { home, policy, write } = makeMachine();
    write('home/.netrc', 'machine python.example.com login a password b');
    expect(mayRead(policy(), join(home, '.netrc'))).toBe(false);
    write('home/.config/pip/pip.conf', '[global]\nindex-url = https://python.example.com/simple');
    expect(mayRead(policy(), join(home, '.netrc'))).toBe(true);
  });

  test('with a path that the runtime would read as a pattern is refused', async () => {
    const { environment, policy, top, write } = makeMachine();
    write('a[1]/file', '');
    const confined = confine(policy({ root: join(top, 'a[1]') }), { program: 'true', args: [], environment });
    await expect(confined).rejects.toMatchObject({ code: 'SANDBOX_UNAVAILABLE' });
  });
});

test("under auto, the file tools of the executor claude refuse the checkout's secret file", async () => {
  const { checkout, policy, write } = makeMachine();
  write('checkout/.env', 'made-up');
  const sandbox = policy({ mode: 'auto', root: checkout, secretFiles: [join(checkout, '.env')] });
  const bench = await openBench('Read', { cwd: checkout, sandbox });
  expect(await bench.use('Read', { file_path: '.env' })).toEqual({
    kind: 'refused',
    text: 'access denied: the sandbox hides .env',
  });
});

test('a strict agent submits only strict tasks', async () => {
  const { policy, root } = makeMachine();
  const drafts: unknown[] = [];
  const submit = async (tasks: readonly unknown[]) => [String(drafts.push(...tasks))];
  const bench = await openBench('Bash', { cwd: root, sandbox: policy(), swarm: { ...emptySwarm(), submit } });
  await bench.use('task_submit', { tasks: [{ id: 'a', run: 'make' }] });
  expect(drafts).toEqual([{ id: 'a', run: 'make', sandbox: 'strict' }]);
});

describe('registries', () => {
  test.each([
    {
      name: '.npmrc',
      text: '\uFEFFregistry=https://u:p@a.test/x\r\n@s:registry = "https://b.test:8443"',
      hosts: ['a.test', 'b.test:8443'],
    },
    { name: '.npmrc', text: '# registry=https://a.test\nproxy=https://b.test\nregistry=https://*.test', hosts: [] },
    { name: '.npmrc', text: 'registry=http://localhost/', hosts: ['localhost:80'] },
    { name: '.yarnrc.yml', text: 'npmScopes:\n  s:\n    npmRegistryServer: "https://a.test"', hosts: ['a.test'] },
    {
      name: 'pip.conf',
      text: '[global]\nExtra-Index-URL =\n  https://a.test\n  https://b.test\nproxy = https://c.test',
      hosts: ['a.test', 'b.test'],
    },
    {
      name: 'pyproject.toml',
      text: 'homepage = "https://b.test"\n[[tool.uv.index]]\nurl = "https://a.test"',
      hosts: ['a.test'],
    },
    { name: 'config.toml', text: '[registries.x]\nindex = "sparse+https://a.test/"', hosts: ['a.test'] },
    { name: 'env', text: 'GOPROXY=https://a.test|https://b.test,direct', hosts: ['a.test', 'b.test'] },
    {
      name: 'settings.xml',
      text: '<!-- <mirror><url>https://b.test</url></mirror> --><mirror><url>https://a.test</url></mirror>',
      hosts: ['a.test'],
    },
  ])('$name names $hosts', ({ hosts, name, text }) => {
    expect(registriesIn(name, Buffer.from(text))).toEqual(hosts);
  });

  test("those of a project's .npmrc, which npm exports, are not the user's", () => {
    const environment = { HOME: makeMachine().home, npm_config_registry: 'https://a.test' };
    expect(userRegistries(environment)).toContain('a.test');
    expect(userRegistries({ ...environment, npm_command: 'exec' })).not.toContain('a.test');
  });
});
