import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { AGENTS_WITH_HOOKS, WITH_HOOKS } from '../../../support/agents/with-hooks.ts';
import { hookOutputContract } from './hook-output.ts';

test('every agent with hooks is in the table', () => {
  expect(AGENTS_WITH_HOOKS.map(({ name }) => `${name}.md`).sort()).toEqual(readdirSync(WITH_HOOKS).sort());
});

hookOutputContract(AGENTS_WITH_HOOKS);
