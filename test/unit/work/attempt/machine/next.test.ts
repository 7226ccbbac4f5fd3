import { describe, expect, test } from 'vitest';
import type { Conflict } from '#prompts/feedback.ts';
import { countFixedFailures } from '#work/checks/failure-signature.ts';
import {
  CLEAN,
  COMPLETE_CLAIM,
  committed,
  type GivenFacts,
  MERGED,
  play,
  rejected,
  type Script,
  TIP,
  WORK,
} from './play.ts';

const COMMAND = { task: { prompt: undefined } };
const UNCHANGED = { commit: [committed(undefined)] };
const NO_CHANGE = { runAgent: [{ output: 'NO CHANGES: it works' }], ...UNCHANGED };
const SETUP_FAILS = {
  runSetup: [{ code: 'SETUP_FAILED', reason: 'exit 7', advice: 'exit 7; fix', output: 'no' }],
} as const;
const LOST = rejected('TESTS_LOST');
const MISSING_PROGRAM = { commit: [{ refused: 'the hook failed\nsh: eslint: not found' }] };

const parked = (code: string) => ({ kind: 'failed', next: 'park', code });
const COMPLETED = { kind: 'completed' };
/** The rejection of work that leaves `output` of the base's three failures. */
const onRedBase = (output: string) => {
  const fixedOfBase = countFixedFailures(
    { reason: '', output: 'not ok a\nnot ok b\nnot ok c' },
    { reason: '', output },
  );
  return rejected('BASE_FAILING', { output, fixedOfBase, isBaseRed: true });
};

/** `rounds`: of the agent. `requests`: to the merge queue. */
test.each<{ why: string; facts?: GivenFacts; script: Script; expected: object }>([
  {
    why: 'a missing directory fails for good',
    script: { updateWorktree: [{ conflicts: [], missing: 'no such directory' }] },
    expected: { rounds: 0, requests: 0, outcome: { next: 'final', code: 'BAD_INPUT' } },
  },
  {
    why: 'a failing setup costs an attempt',
    script: SETUP_FAILS,
    expected: { rounds: 0, requests: 0, outcome: { next: 'retry', reason: 'exit 7; fix', output: 'no', exitCode: 0 } },
  },
  {
    why: 'unless unfinished work may be the cause',
    facts: { tip: TIP, record: { wasPrepared: true } },
    script: SETUP_FAILS,
    expected: { rounds: 1, requests: 1, outcome: COMPLETED },
  },
  {
    why: 'or conflict markers',
    script: {
      ...SETUP_FAILS,
      updateWorktree: [{ conflicts: [{ file: 'a', theirs: '' } as Conflict], missing: undefined }],
    },
    expected: { rounds: 1, requests: 1, outcome: COMPLETED },
  },
  {
    why: 'the work of a blocked agent is not committed',
    script: { runAgent: [{ output: '', result: { status: 'blocked', summary: 'no key' } }] },
    expected: { rounds: 1, requests: 0, outcome: { ...parked('BLOCKED'), reason: 'blocked: no key' } },
  },
  {
    why: 'an agent fixes a failure three times',
    script: { enqueue: [rejected('VERIFY_FAILED')] },
    expected: { rounds: 4, requests: 4, outcome: { ...parked('VERIFY_FAILED'), reason: 'it fails', work: WORK } },
  },
  {
    why: 'and resolves twenty conflicts',
    script: { enqueue: [rejected('MERGE_CONFLICT')] },
    expected: { rounds: 21, requests: 21, outcome: parked('MERGE_CONFLICT') },
  },
  {
    why: 'a conflict that git resolves needs no agent',
    script: { enqueue: [rejected('MERGE_CONFLICT'), MERGED], catchUp: [true] },
    expected: { rounds: 1, requests: 2, outcome: COMPLETED },
  },
  {
    why: 'the failures of the base are not for the agent',
    script: { enqueue: [onRedBase('not ok a\nnot ok b\nnot ok c')] },
    expected: { rounds: 1, requests: 1, outcome: parked('BASE_FAILING') },
  },
  {
    why: 'unless each round fixes more of them',
    script: { enqueue: [onRedBase('not ok a\nnot ok b'), onRedBase('not ok a')] },
    expected: { rounds: 3, requests: 3, outcome: parked('BASE_FAILING') },
  },
  {
    why: 'a command cannot fix a failure',
    facts: COMMAND,
    script: { enqueue: [rejected('VERIFY_FAILED')] },
    expected: { rounds: 1, requests: 1, outcome: parked('VERIFY_FAILED') },
  },
  {
    why: 'but runs once more if it fails together with other work',
    facts: COMMAND,
    script: { enqueue: [rejected('VERIFY_FAILED')], findOtherWork: [true] },
    expected: { rounds: 2, requests: 2, outcome: parked('VERIFY_FAILED') },
  },
  {
    why: 'a merge that git cannot make parks at once',
    script: { enqueue: [rejected('MERGE_FAILED')] },
    expected: { rounds: 1, requests: 1, outcome: parked('MERGE_FAILED') },
  },
  {
    why: 'unchecked work is submitted again without its agent',
    script: { enqueue: [rejected('VERIFY_FAILED', { isUnchecked: true }), MERGED] },
    expected: { rounds: 1, requests: 2, outcome: COMPLETED },
  },
  {
    why: 'an agent may restore lost tests',
    script: { enqueue: [LOST, MERGED] },
    expected: { rounds: 2, requests: 2, outcome: COMPLETED },
  },
  {
    why: 'a command that loses tests parks without running again',
    facts: COMMAND,
    script: { enqueue: [LOST], inspect: [CLEAN, { ...CLEAN, holds: [{ kind: 'test-loss', text: 'lost' }] }] },
    expected: { rounds: 1, requests: 1, outcome: parked('NEEDS_APPROVAL') },
  },
  {
    why: 'a comment reaches the agent before the queue',
    script: { prepareSubmission: [{ comments: 'shorter' }, {}] },
    expected: { rounds: 2, requests: 1, outcome: COMPLETED },
  },
  {
    why: 'reserved files park the task',
    script: { prepareSubmission: [{ reserved: { id: 'r', holder: 'ann', paths: ['a'], mode: 'exclusive' } }] },
    expected: { rounds: 1, requests: 0, outcome: parked('RESERVED') },
  },
  {
    why: 'a git hook that lacks a program parks at once',
    script: MISSING_PROGRAM,
    expected: { rounds: 1, requests: 0, outcome: parked('COMMIT_REFUSED') },
  },
  {
    why: 'but with setup the agent is told first',
    facts: { spec: { setup: 'npm ci' } },
    script: MISSING_PROGRAM,
    expected: { rounds: 2, requests: 0, outcome: parked('COMMIT_REFUSED') },
  },
  {
    why: 'without a change, a stated reason is verified',
    script: NO_CHANGE,
    expected: {
      rounds: 1,
      requests: 1,
      outcome: { ...COMPLETED, result: { status: 'no-change', summary: 'it works' } },
    },
  },
  {
    why: 'without a change and a reason, the agent is asked and then a user',
    script: UNCHANGED,
    expected: { rounds: 4, requests: 0, outcome: parked('NO_CHANGES') },
  },
  {
    why: 'a denied command is the likely cause of no change',
    script: { ...UNCHANGED, runAgent: [{ output: 'NO CHANGES: none', denied: ['npm install'] }] },
    expected: { rounds: 1, requests: 0, outcome: parked('PERMISSION_DENIED') },
  },
  {
    why: 'a command may change nothing',
    facts: COMMAND,
    script: UNCHANGED,
    expected: { rounds: 1, requests: 0, outcome: COMPLETED },
  },
  {
    why: 'changes that were never reported as done are not delivered',
    script: { recordRound: [{ result: { status: 'no-change', summary: '' }, isDeclared: false }] },
    expected: { rounds: 4, requests: 0, outcome: parked('NO_CHANGES') },
  },
])('$why', ({ expected, facts = {}, script }) => {
  const { all, outcome } = play(facts, script);
  expect({ rounds: all('runAgent').length, requests: all('enqueue').length, outcome }).toMatchObject(expected);
});

test('an automatic merge is screened, but keeps the decision of the gate', () => {
  const { all } = play({}, { enqueue: [rejected('MERGE_CONFLICT'), MERGED], catchUp: [true] });
  expect([all('screen').length, all('inspect').length]).toEqual([2, 1]);
});

test('"no change" after feedback refers to that round only', () => {
  const result = { status: 'done', summary: 'Added it.', testChanges: 'none broke' } as const;
  const runAgent = [result, { status: 'no-change', summary: 'none' } as const].map((one) => ({
    output: '',
    result: one,
  }));
  expect(play({}, { runAgent, prepareSubmission: [{ comments: 'sure?' }, {}] }).outcome?.result).toEqual(result);
});

describe('the same files after a failure', () => {
  const SAME = { tree: 'tree', head: 'head', commentsUpTo: 0 };
  const FAILS = { enqueue: [rejected('VERIFY_FAILED')], beginRevision: [{ message: 'fix it', fingerprint: SAME }] };
  const failure = { code: 'VERIFY_FAILED', reason: 'it fails', output: '' } as const;

  test('are not verified again: the agent is told once, and the task parks with its latest commit', () => {
    const { all, outcome } = play(
      {},
      { ...FAILS, fingerprint: [SAME], commit: [committed(TIP), committed('reworded')] },
    );
    expect([all('runAgent').length, all('inspect').length, all('enqueue').length]).toEqual([3, 1, 1]);
    expect(all('beginRevision')[1]?.cause.message).toMatch(/^Nothing has changed.*not ok/s);
    expect(outcome).toMatchObject({ ...parked('VERIFY_FAILED'), reason: 'it fails', work: { commit: 'reworded' } });
  });

  /** `checks`: how often the work is inspected. An attempt has four rounds at most. */
  test.each<{ why: string; facts?: GivenFacts; script: Script; checks: number }>([
    { why: 'nor after a failure at the gate', script: { inspect: [{ ...CLEAN, failure }] }, checks: 1 },
    { why: 'nor after a failure together with other work', script: { findOtherWork: [true] }, checks: 1 },
    { why: 'other files are', script: { fingerprint: [{ ...SAME, tree: 'other' }] }, checks: 4 },
    { why: 'so are these on a new head', script: { fingerprint: [{ ...SAME, head: 'later' }] }, checks: 4 },
    { why: 'or after a comment', script: { fingerprint: [{ ...SAME, commentsUpTo: 7 }] }, checks: 4 },
    {
      why: 'or if they failed on an older head',
      script: { enqueue: [rejected('VERIFY_FAILED', { head: 'old' })] },
      checks: 4,
    },
    { why: 'or on a failing base', script: { enqueue: [rejected('VERIFY_FAILED', { isBaseRed: true })] }, checks: 4 },
    {
      why: 'a resumed attempt verifies them once',
      facts: { tip: TIP, earlier: FAILS.enqueue[0] },
      script: {},
      checks: 1,
    },
  ])('$why', ({ checks, facts = {}, script }) => {
    const { all, outcome } = play(facts, { ...FAILS, fingerprint: [SAME], ...script });
    expect(all('inspect')).toHaveLength(checks);
    expect(outcome).toMatchObject(parked('VERIFY_FAILED'));
  });
});

describe('a claimant', () => {
  const OTHER_COMMIT = { ...rejected('BASE_FAILING'), work: { ...WORK, commit: 'other' } };
  const REVISES = { kind: 'runAgent', cause: { code: 'VERIFY_FAILED' } };

  test.each([
    { why: 'is told the first time', earlier: undefined, last: REVISES },
    { why: 'is told again after a new commit', earlier: OTHER_COMMIT, last: REVISES },
    { why: 'is told after a failure of its own', earlier: rejected('VERIFY_FAILED'), last: REVISES },
    {
      why: 'parks by repeating its commit',
      earlier: rejected('BASE_FAILING'),
      last: { outcome: parked('BASE_FAILING') },
    },
  ])('whose base fails $why', ({ earlier, last }) => {
    expect(play({ entry: COMPLETE_CLAIM, earlier }, { enqueue: [rejected('BASE_FAILING')] }).last).toMatchObject(last);
  });

  test('keeps its task while files are reserved', () => {
    const reserved = { id: 'r', holder: 'ann', paths: ['a'], mode: 'exclusive' } as const;
    const { last } = play({ entry: COMPLETE_CLAIM }, { prepareSubmission: [{ reserved }] });
    expect(last).toMatchObject({ kind: 'runAgent', cause: { code: 'RESERVED' } });
  });
});
