import { generateKeyPairSync, webcrypto } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import 'reflect-metadata';
import { SubjectAlternativeNameExtension, X509CertificateGenerator } from '@peculiar/x509';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdGateway } from '#consensus/etcd/gateway.ts';
import { EtcdMembers, type EtcdOptions } from '../../support/etcd/cluster.ts';
import { openProject, type Project } from '../../support/process/harness.ts';

async function start(options: EtcdOptions = {}): Promise<EtcdMembers> {
  const etcd = await EtcdMembers.start({ size: 1, ...options });
  onTestFinished(() => etcd.stop());
  return etcd;
}

/** What `up` says with this engine; it must be one line. */
async function lineOf(project: Project, engine: string): Promise<string> {
  const { exitCode, stderr, stdout } = await project.run(['up', '--agents', '1', '--engine', engine]);
  expect({ exitCode, stdout, lines: stderr.trim().split('\n').length }).toEqual({
    exitCode: expect.toBeOneOf([1, 2, 3]),
    stdout: '',
    lines: 1,
  });
  return stderr;
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

test('no etcd there, and no trace of that address afterwards', async () => {
  const project = openProject();
  expect(await lineOf(project, 'etcd://127.0.0.1:1')).toMatch(
    /etcd at http:\/\/127\.0\.0\.1:1 is unreachable \(connect ECONNREFUSED [^)]+\); check that it is running/,
  );
  const etcd = await start();
  expect(await project.run(['up', '--agents', '1', '--engine', etcd.engine])).toMatchObject({ exitCode: 0 });
});

test('a user that is missing, wrong, or may not do it', async () => {
  const etcd = await start();
  const users = [
    ['root', 'root'],
    ['me', 'right'],
  ] as const;
  for (const [name, password] of users) {
    await etcd.operate('auth/user/add', { name, password });
    await etcd.operate('auth/role/add', { name });
    await etcd.operate('auth/user/grant', { user: name, role: name });
  }
  await etcd.operate('auth/enable', {});
  expect(await lineOf(openProject(), etcd.engine)).toMatch(
    /requires authentication; set ETCDCTL_USER and ETCDCTL_PASSWORD/,
  );
  const wrong = openProject({ ETCDCTL_USER: 'me', ETCDCTL_PASSWORD: 'wrong' });
  expect(await lineOf(wrong, etcd.engine)).toMatch(
    /failed to authenticate me; check ETCDCTL_USER and ETCDCTL_PASSWORD/,
  );
  const me = openProject({ ETCDCTL_USER: 'me', ETCDCTL_PASSWORD: 'right' });
  expect(await lineOf(me, etcd.engine)).toMatch(/denies me read and write access to the key prefix raft-manager\//);
  const { token } = await etcd.operate('auth/authenticate', { name: 'root', password: 'root' });
  const perm = { permType: 'READWRITE', key: base64('raft-manager/'), range_end: base64('raft-manager0') };
  await etcd.operate('auth/role/grant', { name: 'me', perm }, token);
  expect(await me.run(['up', '--agents', '1', '--engine', etcd.engine])).toMatchObject({ exitCode: 0 });
});

test('a certificate of an unknown authority', async () => {
  const project = openProject();
  const tls = await certificateIn(project.folder);
  const etcd = await start({ tls });
  expect(await lineOf(project, etcd.engine)).toMatch(/is not trusted \(self-signed certificate\); set ETCDCTL_CACERT/);
  expect(await lineOf(project, etcd.engine.replace('etcds', 'etcd'))).toMatch(/if it requires TLS, use etcds:/);
  const trusting = openProject({ ETCDCTL_CACERT: tls.cert });
  expect(await trusting.run(['up', '--agents', '1', '--engine', etcd.engine])).toMatchObject({ exitCode: 0 });
});

test('a client certificate with a CommonName, once authentication is enabled', async () => {
  const { folder } = openProject();
  const [tls, named] = [await certificateIn(folder, 'O=etcd'), await certificateIn(folder, 'CN=root')];
  const authorities = join(folder, 'authorities.pem');
  writeFileSync(authorities, [tls, named].map(({ cert }) => readFileSync(cert)).join('\n'));
  const etcd = await start({
    tls,
    flags: ['--client-cert-auth', '--trusted-ca-file', authorities, '--bcrypt-cost', '4'],
  });
  const projectWith = ({ cert, key }: typeof tls): Project =>
    openProject({ ETCDCTL_CACERT: tls.cert, ETCDCTL_CERT: cert, ETCDCTL_KEY: key, ETCDCTL_USER: 'root:root' });
  const files = { ca: readFileSync(tls.cert), cert: readFileSync(named.cert), key: readFileSync(named.key) };
  const gateway = new EtcdGateway({ urls: etcd.members.map(({ url }) => url), ...files });
  onTestFinished(() => gateway.close());
  await gateway.ask('auth/user/add', { name: 'root', password: 'root' });
  await gateway.ask('auth/role/add', { name: 'root' });
  await gateway.ask('auth/user/grant', { user: 'root', role: 'root' });
  await gateway.ask('auth/enable', {});
  const cause = /rejects client certificates that have a CommonName.*a certificate without one/;
  await expect(gateway.stream('watch', [{}], new AbortController().signal).next()).rejects.toThrow(cause);
  const [rejected, accepted] = [projectWith(named), projectWith(tls)];
  expect(await lineOf(rejected, etcd.engine)).toMatch(cause);
  expect(await accepted.run(['up', '--agents', '1', '--engine', etcd.engine])).toMatchObject({ exitCode: 0 });
  const checked = await rejected.run(['doctor', accepted.state]);
  expect(checked).toMatchObject({ exitCode: 1, stdout: expect.stringMatching(cause) });
});

test('a full etcd', async () => {
  const etcd = await start({ flags: ['--quota-backend-bytes', String(4 * 1024 * 1024)] });
  const value = Buffer.alloc(1_000_000, 'x').toString('base64');
  for (let key = 0, answer: object = {}; !('error' in answer); key += 1) {
    answer = await etcd.operate('kv/put', { key: base64(String(key)), value });
  }
  expect(await lineOf(openProject(), etcd.engine)).toMatch(
    /is out of space; compact and defragment it, then disarm the alarm/,
  );
});

/** A certificate for loopback, which is its own authority. */
async function certificateIn(folder: string, name = 'CN=etcd') {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pkcs8 = privateKey.export({ type: 'pkcs8', format: 'der' });
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const made = await X509CertificateGenerator.createSelfSigned({
    name,
    keys: {
      privateKey: await webcrypto.subtle.importKey('pkcs8', pkcs8, algorithm, true, ['sign']),
      publicKey: await webcrypto.subtle.importKey('spki', spki, algorithm, true, ['verify']),
    },
    signingAlgorithm: algorithm,
    notBefore: new Date(Date.now() - 60_000),
    notAfter: new Date(Date.now() + 3_600_000),
    extensions: [new SubjectAlternativeNameExtension([{ type: 'ip', value: '127.0.0.1' }])],
  });
  const files = { cert: join(folder, `${name}.pem`), key: join(folder, `${name}.key`) };
  writeFileSync(files.cert, made.toString('pem'));
  writeFileSync(files.key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  return files;
}
