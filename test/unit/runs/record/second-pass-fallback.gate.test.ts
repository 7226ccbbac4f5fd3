import { expect, test } from 'vitest';
import { parseCommand } from '#consensus/tasks/commands/schema.ts';
import { withSecondPassFallback } from '#runs/record/second-pass-fallback.ts';
import { Log } from '../../../support/tasks/log.ts';

const place = { run: 'r1', base: 'a'.repeat(40) };
const keys = { secondPass: true, review: { when: 'findings', model: 'opus' } };

test.each([
  { level: 11, logged: keys, warnings: [] },
  { level: 10, logged: { review: { model: 'opus' } }, warnings: [expect.stringContaining('a full review instead')] },
])('what a log at level $level stores of a task with a second pass', async ({ level, logged, warnings }) => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level });
  const warned: string[] = [];
  const swarm = { query: async () => ({ level }), execute: async (command: never) => log.ok(command) };
  const client = withSecondPassFallback(swarm as never, (text) => warned.push(text));
  const task = { id: 'a', prompt: 'work', worktree: { ...place, ...keys } };

  await client.execute(parseCommand({ kind: 'submit', key: 'key', tasks: [task] }));
  await client.execute(parseCommand({ kind: 'revise', task }));

  expect(log.machine.tasks.get('a')?.spec.worktree).toEqual({ ...place, ...logged });
  expect(warned).toEqual(warnings);
});
