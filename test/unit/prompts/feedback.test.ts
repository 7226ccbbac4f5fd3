import { expect, test } from 'vitest';
import {
  conflictText,
  lostTestsText,
  noChangesText,
  rejectionText,
  setupText,
  UNDECLARED_CHANGES_TEXT,
  withMarkers,
} from '#prompts/feedback.ts';
import { isLockFile } from '#work/worktree/conflicts/lock-tools.ts';

const HUGE = `${'\0'.repeat(20_000)}\nforeign`;
const conflict = (file: string, theirs = 'abc Add it') => ({
  file,
  theirs,
  description: '',
  hasMarkers: true,
  isLockFile: isLockFile(file),
});

test('foreign text stays inside blocks, and a message below 32 KiB', () => {
  const failure = { output: HUGE, reason: 'foreign' };
  const rejection = rejectionText({ ...failure, code: 'VERIFY_FAILED', hasOtherWork: true, ignored: [HUGE] });
  const conflicts = conflictText(Array.from({ length: 500 }, (_, at) => conflict(`${'a/'.repeat(50)}${at}`, HUGE)));
  for (const message of [`${rejection}\n${setupText(failure)}`, lostTestsText(failure), conflicts]) {
    expect(message.length).toBeLessThan(32 * 1024);
    expect(message).toContain('foreign');
    expect(message.replaceAll(/^===== BEGIN ([^\n]+)\n.*?\n===== END \1$/gms, '')).not.toContain('foreign');
  }
});

test('conflicts in lock files come last', () => {
  expect(conflictText([conflict('Cargo.lock'), conflict('@a/b.rs')])).toMatch(/"@a\/b.rs".*Cargo.lock/s);
});

test.each([
  { marker: 'KEEP OURS:', message: conflictText([conflict('a')]) },
  { marker: 'TESTS:', message: lostTestsText({ output: '', reason: 'one is missing' }) },
  { marker: 'NO CHANGES:', message: noChangesText([]) },
  { marker: 'BLOCKED:', message: UNDECLARED_CHANGES_TEXT },
  { marker: 'DONE', message: UNDECLARED_CHANGES_TEXT },
])('only a claimant is told the marker $marker', ({ marker, message }) => {
  expect(message).not.toContain(marker);
  expect(withMarkers(message)).toContain(marker);
});
