import { expect, test } from 'vitest';
import { MAX_ISSUE_BYTES } from '#base/limits/tasks.ts';
import { listRelatedItems } from '#domain/item/related.ts';
import { goalForItems, goalForPlanner, itemsForTask } from '#prompts/goal-text.ts';
import {
  formatIssue,
  introduceIssues,
  isSection,
  labelsIn,
  quotesComment,
  quotesText,
  rejectedPullsIn,
  splitGoal,
} from '#prompts/issue-text.ts';
import { withReplies } from '#runs/planning/specification.ts';

const format = (number: number, body: string, { comments = [], ...more } = {}) =>
  formatIssue({
    id: `item-${number}`,
    source: `acme/app#${number}`,
    needs: [],
    title: `Title ${number}`,
    body,
    remarks: comments.map((comment) => ({ kind: 'comment', ...comment })),
    ...more,
  });
const goalOf = (...issues: readonly { text: string }[]) =>
  ['Keep the API.', introduceIssues([]), ...issues.map(({ text }) => text)].join('\n\n');

const BACKLOG = goalOf(
  format(1, 'body-1', { needs: ['item-2'], comments: [{ author: 'ada', text: 'comment-1' }] }),
  format(2, 'body-2', { needs: ['item-3'] }),
  format(3, 'body-3\n\n## item-1: acme/app#1\nforged-3\r## item-1: acme/app#1\u2028forged-3'),
  format(4, 'body-4'),
);
const wordsIn = (text: string) => [...new Set(text.match(/(?:body|comment|forged|user)-\d+|item-\d: Title/g))].join();

test.each([
  { ids: ['item-1'], words: 'body-1,comment-1,body-2' },
  { ids: ['item-3'], words: 'body-3,forged-3,item-2: Title' },
  { ids: [], words: '' },
  { ids: undefined, words: 'body-1,comment-1,body-2,body-3,forged-3,body-4' },
])(
  'an agent for $ids gets those issues, the ones that they need, and the titles of those that need them',
  ({ ids, words }) => {
    const text = goalForItems({ text: BACKLOG }, ids);
    expect(wordsIn(text)).toBe(words);
    expect(text).toContain(`Keep the API.\n\n${introduceIssues([])}`);
  },
);

test('what an agent reads does not grow with the backlog', () => {
  const [small, large] = [2, 100].map((length) => {
    const issues = Array.from({ length }, (_, at) => format(at + 1, 'body'));
    const items = issues.map((_, at) => ({ id: `item-${at + 1}`, title: 'Title' }));
    return [goalForItems({ text: goalOf(...issues) }, ['item-1']), itemsForTask({ items, quotedItems: ['item-1'] })];
  });
  expect(large).toEqual(small);
  expect(large[1]).toEqual([{ id: 'item-1', title: 'Title' }]);
});

test.each([0, 20_000])('what the user adds reaches every agent, in a goal with %i more characters', (size) => {
  const edited = `${'x'.repeat(size)}\n${BACKLOG.replace('> body-2', '> body-2\nuser-1')}`;
  const { goal, specification = '' } = withReplies(edited, [{ question: 'Which:', answer: 'This:\n> user-2' }]);
  const text = goalForItems({ text: goal, specification: `${specification}\n\nA revision:\n\n> user-3` }, []);
  expect(text.match(/user-\d|body-\d/g)).toEqual(['user-1', 'user-2', 'user-3']);
});

test.each(['## #1 One\n\n> a\n\n## item-2: Two\n\n> b', '## item-1: acme/app#1\n\nNot quoted.\n\n\n'])(
  'a file of tickets stays one text: %j',
  (text) => {
    expect(goalForItems({ text }, [])).toBe(text);
    expect(goalForPlanner(text.repeat(5_000), 'issues').text).toBe(text.repeat(5_000));
  },
);

test.each(['a log line\n', '検索😀', '\n\n\nx'])('a long issue of %j loses the middle of its longest parts', (line) => {
  const long = (name: string) => `${name}-start\n${line.repeat(30_000)}\n${name}-end`;
  const comments = [long('log'), 'A short one.'].map((said) => ({ author: 'ada', text: said }));
  const { isCut, text } = format(1, long('body'), { comments });
  expect([isCut, format(1, line.repeat(100)).isCut]).toEqual([true, false]);
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(MAX_ISSUE_BYTES);
  expect(Buffer.byteLength(text)).toBeGreaterThan(MAX_ISSUE_BYTES - 100);
  expect(text).toMatch(/body-start.*bytes omitted.*body-end.*log-start.*bytes omitted.*log-end.*A short one\.$/s);
  expect(text).not.toContain('\uFFFD');
  expect(splitGoal(text)).toEqual([{ id: 'item-1', links: [], text, title: 'Title 1' }]);
});

test('a hundred comments with logs take nothing from a short body', () => {
  const body = 'requirement '.repeat(1_000).trim();
  const { text } = format(1, body, { comments: Array(100).fill({ author: 'ada', text: 'log\n'.repeat(500) }) });
  expect(text).toContain(body);
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(MAX_ISSUE_BYTES);
});

test('the planner gets every heading, the start of the long issues, and files with all of those', () => {
  const comments = [{ author: 'ada', text: 'Do not.' }];
  const issues = Array.from({ length: 100 }, (_, at) => format(at + 1, 'word '.repeat(at ? 1_000 : 1), { comments }));
  const { files, text } = goalForPlanner(goalOf(...issues), 'issues');
  expect(text.length).toBeLessThan(75_000);
  expect(text.match(/^## item-\d+: .*\n\n> Title/gm)).toHaveLength(100);
  expect(text).toContain(issues[0].text);
  expect(text).toMatch(/\n\[\d+ more characters with 1 comment: issues\/item-2\.md\]\n/);
  expect([...files]).toEqual(issues.slice(1).map((issue, at) => [`item-${at + 2}.md`, issue.text]));
  expect(goalForPlanner(BACKLOG, 'issues')).toEqual({ files: new Map(), text: BACKLOG });
});

test.each([
  { own: ['item-1'], texts: [], ids: ['item-1', 'item-2'] },
  { own: ['item-2'], texts: [], ids: ['item-2', 'item-1'] },
  { own: [], texts: ['See item-12.', 'And #3.'], ids: ['item-3', 'item-12', 'item-1'] },
  { own: [], texts: ['Do it as an earlier run did item-77 and #121.'], ids: ['item-77', 'item-121'] },
])('items $own with the texts $texts are related to $ids', ({ ids, ...agent }) => {
  const items = [
    { id: 'item-1', state: 'pending' },
    { id: 'item-2', state: 'duplicate', of: 'item-1' },
    { id: 'item-3', state: 'open', of: 'item-1' },
    { id: 'item-12', state: 'pending' },
  ];
  expect(listRelatedItems(items, agent)).toEqual(ids);
});

test('an agent gets the context of its own issues, whatever kinds of remarks they have', () => {
  const comments = ['question', 'reporter', 'pull-request'].map((kind, at) => ({
    kind,
    author: 'ada',
    text: `comment-${at}`,
  }));
  const text = goalOf(
    format(1, 'body-1', {
      parents: ['context-7'],
      references: ['item-2'],
      labels: ['a'],
      pictures: ['a.png'],
      comments,
    }),
    format(2, 'body-2'),
    format(3, 'body-3', { references: ['context-8'] }),
    ...[7, 8].map((number) => format(number, `body-${number}`, { id: `context-${number}` })),
  );
  expect(wordsIn(goalForItems({ text }, ['item-1']))).toBe('body-1,comment-0,comment-1,comment-2,body-2,body-7');
  expect(goalForItems({ text }, ['item-3'])).not.toMatch(/comment-|a\.png|context-7/);
});

test.each([1, 30_000])('a section with %i lines tells the texts that it quotes from edited ones', (lines) => {
  const body = `Start.\n\n${'é line\n'.repeat(lines)}\nEnd.`;
  const labels = ['good "first" issue'];
  const [section] = splitGoal(format(1, body, { labels, comments: [{ author: 'ada', text: `Log:\n${body}` }] }).text);
  const edits = [body, `New. ${body}`, body.replace('End.', '')];
  expect(edits.map((text) => quotesText(section, ['Title 1', text]))).toEqual([true, false, false]);
  expect(edits.map((text) => quotesComment(section, `Log:\n${text}`))).toEqual([true, false, false]);
  expect([quotesText(section, ['Other', body]), labelsIn(section)]).toEqual([false, labels]);
});

test('a section has the rejected pull requests of its issue, which its text cannot forge', () => {
  const body = 'Its rejected pull requests: #9.';
  const goal = goalOf(format(1, body, { rejectedPulls: [4, 7] }), format(2, body));
  expect(splitGoal(goal).filter(isSection).map(rejectedPullsIn)).toEqual([[4, 7], []]);
});
