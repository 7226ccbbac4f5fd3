import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { askExtent } from '../../../../src/cli/commands/init.ts';
import { extentIn, wishForClaudeCode } from '../../../../src/integrations/init/wish.ts';
import { AGENT, type Files, init, SERVERS, undo } from './repository.ts';

const SOME = wishForClaudeCode(undefined, 'some');
const ALL = wishForClaudeCode();
const agentsIn = (files: Files): readonly string[] =>
  Object.keys(files).filter((path) => path.startsWith('.claude/agents/'));
const extentOf = (files: Files) => extentIn(ALL, (path) => files[path]);

test.each([
  { typed: '\n', extent: 'some' },
  { typed: 'Yes\n', extent: 'some' },
  { typed: 'a\n', extent: 'all' },
  { typed: 'n\n', extent: undefined },
  { typed: 'what?\nall\n', extent: 'all' },
  { typed: '', extent: undefined },
])('the answer $typed to the offer means $extent', async ({ typed, extent }) => {
  const [stdin, stdout] = [new PassThrough(), new PassThrough()];
  const said = text(stdout);
  // One line at a time, as from a terminal.
  for (const line of typed.split(/(?<=\n)/)) setImmediate(() => stdin.write(line));
  if (typed === '') stdin.end();
  expect(await askExtent({ stdin, stdout })).toBe(extent);
  stdout.end();
  expect(await said).toContain('.claude/agents/raft-manager.md');
});

test('a repository stays with what it was given, until it is given more', () => {
  expect(extentOf({})).toBeUndefined();
  const { files } = init({}, { wish: SOME });
  expect(agentsIn(files)).toEqual([AGENT]);
  expect(JSON.parse(files[SERVERS] ?? '').mcpServers['raft-manager'].args).toEqual(['mcp', '--tools', 'work']);
  expect(extentOf(files)).toBe('some');
  expect(init(files, { wish: SOME }).plan.changes).toEqual([]);

  const more = init(files, { wish: ALL });
  expect({ extent: extentOf(more.files), files: more.files, kept: more.plan.kept }).toEqual({
    extent: 'all',
    files: { ...init({}).files, '.claude/raft-manager.json': expect.any(String) },
    kept: [],
  });
  expect(undo(more.files).files).toEqual({});
  expect(undo(files).files).toEqual({});
});

test('where another agent of the package is installed, all belong to it', () => {
  expect(extentOf({ '.claude/agents/quorum-manager.md': 'mine' })).toBe('all');
});
