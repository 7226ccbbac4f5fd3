/** The version of a decision and the fence of a host, which the log checks. */

import { assert, describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { HOST_COMMANDS } from '#domain/run/host-fence.ts';
import type { Decision } from '#domain/task/decision.ts';
import { toJson } from '#domain/task/task-json.ts';
import { versionOf } from '#domain/task/version.ts';
import { fencedClient } from '#runs/host/fenced-client.ts';
import { sendDecisions } from '#runs/host/start.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { answerOf } from '#swarm/server/queries.ts';
import { AreaLog } from '../../../support/domain/area-log.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { BASE, commitId } from '../../../support/domain/merge-log.ts';

function logAt(level: number, goal: object = {}): GoalLog {
  const log = new GoalLog({ planner: undefined, ...goal });
  log.upgrade(level);
  return log;
}

function clientOf(log: GoalLog): TaskClient {
  const { machine } = log;
  return {
    async execute(command) {
      const { result } = log.apply({ ...command });
      if (!result.ok) throw new SwarmError(result.code, result.message);
      return result.value as never;
    },
    query: async (query) =>
      (query.kind === 'tasks'
        ? machine.tasksOfRun('r').map(toJson)
        : answerOf(query as never, { machine, node: undefined as never })) as never,
  };
}

const codeOf = (sent: Promise<unknown>): Promise<string> =>
  sent.then(
    () => 'ok',
    ({ code }: SwarmError) => code,
  );

function shown(log: GoalLog, id: string): number {
  const version = versionOf(toJson(log.task(id)), log.machine.tasksOfRun('r').map(toJson));
  assert(version !== undefined);
  return version;
}

function decide(log: GoalLog, decisions: Record<string, Decision>): Promise<string> {
  return codeOf(sendDecisions(clientOf(log), { by: 'ann', decisions: new Map(Object.entries(decisions)) }));
}

function park(log: GoalLog, name: string): void {
  if (log.machine.tasks.has(`r/${name}`)) log.ok({ kind: 'retry', taskId: `r/${name}` });
  else log.add(name);
  log.stop(name, {
    denied: ['make'],
    work: { branch: name, commit: commitId(log.index), merged: false, verified: false },
  });
}

describe('a command with a precondition', () => {
  test.each<Decision>([
    { choice: 'approve' },
    { choice: 'grant', commands: ['make'], scope: 'run' },
    { choice: 'answer', text: 'Yes.' },
    { choice: 'retry' },
    { choice: 'drop' },
  ])('$choice is rejected for a task that has parked again, and applies to its new version', async (decision) => {
    const log = logAt(LATEST_LEVEL);
    park(log, 'a');
    const version = shown(log, 'r/a');
    park(log, 'a');
    const before = log.task('r/a');
    expect(await decide(log, { 'r/a': { ...decision, version } })).toBe('STALE_VERSION');
    expect(log.task('r/a')).toBe(before);
    expect(await decide(log, { 'r/a': { ...decision, version: shown(log, 'r/a') } })).toBe('ok');
  });

  test.each<{ why: string; id: string; event(log: GoalLog): unknown; code: string }>([
    { why: 'the run was resumed', id: 'r/a', event: (log) => log.resume(), code: 'ok' },
    { why: 'other work was merged', id: 'r/a', event: (log) => log.work('b'), code: 'ok' },
    {
      why: 'it is queued again',
      id: 'r/a',
      event: (log) => log.ok({ kind: 'retry', taskId: 'r/a' }),
      code: 'STALE_VERSION',
    },
    { why: 'other work was parked', id: 'r/check', event: (log) => park(log, 'a'), code: 'ok' },
    { why: 'other work was merged', id: 'r/check', event: (log) => log.work('b'), code: 'STALE_VERSION' },
  ])('the approval of $id after $why: $code', async ({ code, event, id }) => {
    const log = logAt(LATEST_LEVEL);
    log.check(1);
    park(log, 'a');
    const version = shown(log, id);
    event(log);
    expect(await decide(log, { [id]: { choice: 'approve', version } })).toBe(code);
  });

  test('an outdated decision does not discard the others of its review', async () => {
    const log = logAt(LATEST_LEVEL);
    for (const name of ['a', 'b']) park(log, name);
    const approve = (id: string): Decision => ({ choice: 'approve', version: shown(log, id) });
    const decisions = { 'r/a': approve('r/a'), 'r/b': approve('r/b') };
    park(log, 'a');
    expect([await decide(log, decisions), log.states]).toEqual(['STALE_VERSION', { a: 'parked', b: 'queued' }]);
  });

  function hostCommand(log: GoalLog, kind: string): TaskCommand {
    const commands = [
      { kind: 'submit', key: 'more', tasks: [{ id: 'r/b' }] },
      { kind: 'revise', task: log.task('r/a').spec },
      { kind: 'retry', taskId: 'r/a' },
      { kind: 'pause', runId: 'r', reason: 'interrupted' },
      { kind: 'resume', runId: 'r' },
      { kind: 'take-queue', queue: 'r', holder: 'holder' },
      log.decision([]),
      { kind: 'decide-landing', ...log.holder, into: 'main', to: BASE },
      { kind: 'land-run', runId: 'r', result: { into: 'main' } },
      { kind: 'record-target', runId: 'r', reading: { goneItems: [] } },
      { kind: 'record-pulls', runId: 'r', pulls: [] },
    ];
    return commands.find((one) => one.kind === kind) as TaskCommand;
  }

  test.each([...HOST_COMMANDS])('%s is rejected from a replaced host, which learns of that', async (kind) => {
    const log = logAt(LATEST_LEVEL);
    park(log, 'a');
    const alarms: string[] = [];
    const first = fencedClient(clientOf(log), log.hosted, () => alarms.push('first'));
    log.resume({ tester: undefined });
    const second = fencedClient(clientOf(log), log.hosted, () => alarms.push('second'));
    expect(await codeOf(first.execute(hostCommand(log, kind)))).toBe('STALE_FENCE');
    expect([await codeOf(second.execute(hostCommand(log, kind))), alarms]).toEqual(['ok', ['first']]);
  });

  test('only a user lands a cancelled run', async () => {
    const log = logAt(LATEST_LEVEL);
    park(log, 'a');
    log.ok({ kind: 'cancel-run', runId: 'r' });
    const host = fencedClient(clientOf(log), log.hosted, expect.unreachable);
    expect([await codeOf(host.execute(hostCommand(log, 'decide-landing'))), log.land()]).toEqual(['STALE_FENCE', 'ok']);
  });
});

test('the failure of the host of a cancelled run does not replace the landing of its user', () => {
  const log = logAt(10);
  log.ok({ kind: 'cancel-run', runId: 'r' });
  log.ok({ kind: 'land-run', runId: 'r', result: { into: 'main' } });
  log.ok({ kind: 'land-run', runId: 'r', result: { error: 'the run was cancelled' }, hostFence: log.hosted });
  expect(log.run('r').result?.into).toBe('main');
});

test('a gate does not open for other work than was shown', async () => {
  const log = logAt(10);
  log.submit({ id: 'deploy', gate: 'ops', run: 'make staging' });
  const version = shown(log, 'deploy');
  log.ok({ kind: 'revise', task: { id: 'deploy', gate: 'ops', run: 'make production' } });
  expect(await decide(log, { deploy: { choice: 'approve', version } })).toBe('STALE_VERSION');
});

test('a log at level 9 knows neither field', () => {
  const log = logAt(9);
  expect(log.code({ kind: 'resume', hostFence: log.hosted })).toBe('MALFORMED');
  expect(log.code({ kind: 'retry', taskId: 'a', version: 1 })).toBe('MALFORMED');
});

test.each<{ why: string; event(log: AreaLog): void; code: string }>([
  { why: 'nothing has happened', event: () => undefined, code: 'ok' },
  { why: 'more work was merged', event: (log) => log.work('b'), code: 'STALE_VERSION' },
  {
    why: 'it was repeated, and only another area has a new verdict',
    event(log) {
      log.ok({ kind: 'retry', taskId: 'r/check-y', answer: { by: 'bob', text: 'Again.' } });
      for (const area of 'yxz') log.report(area, area === 'x' ? 'met' : 'unmet');
    },
    code: 'STALE_VERSION',
  },
  { why: 'a later round has begun', event: (log) => void log.addRound(), code: 'STALE_VERSION' },
])('the acceptance of a round when $why: $code', async ({ code, event }) => {
  const log = new AreaLog({ planner: undefined });
  for (const area of 'yxz') log.report(area, area === 'y' ? 'unmet' : 'met');
  const version = shown(log, 'r/check-y');
  event(log);
  expect(log.state('r/check-y')).toBe('parked');
  expect(await decide(log, { 'r/check-y': { choice: 'approve', version } })).toBe(code);
  expect(log.goal?.status === 'accepted').toBe(code === 'ok');
});
