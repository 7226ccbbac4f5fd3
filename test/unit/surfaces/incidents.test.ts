import { expect, test } from 'vitest';
import { summaryOf } from '#surfaces/api/run-handle.ts';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
import { ShownQueue } from '../../support/domain/shown-queue.ts';

const incidents = [{ kind: 'takeover', at: 0, from: 'laptop', to: 'server' }] as const;

test('MCP and the API report the incidents of a run, and no field without any', () => {
  const calm = new ShownQueue('a').run('plan');
  const answerOf = (run: typeof calm) => runAnswer({ run, tasks: [], cursor: 0 }, []);
  const { data, text } = answerOf({ ...calm, incidents });
  expect(text).toMatch(/^takeovers: "server replaced laptop at \d\d:\d\d"$/m);
  expect([data, summaryOf({ ...calm, incidents })]).toMatchObject([{ incidents }, { incidents }]);
  expect([answerOf(calm).data, summaryOf(calm)].filter((one) => 'incidents' in one)).toEqual([]);
});
