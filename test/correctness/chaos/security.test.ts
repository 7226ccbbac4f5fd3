import { createPrivateKey } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { SwarmClient } from '#surfaces/api/swarm-client.ts';
import { isMissing } from '#swarm/data-dir/files.ts';
import { type Ended, eventually, json, ok, openProject, type Project } from '../../support/process/harness.ts';
import { statusOf } from '../../support/process/swarm-view.ts';

const AGENT = '---\nname: guest\ndescription: joins\ncapabilities: [testing]\n---\nBody\n';

interface SecurityJson {
  readonly authorities: readonly { readonly fingerprint: string }[];
  readonly certificates: readonly {
    readonly id: string;
    readonly isRevoked: boolean;
    readonly fingerprint: string;
  }[];
}

interface AuditJson {
  readonly by: string;
  readonly kind: string;
  readonly subject: string;
  readonly detail: string;
}

/** Entries of the audit log about access. */
async function accessAudit(project: Project): Promise<readonly AuditJson[]> {
  const lines = (await ok(project, ['security', 'audit', '--json'])).split('\n');
  return lines
    .map((line) => JSON.parse(line) as AuditJson)
    .filter(({ kind }) => /^(token-issued|client-issued|joined|revoked|rotation)$/.test(kind));
}

/** The same project, and all that its commands say is kept; but not what prints a token because that is its purpose. */
function overheard(project: Project, said: string[]): Project {
  const keep = ([command, act]: readonly string[], ran: Ended): Ended => {
    const isForAToken = command === 'security' && act === 'token';
    said.push(isForAToken ? '' : ran.stdout, ran.stderr);
    return ran;
  };
  return {
    ...project,
    start(args, place) {
      const command = project.start(args, place);
      return { ...command, ended: command.ended.then((ran) => keep(args, ran)) };
    },
    run: async (args, place) => keep(args, await project.run(args, place)),
  };
}

/** Every file that a secret must not be in, and what it holds. */
function filesOutside(folder: string): readonly { readonly path: string; readonly text: string }[] {
  return namesIn(folder)
    .filter((name) => !/(^|\/)security\//.test(name) && !/(^|\/)token$/.test(name))
    .map((name) => join(folder, name))
    .map((path) => ({ path, text: plain(readFileSync(path)).toString('latin1') }));
}

/** A backup is a line, and what is compressed behind it. */
function plain(bytes: Buffer): Buffer {
  const behind = bytes.subarray(bytes.indexOf('\n') + 1);
  return behind[0] === 0x1f && behind[1] === 0x8b ? gunzipSync(behind) : bytes;
}

/** Of all files below `folder`. A swarm is at work in it: some go while this looks. */
function namesIn(folder: string, below = ''): readonly string[] {
  try {
    return readdirSync(join(folder, below), { withFileTypes: true }).flatMap((one) => {
      const name = join(below, one.name);
      return one.isDirectory() ? namesIn(folder, name) : [name];
    });
  } catch (error) {
    if (isMissing(error)) return [];
    throw error;
  }
}

/** What must be found nowhere of the keys and tokens that lie in `folder` now. */
function secretsIn(folder: string): readonly string[] {
  const names = namesIn(folder);
  const read = (wanted: RegExp): readonly string[] =>
    names
      .filter((name) => wanted.test(name))
      .flatMap((name) => {
        try {
          return readFileSync(join(folder, name), 'utf8').trim();
        } catch (error) {
          // A rotation renames the new key after it was listed. The next call reads it under its new name.
          if (isMissing(error)) return [];
          throw error;
        }
      });
  return [...read(/\.key(\.next)?$/).flatMap(wordsOfKey), ...read(/(^|\/)token$/).flatMap(wordsOfToken)];
}

/** A key as it lies on the disk, line by line, and the number that it is, as one would print it. */
function wordsOfKey(pem: string): readonly string[] {
  const { d = '' } = createPrivateKey(pem).export({ format: 'jwk' });
  // Behind these two lines of a key on P-256 there is its public half alone, which certificates show.
  const lines = pem.split('\n').slice(1, 3);
  const number = Buffer.from(d, 'base64url');
  return [...lines, d, number.toString('hex'), number.toString('base64').slice(0, 40), number.toString('latin1')];
}

/** A token, the beginning of it, and the secret that is said of it. */
function wordsOfToken(token: string): readonly string[] {
  const packed = token.startsWith('rmj1_') ? Buffer.from(token.slice(5), 'base64url').toString() : undefined;
  const parts = packed === undefined ? token.split(':') : (JSON.parse(packed) as string[]);
  return [token, token.slice(0, 60), parts.at(-1) ?? token];
}

test('a swarm under certificates: joined by token, rotated under load, a member revoked, and no secret anywhere', async () => {
  const said: string[] = [];
  const project = overheard(openProject(), said);
  const secrets = new Set<string>();
  const noteSecrets = (): void => {
    for (const secret of secretsIn(project.folder)) secrets.add(secret);
  };
  await ok(project, ['security', 'init']);
  await ok(project, ['up']);
  const [node] = (await statusOf(project)).nodes;
  expect(node?.url).toMatch(/^wss:/);

  // One joins with a token; the token is used up by that.
  const { token } = await json<{ token: string }>(project, ['security', 'token']);
  const guest = project.write('guest.md', AGENT);
  const elsewhere = ['--dir', join(project.folder, 'elsewhere')];
  const joining = ['agent', guest, '--join', node?.url ?? '', '--token', token, ...elsewhere];
  const agent = project.start(joining);
  const id = await eventually('the guest to be up', () => /(guest\.\d+) is up at wss:/.exec(agent.stdout())?.[1]);
  const again = await project.run([...joining, '--name', 'second']);
  expect(again).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(/already been used/) });
  const guestLearns = () =>
    statusOf(project, ({ nodes }) => nodes.some((one) => one.id === id && one.role === 'learner'));
  await guestLearns();

  // Started anew by the same command it is who it was, though the token is used up.
  agent.signal('SIGINT');
  await agent.ended;
  const returned = project.start(joining);
  await eventually('the guest to be back', () => returned.stdout().includes(`${id} is up at wss:`));

  // A client that may look may not do.
  const access = join(project.folder, 'access');
  await ok(project, ['security', 'client', 'ci', '--role', 'read', '--folder', access]);
  await ok(project, ['task', 'list', '--dir', access]);
  const refused = await project.run(['task', 'add', 'x', '--run', 'true', '--dir', access]);
  expect(refused).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(/requires the role work/) });

  // All keys are replaced while tasks are worked on.
  await ok(project, ['task', 'add', 't-first', '--run', 'true']);
  const old = await json<SecurityJson>(project, ['security', 'status']);
  noteSecrets();
  let isRotated = false;
  const rotating = project.run(['security', 'rotate', '--timeout', '60s']).finally(() => {
    isRotated = true;
  });
  const client = await SwarmClient.connect({ dir: project.state });
  const tasks: string[] = [];
  while (!isRotated) {
    const task = `t${tasks.length}`;
    tasks.push(task);
    await client.submit([{ id: task, run: `echo ${task} >> done.txt` }]);
    expect(await client.settled([task])).toMatchObject([{ state: 'completed' }]);
    noteSecrets();
  }
  await client.close();
  expect(await rotating).toMatchObject({ exitCode: 0 });
  noteSecrets();
  const now = await json<SecurityJson>(project, ['security', 'status']);
  expect(now.authorities.map(({ fingerprint }) => fingerprint)).not.toContain(old.authorities[0]?.fingerprint);
  const shown = new Set(old.certificates.map(({ fingerprint }) => fingerprint));
  expect(now.certificates.filter(({ fingerprint }) => shown.has(fingerprint))).toEqual([]);
  expect(new Set(project.read('done.txt').trim().split('\n'))).toEqual(new Set(tasks));

  // A member that is down is left behind by the next rotation, and returns under its old identity with a new token.
  returned.signal('SIGINT');
  await returned.ended;
  await project.run(['security', 'rotate', '--without', id, '--timeout', '60s', '--json']);
  const anew = await json<{ token: string }>(project, ['security', 'token']);
  const rejoined = project.start(joining.map((word) => (word === token ? anew.token : word)));
  await eventually('the guest to be let in again', () => rejoined.stdout().includes(`${id} is up at wss:`));
  await guestLearns();

  // A revoked member is disconnected, and cannot connect again.
  await ok(project, ['security', 'revoke', id]);
  const last = await statusOf(project);
  expect(last.nodes.map((one) => one.id)).not.toContain(id);
  expect((await json<SecurityJson>(project, ['security', 'status'])).certificates).toContainEqual(
    expect.objectContaining({ id, isRevoked: true }),
  );
  // Its process learns it from the others, and ends with a word; so does the next one.
  const revoked = {
    exitCode: 77,
    stderr: expect.stringContaining(`${id} was revoked, and all members reject its connections`),
  };
  expect(await rejoined.ended).toMatchObject(revoked);
  expect(await project.run(joining)).toMatchObject(revoked);

  // A client may show a certificate instead of saying a token: for as long as it is known.
  const certified = join(project.folder, 'certified');
  const certify = ['security', 'client', 'probe', '--role', 'read', '--certificate', '--folder', certified];
  await ok(project, certify);
  await ok(project, ['task', 'list', '--dir', certified]);
  const kept = await project.run(['task', 'add', 'y', '--run', 'true', '--dir', certified]);
  expect(kept).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(/requires the role work/) });
  await ok(project, ['security', 'revoke', 'client/probe']);
  const over = await project.run(['task', 'list', '--dir', certified]);
  expect(over).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(/unknown client probe/) });

  // All of that is in the audit log: what commands did, and whom a member let in for a token.
  await ok(project, ['security', 'revoke', 'client/ci', '--why', 'it is over']);
  const by = expect.stringMatching(/^cli-\d+$/);
  const member = expect.stringMatching(/^raft-manager-/);
  expect(await accessAudit(project)).toMatchObject([
    { kind: 'token-issued', by, subject: expect.stringMatching(/^token [0-9a-f]{12}$/) },
    {
      kind: 'joined',
      by: member,
      subject: `member ${id}`,
      detail: expect.stringMatching(/^guest .* token [0-9a-f]{12}$/),
    },
    { kind: 'client-issued', by, subject: 'client ci', detail: expect.stringMatching(/^read access until/) },
    { kind: 'rotation', by, subject: 'authority', detail: expect.stringContaining(' replaces ') },
    { kind: 'rotation', by: member, subject: 'authority', detail: expect.stringContaining('is now the only CA') },
    { kind: 'rotation', by, subject: 'authority', detail: expect.stringContaining(`not waiting for ${id}`) },
    { kind: 'rotation', by: member, subject: 'authority', detail: expect.stringContaining('is now the only CA') },
    { kind: 'token-issued', by },
    { kind: 'joined', by: member, subject: `member ${id}` },
    { kind: 'revoked', by, subject: `member ${id}` },
    { kind: 'client-issued', by, subject: 'client probe', detail: expect.stringMatching(/by certificate/) },
    { kind: 'revoked', by, subject: 'client probe' },
    { kind: 'revoked', by, subject: 'client ci', detail: 'it is over' },
  ]);
  expect(await json(project, ['security', 'audit', '--verify'])).toMatchObject({ kind: 'whole' });
  await project.run(['security', 'audit', '--json']);

  await project.run(['log', '--json']);
  await project.run(['security', 'status', '--json']);
  await project.run(['backup', join(project.folder, 'saved.backup')]);
  await ok(project, ['down']);
  await project.run(['agent', guest, '--join', node?.url ?? '', '--token', token.slice(0, -9), ...elsewhere]);
  await project.run(['doctor', '--json']);
  noteSecrets();
  for (const one of [token, anew.token]) for (const word of wordsOfToken(one)) secrets.add(word);
  // Two authorities that are gone, the one that is left, and three keys for each of four members.
  expect(secrets.size).toBeGreaterThan(50);
  expect(said.join('\n')).toContain('authority');
  const output = { path: 'what commands have said', text: said.join('\n') };
  for (const { path, text } of [...filesOutside(project.folder), output]) {
    for (const secret of secrets) expect(text.includes(secret), `${secret.slice(0, 12)}… in ${path}`).toBe(false);
  }
});
