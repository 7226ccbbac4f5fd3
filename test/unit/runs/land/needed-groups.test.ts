import { expect, test } from 'vitest';
import { createRandom } from '#consensus/raft/random.ts';
import { settleGroups } from '#runs/land/needed-groups.ts';
import { SEED } from '../../../support/seed.ts';

/** Settles groups of one commit each. `needs` and `lines` name what a commit fails or conflicts without; `broken` fail on the tip. */
async function settle(names, { broken = [], fields = {}, lines = {}, needs = {}, together }) {
  const tried: string[][] = [];
  const given = names.map((name) => ({
    names: [name],
    commits: [name],
    needs: [],
    tasks: [],
    pulls: [],
    isDue: true,
    ...fields[name],
  }));
  const tryGroup = async ({ commits }, start) => {
    tried.push(commits);
    const lacks = commits.some((id) => needs[id]?.some((other) => !commits.includes(other)));
    const fails = lacks || (start === 'tip' && commits.some((id) => broken.includes(id)));
    return fails ? { failure: 'it fails' } : { copies: commits.map((id) => ({ from: id, to: id })) };
  };
  const port = {
    starts: ['tip', 'base'],
    withChangedLines: async (commits) => commits.flatMap((id) => [id, ...(lines[id] ?? [])]),
    tryGroup,
    async tryTogether(sets, onTrial) {
      for (const [at, set] of together ? sets.entries() : [])
        await onTrial(
          at,
          set.commits.includes(together.fails) ? { failure: 'it is slow' } : await tryGroup(set, 'tip'),
        );
    },
  };
  const proposed: { afterRuns: number }[] = [];
  const later = await settleGroups(given, port, async (group) => {
    proposed.push({ ...group, afterRuns: tried.length });
    const branch = group.commits.toSorted().join('');
    return { branch, url: branch.toUpperCase() };
  });
  const isExtended = ({ commits: [id] }) => later.some(({ commits }) => commits.includes(id));
  const groups = [...proposed.filter((group) => !isExtended(group)), ...later];
  const shown = groups.map(({ commits, start, trial }) => `${commits.toSorted().join('')} ${trial.failure ?? start}`);
  return { groups, proposed, shown: shown.sort(), tried };
}

const pulls = (url) => ({ pulls: [{ url }], isDue: false });

test('stated needs cost no run, and groundwork is proposed only with its items', async () => {
  const fields = { a: { isDue: false }, b: { needs: ['a'] }, c: { needs: ['a', 'b'] }, d: { isDue: false } };
  const { groups, shown, tried } = await settle([...'abcde'], { fields, needs: { b: ['a'], c: ['b'] } });
  expect([shown, tried.length]).toEqual([['abc tip', 'e tip'], 2]);
  expect(groups[0].reasons).toEqual([{ text: 'b needs a.' }, { text: 'c needs a, b.' }]);
});

test('a group that joins a new pull request knows which reasons that already has', async () => {
  const { groups } = await settle([...'abc'], { fields: { b: { needs: ['a'] } }, needs: { c: ['b'] } });
  expect(groups.map(({ reasons }) => reasons)).toEqual([
    [{ text: 'b needs a.', statedIn: 'ab' }, { text: expect.stringContaining('c fails verify without') }],
  ]);
});

test.each([
  { why: 'none needs another', shown: ['a tip', 'b tip', 'c tip', 'd tip'], runs: 4 },
  { why: 'one needs its neighbour', needs: { c: ['b'] }, shown: ['a tip', 'bc tip', 'd tip'], runs: 5 },
  { why: 'one changes the lines of another', lines: { d: ['a'] }, shown: ['ad tip', 'b tip', 'c tip'], runs: 3 },
  { why: 'two need each other', needs: { a: ['d'], d: ['a'] }, shown: ['ad tip', 'b tip', 'c tip'] },
  {
    why: 'one is known to need two',
    ...{ needs: { d: ['a', 'c'] }, lines: { d: ['a', 'c'] } },
    ...{ shown: ['acd tip', 'b tip'], runs: 2 },
  },
  { why: 'one needs two', needs: { d: ['a', 'c'] }, shown: ['acd tip', 'b tip'] },
  {
    why: 'one fails only beside others',
    together: { fails: 'b' },
    shown: ['a tip', 'b tip', 'c tip', 'd tip'],
    runs: 4,
  },
  { why: 'one fails on the new target', broken: ['b'], needs: { c: ['b'] }, shown: ['a tip', 'bc base', 'd tip'] },
  {
    why: 'one always fails',
    needs: { c: ['x'] },
    lines: { c: ['a'] },
    shown: ['a tip', 'b tip', 'c it fails', 'd tip'],
  },
  {
    why: 'one builds on work that must wait',
    ...{ lines: { b: ['a'] }, fields: { a: { obstacle: 'is not done', isDue: false } } },
    shown: ['b it needs a, which is not done', 'c tip', 'd tip'],
  },
  {
    why: 'one needs two open pull requests',
    ...{ needs: { c: ['a', 'b'] }, fields: { a: pulls('A'), b: pulls('B') } },
    shown: ['c it needs the work of B and A; merge those first', 'd tip'],
  },
  {
    why: 'the revert of merged work changes lines of an open pull request',
    ...{ lines: { c: ['a'] }, fields: { a: pulls('A'), c: { undoesMerged: true } } },
    shown: ['b tip', 'c it needs the work of A; merge that first', 'd tip'],
  },
])('groups are as small as they can be if $why', async ({ runs, shown, ...world }) => {
  const found = await settle([...'abcd'], world);
  expect(found.shown).toEqual(shown);
  expect(found.tried.length).toBeLessThanOrEqual(runs ?? 16);
});

test.each([undefined, {}])('each group is proposed before the next has been tried: together %o', async (together) => {
  const { proposed } = await settle([...'abcd'], { together });
  expect(proposed.map(({ afterRuns }) => afterRuns)).toEqual([1, 2, 3, 4]);
});

test.each([0, 1, 2, 3, 4].flatMap((offset) => [true, false].map((areKnown) => ({ areKnown, offset }))))(
  'of 100 groups, exactly those that need each other are joined, with few runs: seed + $offset, known: $areKnown',
  async ({ areKnown, offset }) => {
    const random = createRandom(SEED + offset);
    const names = Array.from({ length: 100 }, (_, at) => `g${at}`);
    const pick = () => names[Math.floor(random() * names.length)];
    const edges = Array.from({ length: 8 }, () => [pick(), pick()]);
    const needs = Object.fromEntries(
      edges.map(([name]) => [name, edges.flatMap(([one, other]) => (one === name ? other : []))]),
    );
    const { groups, tried } = await settle(names, { needs, lines: areKnown ? needs : {} });
    const reach = (name) => {
      const found = new Set([name]);
      for (const one of found) for (const edge of edges) if (edge.includes(one)) for (const end of edge) found.add(end);
      return [...found].sort();
    };
    for (const { commits, trial } of groups)
      expect([commits.toSorted(), trial.failure]).toEqual([reach(commits[0]), undefined]);
    expect(groups.flatMap(({ commits }) => commits)).toHaveLength(names.length);
    expect(tried.length).toBeLessThanOrEqual(areKnown ? groups.length : names.length + 11 * edges.length);
  },
);
