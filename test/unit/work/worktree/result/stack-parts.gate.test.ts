import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { readFileDiffs, withWholeFiles } from '#work/worktree/parts/change.ts';
import { formatRanges, numberLines } from '#work/worktree/parts/lines.ts';
import { findCommitBelow, hasTaskCommits } from '#work/worktree/record/task-commits.ts';
import { stackWork } from '#work/worktree/result/stack.ts';
import { commitOn } from '../../../../support/worktree/queue.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

async function setUp(files = { 'a.txt': 'a\nb\nc\nd\ne\nf\n' }) {
  const repository = await startedRun(files);
  const checkout = await openCheckout(repository.place);
  checkout.release();
  /** Work whose changed line `n` belongs to the part `partOf(n)`. */
  const divided = async (
    start: string,
    commit: string,
    partOf: (number: number) => number,
    whole: readonly number[] = [],
  ) => {
    const { count, digest } = numberLines(withWholeFiles(await readFileDiffs(checkout, { start, commit }), whole));
    const numbers = Array.from({ length: count }, (_, at) => at + 1);
    const parts = [...new Set(numbers.map(partOf))].sort().map((part) => ({
      message: `Do ${part}`,
      items: [`item-${part}`],
      lines: formatRanges(numbers.filter((number) => partOf(number) === part)),
    }));
    return { taskId: 't', start, commit, division: { digest, wholeFiles: formatRanges(whole), parts } };
  };
  return { base: repository.git('rev-parse', 'HEAD'), checkout, divided, git: repository.git, repository };
}

/** Bytes as Latin-1, among them those that imitate a diff. */
const text = fc.constantFrom(
  'a',
  'b',
  'c',
  '',
  'a\r',
  '\xe9',
  '\xc3\xa9',
  '-',
  '\\ x',
  '@@ -1 +1 @@',
  'diff --git a/a b/a',
);
const path = fc.constantFrom('a', 'b', 'c', 'd', 'd/x', 'sp ace', '\xc3\xa9');
const mode = fc.constantFrom('100644', '100644', '100644', '100644', '100755', '120000', undefined);
/** A file in the base, in the work, and in a result that has moved on. */
const file = fc.record({
  paths: fc.oneof(
    { weight: 4, arbitrary: path.map((one) => [one, one]) },
    { weight: 1, arbitrary: fc.tuple(path, path) },
  ),
  modes: fc.tuple(mode, mode),
  lines: fc.array(fc.tuple(fc.constantFrom(' ', ' ', ' ', '+', '-'), text), {
    minLength: 1,
    maxLength: 14,
    size: 'max',
  }),
  ends: fc.tuple(...[0, 1].map(() => fc.constantFrom('\n', '\n', '\n', '', '\0'))),
  isEditedByOthers: fc.boolean(),
});
const scenario = fc.record({
  files: fc.array(file, { minLength: 1, maxLength: 4 }),
  parts: fc.array(fc.nat(3), { minLength: 2, maxLength: 12 }),
  isFirstWhole: fc.boolean(),
  hasMoved: fc.boolean(),
  damage: fc.option(
    fc.oneof(fc.record({ lines: fc.stringMatching(/^[\d,-]{0,6}$/) }), fc.constant({ digest: 'other' })),
    { freq: 2 },
  ),
});

function importCommits(top: string, base: string, { files }) {
  const entry = ({ ends, isEditedByOthers, lines, modes, paths }, version: 'base' | 'moved' | 'work') => {
    const side = version === 'work' ? 1 : 0;
    const kept = lines.flatMap(([sign, line]) => (sign === (side === 1 ? '-' : '+') ? [] : line));
    const data = `${version === 'moved' && isEditedByOthers ? 'other\n' : ''}${kept.join('\n')}${ends[side]}`;
    const content = modes[side] === '120000' ? `target${side}` : data;
    return modes[side] ? `M ${modes[side]} inline ${paths[side]}\ndata ${content.length}\n${content}\n` : '';
  };
  const commit = (version, from: string, mark: number) =>
    `commit refs/test/${version}\nmark :${mark}\ncommitter A <a@example.com> 0 +0000\ndata 1\nx\nfrom ${from}\ndeleteall\n${files.map((one) => entry(one, version)).join('')}\n`;
  const input = `${commit('base', base, 1)}${commit('work', ':1', 2)}${commit('moved', ':1', 3)}get-mark :1\nget-mark :2\nget-mark :3\n`;
  return String(
    execFileSync('git', ['fast-import', '--quiet', '--force'], { cwd: top, input: Buffer.from(input, 'latin1') }),
  ).split('\n');
}

function damaged({ digest, parts: [first, ...rest], wholeFiles }, damage) {
  return {
    wholeFiles,
    digest: damage?.digest ?? digest,
    parts: [{ ...first, lines: damage?.lines ?? first.lines }, ...rest],
  };
}

test('whatever the change and the answer are, the last tree is that of the undivided merge', async () => {
  const { base, checkout, divided, git, repository } = await setUp();
  const outcomes = new Set<string>();
  const check = async (given) => {
    const { damage, hasMoved, isFirstWhole, parts } = given;
    const [start, commit, moved] = importCommits(repository.top, base, given);
    const parent = hasMoved ? moved : start;
    fc.pre(git('diff', start, commit) !== '');
    const { division, ...work } = await divided(
      start,
      commit,
      (number) => parts[number % parts.length],
      isFirstWhole ? [1] : [],
    );
    const answered = damaged(division, damage);
    const whole = await stackWork(checkout, [work], { parent });
    const stack = await stackWork(checkout, [{ ...work, division: answered }], { parent });
    expect(stack.conflicts).toEqual(whole.conflicts);
    expect(git('rev-parse', `${stack.commit}^{tree}`)).toBe(git('rev-parse', `${whole.commit}^{tree}`));
    const [{ parts: merged, whyUndivided } = {}] = stack.stacked;
    expect(damage === null && !hasMoved ? whyUndivided : undefined).toBeUndefined();
    if (whole.conflicts.length > 0) return;
    expect(git('rev-list', '--reverse', `${parent}..${stack.commit}`).split('\n')).toEqual(
      merged?.map((part) => part.commit) ?? [stack.commit],
    );
    expect(merged === undefined).toBe(whyUndivided !== undefined);
    outcomes.add(`${hasMoved ? 'moved' : 'in place'}: ${Math.min(2, merged?.length ?? 0)} parts`);
  };
  await fc.assert(fc.property(scenario, check), { numRuns: 60 });
  expect([...outcomes]).toEqual(expect.arrayContaining(['in place: 0 parts', 'moved: 2 parts', 'in place: 2 parts']));
});

test('parts keep bytes and the author, are marked, and follow a restack of the same batch', async () => {
  const { base, checkout, divided, git, repository } = await setUp({ 'a.txt': 'a\r\nb\r\nc\r\nd\r\ne\r\n' });
  const commit = commitOn(repository, base, { 'a.txt': 'A\r\nB\r\nc\r\nd\r\ne\r\n', new: 'one\ntwo\n' }, 'All\n');
  const parent = commitOn(repository, base, { 'a.txt': 'a\r\nb\r\nc\r\nd\r\né\r\n' });
  const onto = commitOn(repository, base, { users: 'x' });
  const work = await divided(base, commit, (number) => number % 2);
  const update = { taskId: 'u', onto, start: onto, commit: commitOn(repository, onto, { u: 'x' }, 'U\n') };
  const [{ commit: last, parts }] = (await stackWork(checkout, [work, update], { parent })).stacked;
  expect(git('rev-parse', `${last}^`, last).split('\n')).toEqual(parts.map((part) => part.commit));
  expect(git('show', `${last}^:a.txt`, `${last}^:new`, `${last}^:users`)).toBe('a\r\nB\r\nc\r\nd\r\né\r\ntwo\nx');
  expect(git('log', '-1', '--format=%B', last)).toBe('Do 1\n\nRaft-Part: 2/2 item-1\nRaft-Task: r1/t');
  expect(git('log', '-1', '--format=%an %ai', `${last}^`)).toBe(git('log', '-1', '--format=%an %ai', commit));
});

test('a task begins below its first part, and has landed only with all of them', async () => {
  const { base, checkout, divided, git, repository } = await setUp();
  const commit = commitOn(repository, base, { x: 'x\n', y: 'y\n', z: 'z\n' });
  const { commit: last, stacked } = await stackWork(checkout, [await divided(base, commit, (number) => number)], {
    parent: base,
  });
  expect(await findCommitBelow(repository.place, { commit: last, taskId: 't' })).toBe(base);
  const landed: boolean[] = [];
  for (const part of stacked[0].parts.toReversed()) {
    git('cherry-pick', part.commit);
    landed.push(await hasTaskCommits(repository.place, { bases: [base], target: 'HEAD' }, ['r1/t']));
  }
  expect(landed).toEqual([false, false, true]);
});

test('a part names the parts that it needs, and its position is still read', async () => {
  const { base, checkout, divided, git, repository } = await setUp();
  const work = await divided(base, commitOn(repository, base, { x: 'x\n', y: 'y\n' }), (number) => number);
  work.division.parts[0].neededBy = ['item-2'];
  const { commit, stacked } = await stackWork(checkout, [work], { parent: base });
  expect(git('log', '-1', '--format=%b', commit)).toBe(
    'Raft-Needs: 1/2 item-1\nRaft-Part: 2/2 item-2\nRaft-Task: r1/t',
  );
  expect(stacked[0].parts.map(({ neededBy }) => neededBy)).toEqual([['item-2'], undefined]);
  expect(await findCommitBelow(repository.place, { commit, taskId: 't' })).toBe(base);
});

test('a part that the result has already is left out', async () => {
  const { base, checkout, divided, git, repository } = await setUp();
  const work = await divided(base, commitOn(repository, base, { x: 'x\n', y: 'y\n' }), (number) => number);
  const { commit } = await stackWork(checkout, [work], { parent: commitOn(repository, base, { x: 'x\n' }) });
  expect(git('log', '-1', '--format=%B', commit)).toContain('Raft-Part: 1/1 item-2');
});
