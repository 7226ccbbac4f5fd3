/** A home directory with made-up credentials, a checkout and a linked worktree, all in one temporary directory. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { ProgramRun } from '#base/shell/program.ts';
import { runConfined } from '#work/sandbox/confine.ts';
import { type PolicyRequest, type SandboxPolicy, sandboxPolicy } from '#work/sandbox/policy.ts';

export function makeMachine() {
  const top = mkdtempSync(join(tmpdir(), 'sandbox-'));
  onTestFinished(() => rmSync(top, { recursive: true, force: true }));
  const [home, checkout, root] = [join(top, 'home'), join(top, 'checkout'), join(top, 'work tree')];
  const environment = { PATH: process.env.PATH ?? '', HOME: home };
  const write = (path: string, text: string, mode = 0o644): void => {
    mkdirSync(dirname(join(top, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(top, path), text, { mode });
  };
  write('home/.gitconfig', '[user]\nname = Test\nemail = test@example.com\n');
  write('home/.ssh/id_ed25519', 'made-up key');
  write('home/.local/state/raft-manager/note', 'made-up decision');
  write('checkout/README.md', 'hello\n');
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: checkout, env: environment, encoding: 'utf8', stdio: 'pipe' });
  git('init');
  git('add', '.');
  git('commit', '-m', 'first');
  git('worktree', 'add', '-b', 'task', root);
  write('checkout/.git/.raft-manager/swarm/token', 'made-up token');
  const stateDirs = [join(checkout, '.git/.raft-manager/swarm')];
  const policy = (request: Partial<PolicyRequest> = {}): SandboxPolicy =>
    sandboxPolicy({ mode: 'strict', root, checkouts: [checkout, root], stateDirs, environment, ...request });
  const run = (script: string, under = policy(), more: Partial<ProgramRun> = {}) => {
    const { signal } = new AbortController();
    const command = { program: 'bash', args: ['-c', script], cwd: root, environment, timeoutMs: 60_000, signal };
    return runConfined(under, { ...command, ...more }, environment);
  };
  return { top, home, checkout, root, environment, git, write, policy, run };
}

/** Starts a server on a loopback port for the current test. Returns its `HOST:PORT`. */
export async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  onTestFinished(() => void server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
