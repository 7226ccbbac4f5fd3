import { expect, test } from 'vitest';
import { parseCommand } from '#consensus/tasks/commands/schema.ts';
import { withLevelFallbacks } from '#runs/record/level-fallback.ts';
import { Log } from '../../../support/tasks/log.ts';

const place = { run: 'r1', base: 'a'.repeat(40) };
const pass = { secondPass: true, review: { when: 'findings', model: 'opus' } };
const items = { history: 'linear', commitPerItem: true };

test.each([
  { level: 12, keys: items, logged: items, warnings: [] },
  {
    level: 11,
    keys: items,
    logged: { history: 'linear' },
    warnings: [expect.stringContaining('`history: items` requires log level 12')],
  },
  { level: 11, keys: pass, logged: pass, warnings: [] },
  {
    level: 10,
    keys: pass,
    logged: { review: { model: 'opus' } },
    warnings: [expect.stringContaining('a full review instead')],
  },
])('what a log at level $level stores of a task with $keys', async ({ keys, level, logged, warnings }) => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level });
  const warned: string[] = [];
  const swarm = { query: async () => ({ level }), execute: async (command: never) => log.ok(command) };
  const client = withLevelFallbacks(swarm as never, (text) => warned.push(text));
  const task = { id: 'a', prompt: 'work', worktree: { ...place, ...keys } };

  await client.execute(parseCommand({ kind: 'submit', key: 'key', tasks: [task] }));
  await client.execute(parseCommand({ kind: 'revise', task }));

  expect(log.machine.tasks.get('a')?.spec.worktree).toEqual({ ...place, ...logged });
  expect(warned).toEqual(warnings);
});
