import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { git, runGit } from '#base/shell/git.ts';
import { findRefusedContent, gitFailureKind } from '#base/shell/git-errors.ts';
import { listRemote, pushRefs } from '#work/git/remote-refs.ts';
import { ownFolder } from '../../../support/shell/playground.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

// Where git's translations are installed, these select German.
beforeEach(() => {
  vi.stubEnv('LANG', 'C.UTF-8');
  vi.stubEnv('LANGUAGE', 'de');
  vi.stubEnv('LC_ALL', undefined);
  return () => void vi.unstubAllEnvs();
});

function repository(): string {
  const cwd = ownFolder();
  git(['init', '--quiet'], { cwd });
  return cwd;
}

/** The arguments with which git runs a script as its own child. */
const aliasFor = (script: string): string[] => ['-c', `alias.fail=!${script}`, 'fail'];

test.each([
  { why: 'an unknown commit', args: ['cat-file', '-p', 'missing'], kind: 'git' },
  { why: "a package manager's lock file", args: ['cat-file', '-p', 'web/yarn.lock'], kind: 'git' },
  { why: 'a locked index', args: ['read-tree', '--empty'], kind: 'contention' },
  { why: 'a signal', args: aliasFor('kill -KILL $PPID'), kind: 'killed' },
  {
    why: 'a full disk',
    args: aliasFor('echo No space left on device >&2; exit 1'),
    kind: 'disk-full',
    code: 'DISK_FULL',
  },
])('$why has the kind $kind', async ({ args, code = 'BAD_INPUT', kind }) => {
  const cwd = repository();
  writeFileSync(join(cwd, '.git/index.lock'), '');
  await expect(runGit(args, { cwd })).rejects.toMatchObject({ code, kind });
  expect(() => git(args, { cwd })).toThrow(expect.objectContaining({ code: 'BAD_INPUT', kind }));
});

test.each([
  { status: 503, code: 'UNAVAILABLE', kind: 'unavailable', ofRun: 'unavailable' },
  { status: 403, code: 'BAD_INPUT', kind: 'git', ofRun: 'service' },
  { status: 404, code: 'BAD_INPUT', kind: 'git', ofRun: 'service' },
])('HTTP $status from a remote has the code $code and the kind $kind', async ({ code, kind, ofRun, status }) => {
  const server = createServer((_, response) => response.writeHead(status).end()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a.git`;
  const run = { cwd: repository(), settings: ['http.proxy='] };
  await expect(runGit(['ls-remote', url], run)).rejects.toMatchObject({ code, kind });
  git(['remote', 'add', 'origin', url], run);
  git(['config', 'http.proxy', ''], run);
  const place = { repository: run.cwd, root: run.cwd, run: 'r1' };
  await expect(listRemote(place, 'refs/heads/*', { remote: 'origin' })).rejects.toMatchObject({ code, kind: ofRun });
});

test.each([
  { why: 'a path without a repository', url: 'missing.git' },
  { why: 'an unknown scheme', url: 'htp://127.0.0.1/a.git' },
  { why: 'a malformed URL', url: 'http://[127.0.0.1/a.git' },
])('$why is for the user to correct', async ({ url }) => {
  const cwd = repository();
  git(['remote', 'add', 'origin', url], { cwd });
  const listed = listRemote({ repository: cwd, root: cwd, run: 'r1' }, 'refs/heads/*', { remote: 'origin' });
  await expect(listed).rejects.toMatchObject({ code: 'BAD_INPUT' });
});

test.each([
  { output: 'client_loop: send disconnect: Broken pipe', kind: 'unavailable' },
  { output: 'Connection to git.example closed by remote host.', kind: 'unavailable' },
  { output: 'error: RPC failed; curl 92 HTTP/2 stream 5 was not closed cleanly', kind: 'unavailable' },
  { output: 'error: RPC failed; HTTP 413 curl 22 The requested URL returned error: 413', kind: 'git' },
  { output: 'remote: Internal Server Error        ', kind: 'unavailable' },
  { output: 'remote: fatal error in commit_refs        ', kind: 'unavailable' },
  { output: ' ! [remote rejected] a -> a (Internal Server Error)', kind: 'unavailable' },
  { output: ' ! [remote failure]  a -> a (remote failed to report status)', kind: 'unavailable' },
  {
    output: ' ! [remote rejected] a -> a (Unable to determine if workflow can be created or updated due to timeout)',
    kind: 'unavailable',
  },
  { output: ' ! [remote rejected] a -> a (push declined due to repository rule violations)', kind: 'git' },
  { output: 'FAIL: expected OK, but got Internal Server Error', kind: 'git' },
])('a push that ends with "$output" has the kind $kind', ({ kind, output }) => {
  expect(gitFailureKind(`${output}\nfatal: the remote end hung up unexpectedly`, 'push')).toBe(kind);
});

test('a fault of GitHub is an outage for a shared run too', async () => {
  const [cwd, remote] = [repository(), repository()];
  git(['remote', 'add', 'origin', remote], { cwd });
  git(['-c', 'user.name=a', '-c', 'user.email=a@example.test', 'commit', '--allow-empty', '-m', 'a'], { cwd });
  mkdirSync(join(remote, '.git/hooks'), { recursive: true });
  writeFileSync(join(remote, '.git/hooks/update'), '#!/bin/sh\necho Internal Server Error; exit 1', { mode: 0o755 });
  const place = { repository: cwd, root: cwd, run: 'r1' };
  const pushed = pushRefs(place, [{ ref: 'refs/heads/a', to: 'HEAD' }], { remote: 'origin' });
  await expect(pushed).rejects.toMatchObject({ kind: 'unavailable' });
});

test('a host that a filter cannot reach is no outage of the remote', async () => {
  const filtered = new TestRepository();
  filtered.commit({ '.gitattributes': '*.bin filter=large\n', 'a.bin': 'a\n' });
  const said = 'ssh: Could not resolve hostname store.invalid';
  const settings = [`filter.large.smudge=echo ${said} >&2; exit 1`, 'filter.large.required=true'];
  const checkout = runGit(['checkout-index', '--prefix=copy/', 'a.bin'], {
    cwd: filtered.top,
    hooks: 'configured',
    settings,
  });
  await expect(checkout).rejects.toMatchObject({ kind: 'git', message: expect.stringContaining(said) });
});

test("git answers in English, and the programs that it starts keep the user's locale", async () => {
  const cwd = repository();
  const args = aliasFor('echo "$LANG $LANGUAGE [$LC_ALL]" >&2; git cat-file -p missing');
  const message = expect.stringContaining('C.UTF-8 de []\nfatal: Not a valid object name');
  await expect(runGit(args, { cwd, hooks: 'configured' })).rejects.toMatchObject({ message });
  expect(() => git(args, { cwd })).toThrow(expect.objectContaining({ message }));
});

test.each([
  { said: "error: File data/a b.db is 667.12 MB; this exceeds GitHub's file size limit of 100.00 MB", commits: [] },
  { said: '- File path is restricted\n  Found 1 violation:\n\n  data/a b.db', commits: [] },
  { said: `  - commit: ${'a'.repeat(40)}\n    path: data/a b.db:12`, commits: ['a'.repeat(40)] },
])('a refusal of content names its path: $said', ({ commits, said }) => {
  // Git pads the lines of a remote.
  const found = findRefusedContent(said.replace(/^.*$/gm, 'remote: $&        '));
  expect(found).toEqual({ commits, paths: expect.arrayContaining(['data/a b.db']) });
  expect(found.paths).not.toContain('b.db');
});
