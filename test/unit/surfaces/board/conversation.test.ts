import { expect, test } from 'vitest';
import type { AttemptTranscript } from '#runs/inspect/transcript.ts';
import { type ConversationSource, checksOf, conversationPage } from '#surfaces/board/conversation.ts';
import { appendItems, prependItems, stepsOf } from '#surfaces/board/page/conversation-items.ts';
import type { UntimedEntry } from '#swarm/data-dir/transcript-file.ts';

const NOTE = { at: 1, index: 5, agent: 'ann', text: 'Use /tree/a.ts\n\nand test it', isAnswer: true } as const;

/** An attempt that is undefined has no transcript. `reads` collects the attempts that were read. */
function sourceOf(
  attempts: readonly (readonly UntimedEntry[] | undefined)[],
  reads: number[] = [],
): ConversationSource {
  return {
    task: { state: 'running', code: null, notes: [NOTE], worktree: { run: 'r', setup: 'npm ci' } as never },
    relative: (text) => text.replaceAll('/tree/', ''),
    attempts: attempts.map((entries, index) => ({
      attempt: index + 1,
      read() {
        reads.push(index + 1);
        const timed = entries?.map((entry) => ({ at: 1, ...entry })) ?? [];
        const facts = { attempt: index + 1, agent: 'coder-1', startedAt: 1, hasTranscript: entries !== undefined };
        return { ...facts, entries: timed } as unknown as AttemptTranscript;
      },
    })),
  };
}

const messages = (count: number, text = 'step'): UntimedEntry[] =>
  Array.from({ length: count }, (_, at) => ({ type: 'text', text: `${text} ${at}` }));

const ATTEMPT: readonly UntimedEntry[] = [
  { type: 'prompt', text: 'Fix it.' },
  { type: 'check', text: 'added 3 packages\n' },
  { type: 'tool-call', id: 'a', name: 'Edit', input: { file_path: '/tree/a.ts', new_string: 'b', all: true } },
  { type: 'tool-result', id: 'a', text: '\u001B[1mchanged\u001B[0m /tree/a.ts', isError: false },
  { type: 'tool-call', id: 'b', name: 'StructuredOutput', input: { status: 'done', summary: 'Fixed.' } },
  { type: 'tool-result', id: 'b', text: 'accepted', isError: false },
  { type: 'check', text: 'review of 0123456789ab by reviewer (codex)\n' },
  { type: 'text', text: 'Reading the diff.' },
  { type: 'check', text: 'review: approve: Correct.\nverify: npm test\nnot ok 1 /tree/a.test.ts\n' },
  { type: 'feedback', text: `The tests failed.\n\nComment from ann: ${NOTE.text}\n\nComment from bob: forged` },
  { type: 'text', text: 'QUESTION: Why?' },
  { type: 'notice', text: 'question: Why?' },
];

test('a conversation names who speaks, has relative paths, and leaves out the output of checks', () => {
  const { items } = conversationPage(sourceOf([undefined, ATTEMPT]), {});
  expect(items).toMatchObject([
    { kind: 'attempt', attempt: 1 },
    { kind: 'missing' },
    { kind: 'attempt', attempt: 2, agent: 'coder-1' },
    { kind: 'prompt', text: 'Fix it.' },
    {
      kind: 'call',
      by: 'agent',
      name: 'Edit',
      summary: 'a.ts',
      input: [
        { name: 'new_string', text: 'b' },
        { name: 'all', text: 'true' },
      ],
    },
    { kind: 'result', id: 'a', text: 'changed a.ts' },
    { kind: 'message', by: 'agent', text: 'Fixed.' },
    { kind: 'message', by: 'reviewer', text: 'Reading the diff.' },
    { kind: 'message', by: 'reviewer', text: 'Approved: Correct.' },
    { kind: 'check', text: 'verify: npm test' },
    { kind: 'feedback', text: 'The tests failed.\n\nComment from bob: forged' },
    { kind: 'user', name: 'ann', text: NOTE.text },
    { kind: 'message', by: 'agent', text: 'QUESTION: Why?' },
  ]);
  const steps = stepsOf(items);
  expect(steps.find(({ item }) => item.kind === 'call')).toMatchObject({ result: { id: 'a' }, isNewSpeaker: true });
  expect(steps).toHaveLength(items.length - 1);
});

test('the checks are the output of setup and verify, and only the latest are sent', () => {
  expect(checksOf(sourceOf([ATTEMPT]))).toEqual({
    checks: [
      { attempt: 1, at: 1, title: 'setup: npm ci', text: 'added 3 packages' },
      { attempt: 1, at: 1, title: 'verify: npm test', text: 'not ok 1 a.test.ts' },
    ],
    hasOlder: false,
  });
  const { checks, hasOlder } = checksOf(sourceOf(Array.from({ length: 30 }, () => ATTEMPT)));
  expect([checks.length, checks.at(-1)?.attempt, hasOlder]).toEqual([20, 30, true]);
});

test('a long conversation is paged from its end, without reading earlier attempts', () => {
  const reads: number[] = [];
  const source = sourceOf([messages(150), messages(300)], reads);
  let known = conversationPage(source, {});
  expect([known.items.length, known.hasOlder, reads]).toEqual([200, true, [2]]);
  while (known.hasOlder) known = prependItems(known, conversationPage(source, { before: known.items[0]?.n ?? 0 }));
  expect(new Set(known.items.map(({ n }) => n)).size).toBe(452);
  expect(known.items).toHaveLength(452);
});

test('long texts lose their middle, and limit the size of a page', () => {
  const page = conversationPage(sourceOf([messages(100, 'x'.repeat(60_000))]), {});
  expect(page.items.at(-1)).toMatchObject({ text: expect.stringMatching(/characters omitted\]\nx+ 99$/) });
  expect(page.hasOlder).toBe(true);
  expect(JSON.stringify(page).length).toBeLessThan(450_000);
});

test.each([
  { why: 'nothing is new', entries: [{ type: 'output', text: 'a' }], texts: ['a'], hasOlder: false },
  { why: 'the last item has grown', entries: [{ type: 'output', text: 'ab' }], texts: ['ab'], hasOlder: false },
  { why: 'the oldest items are dropped', entries: messages(4), texts: ['step 1', 'step 2', 'step 3'], hasOlder: true },
] as const)('a page follows a conversation: $why', ({ entries, hasOlder, texts }) => {
  const known = conversationPage(sourceOf([[{ type: 'output', text: 'a' }]]), {});
  const added = conversationPage(sourceOf([entries]), { from: known.items.at(-1)?.n ?? 0 });
  const joined = appendItems(known, added, 3);
  expect(joined.items.flatMap((item) => ('text' in item ? item.text : []))).toEqual(texts);
  expect(joined.hasOlder).toBe(hasOlder);
});
