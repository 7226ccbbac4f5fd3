import { describe, expect, test } from 'vitest';
import type { Author, PullRequestState } from '../../../../src/integrations/forge.ts';
import { MAX_FOLLOW_ITEMS, MAX_PULL_REQUEST_ITEMS } from '../../../../src/protocol/limits.ts';
import { encodeJournal, type Journal, journalOf } from '../../../../src/runs/follow/journal.ts';
import {
  assess,
  bareFacts,
  countRound,
  earlierComments,
  endedStreaks,
  isRoundDue,
} from '../../../../src/runs/follow/policy.ts';
import { observationOf } from '../../../../src/runs/follow/status.ts';
import { parseCommand } from '../../../../src/tasks/commands/schema.ts';
import type { RunJson } from '../../../../src/tasks/run/run.ts';
import { check, comment, HEAD, PULL, STATUS } from '../../../support/forge/readings.ts';

const JOURNAL: Journal = {
  ...{ pullRequestId: 'PR', bots: ['Helper[bot]'], sharesBudget: false, rounds: [], answers: {}, streaks: {} },
  budget: { maxTokens: null, maxCostMicros: null, hardBudget: false },
};

function factsOf(pull: Partial<PullRequestState>, journal: Partial<Journal> = {}) {
  const facts = bareFacts({ ...PULL, ...pull }, { ...JOURNAL, ...journal });
  return { ...facts, writers: new Set(['bob']), rerunning: new Set(['running']) };
}

const sent = (key: string) => ({
  rounds: [
    { runKey: 'k', head: HEAD, items: [{ key, revision: 'r1', taskId: 't' }], used: { tokens: 0, costMicros: 0 } },
  ],
});
const answered = (key: string, revision: string, outcome: 'answered' | 'needs-decision' = 'needs-decision') => ({
  answers: { [key]: { revision, outcome } },
});
const baseWith = (...checks: PullRequestState['checks']) => ({ base: { ...PULL.base, checks } });

test.each([
  { why: 'nothing else is known', state: 'failed' },
  { why: 'it fails on the base too', pull: baseWith(check('test', 'failed')), state: 'fails-on-base' },
  { why: 'another one fails on the base', pull: baseWith(check('lint', 'failed')), state: 'failed' },
  { why: 'it waits for its rerun', rerunId: 'running', state: 'rerunning' },
  { why: 'it is in a round', journal: sent('check test'), state: 'repairing' },
  { why: 'its repair pushed nothing', journal: answered('check test', HEAD), state: 'needs-decision' },
  { why: 'its repair was for an earlier head', journal: answered('check test', 'old'), state: 'failed' },
  {
    why: 'its repair is parked',
    journal: { ...sent('check test'), ...answered('check test', 'old') },
    state: 'needs-decision',
  },
])('a failed check is $state if $why', ({ journal, pull, rerunId = 'spent', state }) => {
  const { checks, work } = assess(factsOf({ ...pull, checks: [check('test', 'failed', { rerunId })] }, journal));
  expect([checks[0]?.state, work.checks.length]).toEqual([state, Number(state === 'failed')]);
});

const by = (login: string, kind: Author['kind']) => ({ author: { login, kind } });
const reply = { id: 'R', body: '', answers: [{ revision: 'r1', outcome: 'addressed' }], hasResponse: true } as const;

test.each([
  { why: 'the user wrote it', fields: by('me', 'viewer'), state: 'waiting' },
  { why: 'a writer wrote it', fields: by('bob', 'user'), state: 'waiting' },
  { why: 'a reader wrote it', fields: by('eve', 'user'), state: 'untrusted' },
  { why: 'a listed bot wrote it', fields: by('helper', 'bot'), state: 'waiting' },
  { why: 'a user has the name of that bot', fields: by('helper', 'user'), state: 'untrusted' },
  { why: 'a bot has the name of a writer', fields: by('bob', 'bot'), state: 'untrusted' },
  { why: 'an imported account has that name', fields: by('bob', 'other'), state: 'untrusted' },
  { why: 'its thread is resolved', fields: { isResolved: true }, state: 'resolved' },
  { why: 'the user has settled it', fields: { isResolved: true }, journal: answered('C', 'r1'), state: 'resolved' },
  { why: 'the user has responded', fields: { reply }, journal: answered('C', 'r1'), state: 'resolved' },
  {
    why: 'its task is still parked',
    fields: { reply },
    journal: { ...sent('C'), ...answered('C', 'r1') },
    state: 'needs-decision',
  },
  { why: 'its round was dropped', fields: { reply }, journal: answered('C', ''), state: 'waiting' },
  { why: 'its reply was deleted', journal: answered('C', 'r1', 'answered'), state: 'answered' },
  { why: 'only its reply is left', fields: { reply }, state: 'addressed' },
  { why: 'it was edited since', fields: { reply, revision: 'r2' }, state: 'waiting' },
  { why: 'it is edited during its round', fields: { revision: 'r2' }, journal: sent('C'), state: 'repairing' },
])('a comment is $state if $why', ({ fields, journal, state }) => {
  const { comments, work } = assess(factsOf({ comments: [comment(fields)] }, journal));
  expect([comments[0]?.state, work.comments.length]).toEqual([state, Number(state === 'waiting')]);
});

test('the context of a comment has only the earlier, open and trusted comments of its thread', () => {
  const inThread = (id: string, more = {}) => comment({ id, thread: { id: 'T', path: 'a', diff: '' }, ...more });
  const [sibling, asked] = [inThread('in the same task'), inThread('asked')];
  const comments = [
    inThread('of a writer', by('bob', 'user')),
    inThread('of a reader', by('eve', 'user')),
    inThread('resolved', { isResolved: true }),
    comment({ id: 'outside the thread' }),
    sibling,
    asked,
    inThread('later'),
  ];
  expect(earlierComments(asked, [sibling, asked], factsOf({ comments })).map(({ id }) => id)).toEqual(['of a writer']);
});

describe('a round', () => {
  const [passed, pending, failed] = [check('a', 'passed'), check('b', 'pending'), check('c', 'failed')];

  test.each([
    { why: 'needs work', pull: { comments: [], checks: [passed] }, isDue: false },
    { why: 'starts when the checks have finished', pull: { checks: [passed] }, isDue: true },
    { why: 'waits for the first check', pull: {}, headAge: 3.9, isDue: false },
    { why: 'does not wait for ever for the first check', pull: {}, headAge: 4, isDue: true },
    { why: 'waits for the last check', pull: { checks: [failed, pending] }, workAge: 19, isDue: false },
    { why: 'does not wait for ever for the last check', pull: { checks: [pending] }, workAge: 20, isDue: true },
    { why: 'waits until conflicts are known', pull: { checks: [passed], mergeability: 'unknown' }, isDue: false },
    {
      why: 'waits for the same check on the base',
      pull: { checks: [failed], ...baseWith(check('c', 'pending')) },
      isDue: false,
    },
    {
      why: 'expects no checks beside a conflict',
      pull: { checks: [pending], mergeability: 'conflicting' },
      isDue: true,
    },
    {
      why: 'waits for a rerun beside a conflict',
      pull: { checks: [{ ...failed, rerunId: 'running' }], mergeability: 'conflicting' },
      isDue: false,
    },
    {
      why: 'leaves the merge queue alone',
      pull: { checks: [passed], mergeability: 'queued' },
      workAge: 99,
      isDue: false,
    },
  ] as const)('$why', ({ isDue, pull, ...ages }) => {
    const facts = factsOf({ comments: [comment()], ...pull });
    expect(isRoundDue(facts.pull, assess(facts), { headAge: 0, workAge: 0, ...ages })).toBe(isDue);
  });

  /** Each reading is a word: a digit counts failed checks, `q` has only a quick check, `x` is a conflict, `b` a bot's comment and `p` a person's. */
  test.each([
    { why: 'the same failure', readings: '1 1 1 1', stopsAt: 3 },
    { why: 'fewer failures', readings: '3 3 2 2 2 1 1 1 1', stopsAt: 8 },
    { why: 'checks that break each other', readings: '1 2 1 2', stopsAt: 3 },
    { why: 'a green head in between', readings: '1 1 1 0 1 1 1', stopsAt: undefined },
    { why: 'a head without checks in between', readings: '1 1 1 - 1', stopsAt: 4 },
    { why: 'a quick check passes first', readings: '1 q 1 q 1 q 1', stopsAt: 6 },
    { why: 'people do not excuse a check', readings: '1p 1p 1p 1p', stopsAt: 3 },
    { why: 'people bound themselves', readings: '0p 0p 0p 0p 0p', stopsAt: undefined },
    { why: 'a bot that reviews every push', readings: '0b 0 0b 0 0b 0 0b', stopsAt: 6 },
    { why: 'a person renews the bots', readings: '0b 0b 0b 0bp 0b', stopsAt: undefined },
    { why: 'a conflict that stays', readings: 'x x x x', stopsAt: 3 },
    { why: 'a busy base', readings: 'x 0 x 0 x 0 x', stopsAt: undefined },
  ])('is bounded: $why', ({ readings, stopsAt }) => {
    let streaks: Journal['streaks'] = {};
    const stops = readings.split(' ').map((word) => {
      const slow = [0, 1, 2].map((at) => check(`${at}`, at < Number.parseInt(word, 10) ? 'failed' : 'passed'));
      const facts = factsOf(
        {
          checks: /\d/.test(word) ? [passed, ...slow] : word === 'q' ? [passed] : [],
          comments: [...word.matchAll(/[bp]/g)].map(([kind]) => comment(kind === 'b' ? by('helper', 'bot') : {})),
          mergeability: word === 'x' ? 'conflicting' : 'mergeable',
        },
        { streaks },
      );
      const next = countRound(endedStreaks(facts, assess(facts)), assess(facts).work);
      if (typeof next !== 'string') streaks = next;
      return typeof next === 'string';
    });
    expect(stops.includes(true) ? stops.indexOf(true) : undefined).toBe(stopsAt);
  });
});

test('the record of a pull request at the limit fits into a command, with its most urgent items as plain text', () => {
  const many = Array.from({ length: MAX_PULL_REQUEST_ITEMS }, (_, at) => `PRRC_kwDOABCDEFGHIJKLMNOP${at}`);
  const answers = Object.assign({}, ...many.map((id) => answered(id, '2026-01-01T00:00:00Z').answers));
  const hostile = check(`\x1b[2J${'x'.repeat(999)}`, 'failed', { url: 'javascript:alert(1)' });
  const facts = factsOf(
    { comments: many.map((id) => comment({ id })), checks: [...many.map((name) => check(name, 'passed')), hostile] },
    { answers },
  );
  const status = { ...STATUS, ...observationOf(facts.pull, assess(facts)) };
  const follow = { version: 1, status, journal: encodeJournal(facts.journal) };
  expect(parseCommand({ kind: 'follow-run', runId: 'r', follow })).toMatchObject({ follow });
  expect(status.checks).toMatchObject({
    counts: { failed: 1, passed: many.length },
    items: { length: MAX_FOLLOW_ITEMS },
  });
  expect(status.checks.items[0]).toEqual({ name: `${'x'.repeat(199)}…`, state: 'failed', url: '' });
  expect(assess(facts).work.comments).toHaveLength(50);
});

test.each([
  { journal: JSON.stringify({ ...JOURNAL, format: 99 }), code: 'DATA_FOREIGN' },
  { journal: encodeJournal(JOURNAL).slice(0, -1), code: 'DATA_DAMAGED' },
])('a journal that cannot be read is $code', ({ code, journal }) => {
  expect(() => journalOf({ id: 'r', follower: { version: 1, journal } } as RunJson)).toThrow(
    expect.objectContaining({ code }),
  );
});
