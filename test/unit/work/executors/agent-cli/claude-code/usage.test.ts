import { expect, test } from 'vitest';
import { NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { ClaudeMeter } from '#work/executors/agent-cli/claude-code/usage.ts';

function used(inputTokens: number, costMicros: number): Usage {
  return { ...NO_USAGE, inputTokens, costMicros };
}

test.each([
  { why: 'confirm the estimate', totals: used(1_100, 2_200), usage: used(100, 200) },
  { why: 'add requests without an event', totals: used(1_150, 2_300), usage: used(150, 300) },
  { why: 'lower the estimate to a discounted price', totals: used(1_100, 2_150), usage: used(100, 150) },
  { why: 'price a model that is not in the list', model: 'new', totals: used(1_100, 2_700), usage: used(100, 700) },
  {
    why: 'keep the estimate if they lack a killed process',
    totals: used(100, 200),
    usage: used(100, 200),
    isEstimate: true,
  },
  { why: 'keep the estimate if they are empty', totals: NO_USAGE, usage: used(100, 200), isEstimate: true },
])('the totals of a resumed session $why', ({ model = 'claude-sonnet-5-6', totals, usage, isEstimate = false }) => {
  const meter = new ClaudeMeter(used(1_000, 2_000));
  const request = { messageId: 'm', model, tokens: { ...used(100, 0), isUsOnly: false } };
  meter.addRequest(request);
  meter.addRequest(request);
  meter.correct(totals);
  expect([meter.usage, meter.isEstimate]).toEqual([usage, isEstimate]);
});
