import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { closingOnlyOwn, listCommittedItems } from '#work/worktree/commit/closing-keywords.ts';
import { fallbackMessage, listReferringForms } from '#work/worktree/commit/commit-message.ts';

test.each([
  ['Fixes #1', 'Fixes (#1)'],
  ['CLOSED: acme/app#1, resolve GH-2', 'CLOSED: (acme/app#1), resolve (GH-2)'],
  ['fix https://github.com/acme/app/issues/1', 'fix (https://github.com/acme/app/issues/1)'],
  ['Implement #1. Closing #2. Fixes issue #3', 'Implement (#1). Closing (#2). Fixes issue (#3)'],
  ['Resolves issues #1, a/b/c#2 and GL-3, not #4', 'Resolves issues (#1), (a/b/c#2) and (GL-3), not #4'],
  ['Fix [issue:a/b/1] http://x.test/a/b/c/-/work_items/2', 'Fix ([issue:a/b/1]) (http://x.test/a/b/c/-/work_items/2)'],
  ['Fix UTF-8 and fix https://x.test/page#1', 'Fix UTF-8 and fix https://x.test/page#1'],
  ['Ask @ann or @acme/admins at a@x.test', 'Ask @ ann or @ acme/admins at a@x.test'],
  ['Add prefix #1 to fixture#2 (#3)', 'Add prefix #1 to fixture#2 (#3)'],
])('the title "%s" becomes the subject "%s"', (title, subject) => {
  expect(fallbackMessage({ id: 't', title })).toBe(subject);
});

const MESSAGE = 'Fixes #1, fixes:\n#12, fixes other/app#12';

test.each([
  { why: 'a command', scope: {}, message: MESSAGE },
  {
    why: 'a prompt without issues',
    scope: { prompt: 'Do step 1' },
    message: 'Fixes (#1), fixes:\n(#12), fixes (other/app#12)',
  },
  {
    why: 'a prompt that names an issue',
    scope: { prompt: 'Fix issue 12' },
    message: 'Fixes (#1), fixes:\n#12, fixes (other/app#12)',
  },
  {
    why: "a planner's prompt that names a finding and an issue",
    scope: { prompt: 'Repair check#1 of #12', replannedFor: 'defects' },
    message: 'Fixes (#1), fixes:\n#12, fixes (other/app#12)',
  },
  {
    why: 'an imported issue that names others',
    scope: { prompt: MESSAGE, source: 'acme/app#12' },
    message: 'Fixes (#1), fixes:\n#12, fixes (other/app#12)',
  },
  {
    why: 'a numbered item of a checklist',
    scope: { prompt: MESSAGE, source: 'specs/tasks.md#12' },
    message: 'Fixes (#1), fixes:\n(#12), fixes (other/app#12)',
  },
])('which issues the commit of $why closes', ({ message, scope }) => {
  expect(closingOnlyOwn(MESSAGE, scope)).toBe(message);
  expect(closingOnlyOwn(message, scope)).toBe(message);
});

test.each([
  ['Closes #7, #14', 'Closes #7, (#14)'],
  ['Closes #7+s #14', 'Closes #7+s (#14)'],
  ['Fixing http://x.test/a/b/-/issues/7#note_1 and #14', 'Fixing http://x.test/a/b/-/issues/7#note_1 and (#14)'],
  ['Implements APP-1#14', 'Implements (APP-1#14)'],
  ['Closes http://x.test/page #14', 'Closes http://x.test/page (#14)'],
])('an item that may stay does not end the list: %s', (message, disarmed) => {
  expect(closingOnlyOwn(message, { prompt: 'See http://x.test/a/b/-/work_items/7' })).toBe(disarmed);
});

test('no list after a keyword keeps a foreign issue, and a second pass changes nothing', async () => {
  const word = fc.constantFrom('Closing', 'fix:', 'issue', 'and', '#7', '#9', 'a/b/c#9', 'GL-9', 'http://x.test/a');
  const words = fc.array(fc.tuple(word, fc.constantFrom(' ', ', ', '  ')));
  const list = /(?:Closing|fix:) +(?:(?:issue +)?(?:[a-c/]*#\d|GL-\d|http\S+),? *(?:and +)?)+/g;
  await fc.assert(
    fc.property(words, (parts) => {
      const message = closingOnlyOwn(`Closing ${parts.flat().join('')}`, { prompt: '#7' });
      expect(message.match(list)?.join() ?? '').not.toContain('9');
      expect(closingOnlyOwn(message, { prompt: '#7' })).toBe(message);
    }),
  );
});

test.each([
  { why: 'work on a backlog', scope: { prompt: 'Do #7.', items: [] } },
  { why: 'a partial fix', scope: { prompt: 'Do it.', source: 'acme/app#7', claims: [{ id: 'gh-7', is: 'partial' }] } },
])('$why closes no issue', ({ scope }) => {
  expect(closingOnlyOwn('Fixes #7', scope)).toBe('Fixes (#7)');
});

const LONG = 'fix(isFloat): reject a sign that has no digits after it';

test.each([
  {
    why: 'an only item ends the subject',
    message: 'Fix\n\nWhy.',
    forms: ['Fix (#1)\n\nWhy.', 'Fix\n\nWhy.\n\nRefs: #1'],
  },
  { why: 'a model has written the number', message: 'Fix #1 for dates', forms: ['Fix #1 for dates'] },
  { why: 'only the body has it', message: 'Do\n\nSee #1.', forms: ['Do (#1)\n\nSee #1.', 'Do\n\nSee #1.'] },
  { why: 'other issues are similar', message: '#11 a/b#1', forms: ['#11 a/b#1 (#1)', '#11 a/b#1\n\nRefs: #1'] },
  {
    why: 'a long subject can make room',
    message: LONG,
    forms: [`${LONG} (#1)`, 'fix(isFloat): reject a sign that has no digits (#1)\n\nafter it', `${LONG}\n\nRefs: #1`],
  },
  { why: 'a ticket has no number', references: [undefined], message: 'Do', forms: ['Do'] },
  {
    why: 'an undivided commit has several items',
    references: ['#1', 'a/b#3', '#11'],
    message: 'Fix dates (#11)\n\nSigned-off-by: A',
    forms: ['Fix dates (#11)\n\nRefs: #1\nRefs: a/b#3\nSigned-off-by: A'],
  },
])('a message refers to its items, and closes none: $why', ({ forms, message, references = ['#1'] }) => {
  const items = references.map((reference) => ({ reference }));
  expect(listReferringForms(message, items)).toEqual(forms);
  for (const form of message.includes('#1 ') ? [] : forms)
    expect(closingOnlyOwn(form, { prompt: '', items })).toBe(form);
});

test('a commit is for the items that its task has worked on, and that of a repair for those that its prompt names', () => {
  const task = {
    prompt: 'Repair i3.',
    items: [1, 2, 3].map((n) => ({ id: `i${n}` })),
    claims: [{ id: 'i2', is: 'open' }],
  };
  expect(listCommittedItems(task)).toEqual([{ id: 'i1' }, { id: 'i3' }]);
  expect(listCommittedItems({ ...task, replannedFor: 'defects' })).toEqual([{ id: 'i3' }]);
});
