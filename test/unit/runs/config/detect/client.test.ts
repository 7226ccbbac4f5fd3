import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { detectClient } from '#runs/config/detect/client.ts';

test.each([
  { why: 'the first in PATH', programs: ['opencode', 'codex'], value: 'codex', reason: 'also installed: opencode' },
  {
    why: 'a client before an API key',
    programs: ['claude'],
    more: { ANTHROPIC_API_KEY: 'k' },
    value: 'claude-code',
    reason: 'claude is in PATH',
  },
  { why: 'an API key', programs: [], more: { ANTHROPIC_API_KEY: 'k' }, value: 'claude', reason: 'Anthropic API' },
  {
    why: 'an override before PATH',
    programs: ['claude', 'mine'],
    more: { RAFT_MANAGER_GEMINI: 'mine' },
    value: 'gemini',
    reason: 'RAFT_MANAGER_GEMINI',
  },
  {
    why: 'no other client for a broken override',
    programs: ['claude'],
    more: { RAFT_MANAGER_CODEX: 'gone' },
    value: null,
    reason: 'gone was not found',
  },
  { why: 'nothing', programs: [], more: { ANTHROPIC_API_KEY: ' ' }, value: null, reason: 'none of claude, codex' },
])('chooses $why', async ({ more, programs, reason, value }) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of programs) writeFileSync(join(folder, name), '', { mode: 0o755 });
  const expected = { what: 'client', value, reason: expect.stringContaining(reason) };
  expect(await detectClient({ PATH: folder, ...more })).toEqual(expected);
});
