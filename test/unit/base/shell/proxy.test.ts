import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { proxyFor } from '#base/shell/proxy.ts';
import { ModelClient } from '#work/executors/anthropic-api/model-client.ts';

test.each([
  { why: 'the scheme is optional', variables: {}, proxy: 'http://p:1' },
  { why: 'lower case wins', variables: { https_proxy: 'https://q' }, proxy: 'https://q' },
  { why: 'another protocol', url: 'http://api.test' },
  { why: 'loopback', url: 'https://127.0.0.1:8' },
  { why: 'an exempt domain', variables: { NO_PROXY: 'x, .TEST' } },
  { why: 'an exempt port', variables: { no_proxy: 'api.test:443' } },
  { why: 'an exempt subnet', url: 'https://10.1.2.3', variables: { NO_PROXY: 'a/99,10.0.0.0/8' } },
  { why: 'all are exempt', variables: { NO_PROXY: '*' } },
  { why: 'similar names', variables: { NO_PROXY: 'pi.test,api.test:80' }, proxy: 'http://p:1' },
  { why: 'SOCKS', variables: { HTTPS_PROXY: 'socks5://p' } },
])('selects the proxy: $why', ({ proxy, url = 'https://api.test', variables }) => {
  expect(proxyFor(new URL(url), { HTTPS_PROXY: 'p:1', ...variables })).toBe(proxy);
});

test('the Messages API is reached through the proxy, with its login', async () => {
  const message = { id: 'm', model: 'm', role: 'assistant', content: [], usage: { input_tokens: 1, output_tokens: 1 } };
  const seen: unknown[] = [];
  const server = createServer(({ headers, url }, response) => {
    seen.push(url, headers['proxy-authorization'], headers['content-type']);
    response.writeHead(200, { connection: 'close' });
    for (const type of ['message_start', 'message_stop']) {
      response.write(`event: ${type}\ndata: ${JSON.stringify({ type, message })}\n\n`);
    }
    response.end();
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const environment = {
    ANTHROPIC_API_KEY: 'key',
    ANTHROPIC_BASE_URL: 'http://api.invalid',
    HTTP_PROXY: `http://ann:pw@127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  const answer = await new ModelClient({ environment, idleTimeoutMs: 120_000, requestTimeoutMs: 120_000 }).send(
    { model: 'm', system: '', tools: [], messages: [], maxTokens: 1 },
    { signal: new AbortController().signal, onText: () => undefined },
  );
  expect(answer).toMatchObject({ kind: 'received' });
  expect(seen).toEqual(['http://api.invalid/v1/messages', 'Basic YW5uOnB3', 'application/json']);
});
