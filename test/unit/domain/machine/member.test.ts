import { describe, expect, test } from 'vitest';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { toJson } from '#domain/task/task-json.ts';
import { Log } from '../../../support/domain/log.ts';

function raised(): Log {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 2 });
  return log;
}

describe('enrolment', () => {
  test('gives a new id from the name and the log index', () => {
    const log = raised();
    expect(log.ok({ kind: 'enrol', name: 'builder' })).toEqual({ memberId: 'builder.2' });
    expect(log.ok({ kind: 'enrol', name: 'builder' })).toEqual({ memberId: 'builder.3' });
  });

  test('never gives the id of a retired member again', () => {
    const log = raised();
    const { memberId } = log.ok({ kind: 'enrol', name: 'builder' });
    log.ok({ kind: 'retire', memberId });
    expect(log.ok({ kind: 'enrol', name: 'builder' })).not.toEqual({ memberId });
  });

  test('a member can announce an address, and another one later', () => {
    const log = raised();
    const { memberId } = log.ok({ kind: 'enrol', name: 'builder' });
    for (const url of ['ws://localhost:7000', 'ws://localhost:7001']) {
      log.ok({ kind: 'announce', memberId, url });
      expect(log.machine.members.get(memberId)).toEqual({ id: memberId, name: 'builder', url });
    }
  });

  test('a founding member is listed once it announces its address', () => {
    const log = raised();
    log.ok({ kind: 'announce', memberId: 'n1', url: 'ws://localhost:7000' });
    expect([...log.machine.members.keys()]).toEqual(['n1']);
  });

  test.each(['http://localhost:7000', 'ws://localhost', 'ws://localhost:7000/path', 'localhost:7000'])(
    '%s is no address',
    (url) => {
      expect(() => raised().code({ kind: 'announce', memberId: 'n1', url })).toThrow(/ws:\/\/host:port/);
    },
  );

  test('retiring a member returns its tasks', () => {
    const log = raised();
    log.submit('a');
    log.register('n1');
    log.ok({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'n1' }] });
    log.ok({ kind: 'retire', memberId: 'n1' });
    expect(log.task('a').phase.state).toBe('queued');
    expect([...log.machine.instances]).toEqual([]);
  });
});

describe('levels', () => {
  test('an instance of capacity 0 is refused until the log level supports it', () => {
    const log = raised();
    const guest = {
      kind: 'register',
      instanceId: 'guest',
      agent: 'a',
      capabilities: [],
      capacity: 0,
    } as const;
    expect(log.code({ ...guest, life: 'l' })).toBe('MALFORMED');
    log.ok({ kind: 'raise-level', level: 3 });
    log.ok({ ...guest, life: 'l' });
    log.submit('a');
    log.ok({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'guest' }] });
    expect(log.task('a').phase.state).toBe('queued');
    log.ok({ kind: 'claim', requestId: 'r', claimant: { id: 'guest', capabilities: [] }, taskId: 'a' });
    log.ok({ kind: 'unregister', instanceId: 'guest', life: 'l', cause: 'stopped' });
    expect(log.task('a').phase.state).toBe('queued');
  });

  test('a command above the log level is ignored by all members', () => {
    const log = new Log();
    expect(log.code({ kind: 'enrol', name: 'builder' })).toBe('MALFORMED');
    log.ok({ kind: 'raise-level', level: 2 });
    expect(log.code({ kind: 'enrol', name: 'builder' })).toBe('ok');
  });

  test('a task with a source is refused until the log level supports it, and keeps its source', () => {
    const log = new Log();
    const task = { id: 'T012', prompt: 'Add a model', source: 'specs/001-albums/tasks.md#T012' };
    const submit = { kind: 'submit', key: 'k', tasks: [task] } as const;
    expect(log.code(submit)).toBe('MALFORMED');
    log.ok({ kind: 'raise-level', level: 5 });
    log.ok(submit);
    expect(toJson(log.task('T012')).source).toBe(task.source);
  });

  test('a level above that of this release stops the machine', () => {
    const log = raised();
    const body = { kind: 'raise-level', level: LATEST_LEVEL + 1 } as const;
    expect(() => log.append(encodeEnvelope({ at: log.at, body }))).toThrow(
      expect.objectContaining({
        code: 'WRONG_PROTOCOL',
        message: expect.stringContaining('install the same release as the other nodes'),
      }),
    );
    expect(() => log.code(body)).toThrow(expect.objectContaining({ code: 'BAD_INPUT' }));
  });

  test('never fall', () => {
    const log = raised();
    expect(log.ok({ kind: 'raise-level', level: 1 })).toEqual({ level: 2 });
    expect(log.machine.level).toBe(2);
  });
});
