/** Renders docs/reference/task-file.md from the descriptions of the keys. */
import { basename } from 'node:path';
import { MAX_TASK_FILE_BYTES } from '#base/limits/task-files.ts';
import { GOAL } from '#definitions/task-file/goal-keys.ts';
import { SCHEMA_NAME } from '#definitions/task-file/json-schema.ts';
import type { Keys } from '#definitions/task-file/key.ts';
import { FILE_ONLY, REVIEWER, SHARED, TASK_ONLY } from '#definitions/task-file/keys.ts';
import { code, page, table } from './markdown.ts';

const INTRODUCTION = `A task file is one YAML or JSON document of at most ${MAX_TASK_FILE_BYTES / 2 ** 20} MiB. Unknown keys, duplicate keys and YAML aliases are
errors. A number or boolean in place of a string is read as it is written, and a number may be in quotes.
Some text [needs quotes](../guides/task-files.md#quoting). Keys marked † are an error unless the task has
\`workspace: worktree\`; at the top level, at least one task must have it.

[Task files](../guides/task-files.md) shows how to write and run one. [\`raft-manager.yaml\`](../guides/project.md) has the same
top level, without \`tasks\`, \`goal\`, \`title\`, \`criteria\` and \`assumptions\`.`;

const PRECEDENCE = `A task's own key overrides a flag of [\`run\`](cli.md#run), and the flag overrides the top level, which overrides the project
file. Lists and maps other than \`env\` and \`envFrom\` are replaced. The exceptions:

- \`--no-review\`, \`--sandbox\` and \`--sandbox-host\` also override the keys of every task. \`--sandbox strict\` without
  \`--sandbox-host\` rejects a file that has \`sandboxHosts\`.
- \`--review\`, and \`review: true\` in a task, keep the reviewer that the top level names.
- \`--tester\`, \`tester: true\` and \`planner: true\` likewise keep the agent that a file names.`;

const SCHEMA = `[\`${SCHEMA_NAME}\`](${SCHEMA_NAME}) describes these keys as JSON Schema draft-07, and \`raft-manager schema\` prints it.
See [editor support](../guides/task-files.md#editor-support). The schema checks the form of each value.
\`raft-manager run FILE --dry-run\` also checks ids, dependencies, the keys marked † and the repository.`;

export function taskFilePage(): string {
  return page('src/definitions/task-file/keys.ts', [
    '# Task file',
    INTRODUCTION,
    '## Top level',
    keyTable(FILE_ONLY),
    '### Goal',
    'As maps, `tester` and `planner` have the keys of the [reviewer](#reviewer), except `when`.',
    keyTable(GOAL),
    '## Task',
    keyTable(TASK_ONLY),
    '## Top level or task',
    'At the top level, these keys apply to every task that does not set them.',
    keyTable(SHARED),
    '### Reviewer',
    'The keys of `review` if it is a map.',
    keyTable(REVIEWER),
    '## Precedence',
    PRECEDENCE,
    '## JSON Schema',
    SCHEMA,
  ]);
}

function keyTable(keys: Keys): string {
  const rows = Object.entries(keys).map(([name, key]) => [
    key.worktree ? `${code(name)} †` : code(name),
    key.type.name,
    key.required ? 'required' : (key.default ?? 'none'),
    key.page === undefined ? key.description : `${key.description} See ${linkTo(key.page)}.`,
  ]);
  return table(['key', 'type', 'default', 'description'], rows);
}

function linkTo(path: string): string {
  const name = path.split('#')[1] ?? basename(path, '.md');
  return `[${name.replaceAll('-', ' ')}](${`../${path}`.replace('../reference/', '')})`;
}
