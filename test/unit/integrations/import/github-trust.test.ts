import { expect, test } from 'vitest';
import { Permissions } from '#integrations/import/github-access.ts';
import { listTrustedComments, whyUntrusted } from '#integrations/import/github-trust.ts';
import { succeeded } from './github-answers.ts';

const actor = (login: string) => ({ __typename: login === 'app' ? 'Bot' : 'User', login });
const canWrite = ({ author }) => author?.login === 'ann';
const permissions = { canWrite, of: (text) => ({ kind: canWrite(text) ? 'write' : 'no-write' }) };
const RULES = { permissions, trustedLabels: ['Ready'] };

const labelled = (by: string, createdAt: number, name = 'ready') => ({ actor: actor(by), createdAt, label: { name } });
const renamed = (by: string, createdAt: number) => ({ actor: actor(by), createdAt });
const issueWith = ({ comments = [], edits = [], events = [labelled('ann', 10)], ...more }) => ({
  author: actor('eve'),
  labels: { nodes: [{ name: 'ready' }, { name: 'bug' }] },
  events: { nodes: events },
  comments: { nodes: comments },
  lastEditedAt: edits.at(-1)?.[1] ?? Number.NaN,
  userContentEdits: { nodes: edits.map(([by, editedAt]) => ({ editor: actor(by), editedAt })) },
  ...more,
});

test.each([
  { why: 'a maintainer has set the label' },
  { why: 'the stranger has edited it before', edits: [['eve', 9]] },
  { why: 'a maintainer has edited it since', edits: [['ann', 11]], events: [labelled('ann', 10), renamed('ann', 11)] },
  {
    why: 'the label was set again after an edit',
    edits: [['eve', 11]],
    events: [labelled('ann', 10), labelled('ann', 12)],
  },
])("a stranger's issue is trusted if $why", (fields) => {
  expect(whyUntrusted(issueWith(fields), RULES)).toBeUndefined();
});

test.each([
  { why: 'a template has set the label', events: [labelled('eve', 1)], told: /no person with write access/ },
  { why: 'an app has set it last', events: [labelled('ann', 1), labelled('app', 2)], told: /no person/ },
  { why: 'a maintainer has set another label', events: [labelled('ann', 10, 'bug')], told: /no person/ },
  { why: 'the label is gone', labels: { nodes: [] }, told: /no person/ },
  { why: 'its body was edited in the same second', edits: [['eve', 10]], told: /edited by eve/ },
  {
    why: "a maintainer's edit follows the stranger's",
    edits: [
      ['eve', 11],
      ['ann', 12],
    ],
    told: /edited by eve/,
  },
  { why: 'it was renamed', events: [labelled('ann', 10), renamed('eve', 11)], told: /edited by eve/ },
  { why: 'GitHub lists no editor', lastEditedAt: 11, told: /^was edited after/ },
  { why: 'it has more edits than GitHub lists', edits: Array(100).fill(['ann', 11]), told: /^was edited after/ },
])("a stranger's issue is not trusted if $why", ({ told, ...fields }) => {
  expect(whyUntrusted(issueWith(fields), RULES)).toMatch(told);
});

test('a second label does not vouch for an edit after the first', () => {
  const issue = issueWith({ edits: [['eve', 11]], events: [labelled('ann', 10), labelled('ann', 12, 'bug')] });
  expect(whyUntrusted(issue, { permissions, trustedLabels: ['bug', 'ready'] })).toMatch(
    /after it was labelled "ready"/,
  );
});

test("only a label brings the reporter's comments, and only as they were then", () => {
  const comments = [
    { body: 'early', author: actor('eve'), createdAt: 1, lastEditedAt: 2 },
    { body: 'edited', author: actor('eve'), createdAt: 1, lastEditedAt: 11 },
    { body: 'hidden', author: actor('ann'), createdAt: 1, isMinimized: true },
    { body: 'other', author: actor('bob'), createdAt: 1 },
    { body: 'late', author: actor('eve'), createdAt: 10 },
    { body: 'maintainer', author: actor('ann'), createdAt: 11 },
  ];
  const bodies = (trustedLabels, whyNoVouching?: string) =>
    listTrustedComments(issueWith({ comments }), { permissions, trustedLabels, whyNoVouching }).map(({ body }) => body);
  expect([bodies(['ready']), bodies([])]).toEqual([['early', 'maintainer'], ['maintainer']]);
  expect(bodies(['ready'], 'no sandbox')).toEqual(['maintainer']);
});

test.each([
  { server: 'answers batches', isBatched: true, requests: 3, kinds: ['write', 'no-write', 'no-write'] },
  { server: 'refuses batches', isBatched: false, requests: 21, kinds: ['write', 'no-write', 'unknown'] },
])('250 commenters cost $requests requests if GitHub $server', async ({ isBatched, kinds, requests }) => {
  let count = 0;
  const gh = async (args, input) => {
    count += 1;
    if (input === undefined) return succeeded({ permission: args[1].includes('/user0/') ? 'write' : 'read' });
    const asked = [...JSON.parse(input).query.matchAll(/(u\d+): collaborators\(first: 1, login: "(\w+)"/g)];
    const edgesOf = (login) =>
      ({ user0: [{ permission: 'MAINTAIN' }], user1: [{ permission: 'TRIAGE' }] })[login] ?? [];
    const fields = asked.map(([, alias, login]) => [alias, isBatched ? { edges: edgesOf(login) } : null]);
    return succeeded({ data: { repository: Object.fromEntries(fields) } });
  };
  const texts = Array.from({ length: 250 }, (_, at) => ({ author: actor(`user${at}`) }));
  const known = new Permissions(gh, { host: 'github.com', owner: 'acme', name: 'app' });
  await known.load(texts);
  expect([count, [0, 1, 249].map((at) => known.of(texts[at]).kind)]).toEqual([requests, kinds]);
  expect(known.canWrite({ author: actor('app'), viewerDidAuthor: true })).toBe(false);
});
