import { expect, test } from 'vitest';
import { closingOnlyOwn } from '#work/worktree/commit/closing-keywords.ts';
import { fallbackMessage } from '#work/worktree/commit/commit-message.ts';

test.each([
  ['Fixes #1', 'Fixes (#1)'],
  ['CLOSED: acme/app#1, resolve GH-2', 'CLOSED: (acme/app#1), resolve (GH-2)'],
  ['fix https://github.com/acme/app/issues/1', 'fix (https://github.com/acme/app/issues/1)'],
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
