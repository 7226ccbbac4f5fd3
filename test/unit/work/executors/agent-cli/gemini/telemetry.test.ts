import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GeminiTelemetry } from '#work/executors/agent-cli/gemini/telemetry.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

function response(reasons: readonly string[], changed: object = {}): string {
  const event = { 'event.name': 'gemini_cli.api_response', 'session.id': 'ours', role: 'main' };
  return `${JSON.stringify({ attributes: { ...event, finish_reasons: reasons, ...changed } }, null, 2)}\n`;
}

async function takeFinishReason(path: string, sessionId: string): Promise<string | undefined> {
  const telemetry = new GeminiTelemetry({ path, sessionId });
  await telemetry.read();
  await telemetry.remove();
  return telemetry.finishReason;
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

test('counts each request once while the file grows, whoever has made it', async () => {
  const path = join(ownFolder(), 'telemetry.json');
  const telemetry = new GeminiTelemetry({ path, sessionId: 'ours' });
  const tokens = { input_token_count: 100, cached_content_token_count: 40, total_token_count: 125 };
  const text = ['main', 'subagent', 'utility_compressor'].map((role) => response([], { role, ...tokens })).join('');
  for (const piece of text.match(/.{1,100}/gs) ?? []) {
    appendFileSync(path, piece);
    await telemetry.read();
  }
  expect(telemetry.usage).toMatchObject({ inputTokens: 180, cacheReadTokens: 120, outputTokens: 75 });
});
