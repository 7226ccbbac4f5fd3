import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { present } from '#base/values/present.ts';
import { forWebhook, messageFor, type Notification, toQuestions } from '#integrations/notifications/message.ts';
import { markupText, nodesOf } from '../../../support/markdown.ts';

function eventsSaying(text: string): readonly Notification[] {
  return [
    { type: 'task-waits', task: text, title: text, code: null, reason: text },
    { type: 'account-waits', account: text, code: 'LOGIN', until: 0, reason: text },
    { type: 'base-fails', reason: text },
    { type: 'run-ended', state: 'finished', summary: text },
  ];
}

test.each([
  { summary: '2 completed, $0.12 in 1.5s', text: 'run finished: 2 completed, $0.12 in 1.5s' },
  { summary: '<!channel> @here', text: '`run finished: ‹!channel› @\u200Bhere`' },
  { summary: '*ok* `x`\n# Done', text: "`run finished: *ok* 'x' # Done`" },
  { summary: 'see x.test', text: '`run finished: see x.test`' },
])('a webhook receives $text', ({ summary, text }) => {
  const events = [{ type: 'run-ended', state: 'finished', summary }] as const;
  expect(forWebhook(messageFor('plan.yaml', events, 0))).toEqual({ title: 'raft-manager: plan.yaml', text, events });
});

test('no text becomes markup, a link, a mention or another line', async () => {
  await fc.assert(
    fc.property(markupText, (words) => {
      const { text, title } = forWebhook(messageFor(words, eventsSaying(words), 0));
      const nodes = nodesOf(text);
      expect(nodes.map(({ type }) => type).join(' ')).toMatch(/^root paragraph( text| inlineCode)+$/);
      expect(text.split('\n')).toHaveLength(4);
      expect(`${title} ${text}`).not.toMatch(/[<>]|@\w|:\/\/|&#?\w+;/);
      // What Slack, Discord or Mattermost interpret outside of code.
      const prose = nodes.flatMap((node) => (node.type === 'text' ? node.value : []));
      expect(prose.join(' ')).not.toMatch(/[*_~|#\\]|\.[a-z]|:[a-z]/);
    }),
    { numRuns: 300 },
  );
});

test.each(['@a', '😀', '*'])("any number of events that repeat %s fit Discord's limit", (piece) => {
  const events = [...eventsSaying(piece.repeat(3_000)), ...eventsSaying(piece.repeat(3_000))];
  const { text } = forWebhook(messageFor('r', events, 0));
  expect(text.length).toBeLessThanOrEqual(2_000);
  expect(text).toMatch(/\n… 3 more\n`run finished: .*…`$/);
  expect(text).not.toMatch(/\p{Cs}/u);
});

test.each([
  { state: 'needs-review', text: 'run stopped and needs review: why' },
  { state: 'interrupted', text: 'run was interrupted: why' },
  { state: 'cancelled', text: 'run was cancelled: why' },
  { state: 'failed', text: 'run failed: why' },
] as const)('a run that is $state is not reported as finished', ({ state, text }) => {
  expect(messageFor('plan.yaml', [{ type: 'run-ended', state, summary: 'why' }], 0).text).toBe(text);
});

const [ISSUE, PULL] = ['https://github.com/acme/app/issues/11', 'https://github.com/acme/app/pull/7'];

test('the end of a run has its questions, and links only to its issues and pull requests', () => {
  const questions = toQuestions([
    { id: 'item-11', title: 'Wrapping', source: 'acme/app#11', reason: 'As on\nhttps://x.test/a ?' },
    { id: 'APP-7', title: 'A ticket', reason: 'Which fee?' },
    { id: 'item-12', title: 'It only waits for another', source: 'acme/app#12' },
  ]);
  const pullRequests = [PULL, 'https://x.test/<!channel>'];
  const end = {
    type: 'run-ended',
    state: 'finished',
    summary: 'over',
    ...present({ questions }),
    pullRequests,
    earlierPulls: [{ url: `${PULL}0`, summary: 'checks: 1 awaiting approval' }],
  } as const;
  expect(forWebhook(messageFor('r', [end], 0)).text.split('\n')).toEqual([
    'run finished: over',
    '`#11 asks: As on https:\u200B//x.test/a ?`',
    ISSUE,
    'APP-7 asks: Which fee?',
    PULL,
    '`https:\u200B//x.test/‹!channel›`',
    'still waits for a review: checks: 1 awaiting approval',
    `${PULL}0`,
  ]);
});

test("a hundred long questions and links fit Discord's limit", () => {
  const url = `${PULL}/${'x'.repeat(100)}`;
  const questions = Array(100).fill({ item: 'item-1', title: '', text: '*'.repeat(1_000), url });
  const end = {
    type: 'run-ended',
    state: 'finished',
    summary: '',
    questions,
    pullRequests: Array(100).fill(url),
    earlierPulls: Array(100).fill({ url, summary: '' }),
  } as const;
  const { text } = forWebhook(messageFor('r', [...eventsSaying('*'.repeat(3_000)).slice(0, 3), end], 0));
  expect(text.length).toBeLessThanOrEqual(2_000);
  expect(text).toContain(`${url}\n… 95 more`);
});
