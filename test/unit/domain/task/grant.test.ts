import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { choicesOf } from '#domain/task/decision.ts';
import { MAX_GRANTED_CHARS, MAX_GRANTS } from '#domain/task/denial.ts';
import { grantsFor } from '#domain/task/grant.ts';
import { toJson } from '#domain/task/task-json.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import { bytesOf, iterated, replay, restored } from '../../../support/domain/log.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

const INSTALL = 'npm install ajv';

class GrantLog extends RunLog {
  constructor() {
    super();
    for (const run of ['r', 'other']) this.start(run);
  }

  /** Parks the task, which is submitted if it is new. */
  deny(id: string, denied: readonly string[] = [INSTALL], more: object = {}): this {
    if (!this.machine.tasks.has(id)) this.submit({ id, prompt: 'p' });
    const end = { reason: 'denied', next: 'park', code: 'PERMISSION_DENIED', denied, ...more };
    this.ok({ kind: 'fail', taskId: id, fence: this.claim(id), ...end });
    return this;
  }

  granted(id: string): readonly string[] {
    return grantsFor(this.machine, this.task(id));
  }
}

const grant = (taskId: string, scope = 'task', commands = [INSTALL]) =>
  ({ kind: 'grant', taskId, by: 'ann', scope, commands }) as const;

test('a grant for the task resumes only that task, tells its agent, and outlasts later attempts', () => {
  const log = new GrantLog().deny('r/a', [INSTALL, 'rm -r src']).deny('r/b');
  expect(choicesOf(toJson(log.task('r/a')))).toEqual(['grant', 'answer', 'retry', 'drop']);
  expect(log.ok(grant('a'))).toEqual({ taskIds: ['r/a'] });
  expect([log.state('r/a'), log.state('r/b')]).toEqual(['queued', 'parked']);
  expect(log.task('r/a').notes).toMatchObject([
    { agent: 'ann', isAnswer: true, text: expect.stringContaining(INSTALL) },
  ]);
  log.deny('r/a', ['make']).ok({ kind: 'retry', taskId: 'r/a', answer: { by: 'ann', text: 'yes' } });
  expect([log.granted('r/a'), log.granted('r/b')]).toEqual([[INSTALL], []]);
});

test('a grant for the run resumes the tasks that are parked for the command, and outlasts a restart', () => {
  const log = new GrantLog()
    .deny('r/a')
    .deny('r/same', ['make', INSTALL])
    .deny('r/different', ['make'])
    .deny('other/a');
  log.deny('r/held', [INSTALL], { code: 'NEEDS_APPROVAL' });
  log.deny('r/forbidden', [INSTALL], { ungrantable: [{ command: INSTALL, cause: 'a deny rule' }] });
  expect(log.ok(grant('r/a', 'run'))).toEqual({ taskIds: ['r/a', 'r/same'] });
  // It was decided at the same time, and finds its task queued.
  expect(log.ok(grant('r/same', 'task', ['make']))).toEqual({ taskIds: [] });
  log.ok({ kind: 'stop-run', runId: 'r', fence: log.run('r').fence });
  log.start('r');
  log.submit('r/later');
  expect(['r/later', 'r/same', 'other/a'].map((id) => log.granted(id))).toEqual([[INSTALL], ['make', INSTALL], []]);
  expect(log.run('r').grantedCommands).toEqual([INSTALL]);
});

test.each([
  {
    why: 'a command that was not denied',
    command: grant('r/a', 'task', [INSTALL, 'npm *']),
    cause: 'not denied exactly',
  },
  { why: 'a deny rule', command: grant('r/a', 'run', ['git push']), cause: 'a deny rule forbids it' },
  { why: 'the run of a task without one', command: grant('loose', 'run'), cause: 'belongs to no run' },
  { why: 'a cancelled task', command: grant('r/dropped'), cause: 'is cancelled' },
  { why: 'a cancelled run', command: grant('other/a'), cause: 'cancelled' },
])('nothing is granted for $why', ({ cause, command }) => {
  const ungrantable = [{ command: 'git push', cause: 'a deny rule forbids it' }];
  const log = new GrantLog().deny('r/a', [INSTALL, 'git push'], { ungrantable }).deny('loose').deny('r/dropped');
  log.deny('other/a').ok({ kind: 'cancel-run', runId: 'other' });
  log.ok({ kind: 'cancel', taskId: 'r/dropped', reason: '' });
  expect(log.apply(command).result).toMatchObject({ code: 'WRONG_STATE', message: expect.stringContaining(cause) });
  expect(log.granted(command.taskId)).toEqual([]);
});

test('the start of a command that the log has cut cannot be granted', () => {
  const log = new GrantLog().deny('r/a', ['x'.repeat(2 * MAX_GRANTED_CHARS)]);
  expect(() => log.apply(grant('r/a', 'task', [...(log.task('r/a').last?.denied ?? [])]))).toThrow(/commands/);
});

test.each(['task', 'run'])('a %s has a limited number of grants', (scope) => {
  const log = new GrantLog();
  for (let at = 0; at < MAX_GRANTS; at++) log.deny('r/a', [`make ${at}`]).ok(grant('r/a', scope, [`make ${at}`]));
  expect(log.deny('r/a').code(grant('r/a', scope))).toBe('LIMIT_EXCEEDED');
  expect(log.state('r/a')).toBe('parked');
});

test.each(['task', 'run'])('a grant for the %s is in the snapshot and in the state hash', (scope) => {
  const [one, other] = ['make', INSTALL].map((command) => {
    // A task that does not wait gets no note, so only the grant differs.
    const log = new GrantLog().deny('r/a', ['make', INSTALL]);
    log.ok({ kind: 'retry', taskId: 'r/a' });
    log.ok(grant('r/a', scope, [command]));
    return log;
  }) as [GrantLog, GrantLog];
  expect(one.machine.stateHash).not.toBe(other.machine.stateHash);
  const copy = restored([...iterated(other.machine.capture())]);
  expect(copy.tasks.get('r/a')).toBeDefined();
  expect(grantsFor(copy, copy.tasks.get('r/a') ?? one.task('r/a'))).toEqual([INSTALL]);
  expect(bytesOf(replay(other.entries))).toBe(bytesOf(copy));
  expect(levelOf({ ...grant('r/a'), scope: 'task' })).toBe(6);
});

describe('a command is shown', () => {
  test.each([
    { why: 'as it is', command: `grep -r 'a\\b' "größe" * | wc`, shown: `grep -r 'a\\b' "größe" * | wc` },
    { why: 'with line breaks', command: "a 'b'\r\nc\\n", shown: "$'a \\'b\\'\\r\\nc\\\\n'" },
    { why: 'with escape sequences', command: 'rm x\u001b[2Kls', shown: "$'rm x\\u001b[2Kls'" },
    { why: 'with bidirectional and tag characters', command: 'a\u202Eb\u{E0041}', shown: "$'a\\u202eb\\U000e0041'" },
    { why: 'with false spaces', command: 'a\u00A0#\u3164\u200D', shown: "$'a\\u00a0#\\u3164\\u200d'" },
    { why: 'with a trailing space', command: 'ls ', shown: "$'ls '" },
    { why: 'quoted if it looks quoted', command: "$'ls '", shown: "$'$\\'ls \\''" },
  ])('$why', ({ command, shown }) => expect(visibleCommand(command)).toBe(shown));

  test('so that bash reads the same text', () => {
    const command = "echo 'a'\\\n\tb ";
    expect(execFileSync('bash', ['-c', `printf %s ${visibleCommand(command)}`], { encoding: 'utf8' })).toBe(command);
  });
});
