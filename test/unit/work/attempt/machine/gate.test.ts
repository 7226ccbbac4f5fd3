import { expect, test } from 'vitest';
import type { Hold, Review } from '#domain/task/evidence.ts';
import { CLEAN, committed, type GivenFacts, play, rejected, type Script, TIP } from './play.ts';

const holding = (...kinds: readonly Hold['kind'][]) => ({
  ...CLEAN,
  holds: kinds.map((kind) => ({ kind, text: kind })),
});
const GUARD = { ...holding('weakened'), changesGuards: true };
const REVIEW = { diff: 'diff' } as Review;
const APPROVES = { kind: 'approved', review: REVIEW } as const;
const CHANGES = { kind: 'changes', reason: 'one comment', message: 'rename it' } as const;
const ESCALATES = { kind: 'escalated', reason: 'unsure' } as const;
const FOR_FINDINGS = { spec: { review: { when: 'findings' } } } as const;
const ALWAYS = { spec: { review: {} } };

/** A user has approved the commit of the worktree, after seeing holds of these kinds. */
function approvedWith(...kinds: readonly Hold['kind'][]): GivenFacts {
  const approvals = [{ by: 'ann', at: 0, commit: TIP, holds: holding(...kinds).holds }];
  return { tip: TIP, task: { approvedCommit: TIP, evidence: { approvals, reviews: [] } } };
}

/** `holds`: those with which the task parks. Without them it completes. */
test.each<{ why: string; facts: GivenFacts; script: Script; reviews?: number; holds?: string }>([
  { why: 'no finding', facts: {}, script: {} },
  { why: 'a finding needs a user', facts: {}, script: { inspect: [holding('weakened')] }, holds: 'weakened' },
  { why: 'an approval accepts it', facts: approvedWith('weakened'), script: { inspect: [holding('weakened')] } },
  {
    why: 'approving held-back content does not accept a loss of tests that the user has not seen',
    facts: approvedWith('content'),
    script: { inspect: [holding('test-loss')] },
    holds: 'test-loss',
  },
  {
    why: 'an approval does not cover the commit with which the agent then repairs verify',
    facts: approvedWith('weakened'),
    script: {
      commit: [committed(TIP), committed('repair')],
      inspect: [holding('weakened')],
      enqueue: [rejected('VERIFY_FAILED')],
    },
    holds: 'weakened',
  },
  { why: 'a reviewer for findings gets no clean work', facts: FOR_FINDINGS, script: {} },
  {
    why: 'but decides on a finding',
    facts: FOR_FINDINGS,
    script: { inspect: [holding('test-loss')], review: [APPROVES] },
    reviews: 1,
  },
  {
    why: 'and on a repair whose finding is gone',
    facts: FOR_FINDINGS,
    script: { inspect: [holding('weakened'), { ...CLEAN, reviews: [REVIEW] }], review: [CHANGES, APPROVES] },
    reviews: 2,
  },
  { why: 'no reviewer accepts a changed guard', facts: ALWAYS, script: { inspect: [GUARD] }, holds: 'weakened' },
  {
    why: 'a user does, and a required review follows',
    facts: { ...approvedWith('weakened'), ...ALWAYS },
    script: { inspect: [GUARD], review: [APPROVES] },
    reviews: 1,
  },
  { why: 'an escalation needs a user', facts: ALWAYS, script: { review: [ESCALATES] }, reviews: 1, holds: 'review' },
  { why: 'whose approval replaces the review', facts: { ...approvedWith('review'), ...ALWAYS }, script: {} },
  ...(['deferred', 'reviewed'] as const).map((outcome) => ({
    why: `${outcome} earlier tests run before a user decides, without a second review`,
    facts: ALWAYS,
    script: {
      inspect: [{ ...CLEAN, earlierTests: { outcome, files: ['a.test.js'], failing: [] } }, holding('earlier-tests')],
      review: [ESCALATES],
    },
    reviews: 1,
    holds: 'review earlier-tests',
  })),
])('$why', ({ facts, holds, reviews = 0, script }) => {
  const { all, outcome } = play(facts, script);
  expect(all('review')).toHaveLength(reviews);
  expect(outcome).toMatchObject(holds === undefined ? { kind: 'completed' } : { next: 'park', code: 'NEEDS_APPROVAL' });
  const parkedWith = outcome?.kind === 'failed' ? outcome.work?.checks?.holds : undefined;
  expect(parkedWith?.map(({ kind }) => kind).join(' ')).toBe(holds);
  expect(all('forgetLostTests')).toHaveLength(holds === undefined ? 0 : 1);
});

const REVISED: Script = { commit: [committed(TIP), committed('repair')], enqueue: [rejected('VERIFY_FAILED')] };

test.each<{ why: string; kind: Hold['kind']; script: Script; approved: object }>([
  {
    why: 'an approved loss of tests',
    kind: 'test-loss',
    script: {},
    approved: { holds: holding('test-loss').holds, commit: TIP },
  },
  {
    why: 'no loss in a revision, whose tests are counted again',
    kind: 'test-loss',
    script: REVISED,
    approved: { holds: [] },
  },
  { why: 'no content that is gone', kind: 'content', script: REVISED, approved: { holds: [] } },
  {
    why: 'the approved content that the commit has',
    kind: 'content',
    script: { screen: [{ start: 'base', commit: TIP, approvedContent: 'content' }] },
    approved: { holds: holding('content').holds, commit: TIP },
  },
])('the gate records $why', ({ approved, kind, script }) => {
  const { all } = play(approvedWith(kind), { inspect: [CLEAN], ...script });
  expect(all('enqueue').at(-1)?.work.checks?.approved).toEqual(approved);
});

test('held-back content is neither pushed nor reviewed', () => {
  const spec = { ...ALWAYS.spec, remote: 'origin' };
  const { all, outcome } = play({ spec }, { screen: [{ start: 'base', commit: TIP, held: 'a secret' }] });
  expect(all('publish')).toMatchObject([{ remote: undefined }]);
  expect(all('inspect')).toMatchObject([{ mayDefer: false }]);
  expect(outcome).toMatchObject({ code: 'NEEDS_APPROVAL', reason: 'a secret' });
});

test('a commit that fails by itself returns to its agent, and is not submitted', () => {
  const failure = { code: 'VERIFY_FAILED', reason: 'it fails', output: 'not ok 1' } as const;
  const { all } = play({}, { inspect: [{ ...CLEAN, failure }, CLEAN], commit: [committed('first'), committed(TIP)] });
  expect(all('runAgent')[1]?.message).toContain('not ok 1');
  expect(all('enqueue')).toMatchObject([{ requested: { commit: TIP } }]);
});

test('a revert that a user has asked for may lose tests', () => {
  const { all } = play({}, { inspect: [{ ...CLEAN, isRequested: true }] });
  expect(all('enqueue')).toMatchObject([{ requested: { tests: 'may-lose' } }]);
});

test.each([
  { why: 'git alone has made it', findings: { isRequested: true }, reviews: 0 },
  { why: 'an agent has changed it', findings: {}, reviews: 1 },
  { why: 'it has a verdict', findings: { isRequested: true, reviews: [REVIEW] }, reviews: 1 },
])('a revert has $reviews reviews if $why', ({ findings, reviews }) => {
  const script = { inspect: [{ ...CLEAN, ...findings }], review: [APPROVES] };
  const { all } = play({ spec: { review: {}, reverts: 'merged' } }, script);
  expect(all('review')).toHaveLength(reviews);
  expect(all('enqueue').map(({ requested }) => 'isPlainRevert' in requested)).toEqual([reviews === 0]);
});
