import { expect, test } from 'vitest';
import { networkErrorIn } from '#base/shell/network-errors.ts';

const URL = 'http://registry.test/a';

test.each([
  ['npm', 'npm error code E503'],
  ['npm', 'npm error code ECONNRESET'],
  ['pnpm', `Failed to resolve dependency tree: GET ${URL}: Service Unavailable - 503`],
  ['yarn', '➤ YN0001: │ RequestError: read ECONNRESET'],
  ['bun', `error: GET ${URL} - 503`],
  ['bun', 'error: ConnectionClosed downloading package manifest a'],
  ['pip', "WARNING: Retrying (Retry(total=0)) after connection broken by 'ProtocolError('Connection aborted.')': /a/"],
  ['uv', `cause: HTTP status server error (503 Service Unavailable) for url (${URL})`],
  ['cargo', `failed to get successful HTTP response from \`${URL}\` (127.0.0.1), got 503`],
  ['go', `go: a@v1.0.0: Get "${URL}": dial tcp: lookup registry.test: no such host`],
  ['maven', `[ERROR] Could not transfer artifact a:b:pom:1: transfer failed for ${URL}: Connection reset`],
  ['curl', 'curl: (22) The requested URL returned error: 503'],
  ['git', `fatal: unable to access '${URL}': Recv failure: Connection reset by peer`],
])('%s reports an outage as %s', (_tool, line) => {
  expect(networkErrorIn(`installing\n${line}\nfailed\n`)).toBe(line);
});

test.each([
  `npm error code E404\nnpm error 404 Not Found - GET ${URL}`,
  'npm error code E401',
  'npm error code EJSONPARSE\nnpm error Unexpected token at position 503',
  `npm warn fetch ${URL} attempt 1 failed with ECONNRESET\nnpm error code ERESOLVE`,
  'curl: (22) The requested URL returned error: 404',
  'bash: line 1: pnpm: command not found',
  'psql: error: connection to server at "localhost", port 5432 failed: Connection refused',
])('%j is no outage', (output) => {
  expect(networkErrorIn(output)).toBeUndefined();
});

test('the line that is shown has a URL without credentials', () => {
  const output = 'npm error code E503\n503 Service Unavailable - GET http://ann:made-up@registry.test/a?token=made-up';
  expect(networkErrorIn(output)).toBe(`503 Service Unavailable - GET ${URL}`);
});
