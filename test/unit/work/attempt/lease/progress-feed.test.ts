import { expect, test, vi } from 'vitest';
import { ProgressFeed } from '#work/attempt/lease/progress-feed.ts';

const TASK = { taskId: 'a', fence: 7 };

/** A feed whose batches are taken when the test says so. */
function feedOf() {
  const told: string[] = [];
  let wake: () => void = () => undefined;
  const next = (): Promise<void> =>
    new Promise((resolve) => {
      wake = resolve;
    });
  const session = {
    async execute(command: unknown): Promise<never> {
      told.push((command as { readonly text: string }).text);
      wake();
      return {} as never;
    },
  };
  return { feed: new ProgressFeed({ session, intervalMs: 1 }, TASK), told, next };
}

test('gathers what comes within a moment, up to the end of a line', async () => {
  const { feed, told, next } = feedOf();
  const first = next();
  for (const token of ['rea', 'ding\n', 'thin']) feed.add(token);
  await first;
  const second = next();
  feed.add('king');
  await second;
  expect(told).toEqual(['reading\n', 'thinking']);
});

test('keeps sources apart', async () => {
  const execute = vi.fn().mockResolvedValue({});
  const feed = new ProgressFeed({ session: { execute } }, TASK);
  feed.add('a\n');
  for (const text of ['b\n', 'c\n']) feed.add(text, 'check');
  feed.add('c', 'failure');
  feed.add('d\n');
  await feed.close({ signal: new AbortController().signal, output: '' });
  expect(execute.mock.calls.map(([{ source, text }]) => [source, text])).toEqual([
    [undefined, 'a\n'],
    ['check', 'b\nc\n'],
    ['failure', 'c'],
    [undefined, 'd\n'],
  ]);
});

test.each([
  { why: 'precedes other output', output: '', sent: ['pre: hook', 'run: work'] },
  { why: 'is not sent alone', output: 'work', sent: [] },
])('the output of the pre hook $why', async ({ output, sent }) => {
  const execute = vi.fn().mockResolvedValue({});
  const feed = new ProgressFeed({ session: { execute } }, TASK);
  feed.add('hook', 'pre');
  feed.add('work');
  await feed.close({ signal: new AbortController().signal, output });
  expect(execute.mock.calls.map(([{ source = 'run', text }]) => `${source}: ${text}`)).toEqual(sent);
});

test('of a flood tells the latest, and never half a character', async () => {
  const { feed, told, next } = feedOf();
  const first = next();
  feed.add(`${'x'.repeat(10_000)}${'\u{1f600}'.repeat(2_048)}y`);
  await first;
  expect(told[0]).toBe(`${'\u{1f600}'.repeat(2_047)}y`);
});

test('tells the rest when it is closed, and nothing after that', async () => {
  const { feed, told, next } = feedOf();
  const first = next();
  feed.add('one\ntw');
  await first;
  feed.add('o\nthree');
  const end = { signal: new AbortController().signal, output: 'three' };
  await feed.close(end);
  feed.add('too late\n');
  await feed.close(end);
  expect(told).toEqual(['one\n', 'two\nthree']);
});

test.each([
  { why: 'when the work was taken away', signal: AbortSignal.abort('lost'), output: '' },
  { why: 'that the record says', signal: new AbortController().signal, output: 'soon\nthe end' },
])('tells nothing $why', async (end) => {
  const { feed, told } = feedOf();
  feed.add('the end\n');
  await feed.close(end);
  feed.add('far too late\n');
  const other = feedOf();
  const heard = other.next();
  other.feed.add('in time');
  await heard;
  expect(told).toEqual([]);
});

test.each([
  { start: 'the next line', text: `${'x'.repeat(5_000)}\nlast\n`, expected: 'last\n' },
  { start: 'a line that just fits', text: `a\n${'x'.repeat(4_093)}\nb\n`, expected: `${'x'.repeat(4_093)}\nb\n` },
  { start: 'the end of a long last line', text: `a\n${'x'.repeat(5_000)}\n`, expected: `${'x'.repeat(4_095)}\n` },
])('truncated output starts with $start', async ({ expected, text }) => {
  const { feed, told, next } = feedOf();
  const first = next();
  feed.add(text);
  await first;
  expect(told).toEqual([expected]);
});

test('sends what is pending on request, and only once', async () => {
  const { feed, told } = feedOf();
  feed.add('review: approve\n');
  await feed.sendPending();
  expect(told).toHaveLength(1);
  await feed.close({ signal: new AbortController().signal, output: '' });
  expect(told).toEqual(['review: approve\n']);
});
