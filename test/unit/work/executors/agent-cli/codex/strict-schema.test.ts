import { expect, test } from 'vitest';
import { goalSchema } from '#runs/planning/answer.ts';
import { checkSchema } from '#work/attempt/goal/tester-answer.ts';
import { strictSchemaText } from '#work/executors/agent-cli/codex/strict-schema.ts';

const CHECK_SCHEMA = checkSchema({ criteria: [] });

const PLAN_SCHEMA = goalSchema({ agents: [], limitKeys: ['timeout'], mayAsk: false });

test.each([
  { schema: PLAN_SCHEMA, list: 'tasks', key: 'timeout' },
  { schema: PLAN_SCHEMA, list: 'criteria', key: 'area' },
  { schema: CHECK_SCHEMA, list: 'findings', key: 'severity' },
])('the optional $key in $list is required', ({ key, list, schema }) => {
  const strict = (name: string) => ({ required: expect.arrayContaining([name]), additionalProperties: false });
  expect(JSON.parse(strictSchemaText(schema))).toMatchObject({
    ...strict(list),
    properties: { [list]: { items: strict(key) } },
  });
});
