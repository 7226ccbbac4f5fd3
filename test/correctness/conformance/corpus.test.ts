import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { lintAgentFile } from '#definitions/agents/load.ts';
import { expectOneInstanceEach } from '../../support/agents/mixed-agents.ts';
import { corpusFiles, openPublicFiles } from './public-files.ts';

const pathOf = openPublicFiles(process.env);

/** Paths by the number that starts the file name. */
const FILES = new Map(corpusFiles(pathOf).map((file) => [/\/(\d+)__/.exec(file)?.[1], pathOf(file)]));

/** `diagnostics`: `line:column severity code`. `loads`: part of the definition; undefined if the file is not an agent. */
const ROWS = [
  { number: '01', why: 'no irregularity', diagnostics: [], loads: { name: 'raft-manager', priority: 'high' } },
  {
    number: '05',
    why: 'two frontmatters',
    diagnostics: ['6:1 warning double-frontmatter'],
    loads: { name: 'agent-raft-manager' },
  },
  {
    number: '06',
    why: 'a colon in the description',
    diagnostics: ['3:14 warning quoted-scalar'],
    loads: { name: 'base-template-generator', color: 'orange' },
  },
  {
    number: '08',
    why: 'documentation with frontmatter',
    diagnostics: ['2:7 warning unusual-name', '3:7 warning documentation-type'],
    loads: { type: 'documentation' },
  },
  {
    number: '09',
    why: 'nested maps',
    diagnostics: [
      '35:1 info capabilities-map',
      '104:3 info hook-alias',
      '112:3 info hook-alias',
      '116:3 info hook-not-run',
    ],
    loads: { name: 'code-analyzer', tools: { allowed: ['Read', 'Grep', 'Glob', 'WebSearch'] } },
  },
  {
    number: '13',
    why: 'hooks as lists',
    diagnostics: [],
    loads: { hooks: { pre: { length: 3 }, post: { length: 3 } } },
  },
  {
    number: '14',
    why: 'other names for hooks',
    diagnostics: ['25:3 info hook-alias', '28:3 info hook-not-run', '31:3 info hook-alias', '34:3 info hook-not-run'],
    loads: { hooks: { pre: { length: 1 }, post: { length: 1 }, other: { post_edit: expect.any(String) } } },
  },
  { number: '15', why: 'tools as text', diagnostics: [], loads: { tools: { allowed: { length: 7 } } } },
  {
    number: '17',
    why: 'a name with spaces',
    diagnostics: ['2:7 warning unusual-name'],
    loads: { name: 'Benchmark Suite' },
  },
  { number: '19', why: 'keys of another platform', diagnostics: [], loads: { extra: { platform: 'codex' } } },
  {
    number: '21',
    why: 'a priority in the metadata',
    diagnostics: ['14:3 info hook-alias', '31:3 info hook-alias'],
    loads: { hooks: { pre: { length: 1 } }, priority: 'normal', extra: { metadata: { priority: 'critical' } } },
  },
  { number: '22', why: 'unknown keys', diagnostics: [], loads: { priority: 'critical', extra: { singleton: true } } },
  {
    number: '27',
    why: 'only keys of Claude Code',
    diagnostics: [],
    loads: { name: 'raft-manager', model: ['sonnet'] },
  },
  { number: '28', why: 'CRLF', diagnostics: [], loads: { name: 'consensus-builder', color: 'purple' } },
  {
    number: '30',
    why: 'escapes and colons in the description',
    diagnostics: ['3:14 warning quoted-scalar'],
    loads: { description: expect.stringContaining(': ') },
  },
  { number: '31', why: 'frontmatter only in examples', diagnostics: ['1:1 info no-frontmatter'], loads: undefined },
  { number: '37', why: 'a single-quoted colour', diagnostics: [], loads: { color: '#2196F3' } },
  {
    number: '39',
    why: 'tools as a map',
    diagnostics: [],
    loads: { tools: { allowed: ['Read', 'WebFetch'], denied: { length: 4 } } },
  },
  {
    number: '43',
    why: 'a block description',
    diagnostics: [],
    loads: { name: 'arm-cortex-expert', tools: { allowed: [] } },
  },
  {
    number: '47',
    why: 'quoted words in the description',
    diagnostics: ['3:14 warning quoted-scalar'],
    loads: { description: expect.stringContaining(': ') },
  },
  { number: '48', why: 'a dot in the name', diagnostics: [], loads: { name: 'powershell-5.1-expert' } },
  { number: '49', why: 'a README', diagnostics: ['1:1 info no-frontmatter'], loads: undefined },
  {
    number: '56',
    why: 'hooks of Claude Code',
    diagnostics: [],
    loads: { hooks: { pre: [], post: [], claudeCode: { PreToolUse: { length: 2 } } } },
  },
  {
    number: '57',
    why: 'a bare star',
    diagnostics: ['4:8 warning quoted-scalar'],
    loads: { tools: { allowed: undefined } },
  },
  {
    number: '62',
    why: 'a long closing fence',
    diagnostics: ['6:1 warning fence-trailing'],
    loads: { name: 'frontend-developer' },
  },
  {
    number: '65',
    why: 'an indented file',
    diagnostics: ['1:1 warning blank-before-fence', '2:1 warning indented-file'],
    loads: { name: 'sqs-expert', model: ['claude-sonnet-4-20250514'] },
  },
  {
    number: '71',
    why: 'an outdented bracket',
    diagnostics: ['4:8 warning unknown-tool'],
    loads: { tools: { allowed: ['DiffblueCover/*'] }, extra: { 'mcp-servers': expect.any(Object) } },
  },
  {
    number: '72',
    why: 'a list of models',
    diagnostics: ['2:7 warning unusual-name', '5:8 warning unknown-tool'],
    loads: { model: { length: 4 } },
  },
];

test('the table has a row for every file of the manifest', () => {
  expect(ROWS.map(({ number }) => number)).toEqual([...FILES.keys()].sort());
});

test.each(ROWS)('file $number: $why', async ({ number, diagnostics: expected, loads }) => {
  const { definition, diagnostics } = await lintAgentFile(FILES.get(number) ?? '');
  expect(diagnostics.map(({ line, column, severity, code }) => `${line}:${column} ${severity} ${code}`)).toEqual(
    expected,
  );
  expect({ definition }).toMatchObject({ definition: loads });
});

test('unusual files work side by side, one instance each', async () => {
  const agents = [
    { number: '06', id: 'base-template-generator-1' },
    { number: '08', id: 'migration-summary-1' },
    { number: '09', id: 'code-analyzer-1' },
    { number: '17', id: 'benchmark-suite-1' },
    { number: '56', id: 'read-only-auditor-1' },
    { number: '71', id: 'diffbluecover-1' },
    { number: '72', id: 'net-self-learning-architect-1' },
  ].map(({ id, number }) => ({ id, path: FILES.get(number) ?? '' }));
  expect(await expectOneInstanceEach(agents)).toContain(`${basename(FILES.get('71') ?? '')}:4:8: `);
});
