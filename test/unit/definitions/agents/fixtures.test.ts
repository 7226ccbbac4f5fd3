import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { lintAgentFile } from '#definitions/agents/load.ts';
import { WITH_HOOKS } from '../../../support/agents/with-hooks.ts';

const UNUSUAL = fileURLToPath(new URL('../../../fixtures/agents/unusual/', import.meta.url));

interface Row {
  readonly file: string;
  /** `line:column severity code`. Default: none. */
  readonly diagnostics?: readonly string[];
  /** Part of the definition; undefined if the file is not an agent. */
  readonly loads: Record<string, unknown> | undefined;
}

/** Each file has one irregularity that occurs in published agent files, and is named after it. */
const ROWS: readonly Row[] = [
  {
    file: 'two-frontmatters.md',
    diagnostics: ['6:1 warning double-frontmatter'],
    loads: { name: 'skill-rose-pruner', hooks: { pre: [] }, body: expect.stringContaining('beds$north$roses.txt') },
  },
  {
    file: 'colon-in-description.md',
    diagnostics: ['3:14 warning quoted-scalar'],
    loads: {
      description: expect.stringMatching(/^Counts .*gardener: "How many are left\?" .*<\/example>$/),
      color: 'orange',
    },
  },
  {
    file: 'escapes-in-description.md',
    diagnostics: ['3:14 warning quoted-scalar'],
    loads: { description: expect.stringContaining("gardener: 'Who covers Friday?'"), model: ['sonnet'] },
  },
  {
    file: 'quoted-words-in-description.md',
    diagnostics: ['3:14 warning quoted-scalar'],
    loads: { description: "Looks for pests. Keywords: 'aphid', 'slug', 'vine weevil'." },
  },
  {
    file: 'documentation.md',
    diagnostics: ['2:7 warning unusual-name', '3:7 warning documentation-type'],
    loads: { name: 'Greenhouse Notes', type: 'documentation' },
  },
  {
    file: 'nested-maps.md',
    diagnostics: [
      '17:1 info capabilities-map',
      '30:3 info hook-alias',
      '32:3 info hook-alias',
      '34:3 info hook-not-run',
    ],
    loads: {
      capabilities: [],
      tools: { allowed: ['Read', 'Grep'], denied: ['Write', 'Bash'] },
      hooks: { pre: ['echo "opening the reports"\n'], post: ['echo "closing the reports"\n'] },
      extra: { triggers: { keywords: ['acidity', 'clay'] }, constraints: { confirm: [] } },
    },
  },
  {
    file: 'hook-lists.md',
    loads: {
      hooks: {
        pre: ["test -d . || (echo 'no garden' && exit 1)", 'echo north gate', 'echo south gate'],
        post: ['echo locked', "echo 'keys returned'"],
      },
    },
  },
  {
    file: 'task-hook-names.md',
    diagnostics: ['5:3 info hook-alias', '7:3 info hook-not-run', '9:3 info hook-alias', '11:3 info hook-not-run'],
    loads: {
      hooks: {
        pre: ['echo "fetching baskets"\n'],
        post: ['echo "weighing baskets"\n'],
        other: { post_edit: 'echo "tally changed"\n', notification: 'echo "ringing the bell"\n' },
      },
    },
  },
  {
    file: 'tools-as-text.md',
    loads: {
      tools: { allowed: ['mcp__garden-shed__lend', 'mcp__garden-shed__take_back', 'Bash', 'Read'] },
      hooks: { pre: ['echo "unlocking the shed"\n'] },
    },
  },
  { file: 'name-with-spaces.md', diagnostics: ['2:7 warning unusual-name'], loads: { name: 'Compost Turner' } },
  { file: 'name-with-dot.md', loads: { name: 'sprinkler-2.4-tuner' } },
  {
    file: 'foreign-keys.md',
    loads: {
      priority: 'critical',
      extra: { platform: 'codex', singleton: true, auto_spawn: { at_dusk: true }, limits: { litres: 0.5 } },
    },
  },
  {
    file: 'priority-in-metadata.md',
    diagnostics: ['8:3 info hook-alias', '15:3 info hook-alias'],
    loads: { priority: 'normal', hooks: { pre: { length: 1 } }, extra: { metadata: { priority: 'critical' } } },
  },
  {
    file: 'claude-code-keys.md',
    loads: { model: ['sonnet'], color: 'blue', tools: { allowed: ['Read', 'Edit', 'Bash'] } },
  },
  { file: 'crlf.md', loads: { name: 'leaf-raker', color: 'purple', tools: { allowed: ['Read', 'Write'] } } },
  { file: 'frontmatter-in-example.md', diagnostics: ['1:1 info no-frontmatter'], loads: undefined },
  { file: 'README.md', diagnostics: ['1:1 info no-frontmatter'], loads: undefined },
  {
    file: 'reformatted.md',
    loads: {
      color: '#3A7D44',
      description: 'Paints the labels of the beds, and replaces those that the weather has made unreadable',
    },
  },
  {
    file: 'tools-as-map.md',
    loads: {
      tools: { allowed: ['Read', 'WebFetch'], denied: ['Write', 'Edit', 'Bash'] },
      extra: { memory: { namespace: 'garden/catalogues', keys: ['prices'] } },
    },
  },
  {
    file: 'block-description.md',
    loads: { description: expect.stringContaining('(depth, plants, fish) and never'), tools: { allowed: [] } },
  },
  {
    file: 'claude-code-hooks.md',
    loads: {
      hooks: { pre: [], post: [], claudeCode: { PreToolUse: [{ matcher: 'Edit|Write' }, { matcher: 'Bash' }] } },
    },
  },
  {
    file: 'bare-star.md',
    diagnostics: ['4:8 warning quoted-scalar'],
    loads: { tools: { allowed: undefined }, body: expect.stringContaining('Then fix the fence.') },
  },
  {
    file: 'long-closing-fence.md',
    diagnostics: ['6:1 warning fence-trailing'],
    loads: { name: 'path-sweeper', tools: { allowed: ['Read', 'Bash'] } },
  },
  {
    file: 'indented.md',
    diagnostics: ['1:1 warning blank-before-fence', '2:1 warning indented-file'],
    loads: { name: 'bulb-planter', model: ['claude-sonnet-4-20250514'] },
  },
  {
    file: 'outdented-bracket.agent.md',
    diagnostics: ['4:8 warning unknown-tool'],
    loads: { tools: { allowed: ['RainGauge/*'] }, extra: { 'mcp-servers': { RainGauge: { args: ['--unit', 'mm'] } } } },
  },
  {
    file: 'model-list.agent.md',
    diagnostics: ['2:7 warning unusual-name', '5:8 warning unknown-tool'],
    loads: { model: ['Large Model 2.5 (hosted)', 'Small Model 1.0'] },
  },
];

describe('unusual agent files', () => {
  test('are all in the table', () => {
    expect(ROWS.map(({ file }) => file).sort()).toEqual(readdirSync(UNUSUAL).sort());
  });

  test.each(['crlf.md', 'frontmatter-in-example.md'])('%s was checked out with Windows line endings', (file) => {
    expect(readFileSync(UNUSUAL + file, 'utf8')).toMatch(/^([^\n]*\r\n)+$/);
  });

  test.each(ROWS)('$file', async ({ file, diagnostics: expected = [], loads }) => {
    const { definition, diagnostics } = await lintAgentFile(UNUSUAL + file);
    expect(diagnostics.map(({ line, column, severity, code }) => `${line}:${column} ${severity} ${code}`)).toEqual(
      expected,
    );
    expect({ definition }).toMatchObject({ definition: loads });
  });
});

describe('agents with hooks', () => {
  test.each([
    { name: 'head-gardener', type: 'coordinator', priority: 'high', capabilities: ['bed_planning', 'crop_rotation'] },
    {
      name: 'beekeeper',
      type: 'specialist',
      priority: 'critical',
      capabilities: ['hive_inspection', 'honey_extraction'],
    },
    { name: 'weather-reader', type: 'analyst', priority: 'medium', capabilities: ['rain_forecast', 'frost_warning'] },
  ])('$name loads without diagnostics', async (fields) => {
    const { definition, diagnostics } = await lintAgentFile(`${WITH_HOOKS}${fields.name}.md`);
    expect(diagnostics).toEqual([]);
    expect(definition).toMatchObject(fields);
    expect(definition?.extra).toEqual({});
  });

  test('a script is loaded character for character', async () => {
    const { definition } = await lintAgentFile(`${WITH_HOOKS}head-gardener.md`);
    expect(definition?.hooks.pre).toEqual([
      [
        'echo "🗺️  Head gardener takes on: $TASK"',
        '# Needs bash: a POSIX shell has no [[',
        'if [[ "$TASK" == *"planting"* ]]; then',
        '  echo "🌱 Fetching the seed trays"',
        'fi',
        '',
      ].join('\n'),
    ]);
  });
});
