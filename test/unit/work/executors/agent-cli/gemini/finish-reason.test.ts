import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { takeFinishReason } from '#work/executors/agent-cli/gemini/finish-reason.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

function response(reasons: readonly string[], changed: object = {}): string {
  const event = { 'event.name': 'gemini_cli.api_response', 'session.id': 'ours', role: 'main' };
  return `${JSON.stringify({ attributes: { ...event, finish_reasons: reasons, ...changed } }, null, 2)}\n`;
}

const CUT_OFF = response(['stop', 'length', 'stop']);

test.each([
  { why: 'the last response', text: CUT_OFF + response(['stop']), reason: 'stop' },
  { why: 'the main model', text: CUT_OFF + response(['stop'], { role: 'utility_next_speaker' }), reason: 'length' },
  { why: 'this session', text: CUT_OFF + response(['stop'], { 'session.id': 'nested' }), reason: 'length' },
  { why: 'a large file that is truncated', text: `${'x'.repeat(5e6)}\n${CUT_OFF}{\n  "a`, reason: 'length' },
  { why: 'an empty file', text: '', reason: undefined },
])('takes the finish reason of $why', async ({ text, reason }) => {
  const file = join(ownFolder(), 'telemetry.json');
  writeFileSync(file, text);
  expect(await takeFinishReason(file, 'ours')).toBe(reason);
  expect(existsSync(file)).toBe(false);
  expect(await takeFinishReason(file, 'ours')).toBeUndefined();
});
