import { expect, test } from 'vitest';
import { messageOf, orElse } from '#base/errors/errors.ts';
import { checkMeasurable } from '#runs/prepare/measurable-budget.ts';

const DOLLARS = { maxCostMicros: 5, hardBudget: true };
const TOKENS = { maxTokens: 5, hardBudget: true };
const SOFT = { maxCostMicros: 5 };
const UNLISTED = 'claude-of-next-year';

test.each([
  { why: 'Codex reports no cost', executor: 'codex', limits: SOFT, remedy: '--budget-tokens' },
  { why: 'Gemini CLI reports tokens', executor: 'gemini', limits: TOKENS },
  { why: 'a program reports nothing', executor: 'exec: agent', limits: TOKENS, remedy: '`timeout`' },
  { why: 'a program needs no budget', executor: 'exec: agent', limits: { maxTokens: null } },
  { why: 'an ACP agent may report too late', executor: 'acp: agent', limits: TOKENS, remedy: '--no-hard-budget' },
  { why: 'a soft budget waits for an ACP agent', executor: 'acp: agent', limits: SOFT },
  { why: 'an alias has a price', executor: 'claude', model: 'opus[1m]', limits: DOLLARS },
  { why: 'the API reports no price', executor: 'claude', model: UNLISTED, limits: SOFT, remedy: UNLISTED },
  { why: 'tokens need no price', executor: 'claude', model: UNLISTED, limits: TOKENS },
  {
    why: 'Claude Code has its price too late',
    executor: 'claude-code',
    model: UNLISTED,
    limits: DOLLARS,
    remedy: UNLISTED,
  },
  { why: 'a soft budget waits for Claude Code', executor: 'claude-code', model: UNLISTED, limits: SOFT },
  { why: 'OpenCode has prices of its own', executor: 'opencode', model: 'openai/gpt', limits: DOLLARS },
])('$why', ({ executor, limits, model, remedy }) => {
  const check = () => checkMeasurable([{ executor: 'command' }, { executor, model }], limits, {});
  expect(orElse(check, messageOf)).toEqual(remedy && expect.stringContaining(remedy));
});
