import { expect, test } from 'vitest';
import { failsSecondPass } from '#work/attempt/machine/second-pass.ts';
import { committed, play, type Script, TIP } from './play.ts';

const spec = { secondPass: true, review: { when: 'findings' } } as const;
const APPROVED: Script = { review: [{ kind: 'approved', review: { diff: 'diff' } as never }] };
const HOLD: Script = { inspect: [{ holds: [{ kind: 'weakened', text: 'a skip' }], details: '' }] };

test('the pass follows the published commit before any check, and the attempt keeps its agent', () => {
  const { all, kinds } = play({ spec });
  const round = 'runAgent recordRound commit screen publish recordPass';
  expect(kinds).toContain(`${round} beginRevision ${round} inspect prepareSubmission`);
  for (const kind of ['commit', 'screen', 'publish'] as const)
    expect(all(kind).map(({ isBeforePass }) => isBeforePass)).toEqual([true, undefined]);
});

test.each([
  { why: 'a pass', given: { spec }, scopes: [] },
  { why: 'a pass and a hold', given: { spec }, script: HOLD, scopes: ['holds'] },
  { why: 'a pass under `review: true`', given: { spec: { ...spec, review: {} } }, script: HOLD, scopes: [undefined] },
  { why: 'no possible pass', given: { spec, passObstacle: 'no shell' }, scopes: [undefined] },
  {
    why: 'neither a pass nor a reviewer',
    given: { spec: { secondPass: true } as const, passObstacle: 'no shell' },
    scopes: [],
  },
])('the reviews after $why', ({ given, scopes, script }) => {
  const { all, outcome } = play(given, { ...APPROVED, ...script });
  expect(all('review').map(({ scope }) => scope)).toEqual(scopes);
  expect(outcome?.kind).toBe('completed');
});

test('no pass edits a commit that a user has approved', () => {
  const { all } = play({ spec, tip: TIP, task: { approvedCommit: TIP } });
  expect(all('runAgent')).toEqual([]);
  expect(all('recordPass')).toMatchObject([{ pass: { state: 'not-done' } }]);
});

test.each([
  { why: 'undoes the whole change', commit: committed(undefined) },
  { why: 'never satisfies a git hook', commit: { refused: 'bad style' } },
])("the author's commit is reviewed if the pass $why", ({ commit }) => {
  const { all } = play({ spec }, { ...APPROVED, commit: [committed(TIP), commit] });
  expect(all('review')).toMatchObject([{ change: { commit: 'author' }, scope: undefined }]);
});

test.each([
  { why: 'its turns are used up', round: { code: 'MAX_TURNS' }, fails: true },
  { why: 'its time is up in the last attempt', round: { outcome: 'timed-out' }, fails: true },
  { why: "the task's budget is used up", round: { code: 'BUDGET' }, fails: false },
  { why: 'a hard budget stops it', round: { isSuspended: true }, fails: false },
  { why: 'an outage outlasts its limit', round: { code: 'OVERLOADED' }, fails: false },
  { why: 'it is cancelled', round: { outcome: 'cancelled' }, fails: false },
] as const)('whether a pass is given up when $why: $fails', ({ fails, round }) => {
  const state = { ...play({ spec }).state, secondPass: { state: 'due', authorCommit: TIP } as const };
  expect(failsSecondPass(state, { output: '', outcome: 'failed', ...round })).toBe(fails);
});
