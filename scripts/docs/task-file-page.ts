/** Renders docs/reference/task-file.md from the descriptions of the keys. */
import { basename } from 'node:path';
import { MAX_TASK_FILE_BYTES } from '#base/limits/task-files.ts';
import { FILE_ONLY } from '#definitions/task-file/file-keys.ts';
import { GOAL } from '#definitions/task-file/goal-keys.ts';
import { SCHEMA_NAME } from '#definitions/task-file/json-schema.ts';
import type { Keys } from '#definitions/task-file/key.ts';
import { SHARED, TASK_ONLY } from '#definitions/task-file/keys.ts';
import { REVIEWER } from '#definitions/task-file/reviewer-keys.ts';
import { code, page, table } from './markdown.ts';

const INTRODUCTION = `A task file is one YAML or JSON document of at most ${MAX_TASK_FILE_BYTES / 2 ** 20} MiB. Unknown keys, duplicate keys and YAML aliases are
errors. A number or boolean in place of a string is read as it is written, and a number may be in quotes.
Some text [needs quotes](#quoting). Keys marked † are an error unless the task has
\`workspace: worktree\`; at the top level, at least one task must have it.

[Task files](../guides/task-files.md) shows how to write and run one. [\`raft-manager.yaml\`](project-file.md) can hold
the top-level keys for all runs, and [precedence](project-file.md#precedence) says which value applies.`;

const QUOTING = `YAML changes some unquoted text. Single quotes, or a block below \`|\`, keep all of it: \`verify: '! grep -q TODO a.txt'\`.

| text | YAML would | result |
|---|---|---|
| \`verify: ! grep -q TODO a.txt\`, \`prompt: &mut is wrong\` | drop the first word as a tag or an anchor | an error that shows the quoted form |
| \`prompt: Fix issue #12\`, \`run: echo "a #1"\` | drop the rest as a comment | an error |
| other text, paths and variables that end at \` #\` | the same | a warning, unless there are two spaces before the \`#\` and one after it |
| commands on several lines, without \`\\|\` | join them into one | a warning |
| a command with a no-break space or another invisible character, also from \`\\b\` in double quotes | pass it to the shell | a warning |`;

const SCHEMA = `[\`${SCHEMA_NAME}\`](${SCHEMA_NAME}) describes these keys as JSON Schema draft-07, and \`raft-manager schema\` prints it.
The schema checks the form of each value. \`raft-manager run FILE --dry-run\` also checks ids, dependencies, the keys marked † and
the repository.

Editors with yaml-language-server find the schema through a first line \`# yaml-language-server: $schema=PATH\`, which \`plan\` and
\`task import --to\` write. It points into \`node_modules/raft-manager\` if that exists, or else to a copy that these commands and
\`run\` keep up to date. A comment that names another schema, or \`$schema=none\`, is kept.`;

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
    '## Quoting',
    QUOTING,
    '## Editor support',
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
