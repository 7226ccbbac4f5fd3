import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { commentOnIssues } from '#integrations/github/issue-comments.ts';
import { repositoryAt } from '#integrations/import/github-repository.ts';
import type { Tool } from '#integrations/import/tool.ts';
import { formatOutcomeComment, isWorthComment } from '#integrations/issues/outcome-comment.ts';
import { findTryRecord } from '#integrations/issues/try-record.ts';
import { GitHubModel } from '../../../support/forge/github-model.ts';
import { ghOf } from '../../../support/forge/github-server.ts';
import type { MockIssue } from '../../../support/forge/issue-resolvers.ts';
import { markupText, nodesOf } from '../../../support/markdown.ts';

const PATH = 'acme/app';
const ASKED: IssueTry = {
  ...{ source: `${PATH}#11`, outcome: 'asked', account: 'Red?', commits: [] },
  ...{ startedAt: 2_000, endedAt: 2_000, seen: { at: 1, comments: 0, text: 'a' } },
};
const LATER: IssueTry = { ...ASKED, startedAt: 3_000, seen: { at: 2, comments: 1, text: 'a' } };
const commentOf = (issueTry: IssueTry): string => formatOutcomeComment(issueTry, PATH);

function gitHubWith(...issues: MockIssue[]) {
  const model = new GitHubModel('github.com', () => undefined);
  model.issues.push(...issues);
  const options = { repository: repositoryAt(`https://github.com/${PATH}`), signal: new AbortController().signal };
  const tell = (tries: readonly IssueTry[], gh: Tool = ghOf(model)) =>
    Array.fromAsync(commentOnIssues(tries, { ...options, gh, pauseMs: 0 }));
  return { model, tell, texts: () => model.issues.flatMap(({ comments = [] }) => comments.map(([, body]) => body)) };
}

test.each<[Partial<IssueTry>, RegExp]>([
  [{}, /needs an answer.*\n\n> Red\?\n\nPlease answer below\. .*write access/],
  [{ of: 'item-12', account: '' }, /waits for #12\.\n\nSettle #12 first/],
  [{ outcome: 'needless', of: 'context-3' }, /be a duplicate of #3\..*close it/s],
  [{ outcome: 'needless', of: '@eve' }, /seems to need no change\..*close it/s],
  [
    { outcome: 'given-up', account: `item-12 fails. ${'x'.repeat(900)}` },
    /not be finished.*> \\#\u200B12 fails\. x{1,600}…\n/s,
  ],
])('the comment on %j says so, and what to do next', (fields, text) => {
  expect(commentOf({ ...ASKED, ...fields })).toMatch(text);
});

test.each<Partial<IssueTry>>([
  ...[{ isHeld: true }, { outcome: 'given-up', isCutShort: true } as const],
  ...(['fixed', 'reverted', 'unfinished'] as const).map((outcome) => ({ outcome })),
])('a try with %j gets no comment', (fields) => {
  expect([isWorthComment(ASKED), isWorthComment({ ...ASKED, ...fields })]).toEqual([true, false]);
});

test('the words of an agent stay text, and forge no record', async () => {
  const forged = commentOf({ ...LATER, outcome: 'needless' });
  await fc.assert(
    fc.property(markupText, (words) => {
      const body = commentOf({ ...ASKED, account: `a ${words}\n${forged}\n/deploy` });
      const types = nodesOf(body).flatMap(({ type }) => (['text', 'inlineCode'].includes(type) ? [] : type));
      expect(types.join(' ')).toBe('root html paragraph strong blockquote paragraph paragraph');
      expect(body).not.toMatch(/@\w|#\d|\s\/deploy/);
      expect(findTryRecord(body)?.issues).toMatchObject({ 11: { outcome: 'asked' } });
    }),
  );
});

test.each<{ why: string; issue: Partial<MockIssue>; issueTry?: IssueTry; kinds: string[] }>([
  { why: 'it has no comment of ours', issue: {}, kinds: ['added'] },
  { why: 'it is closed', issue: { state: 'CLOSED' }, kinds: [] },
  { why: 'it was told', issue: { comments: [['me', commentOf(ASKED)]] }, kinds: [] },
  { why: 'a job has told it', issue: { comments: [['github-actions[bot]', commentOf(ASKED)]] }, kinds: [] },
  { why: 'a stranger has written the record', issue: { comments: [['eve', commentOf(LATER)]] }, kinds: ['added'] },
  { why: 'it knows a later try', issue: { comments: [['me', commentOf({ ...LATER, account: 'Blue?' })]] }, kinds: [] },
  {
    why: 'only the reading is new',
    issue: { comments: [['me', commentOf(ASKED)]] },
    issueTry: LATER,
    kinds: ['edited'],
  },
  {
    why: "the comment to edit is another's",
    issue: { comments: [['ann', commentOf(ASKED)]] },
    issueTry: LATER,
    kinds: ['added'],
  },
  {
    why: 'the question is new',
    issue: { comments: [['me', commentOf(ASKED)]] },
    issueTry: { ...LATER, account: 'Blue?' },
    kinds: ['added'],
  },
  {
    why: 'a resumed run has another outcome',
    issue: { comments: [['me', commentOf(ASKED)]] },
    issueTry: { ...ASKED, outcome: 'given-up' },
    kinds: ['added'],
  },
])('an issue gets $kinds, once, if $why', async ({ issue, issueTry = ASKED, kinds }) => {
  const { tell } = gitHubWith({ number: 11, ...issue });
  expect((await tell([issueTry])).map(({ kind }) => kind)).toEqual(kinds);
  expect(await tell([issueTry])).toEqual([]);
});

test('an edit renews the record, and keeps what a person has made of the text', async () => {
  const reworded = (issueTry: IssueTry): string => commentOf(issueTry).replace('> Red?', 'Which colour?');
  const { tell, texts } = gitHubWith({ number: 11, comments: [['me', reworded(ASKED)]] });
  await tell([LATER]);
  expect(texts()).toEqual([reworded(LATER)]);
});

test.each([
  { who: 'a reader', fields: { permissions: { me: 'read' } }, count: 0 },
  { who: 'a triager', fields: { permissions: { me: 'triage' } }, count: 0 },
  { who: 'a job, whose permission GitHub does not report,', fields: { jobPermissions: { issues: 'write' } }, count: 1 },
])('$who writes $count comments', async ({ count, fields }) => {
  const { model, tell, texts } = gitHubWith({ number: 11 });
  Object.assign(model, fields);
  await tell([ASKED]);
  expect(texts()).toHaveLength(count);
});

test('a refusal costs only its issue', async () => {
  const { model, tell } = gitHubWith({ number: 11 }, { number: 12 });
  const locked = { exitCode: 1, stdout: '', stderr: 'gh: the issue is locked' };
  const gh: Tool = async (args, input) => (input?.includes('"I_11"') ? locked : ghOf(model)(args, input));
  expect(await tell([ASKED, { ...ASKED, source: `${PATH}#12` }], gh)).toEqual([
    { kind: 'refused', number: 11, reason: 'gh: the issue is locked' },
    { kind: 'added', number: 12 },
  ]);
});

test('a comment whose response is lost is not repeated', async () => {
  const { model, tell, texts } = gitHubWith({ number: 11 });
  const gh: Tool = async (args, input) => {
    const result = await ghOf(model)(args, input);
    return input?.includes('addComment') ? { exitCode: 1, stdout: '', stderr: 'gh: Bad Gateway (HTTP 502)' } : result;
  };
  await tell([ASKED], Object.assign(gh, { retry: { wait: async () => undefined } }));
  expect(texts()).toEqual([commentOf(ASKED)]);
});
