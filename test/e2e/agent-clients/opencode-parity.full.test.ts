/** Compares OpenCode alone with the coder of a task. */
import { expect, test } from 'vitest';
import { withoutDocumented } from './comparison.ts';
import { OPENCODE_SOURCES, setUpOpenCode } from './opencode-setup.ts';

test('a coder differs from OpenCode alone only as the manual says', async () => {
  const { alone, inTask, repository, turns } = await setUpOpenCode();
  const task = await inTask(turns);
  expect(repository.git('status', '--short')).toBe('');
  expect(repository.git('log', '--all', '--not', 'HEAD', '--format=', '--name-only')).toMatch(/^(work\s*)+$/);
  const { marks } = await alone(turns, ['run']);
  const kinds = 'agent block deny instructions listed-instructions listed-plugin mcp-tools skill tool'.split(' ');
  const expected = kinds.flatMap((kind) => OPENCODE_SOURCES.map((source) => `${kind}:${source}`));
  expect(expected.filter((mark) => !marks.includes(mark))).toEqual([]);
  expect(task.marks).toEqual(withoutDocumented({ page: 'opencode.md', heading: 'Differences' }, marks));
  expect(task.stderr).toMatch(/does not get these MCP servers.*.user., .committed., .ignored./);
  expect(task.stderr).toMatch(/cannot start these subagents.*.user., .committed., .ignored./);
});
