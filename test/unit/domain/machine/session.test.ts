import { createHash } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { MAX_REMEMBERED, MAX_SESSION_RESULTS, MAX_SESSIONS } from '#base/limits/tasks.ts';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { bytesOf, iterated, Log, replay, restored } from '../../../support/domain/log.ts';

let log: Log;
beforeEach(() => {
  log = new Log();
});

const submit = (id: string) => ({ kind: 'submit', key: id, tasks: [{ id }] }) as const;
const stamp = (sequence: number, ack = 1, id = 's') => ({ id, sequence, ack });

describe('a command of a session', () => {
  test('that is repeated gets its first answer and is not applied again', () => {
    log.submit('a');
    const first = log.apply({ kind: 'cancel', taskId: 'a' }, stamp(1));
    log.ok({ kind: 'retry', taskId: 'a' });
    const again = log.apply({ kind: 'cancel', taskId: 'a' }, stamp(1));
    expect(again).toEqual({ result: first.result, events: [] });
    expect(log.state('a')).toBe('queued');
  });

  test('that was refused gets the same refusal again', () => {
    const first = log.apply({ kind: 'cancel', taskId: 'a' }, stamp(1));
    log.submit('a');
    expect(log.apply({ kind: 'cancel', taskId: 'a' }, stamp(1)).result).toEqual(first.result);
    expect(log.state('a')).toBe('queued');
  });

  test('may overtake other pending commands', () => {
    log.ok({ kind: 'session-open', sessionId: 's' });
    log.apply(submit('b'), stamp(2));
    log.apply(submit('a'), stamp(1));
    log.apply(submit('again'), stamp(2));
    expect([...log.machine.tasks.keys()]).toEqual(['b', 'a']);
  });

  test('that was acknowledged is dropped and not applied again', () => {
    log.apply(submit('a'), stamp(1));
    log.apply(submit('b'), stamp(2, 2));
    expect(log.apply(submit('c'), stamp(1)).result).toMatchObject({ ok: false, code: 'SESSION_EXPIRED' });
    expect(log.machine.tasks.size).toBe(2);
  });

  test('does not affect other sessions', () => {
    log.apply(submit('a'), stamp(1));
    log.apply(submit('b'), stamp(1, 1, 'other'));
    expect(log.machine.tasks.size).toBe(2);
  });

  test('is refused while too many answers are unacknowledged', () => {
    for (let sequence = 1; sequence <= 1_024; sequence++) log.apply(submit(`t${sequence}`), stamp(sequence));
    expect(log.apply(submit('more'), stamp(1_025)).result).toMatchObject({
      ok: false,
      code: 'LIMIT_EXCEEDED',
    });
    expect(log.apply(submit('more'), stamp(1_025, 2)).result).toMatchObject({ ok: true });
  });

  test('with a far higher acknowledgement does not block the log', () => {
    log.apply(submit('a'), stamp(1));
    const far = Number.MAX_SAFE_INTEGER;
    expect(log.apply(submit('b'), stamp(far, far)).result).toMatchObject({ ok: true });
    expect(log.apply(submit('c'), stamp(1)).result).toMatchObject({ code: 'SESSION_EXPIRED' });
  });
});

describe('opening and closing a session', () => {
  test('an unknown session is opened by its first command only', () => {
    expect(log.apply(submit('a'), stamp(2)).result).toMatchObject({ ok: false, code: 'SESSION_EXPIRED' });
    expect(log.apply(submit('a'), stamp(1)).result).toMatchObject({ ok: true });
  });

  test('expiry is refused when the proposer has not seen the latest command', () => {
    log.apply(submit('a'), stamp(1));
    const seen = log.index;
    log.apply(submit('b'), stamp(2));
    const expire = (lastIndex: number) => log.code({ kind: 'session-expire', sessionId: 's', lastIndex });
    expect(expire(seen)).toBe('STALE_EXPIRY');
    const latest = log.machine.sessions.get('s')?.lastIndex ?? 0;
    expect([latest, expire(latest)]).toEqual([seen + 1, 'ok']);
  });

  test('a closed session cannot be opened again, because its first command may have been applied', () => {
    log.apply(submit('a'), stamp(1));
    log.ok({ kind: 'session-expire', sessionId: 's', lastIndex: log.index });
    log.ok({ kind: 'cancel', taskId: 'a' });
    expect(log.apply(submit('b'), stamp(1)).result).toMatchObject({ code: 'SESSION_EXPIRED' });
    expect(log.code({ kind: 'session-open', sessionId: 's' })).toBe('SESSION_EXPIRED');
  });

  test('a new session replaces the one idle longest', () => {
    for (let number = 1; number <= 4_096; number++) log.ok({ kind: 'session-open', sessionId: `s${number}` });
    log.apply(submit('a'), stamp(1, 1, 's1'));
    log.ok({ kind: 'session-open', sessionId: 'new' });
    const { sessions } = log.machine;
    expect([sessions.size, sessions.has('s1'), sessions.has('s2')]).toEqual([4_096, true, false]);
  });
});

/** Closes so many sessions that earlier ones are forgotten. */
function forgetSessions(): void {
  for (let number = 0; number <= MAX_REMEMBERED + MAX_SESSIONS; number++) {
    log.ok({ kind: 'session-open', sessionId: `later-${number}` });
  }
}

/** Sends commands until the session has no room for another answer. */
function fill(): void {
  for (let sequence = 1; sequence <= MAX_SESSION_RESULTS; sequence++) {
    log.apply({ kind: 'resume' }, stamp(sequence));
  }
}

describe(`late copies, from level ${RULE_LEVELS.exactlyOnce} on`, () => {
  const next = MAX_SESSION_RESULTS + 1;

  beforeEach(() => log.ok({ kind: 'raise-level', level: RULE_LEVELS.exactlyOnce }));

  test('a command refused for lack of room is never applied, and a new one is', () => {
    log.ok({ kind: 'session-open', sessionId: 's' });
    fill();
    const refused = log.apply(submit('a'), stamp(next + 1)).result;
    expect(refused).toMatchObject({
      code: 'LIMIT_EXCEEDED',
      message: expect.stringContaining('new command'),
    });
    expect(log.apply(submit('b'), stamp(next + 2, 5)).result).toMatchObject({ ok: true });
    expect(log.apply(submit('a'), stamp(next + 1)).result).toEqual(refused);
    // It was sent before the later one was refused, and might have been refused itself.
    expect(log.apply(submit('c'), stamp(next)).result).toMatchObject({ code: 'LIMIT_EXCEEDED' });
    expect([...log.machine.tasks.keys()]).toEqual(['b']);
  });

  test('the first command of a forgotten session does not open it again', () => {
    log.apply({ kind: 'pause', reason: 'once' }, stamp(1));
    log.ok({ kind: 'resume' });
    forgetSessions();
    expect(log.apply({ kind: 'pause', reason: 'once' }, stamp(1)).result).toMatchObject({
      code: 'SESSION_EXPIRED',
    });
    expect(log.machine.paused).toBe(undefined);
    expect(log.apply(submit('a'), stamp(1, 1, 'new')).result).toMatchObject({ code: 'SESSION_EXPIRED' });
    log.ok({ kind: 'session-open', sessionId: 'new' });
    expect(log.apply(submit('a'), stamp(1, 1, 'new')).result).toMatchObject({ ok: true });
  });

  test('the commands of a forgotten session are not applied, even after its "session-open"', () => {
    const { openedIndex = 0 } = log.ok({ kind: 'session-open', sessionId: 's' });
    const first = { ...stamp(1), openedIndex };
    expect(log.apply({ kind: 'pause', reason: 'once' }, first).result).toMatchObject({ ok: true });
    log.ok({ kind: 'resume' });
    forgetSessions();
    expect(log.apply({ kind: 'pause', reason: 'once' }, first).result).toMatchObject({
      code: 'SESSION_EXPIRED',
    });
    expect(log.ok({ kind: 'session-open', sessionId: 's' }).openedIndex).toBe(log.index);
    expect(log.apply({ kind: 'pause', reason: 'once' }, first).result).toMatchObject({
      code: 'SESSION_EXPIRED',
    });
    expect(log.machine.paused).toBe(undefined);
  });

  test('opening a session twice has one effect', () => {
    const { openedIndex = 0 } = log.ok({ kind: 'session-open', sessionId: 's' });
    log.apply(submit('a'), { ...stamp(1), openedIndex });
    expect(log.ok({ kind: 'session-open', sessionId: 's' })).toEqual({ sessionId: 's', openedIndex });
    expect(log.apply(submit('b'), { ...stamp(2), openedIndex }).result).toMatchObject({ ok: true });
  });
});

describe('raising the log level', () => {
  test('keeps existing sessions, whose commands do not name the index of their session', () => {
    expect(log.ok({ kind: 'session-open', sessionId: 's' })).toEqual({ sessionId: 's' });
    expect(log.apply(submit('a'), { ...stamp(1), openedIndex: 1 }).result).toMatchObject({
      code: 'MALFORMED',
    });
    log.ok({ kind: 'raise-level', level: RULE_LEVELS.exactlyOnce });
    expect(log.ok({ kind: 'session-open', sessionId: 's' })).toEqual({ sessionId: 's' });
    expect(log.apply(submit('a'), stamp(1)).result).toMatchObject({ ok: true });
  });

  test('gives the same state on a replica that starts from a snapshot', () => {
    log.ok({ kind: 'session-open', sessionId: 's' });
    fill();
    log.apply(submit('a'), stamp(MAX_SESSION_RESULTS + 1));
    const before = log.index;
    log.ok({ kind: 'raise-level', level: RULE_LEVELS.exactlyOnce });
    log.ok({ kind: 'session-open', sessionId: 'new' });
    log.apply(submit('b'), stamp(MAX_SESSION_RESULTS + 2));
    log.apply(submit('c'), stamp(MAX_SESSION_RESULTS + 3, 3));
    log.apply(submit('b'), stamp(MAX_SESSION_RESULTS + 2));
    for (let cut = before; cut <= log.index; cut++) {
      const replica = restored([...iterated(replay(log.entries.slice(0, cut)).capture())]);
      for (const entry of log.entries.slice(cut)) replica.apply(entry);
      expect([replica.stateHash, bytesOf(replica)]).toEqual([log.machine.stateHash, bytesOf(log.machine)]);
    }
  });
});

test.each([1, 4])('at level %i all answers and the state are those of the release that introduced it', (level) => {
  if (level > 1) log.ok({ kind: 'raise-level', level });
  fill();
  const late = MAX_SESSION_RESULTS + 1;
  log.apply({ kind: 'pause', reason: 'late' }, stamp(late));
  log.apply({ kind: 'resume' }, stamp(late + 1, 2));
  log.apply({ kind: 'pause', reason: 'late' }, stamp(late, 3));
  expect(log.machine.paused).toBe('late');
  forgetSessions();
  log.apply({ kind: 'resume' }, stamp(1));
  const image = createHash('sha256').update(bytesOf(log.machine), 'latin1').digest('hex');
  expect([log.machine.stateHash, image.slice(0, 16)]).toEqual(RELEASED[level]);
});

/** State hash and snapshot digest of the release that introduced level 4. */
const RELEASED: Readonly<Record<number, readonly string[]>> = {
  1: ['bc4ffb1d6914f496', '5a77bb6e8996ec4f'],
  4: ['6b2f1a100d5ca97e', 'cc1d0aecf94f68b9'],
};
