import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { outageReason } from '#base/errors/reasons.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { leaseOf, noTasks } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { RunLedger } from '../../../correctness/simulation/instances/run-ledger.ts';
import { bytesOf, iterated, type Log, replay, restored } from '../../../support/domain/log.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

type Command = Parameters<Log['apply']>[0];
/** Commands with a fence depend on the log. */
type Step = (log: RunLog) => Command;

const runId = fc.constantFrom('r', 'r', 'r-2');
const key = fc.constantFrom('k1', 'k2', 'k3');
const name = fc.constantFrom('a', 'b', 'c');
const prefix = fc.constantFrom('r/', 'r/', 'r-2/', '');
const taskId = fc.tuple(prefix, name).map((parts) => parts.join(''));
const maxTokens = fc.constantFrom(null, null, 5, 20);
const kinds = <const K extends Command['kind']>(...all: K[]) => fc.constantFrom(...all);
const constant = (command: fc.Arbitrary<Command>) =>
  command.map(
    (body): Step =>
      () =>
        body,
  );

const submit = fc.tuple(prefix, name, fc.option(name), fc.nat(4)).map(([run, id, on, gate]): Step => {
  const task = { id: run + id, retries: 0, dependsOn: on !== null && on < id ? [run + on] : [] };
  return (log) => ({ kind: 'submit', key: `s${log.index}`, tasks: [gate === 0 ? { ...task, gate: 'ci' } : task] });
});

const hosted = fc.tuple(kinds('close-run', 'close-run', 'finish-run', 'stop-run'), runId, fc.nat(4)).map(
  ([kind, id, stale]): Step =>
    (log) => ({ kind, runId: id, fence: (log.machine.runs.get(id)?.fence ?? 2) - (stale === 0 ? 1 : 0) }),
);

function pickLease({ machine }: RunLog, pick: number) {
  const leased = machine.leased();
  const record = leased[pick % leased.length];
  return { taskId: record?.id ?? 'a', fence: (record && leaseOf(record)?.fence) ?? 1 };
}

const report = fc.tuple(kinds('complete', 'complete', 'fail', 'release'), fc.nat(5), fc.nat(12)).map(
  ([kind, pick, inputTokens]): Step =>
    (log) => {
      const more = kind === 'complete' ? { claimNext: {} } : { reason: 'broke' };
      return { kind, ...pickLease(log, pick), ...more, usage: { ...NO_USAGE, inputTokens } };
    },
);

const claim = fc.record({ runId, taskId }, { requiredKeys: [] }).map(
  (asked): Step =>
    (log) => ({ kind: 'claim', requestId: `c${log.index}`, claimant: { id: 'c', capabilities: [] }, ...asked }),
);

const assign = fc.option(fc.record({ taskId, instanceId: fc.constantFrom('w1', 'w2') }), { freq: 2 }).map(
  (outdated): Step =>
    (log) => ({ kind: 'assign', assignments: [...(outdated === null ? [] : [outdated]), ...log.machine.plan(log.at)] }),
);

const register = fc.record({ instanceId: fc.constantFrom('w1', 'w2'), runKey: fc.option(key) }).map(
  ({ instanceId, runKey }): Step =>
    () => {
      const worker = { instanceId, agent: 'any', capabilities: [], capacity: 2, life: runKey ?? 'none' };
      return { kind: 'register', ...worker, ...(runKey === null ? {} : { runKey }) };
    },
);

const start = fc.record({ kind: kinds('start-run'), key, name: fc.constant('r'), plan: fc.constant(PLAN), maxTokens });
const control = fc.oneof(
  fc.record({ kind: kinds('cancel-run', 'delete-run', 'delete-run'), runId }),
  fc.record({ kind: kinds('pause', 'resume', 'resume'), runId }, { requiredKeys: ['kind'] }),
  fc.record({ kind: kinds('configure'), runId, maxTokens }),
  fc.record({ kind: kinds('cancel', 'retry', 'retry'), taskId }),
  fc.record({ kind: kinds('approve'), taskId, by: fc.constant('ann') }),
  fc.record({ kind: kinds('revise'), task: fc.record({ id: taskId }) }),
);

const runStep = fc.oneof(
  { weight: 2, arbitrary: constant(start) },
  { weight: 4, arbitrary: submit },
  { weight: 3, arbitrary: hosted },
  { weight: 5, arbitrary: report },
  { weight: 3, arbitrary: claim },
  { weight: 3, arbitrary: assign },
  { weight: 2, arbitrary: register },
  { weight: 4, arbitrary: constant(control) },
);

const reason = fc.constantFrom('', 'stopped', outageReason({ cause: 'disk', detail: 'full' }));

/** The commands and fields of level 7. The simulator has those of the merge queue. */
const unattendedStep = fc.oneof(
  constant(start.map((command) => ({ ...command, hardBudget: true }))),
  constant(fc.record({ kind: kinds('configure'), runId, maxTokens, hardBudget: fc.boolean() })),
  {
    weight: 4,
    arbitrary: fc.tuple(runId, reason).map(
      ([id, why]): Step =>
        (log) => ({ kind: 'report-run', runId: id, fence: log.machine.runs.get(id)?.fence ?? 1, reason: why }),
    ),
  },
  fc.tuple(fc.nat(5), reason).map(
    ([pick, waitsFor]): Step =>
      (log) => ({ kind: 'report-phase', ...pickLease(log, pick), phase: 'review', waitsFor }),
  ),
  fc.tuple(fc.nat(5), fc.constantFrom('checks', 'none', 'round')).map(
    ([pick, use]): Step =>
      (log) => ({ kind: 'report-capacity', ...pickLease(log, pick), use }),
  ),
  fc.tuple(taskId, fc.constantFrom(0, 1_000)).map(([id, stallMs]): Step => {
    const worktree = { run: 'r', base: 'a'.repeat(40), review: { when: 'findings' } };
    return (log) => ({ kind: 'submit', key: `s${log.index}`, tasks: [{ id, prompt: 'work', stallMs, worktree }] });
  }),
);

const LENGTH = { minLength: 20, maxLength: 150, size: 'max' } as const;
const upgrade: Step = () => ({ kind: 'raise-level', level: LATEST_LEVEL });
const addUsage = fc
  .tuple(taskId, fc.nat(12))
  .map(([id, inputTokens]): Command => ({ kind: 'add-usage', taskId: id, usage: { ...NO_USAGE, inputTokens } }));
const latestStep = fc.oneof(
  { weight: 18, arbitrary: runStep },
  { weight: 3, arbitrary: unattendedStep },
  constant(addUsage),
);
const steps = fc.oneof(
  fc.array(runStep, LENGTH),
  fc.array(latestStep, LENGTH).map((all) => [upgrade, ...all]),
);

function checkCounts({ machine }: RunLog): void {
  for (const { counts, id } of machine.describeRuns()) {
    const counted = noTasks();
    for (const task of machine.tasks.values()) if (task.runId === id) counted[task.phase.state] += 1;
    expect(counts).toEqual(counted);
  }
}

test('after any commands the runs keep their promises, and their counts are those of their tasks', async () => {
  const changes = new Set<string>();
  await fc.assert(
    fc.property(steps, (all) => {
      const [log, ledger] = [new RunLog(), new RunLedger()];
      for (const step of all) {
        const command = step(log);
        const applied = log.apply(command);
        ledger.onApplied(parseCommand(command), applied, log.machine);
        for (const event of applied.events) if (event.type === 'run') changes.add(event.change);
      }
      checkCounts(log);
    }),
    { numRuns: 100 },
  );
  expect([...changes].sort()).toEqual([
    'cancelled',
    'deleted',
    'finished',
    'landing',
    'reported',
    'running',
    'stopped',
  ]);
});

test('deleting a stopped run cancels its claimed task within those promises', () => {
  const [log, ledger] = [new RunLog(), new RunLedger()];
  const commands = [
    { kind: 'start-run', key: 'k', name: 'r', plan: { settings: '{}' } },
    { kind: 'submit', key: 's', tasks: [{ id: 'r/a' }] },
    { kind: 'claim', requestId: 'c', claimant: { id: 'c', capabilities: [] }, runId: 'r' },
    { kind: 'stop-run', runId: 'r', fence: log.index + 1 },
    { kind: 'delete-run', runId: 'r' },
  ] as const;
  for (const command of commands) ledger.onApplied(parseCommand(command), log.apply(command), log.machine);
  expect([log.runIds, log.machine.tasks.size]).toEqual([[], 0]);
});

test('a machine with runs that is restored from a snapshot continues like the original', async () => {
  await fc.assert(
    fc.property(steps, fc.nat(), (all, at) => {
      const log = new RunLog();
      for (const step of all) log.apply(step(log));
      const cut = at % log.entries.length;
      const original = replay(log.entries.slice(0, cut));
      const copy = restored([...iterated(original.capture())]);
      for (const entry of log.entries.slice(cut)) expect(copy.apply(entry)).toEqual(original.apply(entry));
      expect([copy.describeRuns(), copy.plan(log.at)]).toEqual([original.describeRuns(), original.plan(log.at)]);
      expect(bytesOf(copy)).toBe(bytesOf(log.machine));
    }),
    { numRuns: 50 },
  );
});
