import { describe, expect, test } from 'vitest';
import { MAX_FOLLOW_ITEMS, MAX_PULL_REQUEST_ITEMS } from '#base/limits/tasks.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import type { RunJson } from '#domain/run/run.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { Author, Comment, PullRequestState } from '#integrations/forge.ts';
import { assess, bareFacts, earlierComments, hasWork, isRoundDue } from '#runs/follow/policy.ts';
import { observationOf } from '#runs/follow/status.ts';
import { afterReading, countersOfRound, stuckText, withRound } from '#runs/follow/tries.ts';
import { encodeJournal, type Journal, journalOf, NO_TRIES } from '#runs/record/follow-journal.ts';
import { check, comment, HEAD, PULL, STATUS } from '../../../support/forge/readings.ts';

const JOURNAL: Journal = {
  ...{ pullRequestId: 'PR', bots: ['Helper[bot]'], sharesBudget: false, rounds: [], answers: {}, tries: NO_TRIES },
  budget: { maxTokens: null, maxCostMicros: null, hardBudget: false },
};

function factsOf(pull: Partial<PullRequestState>, journal: Partial<Journal> = {}) {
  const facts = bareFacts({ ...PULL, ...pull }, { ...JOURNAL, ...journal });
  return { ...facts, writers: new Set(['bob']), rerunning: new Set(['running']) };
}

const sent = (key: string) => ({
  rounds: [{ runKey: 'k', head: HEAD, items: [{ key, revision: 'r1', taskId: 't' }], used: { usage: NO_USAGE } }],
});
const answered = (key: string, revision: string, outcome: 'answered' | 'needs-decision' = 'needs-decision') => ({
  answers: { [key]: { revision, outcome } },
});
const baseWith = (...checks: PullRequestState['checks']) => ({ base: { ...PULL.base, checks } });
const withoutBase = answered('check test', `${PULL.head} on a failing base`);

test.each([
  { why: 'nothing else is known', state: 'failed' },
  { why: 'it fails on the base too', pull: baseWith(check('test', 'failed')), state: 'fails-on-base' },
  { why: 'another one fails on the base', pull: baseWith(check('lint', 'failed')), state: 'failed' },
  { why: 'it waits for its rerun', rerunId: 'running', state: 'rerunning' },
  {
    why: 'it is at its limit, and waits for its rerun',
    journal: { tries: { head: '', counts: { 'check test': 3 } } },
    rerunId: 'running',
    state: 'rerunning',
  },
  { why: 'it is in a round', journal: sent('check test'), state: 'repairing' },
  { why: 'its repair pushed nothing', journal: answered('check test', HEAD), state: 'needs-decision' },
  {
    why: 'the base still fails',
    pull: baseWith(check('lint', 'failed')),
    journal: withoutBase,
    state: 'needs-decision',
  },
  { why: 'its repair lacked the base, which passes now', journal: withoutBase, state: 'failed' },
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
  { why: 'it is only an approval', fields: { body: 'LGTM!' }, state: 'resolved' },
  { why: 'it is a command to a listed bot', fields: { body: '@helper explain this' }, state: 'resolved' },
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

test('checks that cannot be read are left to the user, with the cause, and go to no agent', () => {
  const facts = factsOf({ checks: [check('external', 'passed')], whyChecksMissing: 'no permission' });
  const { checks, reason } = observationOf(facts.pull, assess(facts));
  expect([checks.counts, reason, assess(facts).work.checks]).toEqual([
    { 'needs-decision': 1, passed: 1 },
    'no permission',
    [],
  ]);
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
});

describe('rounds are counted for each item', () => {
  const bot = by('helper', 'bot');
  const inThread = (id: string) => ({ thread: { id, path: 'a', diff: '' } });
  const COMMENTS: Readonly<Record<string, (at: number) => Partial<Comment>>> = {
    person: () => ({}),
    joins: () => inThread('T'),
    answers: () => bot,
    argues: () => ({ ...bot, ...inThread('T') }),
    finds: (at) => ({ ...bot, ...inThread(`T${at}`) }),
    edits: (at) => ({ ...bot, id: 'summary', revision: `${at}`, ...(at > 0 && { reply }) }),
  };

  /**
   * Each reading has the failed (`A`), passed (`a`) and pending (`a?`) checks, a `conflict`, and the `COMMENTS` that are new.
   * Each round pushes a commit; `push` is that of someone else. The result has what each reading leaves to the user.
   */
  function leftIn(readings: string): string {
    let [tries, head] = [NO_TRIES, 'first'];
    const left = readings.split(' ').map((reading, at) => {
      const words = reading.split(',');
      const stateOf = (word: string) => (word.endsWith('?') ? 'pending' : /[A-Z]/.test(word) ? 'failed' : 'passed');
      const pull: Partial<PullRequestState> = {
        head: words.includes('push') ? `pushed ${at}` : head,
        checks: words.flatMap((word) =>
          /^\w\??$/.test(word) ? check(word.charAt(0).toUpperCase(), stateOf(word)) : [],
        ),
        comments: words.flatMap((word) =>
          word in COMMENTS ? comment({ id: `${word}${at}`, body: word, ...COMMENTS[word]?.(at) }) : [],
        ),
        mergeability: words.includes('conflict') ? 'conflicting' : 'mergeable',
      };
      const facts = factsOf(pull, { tries: afterReading(factsOf(pull, { tries }), assess(factsOf(pull, { tries }))) });
      const assessment = assess(facts);
      head = hasWork(assessment.work) ? `round ${at}` : facts.pull.head;
      tries = withRound(facts.journal.tries, countersOfRound(assessment.work), head);
      const { checks } = observationOf(facts.pull, assessment);
      const names = [
        ...checks.items.filter(({ state }) => state === 'needs-decision').map(({ name }) => name.split(' ')[0]),
        ...assessment.comments.filter(({ state }) => state === 'needs-decision').map((one) => one.comment.body),
      ];
      expect(stuckText(facts, assessment).split(' ')[0]).toBe(`${names.length || ''}`);
      return names.join() || '-';
    });
    return left.join(' ');
  }

  test.each([
    { why: 'the same failure', readings: 'A A A A A,push', left: '- - - A A' },
    { why: 'a stuck check beside another', readings: 'A A A,B A,B A,B A,B', left: '- - - A A A,B' },
    { why: 'a stuck check beside people', readings: 'A,person A,person A,person A,person', left: '- - - A' },
    { why: 'progress beside a stuck check', readings: 'A,B A,B A,B A,b A,B', left: '- - - A A' },
    { why: 'checks that break each other', readings: 'A,b a,B A,b a,B A,b a,B A,b', left: '- - - - - - A' },
    { why: 'a green head in between', readings: 'A A A a A', left: '- - - - -' },
    { why: 'a head without checks in between', readings: 'A A A none A', left: '- - - - A' },
    { why: 'a pass while another check runs', readings: 'A A A a,b? A', left: '- - - - A' },
    { why: 'a check that is pending for ever', readings: 'A A A a,b?,person A', left: '- - - - -' },
    { why: 'a conflict that stays', readings: 'conflict conflict conflict conflict', left: '- - - conflict' },
    { why: 'a busy base', readings: 'conflict conflict conflict none conflict', left: '- - - - -' },
    { why: 'people bound themselves', readings: 'joins joins joins joins', left: '- - - -' },
    {
      why: 'a summary that is edited',
      readings: 'edits edits,push edits,person edits,finds,answers',
      left: '- - - edits',
    },
    { why: 'a bot that answers each reply', readings: 'answers answers answers answers,finds', left: '- - - answers' },
    {
      why: 'a bot that comments on the pushes of others',
      readings: 'answers answers answers answers,push',
      left: '- - - -',
    },
    { why: 'a bot that has the last word', readings: 'argues argues argues argues,finds', left: '- - - argues' },
    { why: 'a person elsewhere', readings: 'argues argues argues argues,person', left: '- - - argues' },
    { why: 'a person in that thread', readings: 'argues argues argues argues,joins', left: '- - - -' },
    {
      why: 'a bot that finds more in each push',
      readings: `${'finds '.repeat(11)}finds,person`,
      left: `${'- '.repeat(10)}finds -`,
    },
  ])('$why', ({ left, readings }) => {
    expect(leftIn(readings)).toBe(left);
  });
});

test('the journal of an earlier release is continued', () => {
  const { tries: _tries, ...rest } = JOURNAL;
  const journal = JSON.stringify({ format: 1, ...rest, streaks: { checks: { fewest: 1, rounds: 2, names: ['a'] } } });
  expect(journalOf({ id: 'r', follower: { version: 1, journal } } as RunJson)).toMatchObject(JOURNAL);
});

test('the record of a pull request at the limit fits into a command, with its most urgent items as plain text', () => {
  const many = Array.from({ length: MAX_PULL_REQUEST_ITEMS }, (_, at) => `PRRC_kwDOABCDEFGHIJKLMNOP${at}`);
  const answers = Object.assign({}, ...many.map((id) => answered(id, '2026-01-01T00:00:00Z').answers));
  const hostile = check(`\x1b[2J${'x'.repeat(999)}`, 'failed', { url: 'javascript:alert(1)' });
  const facts = factsOf(
    { comments: many.map((id) => comment({ id })), checks: [...many.map((name) => check(name, 'passed')), hostile] },
    { answers, tries: { head: HEAD, counts: Object.fromEntries(many.map((id) => [id, 3])) } },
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
