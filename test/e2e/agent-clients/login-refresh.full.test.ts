import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import type { Environment } from '#work/executors/agent-cli/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { sandboxPolicy } from '#work/sandbox/policy.ts';
import { writeFiles } from '../../support/executors/agent-cli/files.ts';
import { executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';

const HOSTS = ['platform.claude.com', 'api.anthropic.com'];
/** Makes the refreshes of clients without a common lock overlap. */
const TOKEN_LATENCY_MS = 1_000;

/** Starts a proxy on loopback that answers all HTTPS requests itself. Returns the variables that lead a client to it. */
async function startProxy(listener: RequestListener): Promise<Environment> {
  const cwd = ownFolder();
  const request = 'req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -subj /CN=mock -addext';
  execFileSync('openssl', [...request.split(' '), `subjectAltName=${HOSTS.map((host) => `DNS:${host}`).join(',')}`], {
    cwd,
    stdio: 'pipe',
  });
  const read = (name: string): Buffer => readFileSync(join(cwd, name));
  const server = createTlsServer({ key: read('key'), cert: read('cert') }, listener);
  const proxy = createServer().on('connect', (_request, socket) => {
    socket.on('error', () => undefined).write('HTTP/1.1 200 OK\r\n\r\n');
    server.emit('connection', socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  return { HTTPS_PROXY: url, NODE_EXTRA_CA_CERTS: join(cwd, 'cert') };
}

test('three processes of Claude Code under strict refresh their login once', async () => {
  const file = '.claude/.credentials.json';
  const login = {
    claudeAiOauth: { accessToken: 'old', refreshToken: 'first', expiresAt: 1, scopes: ['user:inference'] },
  };
  let refreshes = 0;
  const proxy = await startProxy((request, response) => {
    const reply = (status: number, body: object) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    request.resume();
    if (!request.url?.endsWith('/oauth/token')) {
      // An error ends the task without a model.
      const message = request.headers.authorization === 'Bearer new' ? 'got the new one' : 'got the old one';
      return reply(400, { error: { type: 'invalid_request_error', message } });
    }
    refreshes += 1;
    if (refreshes > 1) return reply(400, { error: 'invalid_grant' });
    const tokens = { access_token: 'new', refresh_token: 'second', expires_in: 28_800, scope: 'user:inference' };
    return setTimeout(reply, TOKEN_LATENCY_MS, 200, tokens);
  });
  const home = ownFolder();
  writeFiles(home, { [file]: login });
  const environment = { PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, HOME: home };
  const user = {
    ...environment,
    ...proxy,
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  };

  const results = await Promise.all(
    [ownFolder(), ownFolder(), ownFolder()].map((cwd) => {
      const sandbox = sandboxPolicy({ mode: 'strict', root: cwd, unasked: true, environment: user });
      const execution = executionOf({ prompt: 'prune', cwd, environment, sandbox, timeoutMs: 180_000 });
      return createClientExecutor(claudeCode, { environment: user }).execute(execution);
    }),
  );

  const reasons = results.map(({ reason }) => reason);
  expect({ refreshes, reasons }).toEqual({
    refreshes: 1,
    reasons: Array(3).fill(expect.stringContaining('got the new one')),
  });
  expect(readFileSync(join(home, file), 'utf8')).toContain('second');
});
