import { expect, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { outcomeOfRound } from '#work/attempt/outcome.ts';
import { Effort } from '#work/attempt/worker/effort.ts';
import { foreignModel } from '#work/attempt/worker/fitness.ts';

test.each([
  { why: 'an alias of Claude', executor: 'codex', spec: { model: 'sonnet' }, foreign: 'sonnet' },
  { why: 'a model of OpenAI', executor: 'claude-code', spec: { model: 'gpt-5' }, foreign: 'gpt-5' },
  { why: 'OpenCode needs a provider', executor: 'opencode', spec: { model: 'opus' }, foreign: 'opus' },
  { why: 'a program would ignore it', executor: 'exec: agent', spec: { model: 'large' }, foreign: 'large' },
  { why: "the reviewer's", executor: 'gemini', spec: { worktree: { review: { model: 'opus' } } }, foreign: 'opus' },
  { why: 'a program is given it', executor: 'exec: agent -m {model}', spec: { model: 'large' } },
  { why: "the vendor's own", executor: 'claude', spec: { model: 'claude-opus-4-1' } },
  { why: 'the service decides on an unknown name', executor: 'codex', spec: { model: 'large' } },
  { why: 'no particular model', executor: 'codex', spec: { model: 'inherit' } },
  { why: 'a command needs none', executor: 'codex', spec: { model: 'opus', run: 'make' } },
])('a foreign model: $why', ({ executor, foreign, spec }) => {
  expect(foreignModel({ prompt: 'Work.', ...spec } as unknown as TaskSpec, executor)).toBe(foreign);
});

test.each([
  { why: 'a crash at the start', result: {}, isDeclined: true },
  { why: 'the model has answered', result: { usage: { ...NO_USAGE, outputTokens: 1 } }, isDeclined: false },
  { why: 'a program without usage ran for a minute', result: { durationMs: 60_000 }, isDeclined: false },
  { why: "the user's hook stopped it", result: { code: 'PERMISSION_DENIED' }, isDeclined: false },
  { why: 'a command may have had effects', worker: 'command' as const, result: {}, isDeclined: false },
])('a failure before any work: $why', async ({ isDeclined, result, worker = 'agent' as const }) => {
  const failed = { outcome: 'failed', exitCode: 1, reason: 'why', output: '', durationMs: 50 } as const;
  const effort = new Effort();
  const round = await effort.observe(worker, async () => ({ ...failed, ...result }));
  expect('isDeclined' in effort.judge(outcomeOfRound(round))).toBe(isDeclined);
});
