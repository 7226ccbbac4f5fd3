import { expect, test } from 'vitest';
import { readLog } from '#work/worktree/record/task-commits.ts';
import { copyCommits, mergeNeighbours, readChain } from '#work/worktree/result/commit-copies.ts';
import { withMerger } from '#work/worktree/result/commit-steps.ts';
import { undoInTurn } from '#work/worktree/result/revert.ts';
import { commitOn } from '../../../../support/worktree/queue.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

test.each([
  { why: 'entries', path: 'NEWS.md', first: '- a\n', second: '- b\n', isJoined: true, isUndone: true },
  { why: 'tests', path: 'a.test.js', first: 'it("a");\n', second: 'it("b");\n', isJoined: true, isUndone: true },
  {
    why: 'a heading and an entry',
    path: 'NEWS.md',
    first: '# New\n',
    second: '- b\n',
    isJoined: true,
    isUndone: false,
  },
  { why: 'settings', path: 'app.ini', first: 'ttl=30\n', second: 'ttl=5\n', isJoined: false, isUndone: false },
])('an update, a copy and a revert obey one rule for $why at one place', async (row) => {
  const { first, isJoined, isUndone, path, second } = row;
  const repository = await startedRun({ [path]: 'old\n' });
  const { git, place } = repository;
  const root = git('rev-parse', 'main');
  const add = (parent: string, lines: string) => commitOn(repository, parent, { [path]: `old\n${lines}` });
  const [target, own] = [add(root, first), add(root, second)];

  const update = await mergeNeighbours(place, { base: target, head: own, message: 'Merge\n' });
  const chain = await readChain(place, await readLog(place, [`${root}..${own}`]));
  const copy = await copyCommits(place, chain, { commits: new Set([own]), copied: [], onto: target });
  const revert = await withMerger(place, ({ checkout }) =>
    undoInTurn(checkout, [{ id: target, parent: root }], { start: add(target, first + second) }),
  );
  expect([update.commit !== undefined, 'copies' in copy, revert !== undefined]).toEqual([isJoined, isJoined, isUndone]);
});
