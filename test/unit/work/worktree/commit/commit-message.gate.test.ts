import { expect, test } from 'vitest';
import {
  combinedMessage,
  fallbackMessage,
  finalMessage,
  isFinal,
  lastLine,
  partMessage,
  proposedMessage,
  quotingSubject,
} from '#work/worktree/commit/commit-message.ts';
import { updateMessage } from '#work/worktree/result/base-commits.ts';

const TRAILER = 'Raft-Task: r1/t';

test.each([
  { why: 'no marker', answer: 'I made a commit: abc', message: undefined },
  { why: 'a marker inside a line', answer: 'End with `COMMIT: <subject>`.', message: undefined },
  { why: 'an empty proposal', answer: 'Done.\nCOMMIT:  \n', message: undefined },
  { why: 'a subject', answer: 'Done.\r\n\r\nCOMMIT: fix: a\r\n', message: 'fix: a' },
  { why: 'a body', answer: 'COMMIT: fix: a\nBecause.\n\n  code', message: 'fix: a\n\nBecause.\n\n  code' },
  { why: 'the last of two', answer: 'COMMIT: one\nCOMMIT: two', message: 'two' },
  { why: 'a bold marker', answer: '**COMMIT:** fix `a`', message: 'fix `a`' },
  { why: 'a bold word', answer: '**COMMIT**: fix a', message: 'fix a' },
  { why: 'a line of code', answer: '`COMMIT: fix a`', message: 'fix a' },
  { why: 'a quoted subject', answer: 'COMMIT: "fix a"', message: 'fix a' },
  { why: 'a fenced block', answer: 'Fixed.\n```\nCOMMIT: fix a\n```', message: 'fix a' },
  { why: 'a quoted example', answer: '```\nCOMMIT: fix a\n```\nThat is the format.', message: undefined },
  { why: 'a result after the body', answer: 'COMMIT: fix a\n\nWhy.\n\nDONE', message: 'fix a\n\nWhy.' },
  { why: 'a block after the marker', answer: 'COMMIT:\n```text\nfix a\n\nWhy.\n```', message: 'fix a\n\nWhy.' },
  { why: 'another marker', answer: 'COMMIT: fix a\nNO CHANGES: none since', message: 'fix a' },
])('reads a proposal from $why', ({ answer, message }) => {
  expect(proposedMessage(answer)).toBe(message);
});

test('the last line skips blank lines and fences', () => {
  expect(lastLine('Sorry.\n```\nfeat: a\n```\n\n')).toBe('feat: a');
  expect(lastLine('feat: a\nDONE')).toBe('feat: a');
  expect(lastLine(' \n')).toBeUndefined();
});

test.each([
  { why: 'a title', title: 'Tidy\n\u001b[2J up', prompt: 'Do it.', subject: 'Tidy up' },
  {
    why: 'the first sentence',
    title: 't',
    prompt: 'Reject commas in a.ts. Add tests.',
    subject: 'Reject commas in a.ts',
  },
  { why: 'an abbreviation', title: 't', prompt: 'Fix names, e.g. Ann. Soon.', subject: 'Fix names, e.g. Ann' },
  { why: 'a heading', title: 't', prompt: '\n---\n# Add a parser\nDetails', subject: 'Add a parser' },
  { why: 'a long sentence', title: 't', prompt: 'abcd '.repeat(40), subject: 'abcd '.repeat(14).trim() },
  { why: 'one long word', title: 't', prompt: `a${'😀'.repeat(80)}`, subject: `a${'😀'.repeat(35)}` },
  { why: 'a command', title: 't', prompt: undefined, subject: 't' },
  { why: 'nothing printable', title: '\u202e', prompt: '\u0007', subject: 't' },
])('falls back to a subject for $why', ({ prompt, subject, title }) => {
  expect(fallbackMessage({ id: 't', title, prompt })).toBe(subject);
});

test.each([
  { why: 'hidden characters', given: 'a\u001b[31m\u202eb\u0000\u009f 👩‍💻', text: 'ab 👩‍💻\n' },
  { why: 'a forged trailer', given: 'a\n\nraft-\u200btask : r1/u\u2028Raft-Task: r1/v', text: 'a\n' },
  { why: 'a trailer as the subject', given: 'Raft-Task: r1/u', text: 'Raft-Task r1/u\n' },
  { why: 'a forged start', given: 'a\n\nRaft-Start: r1/t', text: 'a\n' },
  { why: 'a patch divider', given: 'a\n\nb\n---\nc', text: 'a\n\nb\nc\n' },
  { why: 'other trailers', given: 'a\n\nFixes: #1\n', text: 'a\n\nFixes: #1' },
])('finalizes a message with $why', ({ given, text }) => {
  const message = finalMessage(given, TRAILER);
  expect(message).toBe(`${text}\n${TRAILER}\n`);
  expect([isFinal(given, TRAILER), isFinal(message, TRAILER)]).toEqual([false, true]);
  expect(finalMessage(message, TRAILER)).toBe(message);
});

test('the subjects of our merge commits begin as in earlier releases, and have the form that commitlint exempts', () => {
  const subject = `fix: ${'word '.repeat(19)}`.trim();
  expect(updateMessage('a'.repeat(40), subject)).toBe(
    `Merge commit 'aaaaaaaaaaaa': "${subject.slice(0, 49)}" into the result\n`,
  );
  expect(quotingSubject(`Merge task ${'t'.repeat(64)}`, subject)).toMatch(
    /^Merge task t{64}: ".{0,5}" into the result$/,
  );
});

test('combines several messages and keeps one Change-Id', () => {
  expect(combinedMessage(['a\n\nWhy.\n\nChange-Id: I1\nAcked-by: B\n', 'b\n\nChange-Id: I2\nAcked-by: B\n'])).toBe(
    'a\n\nWhy.\n\n* b\n\nChange-Id: I1\nAcked-by: B',
  );
  expect(combinedMessage([])).toBeUndefined();
});

test('a part has the trailers of the whole, except those that name an item or identify the commit', () => {
  const whole = 'All\n\nRefs: #1\nRefs: APP-2\nRefs: OPS-9\nChange-Id: I1\nSigned-off-by: A';
  const items = [{ id: 'app-2', title: '', reference: 'APP-2' }];
  expect(partMessage('One', { items, whole })).toBe('One\n\nRefs: OPS-9\nSigned-off-by: A');
});

test.each([' ', '\n', '*', '\u001b[', '\u001b]', 'COMMIT:\n'])('limits a proposal with a megabyte of %j', (filler) => {
  const answer = `COMMIT: a\n${filler.repeat(2 ** 20 / filler.length)}x`;
  expect(finalMessage(proposedMessage(answer) ?? '', TRAILER).length).toBeLessThan(17_000);
});
