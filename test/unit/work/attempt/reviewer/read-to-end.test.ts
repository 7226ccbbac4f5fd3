import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { Consultation } from '#work/attempt/reviewer/consultation.ts';
import { readToEnd } from '#work/attempt/reviewer/read-to-end.ts';
import { ResumableCall } from '#work/attempt/reviewer/resumable-call.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import type { Worktree } from '#work/git/place.ts';
import { writeRecord } from '#work/worktree/record/record.ts';
import { executionOf, MemoryCheckpoint } from '../../../../support/executors/execution.ts';

/** What the reviewer does in one call. `restarts`: its conversation is lost after it has read. */
type Step = Partial<ExecutionResult> & { readonly reads?: true | 'after its last turn'; readonly restarts?: true };

const LINES = [{ part: '/diff-1.txt', number: 7, file: 'a.js', text: '+stub' }];
const USAGE = { ...NO_USAGE, costMicros: 5 };
const HOLD = { code: 'USAGE_LIMIT', until: 1, reason: 'limit' } as const;
const said = (summary: string, verdict = 'approve') => ({ structured: { verdict, summary } });

/** A checkout that has only its record. */
async function emptyCheckout(): Promise<Worktree> {
  const path = mkdtempSync(join(tmpdir(), 'review-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  await writeRecord(path, { path, slot: 1, openedAt: 0, isReady: true });
  return { path, place: { repository: path, root: path, run: 'r' }, record: path, release: () => undefined, slot: 1 };
}

type Setting = Partial<{
  checkout: Worktree;
  commit: string;
  maxCostMicros: number | null;
  model: string;
  owner: string;
}>;

async function reviewWith(
  steps: readonly Step[],
  { checkout, commit, maxCostMicros = null, model, owner = 't' }: Setting = {},
) {
  const calls: (Execution & { resumes: number | undefined })[] = [];
  async function execute(execution: Execution): Promise<ExecutionResult> {
    const turn = calls.push({ ...execution, resumes: (await execution.checkpoint.load())?.turn });
    const { reads, restarts, ...result } = steps[turn - 1] ?? {};
    const read = () => execution.history?.record({ type: 'tool-result', id: 'r', text: '+stub', isError: false });
    if (reads === true) read();
    if (restarts) execution.onNewConversation?.();
    await execution.checkpoint.save({ turn, usage: USAGE, state: new Uint8Array() });
    if (reads === 'after its last turn') read();
    const done = { outcome: 'completed', exitCode: 0, reason: undefined, durationMs: 0, output: '' } as const;
    return { ...done, usage: USAGE, ...said(`call ${turn}`), ...result };
  }
  const checkpoint = new MemoryCheckpoint();
  const question: Consultation = {
    ...executionOf({ cwd: '/', checkpoint, budget: { maxTokens: null, maxCostMicros, spent: NO_USAGE } }),
    consultation: { rules: [], message: 'Review it.' },
  };
  const agent = { definition: question.agent, executor: { name: 'model', streams: true, execute }, model } as const;
  const call = await ResumableCall.open(checkout ?? (await emptyCheckout()), { agent, owner, subject: [commit] });
  const answer = await readToEnd(agent.executor, question, { call, lines: LINES });
  await call.end(answer);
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
  const { answer } = await reviewWith(steps, { maxCostMicros: budget ?? null });
  expect(answer).toMatchObject({ coverage: 'partial', usage: { costMicros: 5 * steps.length }, ...expected });
});

const LIMITED = { outcome: 'failed', hold: HOLD } as const;

test.each<Setting & { why: string; end?: Step; file?: string; continues?: true }>([
  { why: 'continues after a usage limit', continues: true },
  { why: 'continues after a timeout', end: { outcome: 'timed-out' }, continues: true },
  { why: 'continues after a stop', end: { outcome: 'cancelled' }, continues: true },
  { why: 'continues after an outage', end: { outcome: 'failed', code: 'OVERLOADED' }, continues: true },
  { why: 'starts again after a verdict', end: {} },
  { why: 'starts again after a full context', end: { outcome: 'failed', code: 'CONTEXT_FULL' } },
  { why: 'starts again on another commit', commit: 'b' },
  { why: 'starts again with another model', model: 'other' },
  { why: 'starts again for another task', owner: 'u' },
  { why: 'starts again if its file is cut', file: '{"format":1,"key' },
  { why: 'starts again if a later release wrote its file', file: '{"format":99}' },
])('a review, with its reading, $why', async ({ continues, end = LIMITED, file, ...setting }) => {
  const checkout = await emptyCheckout();
  await reviewWith([{ reads: true, ...end }], { checkout });
  if (file !== undefined) writeFileSync(join(checkout.record, 'call.json'), file);
  const { answer, calls } = await reviewWith([], { checkout, ...setting });
  expect([calls[0]?.resumes, answer.coverage]).toEqual(continues ? [1, undefined] : [undefined, 'partial']);
});

test('a continued review has not read what its saved conversation lacks', async () => {
  const checkout = await emptyCheckout();
  await reviewWith([{ reads: 'after its last turn', outcome: 'timed-out' }], { checkout });
  const { answer, calls } = await reviewWith([{}, {}], { checkout });
  expect([calls[0].resumes, answer.coverage]).toEqual([1, 'partial']);
});
