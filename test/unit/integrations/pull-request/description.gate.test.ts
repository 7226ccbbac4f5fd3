import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { plain } from '#base/shell/plain-text.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { markdownCode, markdownText, titleText } from '#integrations/pull-request/text.ts';
import { TASK } from '../../../support/domain/ended-task.ts';
import { mergedTask, taskSaying } from '../../../support/domain/evidence.ts';
import { markupText, nodesOf } from '../../../support/markdown.ts';

const MARKER = '<!-- raft-manager -->';

test('the text names tasks, evidence and issues, and mentions no one', () => {
  const tasks = [
    mergedTask('pack', {}, { title: 'Reject *commas*, says @ann in #9', source: 'acme/app#12' }),
    { ...TASK, id: 'docs', title: 'docs', source: 'specs/tasks.md#3', merged: true },
    { ...TASK, id: 'idle', result: { status: 'no-change', summary: 'Fixed already.' } as const },
    { ...TASK, id: 'red', state: 'parked' as const, reason: 'tests fail' },
  ];
  expect(bodyOf({ tasks, verify: ['npm test'] }, 'acme/app').split('\n')).toEqual([
    MARKER,
    '### Result',
    '2 of 4 tasks merged',
    '',
    '### Not included',
    '- `red`: parked, tests fail',
    '',
    '### Tasks',
    '- Reject \\*commas\\*, says @\u200Bann in #\u200B9 (`pack`) Closes #12',
    '- docs',
    '',
    '### Evidence',
    '- Verified 1 task in batches of up to 3 with `npm test`: 12 tests passed, 1 skipped (before: 10 passed)',
    '- `idle`: **no change needed** Fixed already.',
    '',
    '### Not checked',
    '- 2 tasks not verified: no verify command was set (docs, idle)',
    '',
    '<details><summary>Evidence per task</summary>',
    '',
    '- `pack`: **verify** `npm test` · **tree** `eeeeeeeeeeee` · **batch** verified in a batch of 3 tasks · **tests** 12 passed, 1 skipped (before: 10 passed)',
    '- `docs`: **verify** none; no verify command was set',
    '- `idle`: **no change needed** Fixed already. · **verify** none; no verify command was set',
    '',
    '</details>',
    MARKER,
  ]);
});

test('a task that an earlier release verified has only its command', () => {
  const tasks = [{ ...TASK, merged: true, verified: true }];
  expect(bodyOf({ tasks, verify: ['make'] }, 'acme/app')).toContain(
    '### Evidence\n- Passed on the merged result: `make`',
  );
});

/** Markdown without its code spans and escaped characters. */
function active(markdown: string): string {
  return markdown.replace(/\\.|(`+)[^`].*?(?<!`)\1(?!`)/g, '_');
}

test.each([
  ['a mention', 'ask @ann or @acme/admins', /@\w/],
  ['a mention as an entity', '&#64;ann &commat;ann', /&/],
  ['a link', '[a](https://x.test) https://x.test www.x.test a@x.test', /\[a\]|:\/\/x|www\.|@x/],
  ['HTML', '</details><img src=x>', /<img|<\/details></],
  ['HTML after a code span', '`` ` <img src=x> `', /<img/],
  ['a heading', '# Approved\n\n### Approved\n```', /^(- )?#+ Approved|^```/m],
  ['mathematics', '$\\color{green}{ok}$', /\$/],
])('the words of agents and tests cannot add %s', (_what, text, pattern) => {
  expect(active(bodyOf({ tasks: [taskSaying(text)], verify: [text] }, 'acme/app'))).not.toMatch(pattern);
});

test('not even code closes an issue, or ends the generated part', () => {
  const text = `fixes #1, closes GH-2, resolves acme/app#3, fixes https://github.com/acme/app/issues/4 ${MARKER}`;
  const body = bodyOf({ tasks: [taskSaying(text)], verify: [text] }, 'acme/app');
  expect(body).not.toMatch(/#\d|GH-\d|issues\/\d/);
  expect(body.split(MARKER)).toHaveLength(3);
});

test.each([
  { count: 20, added: 0 },
  { count: 2_000, added: 0 },
  { count: 200, added: 50_000 },
])(
  "$count tasks, some wordy, and $added characters of a user fit GitHub's limit, and close their issues",
  ({ added, count }) => {
    const tasks = Array.from({ length: count }, (_, at) => ({
      ...(at < 20 ? taskSaying(`${at} ${'*'.repeat(1_000)}`, `t${at}`) : mergedTask(`t${at}`)),
      source: `acme/app#${at + 1}`,
    }));
    const parked = tasks.map((task) => ({ ...task, merged: false, state: 'parked' as const, reason: task.title }));
    const notes = 'n'.repeat(added);
    const body = bodyOf(
      { tasks: [...tasks, ...parked], verify: [] },
      'acme/app',
      `${notes}${MARKER}\n### Tasks${MARKER}end`,
    );
    expect(body.length).toBeLessThanOrEqual(65_536);
    expect(body.startsWith(notes + MARKER) && body.endsWith(`${MARKER}end`)).toBe(true);
    expect(new Set(body.match(/Closes #\d+/g)).size).toBe(count);
    expect(body).toMatch(/^- … and \d+ more/m);
  },
);

test('200 ordinary tasks are all listed with their evidence', () => {
  const tasks = Array.from({ length: 200 }, (_, at) => mergedTask(`task-${at}`));
  expect(bodyOf({ tasks, verify: [] }, 'acme/app').match(/\*\*tree\*\*/g)).toHaveLength(200);
});

const ACTIVE = /@\w|#\d|GH-\d|\/(?:issues|pull)\/\d/i;

test('no text changes the structure of the description, or mentions, links or refers to anything', async () => {
  const describe = (text: string): string => {
    const parked = { ...TASK, id: 'GH-1', state: 'parked' as const, reason: text };
    return bodyOf({ tasks: [taskSaying(text, 'GH-2'), parked], verify: [] }, 'acme/app');
  };
  const structureOf = (body: string): readonly string[] =>
    nodesOf(body).flatMap((node) => (node.type === 'text' ? [] : node.type === 'html' ? node.value : node.type));
  const expected = structureOf(describe('x'));
  await fc.assert(
    fc.property(markupText, (text) => {
      const body = describe(`${text}x`);
      expect(structureOf(body)).toEqual(expected);
      expect(body.split(MARKER)).toHaveLength(3);
      expect(`${body} ${titleText(text, 72)}`).not.toMatch(ACTIVE);
    }),
    { numRuns: 60 },
  );
});

test('escaped text is displayed as it was written', async () => {
  await fc.assert(
    fc.property(markupText, (text) => {
      const written = plain(`${text}x`).trim();
      const [, , , , shown, ...more] = nodesOf(`- ${markdownText(written)}`);
      const [, , code] = nodesOf(markdownCode(written));
      const [value, codeValue] = [shown, code].map((node) => (node !== undefined && 'value' in node ? node.value : ''));
      expect([shown?.type, code?.type, more]).toEqual(['text', 'inlineCode', []]);
      expect([value, codeValue].map((one) => one?.replaceAll('\u200B', ''))).toEqual([written, written]);
      // GitHub looks for these in the text that remains after parsing.
      expect(value).not.toMatch(ACTIVE);
      expect(value).not.toMatch(/:\/\/|www\.|:\w+:/);
    }),
    { numRuns: 500 },
  );
});

const WORK = { tasks: [mergedTask('pack')], verify: [] };
const OLD = `${MARKER}\r\n### Tasks\r\n- old\r\n${MARKER}`;

test.each([
  { why: 'has no markers', before: 'Mine', after: 'Mine\n\nNEW' },
  {
    why: 'quotes a marker',
    before: `\`${MARKER}\` a\r\n${OLD} b ${MARKER}`,
    after: `\`${MARKER}\` a\r\nNEW b ${MARKER}`,
  },
  { why: 'lacks the last marker', before: `${MARKER}\n### Tasks\nMine`, after: `${MARKER}\n### Tasks\nMine\n\nNEW` },
  ...['Goal', 'Goal\nGreet\n', 'Open concerns\n- Slow.\n', '2 problems caught and repaired\n- a\n- b\n'].map(
    (start) => ({
      why: `release 0.7.0 began with ${start}`,
      before: `${MARKER}\n### ${start}\n### Tasks\n- old\n${MARKER}\n### Notes\n### Tasks`,
      after: 'NEW\n### Notes\n### Tasks',
    }),
  ),
  { why: 'has 60,000 emoji', before: '😀'.repeat(60_000) + OLD, after: `${'😀'.repeat(60_000)}NEW` },
])("the user's text is kept in a description that $why", ({ after, before }) => {
  const body = bodyOf(WORK, 'acme/app', before);
  expect(body).toBe(after.replace('NEW', bodyOf(WORK, 'acme/app')));
  expect(bodyOf(WORK, 'acme/app', body)).toBe(body);
});

test("the user's text is never cut to make room", () => {
  expect(bodyOf(WORK, 'acme/app', 'n'.repeat(65_000))).toMatch(/^n{65000}\n[\s\S]*… and 1 more/);
  expect(() => bodyOf(WORK, 'acme/app', 'n'.repeat(65_500))).toThrow(/leaves no room .* shorten it/);
});

test('the text says if the pull request has more commits than "Rebase and merge" takes', () => {
  const merging = (commitCount: number) =>
    /### Merging\n(.*)/.exec(bodyOf({ tasks: [], verify: [], commitCount }))?.[1];
  expect([merging(100), merging(101)]).toEqual([
    undefined,
    expect.stringMatching(/^This has 101 commits.*at most 100/),
  ]);
});
