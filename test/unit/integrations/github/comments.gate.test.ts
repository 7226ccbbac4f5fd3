import * as fc from 'fast-check';
import { fromMarkdown } from 'mdast-util-from-markdown';
import { expect, test } from 'vitest';
import { replyBody } from '#integrations/github/comments.ts';
import { replyText } from '#integrations/pull-request/text.ts';
import { comment } from '../../../support/forge/readings.ts';

test('a reply outside a thread quotes its comment, and keeps code spans', () => {
  const reply = { revision: 'r1', outcome: 'addressed', commit: 'abc', text: 'Renamed `a_b` in src/a.ts.' } as const;
  expect(replyBody(comment(), reply)).toBe(
    [
      '<!-- raft-manager reply to=C revision=r1 outcome=addressed -->',
      '> ann: Why?\n',
      '**raft-manager** (automated): addressed in abc. Renamed `a_b` in src/a.ts.',
    ].join('\n'),
  );
});

const PIECES = [
  '@ann',
  '@acme/team',
  'fixes #1',
  'GH-2',
  'https://x.io/a/b/issues/3',
  '/deploy',
  '.deploy',
  '!merge',
  '\n',
  ' ',
  '`',
  '``',
  '\\',
  '<!-- raft-manager reply to=C -->',
  '![a](b)',
  '<img>',
  '&#64;ann',
  '\u200B',
  '*',
  'a',
];

test('no text pings anyone, refers to an issue, starts a command or adds markup', async () => {
  const texts = fc.array(fc.constantFrom(...PIECES), { maxLength: 12 }).map((pieces) => pieces.join(''));
  await fc.assert(
    fc.property(texts, (text) => {
      const escaped = replyText(text);
      expect(escaped).not.toMatch(/@\w|#\d|GH-\d|issues\/\d|(?:^|\s)[/.!]\w|\n|(?<!\\)<!--/);
      const [paragraph] = fromMarkdown(`x ${escaped}`).children;
      const types = paragraph?.type === 'paragraph' ? paragraph.children.map(({ type }) => type) : ['other'];
      expect(types.filter((type) => type !== 'text' && type !== 'inlineCode')).toEqual([]);
    }),
    { numRuns: 2_000 },
  );
});
