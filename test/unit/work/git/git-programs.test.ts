import { expect, test } from 'vitest';
import { unconfinedGitPrograms } from '#work/git/git-programs.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

const HARMLESS = {
  'filter.lfs.process': 'git-lfs filter-process',
  'filter.lfs.clean': 'git lfs clean -- %f',
  'filter.git-crypt.smudge': '"/usr/local/bin/git-crypt" smudge --key-name=a',
  'filter.off.clean': '',
  'merge.ours.driver': 'true',
  'merge.mergiraf.driver': 'mergiraf merge --git %O %A %B -s %S -p %P',
  'merge.other.name': './not-a-command',
};

const UNCONFINED = {
  'filter.script.clean': './scripts/clean.sh',
  'filter.module.clean': '"/usr/bin/python3" -m nbstripout',
  'filter.relative.smudge': 'bin/git-crypt smudge',
  'filter.pipe.clean': 'cat | ./format',
  'filter.lines.clean': 'cat\n./format',
  'merge.npm.driver': 'npx npm-merge-driver merge %A %O %B %P',
};

test('reports the filters and merge drivers that could run files of a worktree', async () => {
  const { git, top } = new TestRepository();
  git('config', '--global', 'filter.off.clean', './overridden');
  for (const [key, command] of Object.entries({ ...HARMLESS, ...UNCONFINED })) git('config', key, command);
  const found = await unconfinedGitPrograms(top);
  expect(Object.fromEntries(found.map(({ command, key }) => [key, command]))).toEqual(UNCONFINED);
});
