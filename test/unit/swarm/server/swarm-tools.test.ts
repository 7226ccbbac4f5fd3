import { expect, test } from 'vitest';
import { createSwarmTools, type SwarmToolsOptions } from '#swarm/server/swarm-tools.ts';
import { Log } from '../../../support/domain/log.ts';

const PLACE = { run: 'tasks', base: 'a'.repeat(40), verify: 'npm test' };
const REVIEWED = { ...PLACE, review: { model: 'opus' } };

test.each([
  { why: 'has its reviewer, but not its waivers', own: { ...REVIEWED, testChanges: 'allow' }, expected: REVIEWED },
  { why: 'is verified like its parent', own: PLACE, expected: PLACE },
  {
    why: 'works in the shared checkout if there is no check',
    own: { run: PLACE.run, base: PLACE.base },
    expected: undefined,
  },
])('a task that an agent submits $why', async ({ expected, own }) => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 6 });
  log.submit({ id: 'parent', prompt: 'Split the work.', worktree: own, envFrom: ['DB'] });
  const session = { execute: async (command: { kind: 'submit' }) => log.ok(command) };
  const options = { machine: log.machine, session, instanceId: 'n1' } as unknown as SwarmToolsOptions;
  await createSwarmTools(options, { taskId: 'parent', fence: 1 }).submit([{ id: 'child', prompt: 'Do a part.' }]);
  expect(log.task('child').spec.worktree).toEqual(expected);
  expect(log.task('child').spec.envFrom).toEqual(expected && ['DB']);
});
