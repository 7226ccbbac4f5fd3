import { expect, test } from 'vitest';
import type { Activity, Period } from '#base/state/timeline.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { SpeedSettings } from '#runs/inspect/timing/advice.ts';
import type { RecordedRun } from '#runs/inspect/timing/periods.ts';
import { timingOf } from '#runs/inspect/timing/timing.ts';
import { timingLines } from '#views/timing.ts';
import { TASK } from '../../../../support/domain/ended-task.ts';

/** Parses `NAME FROM-TO NOTE, …`, in seconds. */
function intervalsIn(text: string) {
  return text.split(', ').map((item) => {
    const [name = '', times = '', note] = item.split(' ');
    const [from, to] = times.split('-');
    return { name, note, from: Number(from) * 1_000, ...(to && { to: Number(to) * 1_000 }) };
  });
}

function task(id: string, attempts: string, fields: Partial<TaskJson> = {}): TaskJson {
  const history = intervalsIn(attempts).map(({ from, name, note, to = null }) => {
    const outcome = note === 'lost' ? ('lost' as const) : null;
    return { fence: from, agent: name, outcome, startedAt: from, endedAt: to, code: null, usage: null };
  });
  const { endedAt = null, startedAt = null } = history.at(-1) ?? {};
  return { ...TASK, id, history, startedAt, endedAt, submittedAt: 0, ...fields };
}

interface Story {
  readonly tasks: readonly TaskJson[];
  /** By task; `run` has those of the host and the merge queue. */
  readonly periods?: Readonly<Record<string, string>>;
  readonly run?: Partial<RecordedRun['run']>;
  readonly settings?: Partial<SpeedSettings>;
}

/** Of a run that lasts 100 s. */
function timingIn({ periods, run, settings, tasks }: Story) {
  const recorded = Object.entries({ run: 'host 0-100', ...periods })
    .flatMap(([id, text]) =>
      intervalsIn(text).map(
        (one): Period => ({ ...one, activity: one.name as Activity, task: id === 'run' ? undefined : id }),
      ),
    )
    .sort((a, b) => a.from - b.from);
  const ended = { base: 'c', createdAt: 0, endedAt: 100_000, state: 'finished' } as const;
  return timingOf(
    { run: { ...ended, ...run }, tasks, periods: recorded, now: 100_000 },
    { agents: 2, verifyJobs: 1, batch: undefined, ...settings },
  );
}

const ALONE = [task('a', 'n1 0-100')];
const IN_TURN = [task('a', 'n1 0-50'), task('b', 'n1 50-100')];
const CHAIN = [task('a', 'n1 0-50'), task('b', 'n1 50-100', { dependsOn: ['a'] })];
const BEHIND = { run: 'host 0-100, verify 10-55, verify 55-100', a: 'queued 10-55, batch 55-100' };
const CHECKED: Story = {
  tasks: [task('a', 'n1 0-95')],
  periods: {
    run: 'host 0-100, verify 50-70, setup 71-80, verify 80-94',
    a: 'worktree 0-1, setup 1-10, work 10-50, review 50-60, queued 60-70, batch 70-95',
  },
};

test.each<Story & { why: string; path?: string; seconds: object }>([
  {
    why: 'checks of its own batch are work, and those of another a wait',
    ...CHECKED,
    seconds: { agent: 40, review: 10, setup: 18, verify: 14, mergeQueue: 10, overhead: 3, landing: 5 },
  },
  { why: 'a dependency', tasks: [...CHAIN, task('c', 'n2 0-70')], path: 'a b', seconds: { agent: 100 } },
  { why: 'a busy agent', tasks: IN_TURN, path: 'a b', seconds: { agent: 100 } },
  {
    why: 'an agent that a revision of an older task has taken meanwhile',
    tasks: [task('a', 'n2 0-70'), task('b', 'n1 1-35'), task('c', 'n1 60-100')],
    periods: { a: 'work 0-10, queued 10-20, returned 20-30, work 30-59, queued 61-70', b: 'queued 30-35' },
    path: 'a c',
    seconds: { agent: 80, mergeQueue: 10, freeAgent: 10 },
  },
  {
    why: 'a task that was added later',
    tasks: [task('a', 'n1 0-50'), task('b', 'n2 60-100', { submittedAt: 60_000 })],
    path: 'a b',
    seconds: { agent: 90, otherWait: 10 },
  },
  {
    why: 'a planner between two attempts',
    tasks: [task('a', 'n1 0-40, n1 60-100'), task('replan', 'n2 40-60', { role: 'planner', submittedAt: 40_000 })],
    path: 'a replan a',
    seconds: { agent: 100 },
  },
  {
    why: 'a check that was accepted long after its attempt',
    tasks: [task('a', 'n1 0-1'), task('check', 'n2 1-20', { role: 'tester', submittedAt: 1_000, endedAt: 100_000 })],
    periods: { check: 'person 20-90' },
    path: 'a check',
    seconds: { agent: 20, person: 70, landing: 10 },
  },
  { why: 'a retry', tasks: [task('a', 'n1 0-40, n2 50-100')], seconds: { agent: 90, otherWait: 10 } },
  { why: 'an outage', tasks: ALONE, periods: { a: 'work 0-100, outage 10-40' }, seconds: { agent: 70, outage: 30 } },
  {
    why: 'a stop for a decision',
    tasks: [task('a', 'n1 0-20, n1 80-100')],
    periods: { run: 'host 0-21, host 80-100', a: 'person 20-' },
    seconds: { agent: 40, person: 60 },
  },
  {
    why: 'a killed host, whose lease expires after the restart',
    tasks: [task('a', 'n1 0-79 lost, n1 80-100')],
    periods: { run: 'host 0-, host 80-100', a: 'setup 0-10, review 10-' },
    seconds: { setup: 10, stopped: 70, agent: 20 },
  },
  {
    why: 'a killed run does not age',
    tasks: [task('a', 'n1 0-')],
    run: { state: 'interrupted', endedAt: null },
    periods: { run: 'host 0-', a: 'setup 0-10, work 10-' },
    seconds: { setup: 10 },
  },
  {
    why: 'a live run',
    tasks: [task('a', 'n1 0-')],
    run: { state: 'running', endedAt: null },
    periods: { run: 'host 0-', a: 'worktree 0-1, work 1-' },
    seconds: { overhead: 1, agent: 99 },
  },
  {
    why: 'a claim',
    tasks: [task('a', 'me 0-100', { branch: 'a' })],
    periods: { a: 'claim 0-1, setup 1-10' },
    seconds: { overhead: 1, setup: 9, agent: 90 },
  },
  { why: 'another machine', tasks: [task('a', 'far 0-100', { branch: 'a' })], seconds: { unrecorded: 100 } },
])('the critical path: $why', ({ path = 'a', seconds, ...story }) => {
  const timing = timingIn(story);
  const parts = Object.entries(timing?.partsMs ?? {}).filter(([, ms]) => ms !== 0);
  expect(timing?.path.join(' ')).toBe(path);
  expect(Object.fromEntries(parts.map(([part, ms]) => [part, ms / 1_000]))).toEqual(seconds);
  expect(parts.reduce((sum, [, ms]) => sum + ms, 0)).toBe(timing?.elapsedMs);
});

const evidence = { reviews: [], approvals: [], verification: { command: 'make', tree: 't', batchSize: 1 } };

test.each<Story & { why: string; advice?: readonly [string, number] }>([
  { why: 'too few agents', tasks: IN_TURN, advice: ['--agents', 50] },
  { why: 'no more agents on saturated processors', tasks: IN_TURN, periods: { run: 'host 0-100, saturated 5-45' } },
  {
    why: 'load while no task waited does not count',
    tasks: IN_TURN,
    periods: { run: 'host 0-100, saturated 40-100' },
    advice: ['--agents', 50],
  },
  {
    why: 'a faster verify instead of a second one on saturated processors',
    tasks: ALONE,
    periods: { ...BEHIND, run: `${BEHIND.run}, saturated 10-100` },
    advice: ['verify', 45],
  },
  { why: 'no more agents for a run that only members work for', tasks: IN_TURN, settings: { usesMembers: true } },
  { why: 'none if another task takes as long', tasks: [...IN_TURN, task('c', 'n2 0-99')] },
  { why: 'none if the agent was idle, as in a pause', tasks: [task('a', 'n1 0-10'), task('b', 'n1 50-100')] },
  { why: 'one chain', tasks: CHAIN, advice: ['dependsOn', 50] },
  {
    why: 'a stop is no part of a task',
    tasks: [task('a', 'n1 0-59 lost, n1 60-80'), task('b', 'n1 80-100', { dependsOn: ['a'] })],
    periods: { run: 'host 0-, host 60-100' },
    advice: ['dependsOn', 20],
  },
  { why: 'none for a chain with one agent', tasks: CHAIN, settings: { agents: 1 } },
  {
    why: 'repeated setup',
    tasks: ALONE,
    periods: { a: 'unknown-inputs 0-30, unknown-inputs 60-90' },
    advice: ['setupInputs', 30],
  },
  { why: 'setup with known inputs', tasks: ALONE, periods: { a: 'setup 0-30, setup 60-90' }, advice: ['setup', 60] },
  { why: 'a wait for another batch', tasks: ALONE, periods: BEHIND, advice: ['--verify-jobs', 45] },
  { why: 'none for a wait to share a batch', tasks: ALONE, periods: { a: 'queued 10-55' } },
  { why: 'not what is in effect', tasks: ALONE, periods: BEHIND, settings: { verifyJobs: 2 }, advice: ['verify', 45] },
  {
    why: 'full batches',
    tasks: [...ALONE, task('b', 'n2 0-55', { evidence }), task('c', 'n3 0-10')],
    periods: BEHIND,
    settings: { batch: 1 },
    advice: ['batch', 45],
  },
  { why: 'a slow reviewer', tasks: ALONE, periods: { a: 'review 20-100' }, advice: ['review', 80] },
  { why: 'a slow model', tasks: ALONE, periods: { a: 'model 0-80, commands 80-100' }, advice: ['model', 80] },
  { why: 'slow commands', tasks: ALONE, periods: { a: 'model 0-30, commands 30-100' }, advice: ['commands', 70] },
  {
    why: "a reviewer's commands",
    tasks: ALONE,
    periods: { a: 'review 20-100, commands 30-100' },
    advice: ['commands', 70],
  },
  {
    why: 'none if the client does not tell what it waits for',
    tasks: [task('a', 'n1 0-100', { usage: { ...NO_USAGE, outputTokens: 1 } })],
  },
  { why: 'none for one slow command', tasks: ALONE },
])('advice: $why', ({ advice, ...story }) => {
  const expected = advice === undefined ? null : { setting: advice[0], atStakeMs: advice[1] * 1_000 };
  expect(timingIn(story)).toMatchObject({ advice: expected });
});

test('there is no timing without an attempt, or if a host has recorded nothing', () => {
  expect(timingIn({ tasks: [] })).toBeNull();
  expect(timingIn({ tasks: CHAIN, periods: { run: 'host 0-20' } })).toBeNull();
});

test('the text has the path, the work, the waits and the advice', () => {
  const timing = timingIn(CHECKED);
  expect(timing && timingLines(timing)).toEqual([
    '1:40 through a',
    'agent 40s, review 10s, setup 18s, verify 14s, landing 5.0s, overhead 3.0s',
    'waiting: merge queue 10s',
    'to go faster, use --verify-jobs 2 if verify can run twice at once (saves up to 10s)',
  ]);
});

test('the text judges no run whose time was mostly spent elsewhere', () => {
  const timing = timingIn(CHECKED);
  const lastLine = (unrecorded: number) =>
    timing && timingLines({ ...timing, advice: null, partsMs: { ...timing.partsMs, unrecorded } }).at(-1);
  expect([lastLine(0), lastLine(60_000)]).toEqual([
    'no setting would make this run much faster',
    'waiting: merge queue 10s',
  ]);
});

test("the text divides an agent's time into that of its model and of its commands", () => {
  const timing = timingIn({ tasks: ALONE, periods: { a: 'work 0-100, model 5-30, commands 30-100' } });
  expect(timing && timingLines(timing)[1]).toBe('agent 1:40 (model 25s, commands 1:10)');
});
