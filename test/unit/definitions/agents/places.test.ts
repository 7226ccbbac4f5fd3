import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectAgentFolders, userAgentFolder } from '#definitions/agents/places.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

test.each([
  { why: 'in the top of the repository', from: 'top', found: ['top'] },
  { why: 'in a folder below: the nearest first', from: 'top/a/b', found: ['top/a/b', 'top/a', 'top'] },
])('agents of the project are found from where the client starts: $why', ({ from, found }) => {
  const folder = ownFolder();
  for (const path of ['top/.git', 'top/a/b']) mkdirSync(join(folder, path), { recursive: true });
  expect(projectAgentFolders(join(folder, from))).toEqual(found.map((path) => join(folder, path, '.claude/agents')));
});

test('without a repository, only the agents of the folder itself are of the project', () => {
  expect(projectAgentFolders('/no/such/place')).toEqual(['/no/such/place/.claude/agents']);
});

test.each([
  { config: undefined, path: '/home/ann/.claude/agents' },
  { config: '', path: '/home/ann/.claude/agents' },
  { config: '/settings', path: '/settings/agents' },
])('agents of the user with CLAUDE_CONFIG_DIR=$config are in $path', ({ config, path }) => {
  expect(userAgentFolder({ project: '/p', home: '/home/ann', config })).toBe(path);
});
