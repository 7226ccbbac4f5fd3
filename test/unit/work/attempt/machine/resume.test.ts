import { describe, expect, test } from 'vitest';
import { COMPLETE_CLAIM, type GivenFacts, MERGED, play, rejected, type Script, TIP, WORK } from './play.ts';

const DELIVER = 'recordRound commit screen publish inspect prepareSubmission enqueue archive';
const START = `updateWorktree runSetup runAgent ${DELIVER}`;
const REVISE = `runSetup beginRevision runAgent ${DELIVER}`;

const approved = { tip: TIP, task: { approvedCommit: TIP } };
const pendingReview = { index: 1, commit: TIP, output: 'for the reviewer', commentsUpTo: 0 };
const blocked = { kind: 'run', last: { output: 'BLOCKED: no key' } } as const;
const unchecked = rejected('VERIFY_FAILED', { isUnchecked: true });

interface Row {
  readonly why: string;
  readonly facts: GivenFacts;
  readonly script?: Script;
  readonly kinds: string;
}

test.each<Row>([
  { why: 'a new worktree starts', facts: {}, kinds: START },
  { why: 'a commit that was never submitted needs its agent', facts: { tip: TIP }, kinds: START },
  {
    why: 'one that has failed only as the base did needs none',
    facts: { tip: TIP, isAsSubmitted: true },
    kinds: `runSetup ${DELIVER}`,
  },
  { why: 'merged work is only recorded', facts: { ...approved, merged: WORK }, kinds: 'enqueue archive' },
  { why: 'an approved commit needs no agent', facts: approved, kinds: `runSetup ${DELIVER}` },
  { why: 'also in a new worktree', facts: { ...approved, isNew: true }, kinds: `runSetup ${DELIVER}` },
  {
    why: 'an approval overrides an earlier rejection',
    facts: { ...approved, earlier: rejected('TESTS_LOST') },
    kinds: `runSetup ${DELIVER}`,
  },
  {
    why: 'an approval of another commit does not count',
    facts: { ...approved, tip: 'later' },
    kinds: `checkApprovedCommit ${START}`,
  },
  {
    why: 'nor does one after which the agent stopped',
    facts: { ...approved, entry: blocked },
    kinds: `checkApprovedCommit ${START}`,
  },
  {
    why: 'nor one with unfinished work',
    facts: { ...approved, record: { isUnfinished: true } },
    kinds: `checkApprovedCommit ${START}`,
  },
  {
    why: 'nor one whose revision was interrupted',
    facts: { ...approved, record: { isRevising: true }, earlier: rejected('VERIFY_FAILED') },
    kinds: `showEarlierVerdict findOtherWork ${REVISE}`,
  },
  {
    why: 'the output of a command is no stop',
    facts: { tip: TIP, task: { approvedCommit: TIP, prompt: undefined }, entry: blocked },
    kinds: `runSetup ${DELIVER}`,
  },
  {
    why: 'an approved commit on another machine parks the task',
    facts: { task: approved.task },
    script: { checkApprovedCommit: ['it is elsewhere'] },
    kinds: 'checkApprovedCommit',
  },
  {
    why: 'a commit in review needs no agent',
    facts: { tip: TIP, task: { pendingReview } },
    kinds: `runSetup ${DELIVER}`,
  },
  { why: 'a review of another commit does not count', facts: { tip: 'later', task: { pendingReview } }, kinds: START },
  {
    why: 'nor does one after which the agent stopped',
    facts: { tip: TIP, task: { pendingReview }, entry: blocked },
    kinds: START,
  },
  {
    why: 'work that the queue has merged completes',
    facts: { tip: TIP, earlier: MERGED },
    kinds: 'showEarlierVerdict archive runSetup',
  },
  {
    why: 'rejected work is revised',
    facts: { tip: TIP, earlier: rejected('VERIFY_FAILED'), isAsSubmitted: true },
    kinds: `showEarlierVerdict findOtherWork ${REVISE}`,
  },
  {
    why: 'an earlier conflict goes to the agent',
    facts: { tip: TIP, earlier: rejected('MERGE_CONFLICT') },
    kinds: `showEarlierVerdict findOtherWork ${REVISE}`,
  },
  {
    why: 'so does a loss of tests',
    facts: { tip: TIP, earlier: rejected('TESTS_LOST') },
    kinds: `showEarlierVerdict recordLostTests ${REVISE}`,
  },
  {
    why: 'and so do comments',
    facts: { tip: TIP, earlier: rejected('NEW_COMMENTS') },
    kinds: `showEarlierVerdict awaitQueueTurn takeComments ${REVISE}`,
  },
  {
    why: 'unchecked work only passes the gate again',
    facts: { tip: TIP, earlier: unchecked, isAsSubmitted: true },
    kinds: `runSetup ${DELIVER}`,
  },
  {
    why: 'unless its revision has begun',
    facts: { tip: TIP, earlier: unchecked },
    kinds: `showEarlierVerdict ${REVISE}`,
  },
])('a worker: $why', ({ facts, kinds, script }) => {
  expect(play(facts, script).kinds).toBe(kinds);
});

test('a resumed attempt reports what its agent said before', () => {
  const entry = { kind: 'run', last: { output: 'earlier', denied: ['curl'] } } as const;
  expect(play({ ...approved, entry }).outcome).toMatchObject({ ...entry.last, exitCode: 0 });
  expect(play({ tip: TIP, task: { pendingReview }, entry }).outcome?.output).toBe(pendingReview.output);
});

test('earlier tests that the queue has returned are not left to it again', () => {
  const { all } = play({ tip: TIP, earlier: unchecked, isAsSubmitted: true });
  expect(all('inspect')).toMatchObject([{ mayDefer: false }]);
});

describe('a claimant', () => {
  const open = { kind: 'open-claim' } as const;

  test.each<Row>([
    { why: 'opens a new worktree', facts: { entry: open }, kinds: 'updateWorktree runSetup' },
    { why: 'opens one with an approved commit', facts: { ...approved, entry: open }, kinds: 'updateWorktree runSetup' },
    {
      why: 'learns of an earlier rejection',
      facts: { entry: open, earlier: rejected('VERIFY_FAILED') },
      kinds: 'updateWorktree runSetup showEarlierVerdict findOtherWork beginRevision',
    },
    { why: 'completes', facts: { entry: COMPLETE_CLAIM }, kinds: `takeComments runSetup ${DELIVER}` },
    {
      why: 'completes merged work again',
      facts: { entry: COMPLETE_CLAIM, earlier: MERGED },
      kinds: 'showEarlierVerdict archive',
    },
    {
      why: 'completes revised work',
      facts: { entry: COMPLETE_CLAIM, earlier: rejected('VERIFY_FAILED') },
      kinds: `showEarlierVerdict findOtherWork takeComments runSetup ${DELIVER}`,
    },
    {
      why: 'reads comments before anything is committed',
      facts: { entry: COMPLETE_CLAIM },
      script: { takeComments: ['shorter'] },
      kinds: 'takeComments',
    },
  ])('$why', ({ facts, kinds, script }) => {
    expect(play(facts, script).kinds).toBe(kinds);
  });

  test.each([open, COMPLETE_CLAIM])('gets a further comment after one has recalled its work: $kind', (entry) => {
    const { last } = play({ entry, earlier: rejected('NEW_COMMENTS') }, { takeComments: ['shorter', undefined] });
    expect(last).toMatchObject({ kind: 'runAgent', message: 'shorter' });
  });
});
