import { describe, expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { shortName } from '#domain/machine/sites.ts';
import { UNFIT_FOR_RUN } from '#domain/machine/stand-aside.ts';
import { leaseOf, PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { holdText } from '#views/hold-text.ts';
import { bytesOf, iterated, replay, restored } from '../../../support/domain/log.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

const MINUTE = 60_000;
const WORKTREE = { run: 'r', base: 'a'.repeat(40), remote: 'origin' };
const AT_ONCE = { isDeclined: true };

/** Each worker is named `EXECUTOR.MACHINE`, with an optional number, and takes one task at a time. */
class Swarm extends RunLog {
  constructor(workers: readonly string[], level = RULE_LEVELS.handover) {
    super();
    this.ok({ kind: 'raise-level', level });
    for (const id of workers) this.employ(id);
  }

  employ(id: string, fields: object = {}): void {
    const [executor, machine] = id.split('.');
    const site = this.machine.level < RULE_LEVELS.handover ? {} : { executor };
    const capabilities = [PROMPT_WORK, WORKTREE_WORK];
    this.register(id, { capabilities, capacity: 1, machine, account: `${executor}@${machine}`, ...site, ...fields });
  }

  add(id: string, spec: object = {}): void {
    this.submit({ id, prompt: 'Work.', ...spec });
  }

  /** The worker that would get the task now. */
  takerOf(id: string): string | undefined {
    return this.machine.plan(this.at).find(({ taskId }) => taskId === id)?.instanceId;
  }

  give(taskId: string, instanceId: string) {
    expect(this.ok({ kind: 'assign', assignments: [{ taskId, instanceId }] }).skipped).toEqual([]);
    return { taskId, fence: leaseOf(this.task(taskId))?.fence };
  }

  /** Also lets the back-off pass. */
  failOn(instanceId: string, taskId: string, fields: object = {}): void {
    this.ok({ kind: 'fail', ...this.give(taskId, instanceId), reason: `broken on ${instanceId}`, ...fields });
    this.at += 5_000;
  }

  holdOn(instanceId: string, taskId: string, code = 'USAGE_LIMIT'): void {
    const hold = { code, until: this.at + 60 * MINUTE, reason: 'used up' };
    this.ok({ kind: 'release', ...this.give(taskId, instanceId), hold });
  }

  /** Lets the worker fail three new tasks, which are then cancelled. */
  failThreeOn(instanceId: string, fields: object = {}): void {
    for (const id of ['x', 'y', 'z'].map((name) => `${name}${this.index}`)) {
      this.add(id);
      this.failOn(instanceId, id, fields);
      this.ok({ kind: 'cancel', taskId: id });
    }
  }
}

test('the new fields need level 8', () => {
  const register = { kind: 'register', instanceId: 'w', agent: 'a', capabilities: [], capacity: 1, life: 'l' };
  const commands = [
    { ...register, executor: 'codex' },
    { ...register, clone: '/repo' },
    { kind: 'fail', taskId: 'a', fence: 1, reason: '', ...AT_ONCE },
  ];
  expect(commands.map((one) => levelOf(parseCommand(one)))).toEqual([8, 8, 8]);
});

test.each([
  {
    why: 'stands aside at once',
    workers: ['codex.alpha'],
    level: 9,
    holds: ['its account has no credit: broken on claude.alpha'],
  },
  { why: 'needs three failures at level 8', workers: ['codex.alpha'], level: 8, holds: [] },
  { why: 'stays if it is the last', workers: [], level: 9, holds: [] },
])('a site without credit $why', ({ holds, level, workers }) => {
  const log = new Swarm(['claude.alpha', ...workers], level);
  log.add('a');
  log.failOn('claude.alpha', 'a', { ...AT_ONCE, code: 'BILLING', next: 'park' });
  expect(log.machine.holds.map(({ reason }) => reason)).toEqual(holds);
});

describe('a task whose call has failed for good on one client', () => {
  const BROKEN = { ...AT_ONCE, code: 'CONTEXT_FULL', next: 'final' };

  test.each([
    { why: 'does not wait for the login of another', hold: 'LOGIN', level: 9, state: 'failed' },
    { why: 'waits for the usage limit of another', hold: 'USAGE_LIMIT', level: 9, state: 'queued' },
    { why: 'waits for a login at level 8', hold: 'LOGIN', level: 8, state: 'queued' },
  ])('$why', ({ hold, level, state }) => {
    const log = new Swarm(['claude.alpha', 'codex.alpha'], level);
    log.add('a');
    log.holdOn('codex.alpha', 'a', hold);
    log.failOn('claude.alpha', 'a', BROKEN);
    expect(log.state('a')).toBe(state);
  });

  test('returns if the other turns out to have no login', () => {
    const log = new Swarm(['claude.alpha', 'codex.alpha'], 9);
    log.add('a');
    log.failOn('claude.alpha', 'a', BROKEN);
    log.holdOn('codex.alpha', 'a', 'LOGIN');
    expect(log.takerOf('a')).toBe('claude.alpha');
  });
});

describe('after a hold, the task', () => {
  test.each([
    { why: 'moves to another client', other: 'codex.alpha', level: 8, taker: 'codex.alpha' },
    { why: 'moves to another machine', other: 'claude.beta', level: 8, taker: 'claude.beta' },
    { why: 'skips the same account', other: 'claude.alpha.2', level: 8, taker: undefined },
    { why: 'waits at level 7', other: 'codex.alpha', level: 7, taker: undefined },
  ])('$why', ({ level, other, taker }) => {
    const log = new Swarm(['claude.alpha', other], level);
    log.add('a');
    log.holdOn('claude.alpha', 'a');
    expect(log.takerOf('a')).toBe(taker);
    expect(log.task('a').failures).toBe(0);
  });

  test('names the account, and returns to it when the hold ends', () => {
    const log = new Swarm(['claude.alpha']);
    log.add('a');
    log.holdOn('claude.alpha', 'a');
    expect(log.task('a').reason).toBe('claude@alpha is paused: used up');
    log.at = log.machine.nextWakeUp(log.at) ?? 0;
    expect(log.takerOf('a')).toBe('claude.alpha');
  });

  test('prefers the machine that has its worktree', () => {
    const log = new Swarm(['claude.alpha', 'claude.beta', 'codex.alpha']);
    log.add('a', { worktree: WORKTREE });
    log.holdOn('claude.alpha', 'a');
    expect(log.takerOf('a')).toBe('codex.alpha');
    log.failOn('codex.alpha', 'a', { ...AT_ONCE, next: 'park' });
    expect(log.takerOf('a')).toBe('claude.beta');
  });

  test.each(['USAGE_LIMIT', 'LOGIN'])('waits for its account if the other client cannot honour it: %s', (code) => {
    const log = new Swarm(['claude.alpha', 'codex.alpha']);
    log.add('a');
    log.holdOn('claude.alpha', 'a', code);
    log.failOn('codex.alpha', 'a', { ...AT_ONCE, next: 'park', reason: 'cannot enforce the cost budget' });
    const reason = 'codex@alpha leaves it to other workers: cannot enforce the cost budget';
    expect(toJson(log.task('a'))).toMatchObject({ state: 'queued', failures: 0, reason });
    expect(log.takerOf('a')).toBeUndefined();
    log.at += 60 * MINUTE;
    expect(log.takerOf('a')).toBe('claude.alpha');
  });

  test('of a role with its own client leaves the machine, whichever worker had it', () => {
    const log = new Swarm([]);
    log.start('r');
    for (const id of ['claude.alpha', 'gemini.alpha']) log.employ(id, { runKey: 'key-r' });
    log.add('r/a', { worktree: WORKTREE, role: { name: 'tester', executor: 'codex' } });
    log.holdOn('claude.alpha', 'r/a');
    expect(log.machine.holds).toMatchObject([{ account: 'codex@alpha' }]);
    expect(log.takerOf('r/a')).toBeUndefined();
    log.employ('claude.beta', { runKey: 'key-r' });
    expect(log.takerOf('r/a')).toBe('claude.beta');
  });

  test.each([
    { why: 'has a hash in the log', level: 9, account: 'exec-fee9a3@alpha' },
    {
      why: 'gets a hash when it leaves a log of level 8',
      level: 8,
      account: shortName('exec: agent --key secret@alpha'),
    },
  ])('of a role with a command line $why, and is never shown with the command', ({ account, level }) => {
    const log = new Swarm([], level);
    log.start('r');
    log.employ('claude.alpha', { runKey: 'key-r' });
    log.add('r/a', { worktree: WORKTREE, role: { name: 'tester', executor: 'exec: agent --key secret' } });
    log.holdOn('claude.alpha', 'r/a');
    expect(log.machine.holds).toMatchObject([{ account }]);
    expect(log.machine.holds.map((hold) => holdText(hold, String)).join()).toMatch(/^exec-\w{6}(@alpha)? is paused/);
    expect(log.takerOf('r/a')).toBeUndefined();
  });

  test('of one command line is not that of another', () => {
    const names = ['exec: agent 1', 'exec: agent 2', 'acp: agent 1', 'acp: agent 2'].map(shortName);
    expect(new Set(names).size).toBe(names.length);
    expect(names.join()).toMatch(/^(?:(?:exec|acp)-\w{6},?)+$/);
  });

  test('of a worker without an account waits, instead of returning at once', () => {
    const log = new Swarm([]);
    log.register('w', { capabilities: [PROMPT_WORK] });
    log.add('a');
    log.holdOn('w', 'a');
    expect(log.takerOf('a')).toBeUndefined();
  });
});

describe('the retry of a failure', () => {
  test('waits for a busy worker elsewhere, and holds up no other task', () => {
    const log = new Swarm(['claude.beta', 'claude.beta.2', 'claude.alpha']);
    for (const id of ['busy', 'a']) log.add(id);
    log.give('busy', 'claude.alpha');
    log.failOn('claude.beta', 'a');
    log.add('b');
    expect(log.machine.plan(log.at)).toEqual([{ taskId: 'b', instanceId: 'claude.beta' }]);
    log.ok({ kind: 'cancel', taskId: 'busy' });
    expect(log.takerOf('a')).toBe('claude.alpha');
  });

  test.each([
    { why: 'stays with the only site', other: 'claude.beta.2', spec: {}, taker: 'claude.beta' },
    { why: 'goes to another client', other: 'codex.beta', spec: {}, taker: 'codex.beta' },
    { why: 'of a command ignores the client', other: 'codex.beta', spec: { run: 'make' }, taker: 'claude.beta' },
  ])('$why', ({ other, spec, taker }) => {
    const log = new Swarm(['claude.beta', other]);
    log.add('a', spec);
    log.failOn('claude.beta', 'a');
    expect(log.takerOf('a')).toBe(taker);
  });

  test('avoids every site that has failed it', () => {
    const log = new Swarm(['claude.beta', 'claude.gamma', 'claude.alpha']);
    log.add('a');
    for (const id of ['claude.beta', 'claude.gamma']) log.failOn(id, 'a');
    expect(log.takerOf('a')).toBe('claude.alpha');
  });

  test('does not wait for an account that is on hold', () => {
    const log = new Swarm(['claude.alpha', 'codex.alpha']);
    log.add('a');
    log.holdOn('claude.alpha', 'a');
    log.failOn('codex.alpha', 'a');
    expect(log.takerOf('a')).toBe('codex.alpha');
  });
});

describe('a task whose agent fails at once', () => {
  const WORKERS = ['claude.alpha', 'claude.beta', 'codex.beta'];

  /** Every worker fails it in the way that `failureOf` says, until it is no longer queued. */
  function failEverywhere(log: Swarm, failureOf: (worker: string) => object = () => AT_ONCE): readonly string[] {
    const tried: string[] = [];
    for (let worker = log.takerOf('a'); worker !== undefined && tried.length < 30; worker = log.takerOf('a')) {
      tried.push(worker);
      log.failOn(worker, 'a', failureOf(worker));
    }
    return tried;
  }

  test('is tried at every site, also without retries', () => {
    const log = new Swarm(WORKERS);
    log.add('a', { retries: 0 });
    expect(failEverywhere(log)).toEqual(WORKERS);
    expect(toJson(log.task('a'))).toMatchObject({ state: 'failed', failures: 1 });
  });

  test('fails when each of its attempts has failed everywhere', () => {
    const log = new Swarm(WORKERS);
    log.add('a');
    expect(failEverywhere(log)).toHaveLength(9);
    expect(toJson(log.task('a'))).toMatchObject({ state: 'failed', failures: 3 });
    expect(log.machine.holds).toEqual([]);
  });

  test('keeps its attempts and its real reason if another client cannot do it at all', () => {
    const log = new Swarm(['claude.alpha', 'codex.alpha']);
    log.add('a');
    const tried = failEverywhere(log, (worker) => ({ ...AT_ONCE, next: worker === 'codex.alpha' ? 'park' : 'retry' }));
    expect(tried.filter((worker) => worker === 'codex.alpha')).toHaveLength(1);
    expect(toJson(log.task('a'))).toMatchObject({ state: 'failed', failures: 3, reason: 'broken on claude.alpha' });
  });

  test.each([
    { why: 'waits for a usage limit to end', code: 'USAGE_LIMIT', state: 'queued' },
    { why: 'does not wait for a login', code: 'LOGIN', state: 'failed' },
  ])('$why', ({ code, state }) => {
    const log = new Swarm(['claude.alpha', 'claude.beta']);
    log.add('a');
    log.holdOn('claude.beta', 'a', code);
    failEverywhere(log);
    expect(log.state('a')).toBe(state);
  });

  test('waits for the workers of its host only while that is alive', () => {
    const log = new Swarm([]);
    const held = log.start('r', { plan: { ...PLAN, sharing: { host: 'alpha', helpers: 'joined' } } });
    log.employ('claude.beta', { isJoined: true });
    log.add('r/a', { worktree: WORKTREE });
    log.failOn('claude.beta', 'r/a', AT_ONCE);
    expect(log.takerOf('r/a')).toBeUndefined();
    log.ok({ kind: 'expire-run', ...held, renewedAt: held.fence });
    expect(log.takerOf('r/a')).toBe('claude.beta');
  });
});

describe('a worker that fails three tasks in a row', () => {
  function asideOnBeta(): Swarm {
    const log = new Swarm(['claude.beta', 'claude.beta.2', 'claude.alpha']);
    log.add('busy');
    log.give('busy', 'claude.alpha');
    log.failThreeOn('claude.beta', AT_ONCE);
    log.add('a');
    return log;
  }

  test('stands aside with its whole site, and says why, on every replica', () => {
    const log = asideOnBeta();
    const reason = expect.stringMatching(/^3 tasks in a row failed there; the last was z\d+: broken on claude.beta$/);
    expect(log.machine.holds).toMatchObject([{ account: 'claude@beta', code: 'FAILING', reason }]);
    expect(log.takerOf('a')).toBeUndefined();
    expect(bytesOf(restored([...iterated(log.machine.capture())]))).toBe(bytesOf(replay(log.entries)));
  });

  test.each<{ why: string; event: (log: Swarm) => unknown }>([
    { why: 'its pause ends', event: (log) => (log.at = log.machine.nextWakeUp(log.at) ?? 0) },
    { why: 'the user resumes', event: (log) => log.ok({ kind: 'resume' }) },
    { why: 'it is restarted', event: (log) => log.employ('claude.beta', { life: 'second' }) },
    {
      why: 'the others have left',
      event: (log) => log.ok({ kind: 'unregister', instanceId: 'claude.alpha', life: 'first', cause: 'lost' }),
    },
  ])('gets tasks again when $why', ({ event }) => {
    const log = asideOnBeta();
    event(log);
    expect(log.takerOf('a')).toMatch(/^claude\.beta/);
  });

  test('stands aside twice as long after the next failure', () => {
    const log = asideOnBeta();
    log.at += 2 * MINUTE;
    const failedAt = log.at;
    log.failOn('claude.beta.2', 'a');
    expect(log.machine.holds).toMatchObject([{ until: failedAt + 4 * MINUTE }]);
  });

  test('starts to count again when it completes a task', () => {
    const log = asideOnBeta();
    log.ok({ kind: 'complete', ...log.give('a', 'claude.beta.2') });
    log.add('b');
    log.failOn('claude.beta', 'b');
    expect(log.machine.holds).toEqual([]);
  });

  test.each([
    { why: 'it is the only one', workers: ['claude.beta'], fields: {} },
    { why: 'the tasks need a decision', workers: ['claude.beta', 'claude.alpha'], fields: { next: 'park' } },
  ])('continues if $why', ({ fields, workers }) => {
    const log = new Swarm(workers);
    log.failThreeOn('claude.beta', fields);
    expect(log.machine.holds).toEqual([]);
  });

  test('continues if all others stand aside', () => {
    const log = new Swarm(['claude.beta', 'claude.alpha']);
    for (const id of ['claude.beta', 'claude.alpha']) log.failThreeOn(id);
    expect(log.machine.holds).toMatchObject([{ account: 'claude@beta' }]);
  });
});

describe('a helper that is unfit for a run', () => {
  const SHARED = { plan: { ...PLAN, sharing: { host: 'alpha', helpers: 'all' } } };
  const takeQueue = (holder: string) => ({ kind: 'take-queue', queue: 'r', holder }) as const;

  /** No other machine is left, and the helper holds the merge queue. */
  function excluded(): Swarm {
    const log = new Swarm([]);
    log.start('r', SHARED);
    for (const id of ['claude.beta', 'codex.beta']) log.employ(id, { isJoined: true });
    log.add('r/a', { worktree: WORKTREE, retries: 0 });
    log.ok({ kind: 'start-queue', queue: 'r', head: WORKTREE.base });
    log.ok(takeQueue('claude.beta'));
    log.failOn('claude.beta', 'r/a', { ...AT_ONCE, code: UNFIT_FOR_RUN, next: 'park', reason: 'no sandbox' });
    return log;
  }

  function standIn(log: Swarm): void {
    const { fence } = log.run('r');
    log.ok({ kind: 'expire-run', runId: 'r', fence, renewedAt: fence });
    log.ok({ kind: 'take-run', runId: 'r', fence, host: 'gamma', helpers: 'all', isStandIn: true });
  }

  test('stands aside at no cost to the task, and says why, on every replica', () => {
    const log = excluded();
    expect(toJson(log.task('r/a'))).toMatchObject({ state: 'queued', failures: 0 });
    expect(log.machine.holds).toMatchObject([{ account: 'beta (run r)', code: 'UNFIT', reason: 'no sandbox' }]);
    expect(log.machine.nextWakeUp(log.at)).toBeUndefined();
    expect(bytesOf(restored([...iterated(log.machine.capture())]))).toBe(bytesOf(replay(log.entries)));
  });

  test('loses the merge queue, and is no last resort for it', () => {
    const log = excluded();
    expect(log.machine.queues.get('r')?.lease).toBeUndefined();
    expect(log.code({ ...takeQueue('codex.beta'), isLastResort: true })).toBe('RESERVED');
  });

  test.each<{ why: string; event: (log: Swarm) => unknown; isExcluded: boolean }>([
    { why: 'a night passes', event: (log) => (log.at += 600 * MINUTE), isExcluded: true },
    { why: 'another run starts', event: (log) => log.start('other'), isExcluded: true },
    { why: 'a member stands in for the host', event: standIn, isExcluded: true },
    { why: 'it registers again', event: (log) => log.employ('claude.beta', { isJoined: true }), isExcluded: true },
    { why: 'the user resumes the swarm', event: (log) => log.ok({ kind: 'resume' }), isExcluded: false },
    { why: 'the user resumes the run', event: (log) => log.start('r', SHARED), isExcluded: false },
    {
      why: 'it is restarted',
      event: (log) => ['claude.beta', 'codex.beta'].map((id) => log.employ(id, { isJoined: true, life: 'second' })),
      isExcluded: false,
    },
  ])('is excluded after $why: $isExcluded', ({ event, isExcluded }) => {
    const log = excluded();
    event(log);
    expect([log.takerOf('r/a') === undefined, log.machine.holds.length === 1]).toEqual([isExcluded, isExcluded]);
  });

  test('is no longer shown when the run has stopped', () => {
    const log = excluded();
    log.ok({ kind: 'stop-run', runId: 'r', fence: log.run('r').fence });
    expect(log.machine.holds).toEqual([]);
  });
});
