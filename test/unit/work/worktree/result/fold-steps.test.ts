import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isolateSteps } from '#work/worktree/result/commit-copies.ts';
import { applyFold, sinkMerge } from '#work/worktree/result/fold-steps.ts';

type Files = Readonly<Record<string, string>>;

function versionOf(text: string | undefined) {
  if (text === undefined) return { version: '000000 0' };
  return { version: `100644 ${createHash('sha1').update(`blob ${text.length}\0${text}`).digest('hex')}`, text };
}

/** The steps that lead from `base` through the files of each commit. */
function stepsOf(base: Files, commits: Readonly<Record<string, Files>>) {
  return Object.entries(commits).map(([id, files], at, all) => {
    const before = all[at - 1]?.[1] ?? base;
    const paths = Object.keys({ ...before, ...files }).filter((path) => before[path] !== files[path]);
    const changes = paths.map((path) => [path, { from: versionOf(before[path]), to: versionOf(files[path]) }]);
    return { commits: [id], changes: new Map(changes) };
  });
}

/** The files after each step, by its commits. Every step must start from the files of the one before. */
function historyOf(base: Files, steps) {
  const files = { ...base };
  return steps?.map(({ changes, commits }) => {
    for (const [path, { from, to }] of changes) {
      expect(from.text).toBe(files[path]);
      files[path] = to.text;
    }
    return [commits.join('+'), { ...files }];
  });
}

test('items that add and repair neighbouring lines of documents end with one commit each, and those that are taken out with none', async () => {
  const line = fc.record({ item: fc.nat(3), path: fc.constantFrom('f', 'g'), repairs: fc.nat(2) });
  const scenario = fc.record({
    lines: fc.array(line, { minLength: 1, maxLength: 12 }),
    order: fc.array(fc.nat(3), { minLength: 4, maxLength: 10 }),
    removed: fc.subarray([0, 1, 2, 3]),
  });
  const check = ({ lines, order, removed }) => {
    /** The files when each item has had `counts[item]` commits. */
    const filesAt = (counts: readonly number[]) => {
      const texts = lines.map(({ item, repairs }, at) => counts[item] && `${at}.${Math.min(repairs, counts[item])}\n`);
      const textOf = (path: string) => texts.filter((text, at) => text && lines[at].path === path).join('');
      return { 'f.md': textOf('f'), 'g.md': textOf('g') };
    };
    const [rounds, commits] = [[0, 0, 0, 0], {}];
    const base = filesAt(rounds);
    for (const item of order.filter((one) => lines.some((own) => own.item === one)))
      commits[`i${item}.${++rounds[item]}`] = filesAt(rounds);
    const ids = Object.keys(commits);
    const itemOf = (id: string) => Number(id[1]);
    const gone = removed.filter((item) => rounds[item] > 0);
    for (const item of gone) rounds[item] = 0;
    if (gone.length > 0) commits['take-out'] = filesAt(rounds);

    const kept = ids.filter((id) => !gone.includes(itemOf(id)));
    const folds = [
      { kind: 'cancel', commits: Object.keys(commits).filter((id) => !kept.includes(id)) },
      ...kept.map((commit) => ({ kind: 'join', commit, into: [`i${itemOf(commit)}.1`] })),
    ];
    const folded = folds.reduce((steps, fold) => steps && applyFold(steps, fold), stepsOf(base, commits));

    const firsts = kept.filter((id) => id.endsWith('.1')).map(itemOf);
    const expected = firsts.map((item, at) => [
      kept.filter((id) => itemOf(id) === item).join('+'),
      filesAt(rounds.map((count, one) => (firsts.slice(0, at + 1).includes(one) ? count : 0))),
    ]);
    expect(historyOf(base, folded)).toEqual(expected);
  };
  await fc.assert(fc.property(scenario, check), { numRuns: 500 });
});

const BASE = { f: 'list\n' };
const JOIN = { kind: 'join', commit: 'repair', into: ['a'] };
const CANCEL = { kind: 'cancel', commits: ['a', 'removal'] };

test.each([
  {
    why: 'a repair of a line that a later item has changed stays apart',
    commits: { a: { f: 'list a\n' }, b: { f: 'list a b\n' }, repair: { f: 'list A b\n' } },
    fold: JOIN,
    history: undefined,
  },
  {
    why: 'so does a repair of a file that a later item has created',
    commits: { a: { f: 'a\n' }, b: { f: 'a\n', g: 'b\n' }, repair: { f: 'a\n', g: 'b\nA\n' } },
    fold: JOIN,
    history: undefined,
  },
  {
    why: 'a repair that undoes its item leaves no empty commit',
    commits: { a: { f: 'a\n' }, repair: BASE },
    fold: JOIN,
    history: [],
  },
  {
    why: 'an item that shares a line with a removed one gets the removal',
    commits: { a: { f: 'list a\n', g: 'a\n' }, b: { f: 'list a b\n', g: 'a\n' }, removal: { f: 'list b\n' } },
    fold: CANCEL,
    history: [['b+removal+a', { f: 'list b\n' }]],
  },
  {
    why: 'a helper that a removal has kept goes to the next item that changes its file',
    commits: { a: { f: 'helper\na\n' }, b: { f: 'helper\na\nb\n' }, removal: { f: 'helper\nb\n' } },
    fold: CANCEL,
    history: [['b+a+removal', { f: 'helper\nb\n' }]],
  },
  {
    why: 'a removed item leaves the history although later ones have added and repaired the next lines',
    commits: {
      a: { f: 'list\na\n' },
      b: { f: 'list\na\nb\n' },
      c: { f: 'list\nc\na\nB\n' },
      removal: { f: 'list\nc\nB\n' },
    },
    fold: CANCEL,
    history: [
      ['b', { f: 'list\nb\n' }],
      ['c', { f: 'list\nc\nB\n' }],
    ],
  },
  {
    why: 'a repair that adds to the section of a later item stays apart',
    commits: { a: { f: 'list\na\n' }, b: { f: 'list\na\n[b]\n' }, repair: { f: 'list\na\n[b]\nA\n' } },
    fold: JOIN,
    history: undefined,
  },
  {
    why: 'what a removal has left, and no other item changes, keeps both commits',
    commits: { a: { f: 'helper\na\n' }, removal: { f: 'helper\n' } },
    fold: CANCEL,
    history: undefined,
  },
])('$why', ({ commits, fold, history }) => {
  expect(historyOf(BASE, applyFold(stepsOf(BASE, commits), fold))).toEqual(history);
});

test.each([
  {
    why: 'moves before the work',
    merged: 'user\nlist\na\n',
    history: [
      ['merge', { f: 'user\nlist\n' }],
      ['a', { f: 'user\nlist\na\n' }],
    ],
  },
  { why: 'stays if it has resolved a conflict', merged: 'list\na and user\n', history: undefined },
])('the merge of a commit of the user $why', ({ history, merged }) => {
  const steps = stepsOf(BASE, { a: { f: 'list\na\n' }, merge: { f: merged } });
  expect(historyOf(BASE, sinkMerge(steps, 'merge', new Set(['merge'])))).toEqual(history);
});

test.each([
  { why: 'an entry needs no other entry', path: 'NEWS.md', texts: ['- a\n', '- a\n- b\n'], needed: 'b' },
  { why: 'an entry needs its heading', path: 'NEWS.md', texts: ['# New\n', '# New\n- b\n'], needed: 'a b' },
  { why: 'a setting needs the one before it', path: 'app.env', texts: ['a=1\n', 'a=1\nb=2\n'], needed: 'a b' },
  { why: 'a revert needs the neighbours of its lines', path: 'f', texts: ['a\n', 'a\nx\n', 'x\n'], needed: 'a b c' },
])('in a pull request of its own, $why', async ({ needed, path, texts }) => {
  const steps = stepsOf({ [path]: '' }, Object.fromEntries(texts.map((text, at) => ['abc'[at], { [path]: text }])));
  const isolated = await isolateSteps(steps, new Set(steps.at(-1).commits));
  expect(isolated.flatMap(({ commits }) => commits).join(' ')).toBe(needed);
});
