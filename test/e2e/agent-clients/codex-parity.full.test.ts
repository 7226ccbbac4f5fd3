/** Compares Codex alone with the coder of a task. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CODEX_EVENTS, setUpCodex } from './codex-setup.ts';
import { withoutDocumented } from './comparison.ts';
import { CODEX } from './scripted-clients.ts';

test.each(['committed', 'ignored'] as const)(
  'a coder differs from Codex alone only as the manual says, with %s files',
  async (source) => {
    const { alone, home, inTask, turns } = await setUpCodex(source, 'trusted');
    const settings = readFileSync(join(home, 'config.toml'), 'utf8');
    const task = await inTask([CODEX.write('guard.sh', 'exit 0'), ...turns], { keys: { checkChanges: 'allow' } });
    expect(readFileSync(join(home, 'config.toml'), 'utf8')).toBe(settings);
    const { marks } = await alone(turns, ['exec', '--sandbox=workspace-write', '-']);
    const kinds = [...CODEX_EVENTS, 'block', 'deny', 'instructions', 'mcp-server', 'skill'];
    const expected = [
      ...kinds.flatMap((kind) => [`${kind}:user`, `${kind}:${source}`]),
      'block:plugin',
      'mcp-server:plugin',
    ];
    expect(expected.filter((mark) => !marks.includes(mark))).toEqual([]);
    expect(task.marks).toEqual(withoutDocumented({ page: 'codex.md', heading: 'Differences' }, marks));
    expect(task.stderr).toMatch(new RegExp(`does not get these MCP servers.*.plugin., .${source}., .user.`));
  },
);
