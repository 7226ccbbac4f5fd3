import { describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS, MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { runWork, type Work } from '#surfaces/api/work.ts';

const ABOUT = {
  taskId: 'prune',
  title: 'Prune the roses',
  prompt: 'all of them',
  run: undefined,
  worker: 'gardener-1',
  fence: 7,
  attempt: 1,
  notes: [],
  note: async () => undefined,
};
const FREE = { signal: new AbortController().signal, timeoutMs: null };
const usage = { ...NO_USAGE, turns: 2 };

const throwing = (error: unknown): Work => {
  return () => {
    throw error;
  };
};
/** Ends when its signal says so, as `fetch` does. */
const obedient: Work = ({ signal }) =>
  new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason));
  });

describe('the end of work', () => {
  test.each<{ why: string; work: Work; end: object }>([
    { why: 'a text is output', work: () => 'done', end: { kind: 'completed', output: 'done' } },
    {
      why: 'what it has used up comes along',
      work: () => ({ output: 'done', usage }),
      end: { kind: 'completed', output: 'done', usage },
    },
    {
      why: 'a failure is tried again, unless it says otherwise',
      work: async () => ({ failed: 'frost' }),
      end: { kind: 'failed', reason: 'frost', next: 'retry', output: '' },
    },
    {
      why: 'a failure may be the last one, and have output',
      work: () => ({ failed: 'no roses', next: 'final', output: 'looked twice', usage }),
      end: { kind: 'failed', reason: 'no roses', next: 'final', output: 'looked twice', usage },
    },
    {
      why: 'whatever is thrown is a failure that is tried again',
      work: throwing(new Error('thorns')),
      end: { kind: 'failed', reason: 'thorns', next: 'retry' },
    },
    { why: 'also what is no error', work: throwing('thorns'), end: { kind: 'failed', reason: 'thorns' } },
    {
      why: 'what would not fit into the log is cut, not refused',
      work: () => ({ failed: 'x'.repeat(1_000), output: `BLOCKED: no key\n${'y\n'.repeat(MAX_OUTPUT_CHARS)}` }),
      end: {
        reason: `${'x'.repeat(MAX_LINE_CHARS - 1)}…`,
        output: expect.stringMatching(/^BLOCKED: no key\n[^[]*\[\d+ earlier/),
      },
    },
  ])('$why', async ({ work, end }) => {
    expect(await runWork(work, ABOUT, FREE)).toMatchObject(end);
  });

  test('nothing is recorded of work whose signal was given, even if it claims to be done', async () => {
    const lost = new AbortController();
    const work: Work = () => {
      lost.abort(new SwarmError('STALE_FENCE', 'cancelled'));
      return 'done';
    };
    expect(await runWork(work, ABOUT, { ...FREE, signal: lost.signal })).toEqual({ kind: 'lost' });
  });

  test('the signal carries the reason of the abort, also when it was aborted before the start', async () => {
    const reasons: unknown[] = [];
    const work: Work = async ({ signal }) => {
      reasons.push(signal.reason);
      return '';
    };
    const reason = new SwarmError('STALE_FENCE', 'cancelled');
    expect(await runWork(work, ABOUT, { ...FREE, signal: AbortSignal.abort(reason) })).toEqual({
      kind: 'lost',
    });
    expect(reasons).toEqual([reason]);
  });

  test('work that takes longer than its task allows is told so, and has failed', async () => {
    expect(await runWork(obedient, ABOUT, { ...FREE, timeoutMs: 1 })).toMatchObject({
      kind: 'failed',
      reason: 'the task timed out after 1 ms; for more time, give it a higher `timeout`',
      next: 'retry',
    });
  });
});
