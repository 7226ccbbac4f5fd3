import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { chooseAddress } from '#runs/machines/address.ts';
import { checkSameRemote, describeRemote, hasFileAt } from '#runs/machines/repository.ts';
import { checkTargetCurrent } from '#runs/result/shared-result.ts';
import { addRemote, cloneOf, commitOn } from '../../../support/worktree/queue.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

function withRemote() {
  const repository = TestRepository.withFiles({ 'a.txt': 'a' });
  addRemote(repository);
  return repository;
}

describe('an invitation', () => {
  test('fits a clone whose remote has moved on since', async () => {
    const repository = withRemote();
    const shared = await describeRemote(repository.top, undefined);
    expect(shared).toEqual({ remote: 'origin', commit: repository.git('rev-parse', 'HEAD') });
    const clone = cloneOf(repository);
    repository.commit({ 'b.txt': 'b' });
    repository.git('push', '--quiet', 'origin', 'main');
    await expect(checkSameRemote(clone.repository, shared)).resolves.toBeUndefined();
  });

  test('shows its files to a clone that has not fetched its commit', async () => {
    const repository = withRemote();
    const clone = cloneOf(repository);
    repository.commit({ 'b.txt': 'b' });
    repository.git('push', '--quiet', 'origin', 'main');
    const shared = await describeRemote(repository.top, undefined);
    const has = (path: string) => hasFileAt(clone.repository, shared, path);
    expect([await has('b.txt'), await has('c.txt')]).toEqual([true, false]);
  });

  test('is refused by a clone whose remote is another one, although the clone has the commit', async () => {
    const repository = withRemote();
    const commit = repository.commit({ 'b.txt': 'b' });
    await expect(checkSameRemote(repository.top, { remote: 'origin', commit })).rejects.toThrow(
      'not the remote of the first',
    );
    await expect(checkSameRemote(repository.top, { remote: 'hub', commit })).rejects.toThrow('git remote add hub URL');
  });

  test.each([
    { remotes: [], advice: 'git remote add origin URL' },
    { remotes: ['one', 'two'], advice: 'choose one of one, two with --remote' },
  ])('with the remotes $remotes says: $advice', async ({ advice, remotes }) => {
    const { git, top } = TestRepository.withFiles({ 'a.txt': 'a' });
    for (const name of remotes) git('remote', 'add', name, '../missing.git');
    await expect(describeRemote(top, undefined)).rejects.toThrow(advice);
  });
});

describe('the address of a machine', () => {
  test('is the one that reaches its peer', async () => {
    expect(await chooseAddress({ port: 0 }, { count: 2, peer: '127.0.0.1' })).toEqual({ host: '127.0.0.1', port: 0 });
  });

  test('must be one that others can connect to', async () => {
    await expect(chooseAddress({ host: '0.0.0.0' }, { count: 1 })).rejects.toThrow('add --advertise HOST');
  });

  test('needs a free port for each agent', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const port = (server.address() as AddressInfo).port - 1;
    await expect(chooseAddress({ host: '127.0.0.1', port }, { count: 2 })).rejects.toMatchObject({
      code: 'PORT_IN_USE',
    });
  });
});

test.each([
  { why: 'is refused if its branch is behind the remote', isPushed: true },
  { why: 'proceeds if the base was never on that branch', isPushed: false },
])('landing in the clone of another member $why', async ({ isPushed }) => {
  const repository = withRemote();
  const base = commitOn(repository, repository.git('rev-parse', 'HEAD'), { 'b.txt': 'b' });
  repository.git('push', '--quiet', 'origin', `${base}:refs/heads/${isPushed ? 'main' : 'feature'}`);
  const run = { id: 'r1', base, sharing: { host: 'elsewhere' } } as RunJson;
  const check = () => checkTargetCurrent(run, { ...repository.place, into: 'main', remote: 'origin' });
  const outcome = await check().catch(({ message }: Error) => message);
  expect(outcome).toEqual(isPushed ? expect.stringContaining('main of this clone is behind remote origin') : undefined);
  repository.git('merge', '--quiet', base);
  await expect(check()).resolves.toBeUndefined();
});

test.each([
  { why: 'proceeds', isBehind: false, outcome: undefined },
  {
    why: 'is still refused if it lacks the base',
    isBehind: true,
    outcome: expect.stringContaining('is behind remote'),
  },
])('landing in a clone that has not fetched the latest push $why', async ({ isBehind, outcome }) => {
  const repository = withRemote();
  const first = repository.git('rev-parse', 'HEAD');
  const base = repository.commit({ 'b.txt': 'b' });
  repository.git('push', '--quiet', 'origin', 'main');
  const clone = cloneOf(repository);
  repository.in(clone.repository, 'update-ref', 'refs/heads/main', isBehind ? first : base);
  repository.commit({ 'teammate.txt': 'c' });
  repository.git('push', '--quiet', 'origin', 'main');
  const run = { id: 'r1', base, sharing: { host: 'elsewhere' } } as RunJson;
  const checked = checkTargetCurrent(run, { ...clone, into: 'main', remote: 'origin' });
  expect(await checked.catch(({ message }: Error) => message)).toEqual(outcome);
});
