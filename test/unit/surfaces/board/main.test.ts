import 'reflect-metadata';
import { webcrypto } from 'node:crypto';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { SubjectAlternativeNameExtension, X509CertificateGenerator } from '@peculiar/x509';
import { expect, test } from 'vitest';
import { type ServeOptions, serveBoard } from '#surfaces/board/main.ts';
import { testContext } from './context.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** A certificate that browsers would accept for `name`, if they trusted it. */
async function certificateFor(name: string) {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const extensions = [new SubjectAlternativeNameExtension([{ type: 'dns', value: name }])];
  const made = await X509CertificateGenerator.createSelfSigned({ name: `CN=${name}`, keys, extensions }, webcrypto);
  const key = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', keys.privateKey)).toString('base64');
  return {
    cert: Buffer.from(made.toString('pem')),
    key: Buffer.from(`-----BEGIN PRIVATE KEY-----\n${key}\n-----END PRIVATE KEY-----\n`),
  };
}

function serve(options: Partial<ServeOptions>) {
  return serveBoard({
    context: testContext(),
    by: 'ann',
    host: '127.0.0.1',
    port: 0,
    onTrouble: () => undefined,
    ...options,
  });
}

test.each([
  {
    why: 'without a certificate',
    host: '0.0.0.0',
    told: /^serving the board on 0\.0\.0\.0 requires TLS .* --tls-cert FILE --tls-key FILE/,
  },
  { why: 'by a name without a certificate', host: 'build.example', told: /needs a certificate/ },
  {
    why: 'with the certificate of another host',
    host: 'build.example',
    name: 'other.example',
    told: /is for other\.example/,
  },
])('the board is not served to other machines $why', async ({ host, name, told }) => {
  const tls = name === undefined ? undefined : await certificateFor(name);
  await expect(serve({ host, tls })).rejects.toMatchObject({ code: 'BAD_INPUT', message: told });
});

test('a key of another certificate is refused, and something else than a certificate', async () => {
  const [one, other] = [await certificateFor('localhost'), await certificateFor('localhost')];
  for (const tls of [
    { ...one, key: other.key },
    { ...one, key: one.cert },
    { ...one, cert: Buffer.from('x') },
  ]) {
    const refused = { code: 'BAD_INPUT', message: expect.stringMatching(/^--tls-(cert|key): /) };
    await expect(serve({ host: 'localhost', tls })).rejects.toMatchObject(refused);
  }
});

test('with a certificate the board speaks TLS, and answers to the name in it', async () => {
  const tls = await certificateFor('localhost');
  const board = await serve({ tls, host: 'localhost' });
  const url = new URL(board.link);
  expect(url.href).toMatch(/^https:\/\/localhost:\d+\/#[\w-]{32}$/);
  const page = await new Promise<string>((resolve, reject) => {
    request(url, { ca: tls.cert }, (response) => resolve(text(response)))
      .on('error', reject)
      .end();
  });
  expect(page).toContain('<html');
  const second = serve({ port: Number(url.port) });
  await expect(second).rejects.toMatchObject({ code: 'PORT_IN_USE' });
  await board.close();
});
