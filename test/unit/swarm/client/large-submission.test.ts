import { expect, test } from 'vitest';
import type { SwarmError } from '#base/errors/errors.ts';
import type { SubmitCommand, TaskCommand } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { ABANDONED } from '#domain/task/submission-gate.ts';
import { isLarge, submitLarge } from '#swarm/client/large-submission.ts';
import { Log } from '../../../support/domain/log.ts';
import { clientOf, LARGE } from './large-submission.ts';

function upgraded(): Log {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 5 });
  return log;
}

const isWhole = (log: Log): boolean =>
  LARGE.tasks.every(({ id, prompt, run }) => {
    const spec = log.machine.tasks.get(id)?.spec;
    return spec?.prompt === prompt && spec?.run === run;
  });

test.each([
  { why: 'at the beginning', after: 0, begun: false },
  { why: 'before the texts', after: 1, begun: false },
  { why: 'between the texts', after: 9, begun: false },
  { why: 'between the gates', after: 35, begun: true },
  { why: 'never', after: 1_000, begun: true },
])('a client that was killed $why leaves no task that could begin without the others, and continues', async (row) => {
  const log = upgraded();
  expect(isLarge(LARGE)).toBe(true);
  await submitLarge(clientOf(log, row.after), LARGE).catch((error: SwarmError) => expect(error.code).toBe('STOPPED'));
  expect({ begun: log.machine.readyTasks(log.at).length > 0, whole: row.begun && isWhole(log) }).toEqual({
    begun: row.begun,
    whole: row.begun,
  });
  const [at] = log.machine.readyTasks(log.at);
  if (at !== undefined) log.ok({ kind: 'complete', taskId: at, fence: log.claim(at), output: '', hooks: [] });

  const { taskIds } = await submitLarge(clientOf(log), LARGE);
  expect(taskIds).toEqual(LARGE.tasks.map(({ id }) => id));
  expect(isWhole(log)).toBe(true);
  expect(log.machine.counts).toMatchObject({ parked: 0, completed: at === undefined ? 0 : 1 });
  expect(log.task('t1').spec).toEqual(LARGE.tasks[2]);
});

test.each<{ why: string; code: string; log: Log; command: TaskCommand }>([
  { why: 'an id is taken', code: 'DUPLICATE_TASK', log: upgraded(), command: LARGE },
  { why: 'a member does not know how', code: 'MALFORMED', log: new Log(), command: LARGE },
])('when $why, nothing is submitted', async ({ code, log }) => {
  log.submit('t59');
  await expect(submitLarge(clientOf(log), LARGE)).rejects.toMatchObject({ code });
  expect([...log.machine.tasks.keys()]).toEqual(['t59']);
});

test('a client that was given up on the way submits again', async () => {
  const log = upgraded();
  const client = clientOf(log);
  let commands = 0;
  const stalled: typeof client = {
    ...client,
    async execute(command) {
      if (++commands === 9) for (const { id } of LARGE.tasks) log.ok({ kind: 'cancel', taskId: id, reason: ABANDONED });
      return client.execute(command);
    },
  };
  await submitLarge(stalled, LARGE);
  expect(isWhole(log)).toBe(true);
  expect(log.machine.counts).toMatchObject({ parked: 0, cancelled: 0, queued: LARGE.tasks.length });
});

test('tasks that are too large without their texts are refused, and nothing is submitted', async () => {
  const first = Array.from({ length: 500 }, (_, at) => ({ id: `first-${at}`, run: 'true' }));
  const dependsOn = first.map(({ id }) => id);
  const second = Array.from({ length: 500 }, (_, at) => ({ id: `second-${at}`, run: 'true', dependsOn }));
  const command = parseCommand({ kind: 'submit', key: 'k', tasks: [...first, ...second] }) as SubmitCommand;
  const log = upgraded();
  await expect(submitLarge(clientOf(log), command)).rejects.toMatchObject({ code: 'PROPOSAL_TOO_LARGE' });
  expect(log.machine.tasks.size).toBe(0);
});
