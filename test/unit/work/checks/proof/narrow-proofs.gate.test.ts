import { expect, test } from 'vitest';
import { narrowProofs } from '#work/checks/proof/narrow-proofs.ts';
import { checkoutOf, commitOn } from '../../../../support/worktree/queue.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

test('an item that spoils every run is bisected out, as long as there is time', async () => {
  const repository = await startedRun({ file: '' });
  const base = repository.git('rev-parse', 'HEAD');
  let head = base;
  const backlog = new Map(
    [...'abcdefgh'].map((id) => {
      head = commitOn(repository, head, { file: id });
      return [id, { commits: [head], files: [], shared: [], tests: [], texts: [] }];
    }),
  );
  const checkout = await checkoutOf(repository.place);
  const narrow = async (culprit: string, maxRuns: number) => {
    const runs: string[] = [];
    const proofs = await narrowProofs(checkout, {
      ...{ backlog, base, head, mayContinue: () => runs.length < maxRuns },
      judge: async (range) => {
        const ids = [...range.backlog.keys()];
        expect(repository.git('rev-list', '--count', `${range.base}..${range.head}`)).toBe(`${ids.length}`);
        runs.push(ids.join(''));
        const outcome = ids.includes(culprit) ? 'inconclusive' : 'fail-without';
        return new Map(ids.map((id) => [id, { names: [], outcome }]));
      },
    });
    return [
      runs.join(' '),
      [...proofs].flatMap(([id, { outcome }]) => (outcome === 'inconclusive' ? id : [])).join(''),
    ];
  };
  expect(await narrow('none', 9)).toEqual(['abcdefgh', '']);
  expect(await narrow('c', 9)).toEqual(['abcdefgh abcd efgh ab cd c d', 'c']);
  expect(await narrow('c', 3)).toEqual(['abcdefgh abcd efgh', 'abcd']);
});
