import { expect, test } from 'vitest';
import { asksNothing } from '#integrations/remarks.ts';

const BOTS = ['Helper[bot]'];

test.each([
  'LGTM',
  '**Looks good to me**, thanks @ann! 👍🏽',
  ':shipit:',
  '+1',
  'Nice work.\r\n\r\n/approve',
  '/deploy staging',
  '/cherry-pick release-1.2',
  '.deploy to production',
  'bors r+',
  '@codex review',
  '@dependabot rebase',
  '@helper explain the second finding',
  '@acme-ci retest',
])('%j asks for nothing', (body) => {
  expect(asksNothing(body, BOTS)).toBe(true);
});

test.each([
  'LGTM, but rename `a`',
  'LGTM\n\nnit: a typo in line 3',
  'Looks good?',
  'not approved',
  '~~LGTM~~',
  '👎',
  '-1',
  'yes',
  '@ann',
  '@talbot please add a test',
  '@codex review\nAnd add a test.',
  '/usr/bin/env',
  '/health returns 500',
  '/tmp, really?',
  '.gitignore',
  '```suggestion\n```',
])('%j may ask for something', (body) => {
  expect(asksNothing(body, BOTS)).toBe(false);
});
