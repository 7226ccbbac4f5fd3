import { expect, test } from 'vitest';
import { findReference } from '#work/attempt/delivery/item-references.ts';
import { withTicketReferences } from '#work/worktree/commit/closing-keywords.ts';

test.each([
  { why: 'a remote is its repository', remotes: ['https://github.com/Acme/app'], reference: '#12' },
  {
    why: 'a fork has it as upstream',
    remotes: ['git@github.com:me/app.git', 'git@github.com:acme/app.git'],
    reference: '#12',
  },
  { why: 'it is in another repository', remotes: ['https://github.com/not-acme/app.git/'], reference: 'acme/app#12' },
])('an issue is $reference if $why', ({ reference, remotes }) => {
  expect(findReference({ id: 'item-12', source: 'acme/app#12' }, { remotes, text: '' })).toBe(reference);
});

test.each([
  {
    why: 'its heading has `#12`, which GitHub would link',
    text: '## #120 Other\n## Issue #12: Dates',
    reference: 'ticket 12',
  },
  { why: 'its list entry has a key', text: '- [ ] **APP-12** Dates', reference: 'APP-12' },
  { why: 'its heading has a number, which GitHub must not link', text: '### 12. Dates', reference: 'ticket 12' },
  { why: 'it is called so', text: 'Ticket 12: Dates', reference: 'ticket 12' },
  { why: 'a line begins with a standard', text: '## Ticket 12\n- UTF-12 and ISO-12 fail', reference: 'ticket 12' },
  { why: 'its heading has no number', text: '## Dates\nThey fail since #12.\n1. Open it.\n12. Run it.' },
  { why: 'its list entry has a number that is no position', text: '11. Times\n12. Dates', reference: 'ticket 12' },
])('a ticket is $reference if $why', ({ reference, text }) => {
  expect(findReference({ id: 'item-12' }, { remotes: [], text })).toBe(reference);
});

test('a commit message does not link the number of a ticket', () => {
  const items = [
    { id: 'item-7', title: 'Dates' },
    { id: 'item-12', title: 'Times', source: 'acme/app#12' },
  ];
  expect(withTicketReferences('Fixes #7, or ticket #7. See #12, #70 and acme/lib#7.', items)).toBe(
    'Fixes ticket 7, or ticket 7. See #12, #70 and acme/lib#7.',
  );
});
