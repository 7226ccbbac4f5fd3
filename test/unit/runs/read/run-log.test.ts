import { expect, test } from 'vitest';
import { levelOf } from '#consensus/tasks/commands/level.ts';
import { parseCommand } from '#consensus/tasks/commands/schema.ts';
import { liveLog } from '#runs/read/run-log.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';

test.each([6, 7])('a landing that needs setup is recorded with a command of level %i', async (level) => {
  const levels: number[] = [];
  const client = {
    query: async () => ({ level }),
    execute: async (command: unknown) => levels.push(levelOf(parseCommand(command))),
  };
  await liveLog(client as unknown as TaskClient).recordResult('plan', { into: 'main', setup: 'npm ci' });
  expect(levels).toEqual([level]);
});
