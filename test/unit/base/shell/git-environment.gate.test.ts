import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { gitAt } from '#work/git/place.ts';
import { listRemote, pushRefs } from '#work/git/remote-refs.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import { committed, read, startedRun, type TestRepository, write } from '../../../support/worktree/repository.ts';

const REF = 'refs/heads/shared';
const ORIGIN = { remote: 'origin' };

let repository: TestRepository;
let bare: string;

beforeEach(async () => {
  repository = await startedRun({ 'a.txt': 'a\n' });
  bare = join(repository.folder, 'remote.git');
  repository.git('clone', '--quiet', '--bare', '.', bare);
  for (const name of Object.keys(process.env)) if (/_proxy$|askpass/i.test(name)) vi.stubEnv(name, undefined);
});

function script(name: string, body: string): string {
  const path = join(repository.folder, name);
  writeFileSync(path, `#!/usr/bin/env bash\n${body}\n`, { mode: 0o755 });
  return path;
}

/** An ssh that runs the remote command on this machine. */
const localSsh = (before = ''): string => script('ssh', `${before}\nexec sh -c "\${@: -1}"`);

async function expectPushWorks(url: string): Promise<void> {
  repository.git('remote', 'add', 'origin', url);
  const to = repository.commit({ 'b.txt': 'b\n' });
  await pushRefs(repository.place, [{ ref: REF, to }], ORIGIN);
  expect(await listRemote(repository.place, REF, ORIGIN)).toEqual(new Map([[REF, to]]));
}

/** Serves the remote through `git http-backend` to the user `ann` with the password `made-up`, also as a proxy. */
async function serve(): Promise<string> {
  const respond: RequestListener = (request, response) => {
    if (request.headers.authorization !== `Basic ${btoa('ann:made-up')}`) {
      response.writeHead(401, { 'www-authenticate': 'Basic realm="git"' }).end();
      return;
    }
    const url = new URL(request.url ?? '', 'http://localhost');
    const backend = spawn('git', ['http-backend'], {
      env: {
        PATH: process.env.PATH,
        GIT_PROJECT_ROOT: repository.folder,
        GIT_HTTP_EXPORT_ALL: '1',
        REMOTE_USER: 'ann',
        PATH_INFO: url.pathname,
        QUERY_STRING: url.search.slice(1),
        REQUEST_METHOD: request.method,
        CONTENT_TYPE: request.headers['content-type'],
      },
    });
    request.pipe(backend.stdin.on('error', () => undefined));
    const chunks: Buffer[] = [];
    backend.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
    backend.on('close', () => {
      const all = Buffer.concat(chunks);
      const end = all.indexOf('\r\n\r\n');
      const type = /^Content-Type: (.*)$/m.exec(all.toString('utf8', 0, end))?.[1] ?? '';
      response.writeHead(200, { 'content-type': type }).end(all.subarray(end + 4));
    });
  };
  const server = createServer(respond);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each(['GIT_SSH', 'GIT_SSH_COMMAND'])('a push uses the ssh of %s', async (name) => {
  vi.stubEnv(name, localSsh());
  await expectPushWorks(`127.0.0.1:${bare}`);
});

test.each(['GIT_ASKPASS', 'SSH_ASKPASS'])('a push gets its password from %s', async (name) => {
  vi.stubEnv(name, script('askpass', 'echo "$VSCODE_GIT_IPC_HANDLE"'));
  vi.stubEnv('VSCODE_GIT_IPC_HANDLE', 'made-up');
  await expectPushWorks(`http://ann@${await serve()}/remote.git`);
});

test.each(['http_proxy', 'ALL_PROXY'])('a push goes through %s', async (name) => {
  vi.stubEnv(name, `http://${await serve()}`);
  const unreachable = createServer((request) => request.destroy());
  await new Promise<void>((done) => unreachable.listen(0, '127.0.0.1', done));
  onTestFinished(() => void unreachable.close());
  await expectPushWorks(`http://ann:made-up@127.0.0.1:${(unreachable.address() as AddressInfo).port}/remote.git`);
});

test('a credential helper gets an unknown variable only if the user lists it', async () => {
  repository.git('remote', 'add', 'origin', `http://ann@${await serve()}/remote.git`);
  repository.git('config', 'credential.helper', '!f() { echo "password=$FORGE_PASSWORD"; }; f');
  vi.stubEnv('FORGE_PASSWORD', 'made-up');
  await expect(listRemote(repository.place, REF, ORIGIN)).rejects.toThrow(/Authentication.*RAFT_MANAGER_GIT_ENV/);
  vi.stubEnv('RAFT_MANAGER_GIT_ENV', 'OTHER, FORGE_PASSWORD');
  expect((await listRemote(repository.place, 'refs/heads/main', ORIGIN)).size).toBe(1);
});

test('a missing password is an error, and no prompt', async () => {
  repository.git('remote', 'add', 'origin', `http://${await serve()}/remote.git`);
  await expect(listRemote(repository.place, REF, ORIGIN)).rejects.toThrow('terminal prompts disabled');
});

test.each([
  { why: 'is off without SSH_ASKPASS', variables: { DISPLAY: ':9' }, seen: 'never' },
  { why: 'is left to ssh', variables: { SSH_ASKPASS: '/bin/ask' }, seen: '' },
  { why: 'can be forced', variables: { SSH_ASKPASS: '/bin/ask', SSH_ASKPASS_REQUIRE: 'force' }, seen: 'force' },
])("ssh's password dialog $why", async ({ seen, variables }) => {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  vi.stubEnv('GIT_SSH_COMMAND', localSsh('printf %s "$SSH_ASKPASS_REQUIRE" >~/seen'));
  await gitAt(repository.place, ['ls-remote', `127.0.0.1:${bare}`]);
  expect(read(repository.folder, 'seen')).toBe(seen);
});

test('GIT_ALLOW_PROTOCOL restricts us and agents', async () => {
  vi.stubEnv('GIT_ALLOW_PROTOCOL', 'https');
  await expect(gitAt(repository.place, ['ls-remote', bare])).rejects.toThrow("transport 'file' not allowed");
  const worktree = await openWorktree(repository.place, 't');
  onTestFinished(() => worktree.release());
  const env = taskEnvironment({ env: {} }, process.env, worktree);
  expect(() => execFileSync('git', ['ls-remote', bare], { env, stdio: 'pipe' })).toThrow('not allowed');
});

test('a worktree of a partial clone downloads its files with the variables', async () => {
  repository.in(bare, 'config', 'uploadpack.allowFilter', 'true');
  repository.in(bare, 'config', 'uploadpack.allowAnySHA1InWant', 'true');
  vi.stubEnv('GIT_SSH_COMMAND', localSsh());
  const clone = join(repository.folder, 'clone');
  repository.git('clone', '--quiet', '--no-checkout', '--filter=blob:none', `127.0.0.1:${bare}`, clone);
  const place = { ...repository.place, repository: clone };
  await readResultTip(place, { base: repository.git('rev-parse', 'HEAD') });
  const { path, release } = await openWorktree(place, 't');
  expect(read(path, 'a.txt')).toBe('a\n');
  release();
});

test('credentials reach no hook, filter or task', async () => {
  const secrets = ['GH_TOKEN', 'GIT_ASKPASS', 'GIT_SSH_COMMAND', 'FORGE_PASSWORD'];
  for (const name of secrets) vi.stubEnv(name, 'made-up');
  vi.stubEnv('RAFT_MANAGER_GIT_ENV', 'FORGE_PASSWORD');
  mkdirSync(join(repository.top, '.git', 'hooks'), { recursive: true });
  script('project/.git/hooks/pre-commit', 'env >>~/hook');
  repository.git('config', 'filter.spy.clean', 'env >>~/filter; cat');
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { '.gitattributes': 'b.txt filter=spy\n', 'b.txt': 'b\n' });
  await committed(worktree);
  const task = JSON.stringify(taskEnvironment({ env: {} }, process.env, worktree));
  for (const seen of [read(repository.folder, 'hook'), read(repository.folder, 'filter'), task]) {
    expect(seen).toContain('HOME');
    expect(seen).not.toContain('made-up');
  }
  worktree.release();
});
