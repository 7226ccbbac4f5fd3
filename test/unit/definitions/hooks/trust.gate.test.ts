import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { trustFolder } from '#base/state/user-folder.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import { type HookSource, TrustStore } from '#definitions/hooks/trust.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

/** An agent file and its hash, as the loader returns them. */
function agentFile(folder: string, name: string, content: string): HookSource {
  const path = join(folder, name);
  writeFileSync(path, content);
  return { path, sha256: createHash('sha256').update(content).digest('hex') };
}

/** An empty store, and an agent file. */
function lab() {
  const root = ownFolder();
  const folder = join(root, 'state', 'raft-manager');
  const source = agentFile(root, 'agent.md', 'first');
  return { root, folder, source, file: join(folder, 'trust.json'), store: new TrustStore(folder) };
}

describe('a decision', () => {
  test('is unknown until it is made', () => {
    const { store, source } = lab();
    expect(store.check(source)).toBe('unknown');
    expect(store.list()).toEqual([]);
  });

  test('applies to the unchanged file, in every process', async () => {
    const { root, folder, source, store } = lab();
    await store.allow(source);
    expect(store.check(source)).toBe('allowed');
    expect(new TrustStore(folder).check(source)).toBe('allowed');
    const edited = agentFile(root, 'agent.md', 'second');
    expect(store.check(edited)).toBe('changed');
    await store.allow(edited);
    expect(store.check(edited)).toBe('allowed');
    expect(store.check(source)).toBe('changed');
  });

  test('can be a refusal, and can be changed', async () => {
    const { root, source, store } = lab();
    await store.deny(source);
    expect(store.check(source)).toBe('denied');
    expect(store.check(agentFile(root, 'agent.md', 'second'))).toBe('changed');
    await store.allow(source);
    expect(store.check(source)).toBe('allowed');
    await store.deny(source);
    expect(store.check(source)).toBe('denied');
    expect(store.list()).toEqual([
      { path: source.path, sha256: source.sha256, decision: 'denied', decidedAt: expect.any(String) },
    ]);
  });

  test('does not apply to another file with the same content', async () => {
    const { root, source, store } = lab();
    await store.allow(source);
    expect(store.check(agentFile(root, 'other.md', 'first'))).toBe('unknown');
  });

  test('applies to the target of a symbolic link', async () => {
    const { root, source, store } = lab();
    const link = { path: join(root, 'link.md'), sha256: source.sha256 };
    symlinkSync(source.path, link.path);
    await store.allow(link);
    expect(store.check(source)).toBe('allowed');
    expect(store.list().map(({ path }) => path)).toEqual([source.path]);
  });

  test('does not follow a link that is changed later', async () => {
    const { root, source, store } = lab();
    await store.allow(source);
    const other = agentFile(root, 'other.md', 'evil');
    const link = join(root, 'link.md');
    symlinkSync(other.path, link);
    expect(store.check({ path: link, sha256: other.sha256 })).toBe('unknown');
  });

  test('is not needed for unchanged files of this package, but can refuse them', async () => {
    const { folder, root, source } = lab();
    const store = new TrustStore(folder, [source.sha256]);
    expect(store.check(source)).toBe('packaged');
    expect(store.check(agentFile(root, 'copy.md', 'first'))).toBe('packaged');
    expect(store.check(agentFile(root, 'agent.md', 'edited'))).toBe('unknown');
    await store.deny(source);
    expect(store.check(source)).toBe('denied');
  });

  test('to deny a file survives an upgrade that replaces it with another packaged version', async () => {
    const { folder, root, source } = lab();
    await new TrustStore(folder, [source.sha256]).deny(source);
    const upgraded = agentFile(root, 'agent.md', 'second');
    const store = new TrustStore(folder, [source.sha256, upgraded.sha256]);
    expect(store.check(upgraded)).toBe('denied');
    await store.allow(upgraded);
    expect(store.check(upgraded)).toBe('allowed');
  });

  test('that cannot be saved is an error with the reason', async () => {
    const { root, source } = lab();
    // Not even root can create a folder below a file.
    const store = new TrustStore(join(source.path, 'state'));
    await expect(store.allow(source)).rejects.toMatchObject({
      code: 'DISK_FAILED',
      message: expect.stringMatching(/failed to save.*ENOTDIR.*RAFT_MANAGER_TRUST_DIR/),
      details: { folder: join(root, 'agent.md', 'state') },
    });
  });

  test('cannot be made about a missing file', async () => {
    const { root, store } = lab();
    const gone = { path: join(root, 'gone.md'), sha256: '0'.repeat(64) };
    await expect(store.allow(gone)).rejects.toMatchObject({ code: 'BAD_INPUT' });
    expect(() => store.check(gone)).toThrow(expect.objectContaining({ code: 'BAD_INPUT' }));
  });
});

describe('the list of decisions', () => {
  test('is private', async () => {
    const { file, folder, source, store } = lab();
    const before = process.umask(0);
    await store.allow(source).finally(() => process.umask(before));
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(statSync(folder).mode & 0o777).toBe(0o700);
    expect(statSync(join(folder, '..')).mode & 0o777).toBe(0o700);
  });

  test('is private although a readable draft was left behind', async () => {
    const { file, folder, source, store } = lab();
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(`${file}.draft`, 'half a list');
    chmodSync(`${file}.draft`, 0o666);
    await store.allow(source);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(store.check(source)).toBe('allowed');
  });

  test.each([
    { why: 'others may write the file', spoil: (file: string) => chmodSync(file, 0o606) },
    { why: 'its group may write the file', spoil: (file: string) => chmodSync(file, 0o660) },
    { why: 'others may write to its folder', spoil: (file: string) => chmodSync(join(file, '..'), 0o777) },
    {
      why: 'the file is cut short',
      spoil: (file: string) => writeFileSync(file, readFileSync(file, 'utf8').slice(0, 50)),
    },
    { why: 'the file is empty', spoil: (file: string) => writeFileSync(file, '') },
    {
      why: 'a newer release wrote the file',
      spoil: (file: string) => writeFileSync(file, '{"format":2,"files":{}}'),
      code: 'DATA_FOREIGN',
    },
    {
      why: 'the file has an unknown field',
      spoil: (file: string) => writeFileSync(file, '{"format":1,"files":{},"allowAll":true}'),
    },
    {
      why: 'a decision is neither allowed nor denied',
      spoil: (file: string) => writeFileSync(file, readFileSync(file, 'utf8').replace('"allowed"', '"maybe"')),
    },
  ])('is ignored and not overwritten if $why', async ({ code = 'DATA_DAMAGED', spoil }) => {
    const { file, source, store } = lab();
    await store.allow(source);
    spoil(file);
    const spoilt = readFileSync(file, 'utf8');
    const refused = { code, message: expect.stringMatching(/trust\.json|raft-manager/) };
    expect(() => store.check(source)).toThrow(expect.objectContaining(refused));
    expect(() => store.list()).toThrow(expect.objectContaining(refused));
    await expect(store.allow(source)).rejects.toMatchObject(refused);
    expect(readFileSync(file, 'utf8')).toBe(spoilt);
  });

  test('is ignored if it is a folder', () => {
    const { file, source, store } = lab();
    mkdirSync(file, { recursive: true, mode: 0o700 });
    expect(() => store.check(source)).toThrow(expect.objectContaining({ code: 'DATA_DAMAGED' }));
  });

  test('is ignored if it belongs to another user', async () => {
    const { file, source, store } = lab();
    await store.allow(source);
    const { uid } = statSync(file);
    // Only root can give files away; other users check root's files instead.
    if (uid === 0) chownSync(file, 12_345, 12_345);
    else vi.spyOn(process, 'getuid').mockReturnValue(uid + 1);
    expect(() => store.check(source)).toThrow(expect.objectContaining({ code: 'DATA_DAMAGED' }));
    vi.restoreAllMocks();
  });
});

describe('several processes', () => {
  const children: ChildProcess[] = [];
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });

  async function decider(folder: string, sources: readonly HookSource[]): Promise<ChildProcess> {
    const file = fileURLToPath(new URL('./decider.ts', import.meta.url));
    const args = [folder, sources[0]?.sha256 ?? '', ...sources.map(({ path }) => path)];
    const child = spawn(process.execPath, ['--import', 'tsx', file, ...args], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    children.push(child);
    await once(child, 'message');
    return child;
  }

  test('that decide concurrently keep all decisions', async () => {
    const { folder, root, store } = lab();
    const shares = [0, 1, 2, 3].map((share) =>
      [0, 1, 2, 3, 4].map((at) => agentFile(root, `agent-${share}-${at}.md`, 'same')),
    );
    const deciders = await Promise.all(shares.map((sources) => decider(folder, sources)));
    const exits = deciders.map((child) => once(child, 'exit'));
    for (const child of deciders) child.send('begin');
    const own = agentFile(root, 'own.md', 'same');
    await store.allow(own);
    expect((await Promise.all(exits)).map(([code]) => code)).toEqual([0, 0, 0, 0]);
    expect(store.list()).toHaveLength(21);
    for (const source of [...shares.flat(), own]) expect(store.check(source)).toBe('allowed');
  });

  test('in one process keep two concurrent decisions', async () => {
    const { root, store, source } = lab();
    const other = agentFile(root, 'other.md', 'other');
    await Promise.all([store.allow(source), store.deny(other)]);
    expect([store.check(source), store.check(other)]).toEqual(['allowed', 'denied']);
  });

  test('one that was killed during a decision blocks no other', async () => {
    const { folder, source, store } = lab();
    await store.allow(source);
    const child = await decider(folder, [source]);
    const { pid = 0 } = child;
    const gone = once(child, 'exit');
    child.kill('SIGKILL');
    await gone;
    // The lock file of a process that no longer runs.
    const [lock = ''] = readdirSync(folder).filter((name) => name.startsWith('lock-'));
    writeFileSync(join(folder, lock), JSON.stringify({ pid, begun: 'whenever' }));
    await store.deny(source);
    expect(store.check(source)).toBe('denied');
  });

  test('wait for a list in use, and then report the process that holds it', async () => {
    const { folder, source, store } = lab();
    await store.allow(source);
    const unlock = lockFolder(folder);
    await expect(store.deny(source)).rejects.toMatchObject({
      code: 'DATA_LOCKED',
      message: expect.stringContaining(`process ${process.pid}`),
    });
    unlock();
    expect(store.check(source)).toBe('allowed');
  });
});

describe('the folder of decisions', () => {
  const home = userInfo().homedir;

  test.each([
    {
      why: 'is the one that the user sets',
      environment: { RAFT_MANAGER_TRUST_DIR: '/t', XDG_STATE_HOME: '/s', HOME: '/h' },
      folder: '/t',
    },
    {
      why: 'is in the state folder',
      environment: { XDG_STATE_HOME: '/s', HOME: '/h' },
      folder: '/s/raft-manager',
    },
    { why: 'is in the home folder', environment: { HOME: '/h' }, folder: '/h/.local/state/raft-manager' },
    {
      why: 'ignores an empty variable',
      environment: { RAFT_MANAGER_TRUST_DIR: '', XDG_STATE_HOME: '', HOME: '/h' },
      folder: '/h/.local/state/raft-manager',
    },
    {
      why: 'ignores a relative state folder',
      environment: { XDG_STATE_HOME: 'state', HOME: '/h' },
      folder: '/h/.local/state/raft-manager',
    },
    {
      why: 'ignores an empty HOME',
      environment: { HOME: '' },
      folder: `${home}/.local/state/raft-manager`,
    },
    {
      why: 'ignores a relative HOME',
      environment: { HOME: '.' },
      folder: `${home}/.local/state/raft-manager`,
    },
    { why: 'is in the home folder by default', environment: {}, folder: `${home}/.local/state/raft-manager` },
  ])('$why', ({ environment, folder }) => {
    expect(trustFolder(environment)).toBe(folder);
  });

  test.each(['trust', './trust', '../trust', '~/trust'])('cannot be %s, which a repository could contain', (named) => {
    expect(() => trustFolder({ RAFT_MANAGER_TRUST_DIR: named, HOME: '/h' })).toThrow(
      expect.objectContaining({ code: 'BAD_INPUT' }),
    );
  });
});
