import { expect, test } from 'vitest';
import { budgetWarnings } from '#runs/prepare/budget-warnings.ts';

const NONE = { maxCostUsd: null, maxTokens: null };

test.each([
  { executor: 'codex', limit: { maxCostUsd: 5 }, warns: /cost budget.*--none --run plan-1".*--budget-tokens/ },
  { executor: 'exec:agent', limit: { maxCostUsd: 5 }, warns: /cost budget.*`timeout`/ },
  { executor: 'exec:agent', limit: { maxTokens: 5 }, warns: /token budget.*`timeout`/ },
  { executor: 'exec:agent', limit: {}, warns: undefined },
  { executor: 'gemini', limit: { maxTokens: 5 }, warns: undefined },
  { executor: 'gemini', limit: { maxTokens: 5, hard: true }, warns: undefined },
  { executor: 'claude-code', limit: { maxCostUsd: 5 }, warns: undefined },
  { executor: 'command', limit: { maxCostUsd: 5 }, warns: undefined },
] as const)('$executor with the budget $limit warns: $warns', ({ executor, limit, warns }) => {
  const warnings = budgetWarnings({ id: 'plan-1', budget: { ...NONE, ...limit } }, [executor, executor]);
  expect(warnings).toEqual(warns === undefined ? [] : [expect.stringMatching(warns)]);
});
