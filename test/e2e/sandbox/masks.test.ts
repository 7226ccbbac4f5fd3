/** The secret files of the user's checkouts and the tokens of public registries, as `setup` and `verify` see them. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { taskPolicy } from '#work/executors/trust/task-confinement.ts';
import type { SandboxPolicy } from '#work/sandbox/policy.ts';
import { runIn } from '#work/worktree/isolation/confinement.ts';
import { makeMachine, serve } from './machine.ts';

describe.each(['auto', 'strict'] as const)('under %s', (mode) => {
  function setUp() {
    const machine = makeMachine();
    const { checkout, environment, top } = machine;
    const policyIn = (root: string, sandboxPaths: readonly string[] = []): SandboxPolicy =>
      taskPolicy({
        environment,
        mode,
        root,
        spec: { sandboxPaths },
        swarmRoot: join(top, 'state'),
        workspace: checkout,
      });
    const run = async (script: string, policy = policyIn(machine.root)): Promise<string> => {
      const [cwd = ''] = policy.writable;
      const { signal } = new AbortController();
      const command = { program: 'bash', args: ['-c', script], cwd, environment, timeoutMs: 60_000, signal };
      return (await runIn({ path: cwd, record: top }, { mode, environment, policyIn: () => policy }, command)).stdout;
    };
    return { ...machine, policyIn, run };
  }

  test("only the listed secret files of the user's checkouts can be read", async () => {
    const { checkout, git, run, top, write } = setUp();
    git('worktree', 'add', '--detach', join(top, 'feature'));
    git('remote', 'add', 'origin', 'https://me:VALUE@forge.test/shop');
    git('clone', '.', 'module');
    git('submodule', 'add', './', 'module');
    const many = Array.from({ length: 600 }, (_, at) => `checkout/${'long'.repeat(40)}/${at}.key`);
    const hidden = ['checkout/.env', "checkout/app/[id]/it's *.pem", 'checkout/module/.env', 'feature/.env', 'vault'];
    const shown = ['checkout/.env.example', 'checkout/.env.test', 'work tree/.env'];
    for (const path of [...hidden, ...many, ...shown]) write(path, 'VALUE');
    symlinkSync('../vault', join(checkout, '.env.local'));
    write('checkout/.worktreeinclude', '/.env.test\n');
    const found = await run('cd ..; grep -Rls VALUE checkout feature vault "work tree"; git -C checkout remote -v');
    expect(found.match(/.+/g)?.toSorted()).toEqual(
      [...shown, ...['fetch', 'push'].map((use) => `origin\thttps://forge.test/shop (${use})`)].toSorted(),
    );
  });

  test('in a shared workspace, a new file is hidden and kept, and a deleted one does not return', async () => {
    const { checkout, policyIn, run, write } = setUp();
    policyIn(checkout);
    for (const name of ['.env', '.env.old']) write(`checkout/${name}`, 'VALUE');
    const policy = policyIn(checkout);
    rmSync(join(checkout, '.env.old'));
    expect(await run('grep -c VALUE .env | grep 1; echo lost >.env; rm .env; echo ran', policy)).toBe('ran\n');
    expect(readFileSync(join(checkout, '.env'), 'utf8')).toBe('VALUE');
    expect(existsSync(join(checkout, '.env.old'))).toBe(false);
  });

  test('npm installs from a private registry, and only sandboxPaths shows the token of npm', async () => {
    const { environment, home, policyIn, root, run, top, write } = setUp();
    write('package/package.json', '{"name":"left","version":"1.0.0"}');
    const tarball = execFileSync('tar', ['-cz', '-C', top, 'package'], { env: environment });
    const host: string = await serve(({ headers, url }, response) => {
      if (headers.authorization !== 'Bearer made-up') return void response.writeHead(401).end();
      const versions = { '1.0.0': { name: 'left', version: '1.0.0', dist: { tarball: `http://${host}/left.tgz` } } };
      response.end(url === '/left.tgz' ? tarball : JSON.stringify({ name: 'left', versions }));
    });
    const tokens = `//${host}/:_authToken=made-up\n//registry.npmjs.org/:_authToken=VALUE`;
    write('home/.npmrc', `registry=http://${host}/\n${tokens}\nupdate-notifier=false\n`);
    write('work tree/package.json', '{}');
    const count = 'grep -c VALUE ~/.npmrc';
    expect(await run(`npm install --silent --no-audit left@1.0.0; ls node_modules; ${count}`)).toBe('left\n0\n');
    const opened = policyIn(root, [join(home, '.npmrc')]);
    expect(await run(count, opened)).toBe('1\n');
    expect(opened.writable).not.toContain(join(home, '.npmrc'));
  });
});
