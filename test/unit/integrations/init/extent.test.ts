import { expect, test } from 'vitest';
import { desiredStateForClaudeCode, extentIn } from '#integrations/init/desired-state.ts';
import { AGENT, type Files, init, SERVERS, undo } from './repository.ts';

const SOME = desiredStateForClaudeCode({ version: '1.0.0', extent: 'some' });
const ALL = desiredStateForClaudeCode({ version: '1.0.0' });
const agentsIn = (files: Files): readonly string[] =>
  Object.keys(files).filter((path) => path.startsWith('.claude/agents/'));
const extentOf = (files: Files) => extentIn((path) => files[path]);

test('a repository stays with what it was given, until it is given more', () => {
  expect(extentOf({})).toBeUndefined();
  const { files } = init({}, { desired: SOME });
  expect(agentsIn(files)).toEqual([AGENT]);
  expect(JSON.parse(files[SERVERS] ?? '').mcpServers['raft-manager'].args).toEqual(['mcp', '--tools', 'work']);
  expect(extentOf(files)).toBe('some');
  expect(init(files, { desired: SOME }).plan.changes).toEqual([]);

  const more = init(files, { desired: ALL });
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
