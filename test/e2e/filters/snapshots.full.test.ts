import { expect, test } from 'vitest';
import { relay, sh } from '../../unit/work/attempt/snapshot/relay.ts';

test('unfinished work reaches the next machine through git-crypt and Git LFS', async () => {
  const files = { '.gitattributes': '*.conf filter=git-crypt\n*.bin filter=lfs -text\n' };
  const { die, does, inTurn, remote, seen, swarm } = relay({ files });
  const lfs = `git lfs install --local --skip-repo; git remote set-url origin 'file://${remote.cwd}'`;
  const crypt = 'git-crypt init; git-crypt export-key ../key; cd ../clone-2; git-crypt unlock ../key';
  sh({ cwd: swarm.repository.top }, `${lfs}; ${crypt}; ${lfs}`);
  const { one } = await swarm.work({
    one: inTurn(does('echo plaintext | tee a.conf >a.bin', die), does('cat a.conf; git lfs smudge <a.bin')),
  });
  expect(one).toMatchObject({ state: 'completed', failures: 0 });
  expect(seen[1]).toBe('plaintext\nplaintext');
  expect(sh(remote, 'git ls-tree --name-only raft/r1/result')).toBe('.gitattributes\na.bin\na.conf');
  expect(sh(remote, 'git cat-file --batch-all-objects --batch')).not.toContain('plaintext');
});
