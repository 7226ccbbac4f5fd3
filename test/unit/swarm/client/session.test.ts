import { describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { logIndex, term } from '#base/values/ids.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import type { SubmitCommand } from '#domain/commands/command.ts';
import type { TaskResult } from '#domain/commands/result.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { CommandSession } from '#swarm/client/session.ts';

/** A log of its own with a machine behind it; `trouble` decides what happens to each command on the way. */
function openLog(trouble: (sent: number) => 'none' | 'lost before' | 'lost after') {
  const machine = new TaskMachine();
  let index = 0;
  let sent = 0;
  const sequences: (number | undefined)[] = [];
  const send = async (data: Uint8Array): Promise<TaskResult> => {
    sequences.push(decodeEnvelope(data)?.session?.sequence);
    const what = trouble(sent++);
    if (what === 'lost before') throw new SwarmError('NOT_LEADER', 'another node leads');
    index += 1;
    const { result } = machine.apply({ index: logIndex(index), term: term(1), kind: 'command', data });
    if (what === 'lost after') throw new SwarmError('OUTCOME_UNKNOWN', 'the answer was lost');
    return result;
  };
  return { machine, session: new CommandSession(send), sequences };
}

function submit(id: string): SubmitCommand {
  const spec = {
    id,
    title: id,
    run: 'true',
    requires: [],
    priority: 'normal',
    dependsOn: [],
    env: {},
  } as const;
  return { kind: 'submit', key: id, tasks: [spec] };
}

describe('a command session', () => {
  test('opens itself once, however many commands begin at the same time', async () => {
    const { session, machine, sequences } = openLog(() => 'none');
    await Promise.all([session.execute(submit('a')), session.execute(submit('b')), session.execute(submit('c'))]);
    expect(sequences).toEqual([undefined, 1, 2, 3]);
    expect(machine.sessions.size).toBe(1);
  });

  const troubles = [
    { why: 'the command was lost', trouble: 'lost before' },
    { why: 'the answer was lost', trouble: 'lost after' },
  ] as const;
  test.each(troubles)('sends again under the same sequence when $why', async ({ trouble }) => {
    const { session, machine, sequences } = openLog((sent) => (sent === 1 || sent === 2 ? trouble : 'none'));
    const { taskIds } = await session.execute(submit('a'));
    expect(taskIds).toEqual(['a']);
    expect(sequences).toEqual([undefined, 1, 1, 1]);
    expect([...machine.tasks.keys()]).toEqual(['a']);
  });

  test('acknowledges no answer that an earlier command still waits for', async () => {
    const { session, machine } = openLog((sent) => (sent === 1 ? 'lost after' : 'none'));
    await Promise.all([session.execute(submit('a')), session.execute(submit('b'))]);
    expect([...machine.tasks.keys()]).toEqual(['a', 'b']);
  });

  test('says that the outcome is unknown when an earlier attempt may have reached the log', async () => {
    const { machine, session } = openLog((sent) => (['none', 'lost after'] as const)[sent] ?? 'lost before');
    await expect(session.execute(submit('a'), { timeoutMs: 100 })).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    expect([...machine.tasks.keys()]).toEqual(['a']);
  });

  test('waits for a session as long as it was told, also when the command that opened it gives up earlier', async () => {
    let isUp = false;
    const { machine, session } = openLog(() => (isUp ? 'none' : 'lost before'));
    const hasty = session.execute(submit('a'), { timeoutMs: 50 });
    const patient = session.execute(submit('b'), { timeoutMs: 10_000 });
    await expect(hasty).rejects.toMatchObject({ code: 'NOT_LEADER' });
    isUp = true;
    await patient;
    expect([...machine.tasks.keys()]).toEqual(['b']);
  });

  test('does not send again what the machine refused', async () => {
    const { session, sequences } = openLog(() => 'none');
    await expect(session.execute({ kind: 'cancel', taskId: 'x', reason: '' })).rejects.toMatchObject({
      code: 'UNKNOWN_TASK',
    });
    expect(sequences).toEqual([undefined, 1]);
  });

  test.each([
    { why: 'the command may have reached the log', answered: 1, code: 'OUTCOME_UNKNOWN' },
    { why: 'it was not sent, because the log opened no session', answered: 0, code: 'NO_QUORUM' },
  ])('gives up in time with $code when $why', async ({ answered, code }) => {
    const opened: TaskResult = { ok: true, value: { sessionId: 's', openedIndex: logIndex(1) } };
    let sent = 0;
    const session = new CommandSession(async () => (sent++ < answered ? opened : new Promise(() => undefined)));
    await expect(session.execute(submit('a'), { timeoutMs: 20 })).rejects.toMatchObject({ code });
  });
});
