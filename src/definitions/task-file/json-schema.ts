/** The JSON Schema of the task file and of `raft-manager.yaml`, for editors. */

import { FILE_ONLY } from './file-keys.ts';
import { GOAL, roleKeys } from './goal-keys.ts';
import type { Keys } from './key.ts';
import { SHARED, TASK_ONLY } from './keys.ts';
import { PLAN_KEYS } from './project-keys.ts';
import { REVIEWER } from './reviewer-keys.ts';
import type { JsonSchema } from './value-types.ts';

/** Its name in `docs/reference` and in a state directory. */
export const SCHEMA_NAME = 'task-file.schema.json';

/** The content of the file. It uses draft-07, because older releases of yaml-language-server support no later one. */
export function schemaText(): string {
  const { type } = SHARED.verify;
  const verify = { ...SHARED.verify, type: { ...type, schema: { anyOf: [type.schema, { const: '' }] } } };
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'raft-manager task file',
    ...mapOf({ ...FILE_ONLY, ...GOAL, ...SHARED, verify }),
    // A file without `tasks` is a project file, whose `verify` may be empty.
    required: undefined,
    dependencies: {
      ...Object.fromEntries(PLAN_KEYS.map((key) => [key, ['tasks']])),
      tasks: { properties: { verify: type.schema } },
    },
    definitions: {
      task: {
        ...mapOf({ ...TASK_ONLY, ...SHARED }),
        anyOf: [{ required: ['prompt'] }, { required: ['run'] }],
        dependencies: { acceptance: ['prompt'] },
      },
      reviewer: mapOf(REVIEWER),
      tester: mapOf(roleKeys('tester')),
      planner: mapOf(roleKeys('planner')),
    },
  };
  return `${JSON.stringify(schema, null, 2)}\n`;
}

function mapOf(keys: Keys): JsonSchema {
  const entries = Object.entries(keys);
  const required = entries.filter(([, key]) => key.required).map(([name]) => name);
  const properties = entries.map(([name, key]) => {
    const sentences = [
      key.description,
      // Not a rule of the schema, because `--workspace` can supply the key.
      ...(key.worktree ? ['Requires `workspace: worktree`.'] : []),
      ...(key.default === undefined ? [] : [`Default: ${key.default}.`]),
    ];
    return [name, { description: sentences.join(' '), ...key.type.schema }];
  });
  return {
    type: 'object',
    ...(required.length > 0 && { required }),
    additionalProperties: false,
    properties: Object.fromEntries(properties),
  };
}
