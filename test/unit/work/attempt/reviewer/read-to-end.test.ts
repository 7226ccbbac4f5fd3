import { expect, test } from 'vitest';
import { NO_USAGE } from '#consensus/tasks/task/usage.ts';
import type { Consultation } from '#work/attempt/reviewer/consultation.ts';
import { readToEnd } from '#work/attempt/reviewer/read-to-end.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { executionOf, MemoryCheckpoint } from '../../../../support/executors/execution.ts';

/** What the reviewer does in one call. `restarts`: its conversation is lost after it has read. */
type Step = Partial<ExecutionResult> & { readonly reads?: true; readonly restarts?: true };

const LINES = [{ part: '/diff-1.txt', number: 7, file: 'a.js', text: '+stub' }];
const USAGE = { ...NO_USAGE, costMicros: 5 };
const HOLD = { code: 'USAGE_LIMIT', until: 1, reason: 'limit' } as const;
const said = (summary: string, verdict = 'approve') => ({ structured: { verdict, summary } });

async function reviewWith(steps: readonly Step[], maxCostMicros: number | null = null) {
  const calls: (Execution & { resumes: number | undefined })[] = [];
  async function execute(execution: Execution): Promise<ExecutionResult> {
    const turn = calls.push({ ...execution, resumes: (await execution.checkpoint.load())?.turn });
    const { reads, restarts, ...result } = steps[turn - 1] ?? {};
    if (reads) execution.history?.record({ type: 'tool-result', id: 'r', text: '+stub', isError: false });
    if (restarts) await execution.checkpoint.load();
    await execution.checkpoint.save({ turn, usage: USAGE, state: new Uint8Array() });
    const done = { outcome: 'completed', exitCode: 0, reason: undefined, durationMs: 0, output: '' } as const;
    return { ...done, usage: USAGE, ...said(`call ${turn}`), ...result };
  }
  const checkpoint = new MemoryCheckpoint();
  const question: Consultation = {
    ...executionOf({ cwd: '/', checkpoint, budget: { maxTokens: null, maxCostMicros, spent: NO_USAGE } }),
    consultation: { rules: [], message: 'Review it.' },
  };
  const answer = await readToEnd({ name: 'model', streams: true, execute }, question, { id: 'c', lines: LINES });
  return { answer, calls, checkpoint };
}

test('the conversation continues with the unread lines, and both calls are paid for', async () => {
  const { answer, calls, checkpoint } = await reviewWith([{}, { reads: true }]);
  expect(answer).toMatchObject({ ...said('call 2'), coverage: undefined });
  expect(calls.map(({ resumes }) => resumes)).toEqual([undefined, 1]);
  expect(calls[1]?.followUp).toContain('{"/diff-1.txt":{"from":7,"to":7}}');
  expect(calls[1]?.consultation?.message).toMatch(/^Review it\..*unread-lines.*call 1/s);
  expect(checkpoint.saved.map(({ usage }) => usage.costMicros)).toEqual([5, 10]);
});

test.each<{ why: string; steps: Step[]; budget?: number; answer: object }>([
  { why: 'all was read', steps: [{ reads: true }], answer: { coverage: undefined } },
  { why: 'it is sent back only once', steps: [{}, {}], answer: said('call 2') },
  { why: 'a lost conversation has read nothing', steps: [{ reads: true, restarts: true }, {}], answer: said('call 2') },
  { why: 'an escalation needs no reading', steps: [said('unclear', 'escalate')], answer: said('unclear', 'escalate') },
  { why: 'no budget is left', steps: [{}], budget: 5, answer: said('call 1') },
  {
    why: 'reads after the only verdict do not count',
    steps: [{}, { reads: true, outcome: 'timed-out' }],
    answer: { ...said('call 1'), outcome: 'completed' },
  },
  { why: 'prose may retract the verdict', steps: [{}, { structured: undefined }], answer: { structured: undefined } },
  { why: 'a usage limit is waited for', steps: [{}, { outcome: 'failed', hold: HOLD }], answer: { hold: HOLD } },
])('$why', async ({ answer: expected, budget, steps }) => {
  const { answer } = await reviewWith(steps, budget);
  expect(answer).toMatchObject({ coverage: 'partial', usage: { costMicros: 5 * steps.length }, ...expected });
});
