import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { findRecordComments, listOwnComments } from '#integrations/issues/own-comments.ts';
import { findTryRecord, formatTryRecord, listRecordedTries, renewTryRecord } from '#integrations/issues/try-record.ts';
import { listPullTries } from '#integrations/pull-request/described-tries.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { listProposedTries } from '#integrations/pull-request/proposed-tries.ts';
import { actor } from '../../../support/forge/issue-resolvers.ts';
import { SEED } from '../../../support/seed.ts';

const path = 'acme/app';
const SEEN = { at: 4, comments: 1, text: '0123456789abcdef' };
const tryAt = (number: number, fields = {}) => ({
  ...{ source: `${path}#${number}`, outcome: 'asked', startedAt: 5, endedAt: 6, seen: SEEN, account: '', commits: [] },
  ...fields,
});
const read = (text: string) => listRecordedTries(findTryRecord(text), { path, createdAt: 6 });

test('any question is read back, and cannot leave the record, mention anyone or close an issue', async () => {
  const words = fc.constantFrom(
    '-->',
    '--!>',
    '<!--',
    '\n',
    '\u2028',
    'closes #1',
    'GH-1',
    '/issues/1',
    '@eve',
    '%23',
    '\u001b',
    '\\',
    '"',
  );
  const questions = fc.array(fc.oneof(words, fc.string({ unit: 'binary' }))).map((all) => all.join(''));
  const holds = (account: string) => {
    const line = formatTryRecord([tryAt(11, { account })], path);
    expect(line.slice(4, -3)).not.toMatch(/[<>@#\n]|--|[-/]\d|\\u/);
    expect(read(`Above\r\n${line}\r\nBelow`)).toMatchObject([tryAt(11, { account })]);
  };
  await fc.assert(fc.property(questions, holds), { seed: SEED });
});

test('the record of a full night fits a description, and keeps what each issue waits for', () => {
  const fields = { account: `${'#'.repeat(5_000)} It needs #500.`, commits: Array(9).fill('a'.repeat(40)) };
  const line = formatTryRecord(
    Array.from({ length: 100 }, (_, at) => tryAt(at + 1, fields)),
    path,
  );
  expect(line.length).toBeLessThan(30_000);
  expect(read(line)).toMatchObject(Array(100).fill({ outcome: 'asked', seen: SEEN, needs: ['item-500'] }));
});

test('tickets and the issues of other repositories get no record', () => {
  expect(formatTryRecord([tryAt(1, { source: 'ticket:a/item-1' }), tryAt(1, { source: 'acme/web#1' })], path)).toBe('');
});

const RECORD = formatTryRecord([tryAt(11)], path);
const OURS = `${RECORD}\n\nRed or blue?`;

test.each([
  { why: 'our comment', comments: [['me', OURS]], own: [0] },
  { why: "a teammate's night", comments: [['ann', OURS]], own: [0] },
  { why: 'a workflow', comments: [['github-actions[bot]', OURS]], own: [0] },
  { why: 'an edited text', comments: [['me', `Note.\r\n${RECORD}\r\nWhich?`]], own: [0] },
  { why: 'a hidden comment', comments: [['me', OURS, { isMinimized: true }]], own: [0] },
  { why: 'a stranger', comments: [['eve', OURS]], own: [] },
  { why: 'text on the line of the record', comments: [['me', `${RECORD} Which?`]], own: [0] },
  { why: 'an app that runs no nights', comments: [['echo[bot]', OURS]], own: [] },
  { why: 'a workflow that repeats a stranger', comments: [['github-actions[bot]', `You wrote:\n${RECORD}`]], own: [] },
  {
    why: "a person's note above that of a workflow",
    comments: [['github-actions[bot]', `Note.\r\n${OURS}`, { editor: actor('ann') }]],
    own: [0],
  },
  { why: 'a quotation', comments: [['me', `> ${RECORD}\n\nBlue.`]], own: [], answers: [0] },
  { why: 'the record of another issue', comments: [['me', formatTryRecord([tryAt(12)], path)]], own: [], answers: [0] },
  {
    why: 'a pasted copy',
    comments: [
      ['me', OURS],
      ['me', `${OURS}\nBlue.`],
    ],
    own: [0],
    answers: [1],
  },
  {
    why: 'a copy in an older comment',
    comments: [
      ['eve', RECORD, { lastEditedAt: 9 }],
      ['me', OURS],
    ],
    own: [1],
  },
])('whose comment has a record, with $why', ({ answers = [], comments, own }) => {
  const nodes = comments.map(([by, body, fields]) => ({
    body,
    author: actor(by),
    viewerDidAuthor: by === 'me',
    ...fields,
  }));
  const issue = { number: 11, comments: { nodes } };
  const permissions = { canWrite: ({ author }) => ['ann', 'me'].includes(author.login) };
  expect(listOwnComments(issue, { path, permissions }).map(({ comment }) => nodes.indexOf(comment))).toEqual(own);
  expect([...nodes.keys()].filter((at) => !findRecordComments(issue).has(nodes[at]))).toEqual(answers);
});

const table = (cell: string) =>
  `<!-- raft-manager -->\n<!-- closing message -->\n| ${cell} | 0123abcd | Sort | It works. |\n<!-- raft-manager -->`;
const FIXED = formatTryRecord([tryAt(11, { outcome: 'fixed' })], path);

test.each([
  { why: 'its record rather than its table', versions: [`${table('Closes #12')}\n${FIXED}`], found: { seen: SEEN } },
  { why: 'the latest record in its history', versions: ['Sorts.', FIXED, RECORD], found: { seen: SEEN } },
  { why: 'a later format', versions: [RECORD.replace('"format":1', '"format":2')], found: { isUnreadable: true } },
  { why: 'a damaged entry', versions: [RECORD.replace('asked', 'x')], found: {} },
  { why: 'an edited table of 0.11.0', versions: [table('Part of #11')], found: { commits: ['0123abcd'] } },
  { why: 'a table in its history', versions: ['Sorts.', table('Closes #11')], found: { commits: ['0123abcd'] } },
  { why: 'its branch', versions: ['Sorts.'], branch: 'raft/night/item/item-11-2', found: {} },
])('a pull request tells that an issue is done by $why', ({ branch = 'raft/night/result', found, versions }) => {
  expect(listPullTries({ branch, createdAt: 6, url: 'URL', versions }, path)).toMatchObject([
    { source: 'acme/app#11', outcome: 'fixed', pullRequest: 'URL', ...found },
  ]);
});

test.each([
  { why: 'the pull request that has the work', pull: { url: 'WORK' }, found: { outcome: 'reverted' } },
  { why: 'a pull request of its own', pull: {}, found: { pendingRevert: { pullRequest: 'URL' } } },
])('a revert takes effect with $why', ({ found, pull }) => {
  const goal = { items: [{ id: 'item-1', source: 'acme/app#1', state: 'reverted', tasks: [] }] };
  const tries = [tryAt(1, { outcome: 'fixed', pullRequest: 'WORK' })];
  const proposed = listProposedTries({ goal, pull: { items: ['item-1'], commits: [], ...pull }, tasks: [], tries });
  const versions = [formatTryRecord(proposed, path)];
  expect(listPullTries({ branch: '', createdAt: 6, url: 'URL', versions }, path)).toMatchObject([found]);
});

test('a pull request does not record the refusal that has preceded it', () => {
  const tries = [
    tryAt(1, { outcome: 'fixed', refusal: 'request' }),
    tryAt(2, { outcome: 'given-up', refusal: 'work' }),
  ];
  const recorded = read(bodyOf({ tasks: [], verify: [], tries }, path));
  expect(recorded.map(({ refusal }) => refusal)).toEqual([undefined, 'work']);
});

test('an update of a description keeps the tries of other runs, and drops one that has left the pull request', () => {
  const describe = (work: object, before?: string) => bodyOf({ tasks: [], verify: [], ...work }, path, before);
  const second = describe({ tries: [tryAt(2, { outcome: 'fixed' })] }, describe({ tries: [tryAt(1), tryAt(2)] }));
  expect(read(second).map(({ outcome }) => outcome)).toEqual(['asked', 'fixed']);
  expect(read(describe({ tries: [tryAt(2)], pull: { items: [] } }, second))).toMatchObject([tryAt(1)]);
});

test('an addition renews only its own entry, which outlasts a new description of the earlier fix', () => {
  const [first, added] = [tryAt(1, { outcome: 'fixed' }), tryAt(1, { outcome: 'fixed', startedAt: 9, account: '$&' })];
  const describe = (own, before = '') => bodyOf({ tasks: [], tries: [own, tryAt(2)], verify: [] }, path, before);
  const opened = describe(first);
  const renew = (body: string) => renewTryRecord(body, { path, record: findTryRecord(opened), tries: [added] });
  for (const body of [renew(opened), renew('All mine.'), describe(first, renew(opened))])
    expect(read(body)).toMatchObject([added, tryAt(2)]);
  const reverted = { ...first, outcome: 'reverted' };
  expect(read(describe(reverted, renew(opened)))).toMatchObject([reverted, tryAt(2)]);
  const newer = opened.replace('"format":1', '"format":2');
  expect(renewTryRecord(newer, { path, record: findTryRecord(newer), tries: [added] })).toBe(newer);
});
