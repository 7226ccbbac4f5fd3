import { describe, expect, test } from 'vitest';
import type { FollowStatus } from '#domain/run/follow.ts';
import { isSuccessionKnown, successionOf } from '#domain/run/succession.ts';
import { WORKTREE_WORK } from '#domain/task/task.ts';
import { iterated, restored } from '../../../support/domain/log.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

const TASK = { id: 'r/a', run: 'true', worktree: { run: 'r', base: 'a'.repeat(40), remote: 'origin' } };
const MACHINES = ['alpha', 'beta', 'gamma'] as const;

/** `alpha` has started the run `r`, and two machines have joined. Each has an instance of its name. */
class Swarm extends RunLog {
  constructor({ level = 8, tasks = [TASK] } = {}) {
    super();
    this.ok({ kind: 'raise-level', level });
    for (const machine of MACHINES) this.join(machine);
    this.start('r', { plan: { ...PLAN, sharing: { host: 'alpha', helpers: 'joined' } } });
    for (const task of tasks) this.submit(task);
  }

  get held() {
    return { runId: 'r', fence: this.run('r').fence };
  }

  join(machine: string, more = {}): void {
    this.register(machine, {
      capabilities: [WORKTREE_WORK],
      machine,
      ...(machine !== 'alpha' && { isJoined: true }),
      ...more,
    });
  }

  loseHost(): this {
    this.ok({ kind: 'expire-run', ...this.held, renewedAt: this.machine.runs.get('r')?.renewedAt ?? 0 });
    return this;
  }

  take(host: string) {
    return {
      kind: 'take-run',
      ...this.held,
      host,
      helpers: 'all',
      ...(host !== 'alpha' && { isStandIn: true }),
    } as const;
  }

  standIn(host: string): this {
    this.ok(this.loseHost().take(host));
    return this;
  }

  finish(): this {
    this.ok({ kind: 'cancel', taskId: TASK.id });
    for (const kind of ['close-run', 'finish-run'] as const) this.ok({ kind, ...this.held });
    return this;
  }

  /** `alpha` records that it follows the pull request, or has stopped. */
  follow(state: FollowStatus['state']): this {
    const [pull, none] = [
      { url: 'url', remote: 'origin', branch: 'b', base: 'main', head: 'a'.repeat(40) },
      { counts: {}, items: [] },
    ];
    const status = {
      ...pull,
      state,
      reason: '',
      mergeability: 'unknown',
      checks: none,
      comments: none,
      repairRuns: [],
    };
    this.ok({ kind: 'follow-run', runId: 'r', follow: { version: 1, status, journal: '{}' } });
    return this;
  }

  /** In the order of their turns. */
  duties(): readonly string[] {
    const run = this.machine.runs.get('r');
    return MACHINES.flatMap((instanceId) => {
      const due =
        run && successionOf(this.machine, run, { follower: 'alpha', instanceId, hasStarted: instanceId === 'alpha' });
      return due === undefined ? [] : [{ ...due, instanceId }];
    })
      .sort((a, b) => a.delayMs - b.delayMs)
      .map(({ duty, instanceId }) => `${instanceId}: ${duty}`);
  }
}

const leave = (swarm: Swarm, instanceId: string) =>
  swarm.ok({ kind: 'unregister', instanceId, life: 'first', cause: 'stopped' });
const EVERYONE = ['alpha: host', 'beta: stand-in', 'gamma: stand-in'];

test.each([
  { why: 'closed', kind: 'close-run', unfinished: 'skip', isTakenBack: true },
  { why: 'stopped by the user', kind: 'stop-run', unfinished: 'skip', isTakenBack: false },
  { why: 'closed, and it waits for all items', kind: 'close-run', isTakenBack: false },
] as const)('the starting machine takes a backlog back once from a stand-in if it was $why: $isTakenBack', (row) => {
  const swarm = new Swarm({ level: 13 });
  const goal = { criteria: [], assumptions: [], ...('unfinished' in row && { unfinished: row.unfinished }) };
  swarm.start('r', { plan: { ...PLAN, goal, sharing: { host: 'alpha', helpers: 'joined' } } });
  const { assigned } = swarm.ok({ kind: 'assign', assignments: [{ taskId: TASK.id, instanceId: 'beta' }] });
  swarm.ok({ kind: 'fail', taskId: TASK.id, fence: assigned[0]?.fence, next: 'park', reason: 'stuck' });
  swarm.ok({ kind: row.kind, ...swarm.standIn('beta').held });
  expect([swarm.duties(), swarm.run('r').sharing?.awaitsStarter ?? false]).toEqual([
    row.isTakenBack ? ['alpha: host'] : [],
    row.isTakenBack,
  ]);
  expect(swarm.code(swarm.take('gamma'))).toBe('STALE_FENCE');
  expect(swarm.code(swarm.take('alpha'))).toBe(row.isTakenBack ? 'ok' : 'STALE_FENCE');
  swarm.apply({ kind: 'close-run', ...swarm.held });
  expect(swarm.duties()).toEqual([]);
});

describe('a shared run', () => {
  test.each<{ why: string; story(swarm: Swarm): unknown; duties: readonly string[] }>([
    { why: 'keeps a host that renews', story: () => undefined, duties: [] },
    { why: 'goes first to its starting machine', story: (it) => it.loseHost(), duties: EVERYONE },
    {
      why: 'stays stopped after the user has stopped it',
      story: (it) => it.loseHost().ok({ kind: 'stop-run', ...it.held }),
      duties: [],
    },
    {
      why: 'stays paused after a second Ctrl-C',
      story: (it) => it.loseHost().ok({ kind: 'pause', runId: 'r', reason: 'the run was interrupted' }),
      duties: [],
    },
    {
      why: 'skips a member that cannot do its tasks',
      story: (it) => it.loseHost().join('beta', { declined: [it.held.fence] }),
      duties: ['alpha: host', 'gamma: stand-in'],
    },
    {
      why: 'is not restarted if no member works for it',
      story: (it) => ['beta', 'gamma'].map((one) => leave(it, one)) && it.loseHost(),
      duties: [],
    },
    {
      why: 'returns from a stand-in to its starting machine',
      story: (it) => it.standIn('beta'),
      duties: ['alpha: host'],
    },
    {
      why: 'gets another stand-in if the first is lost too',
      story: (it) => ['alpha', 'beta'].map((one) => leave(it, one)) && it.standIn('beta').loseHost(),
      duties: ['gamma: stand-in'],
    },
    {
      why: 'lands on its starting machine, however many have stood in',
      story: (it) => it.standIn('beta').standIn('gamma').finish(),
      duties: ['alpha: deliver'],
    },
    {
      why: 'belongs to the machine on which a user has resumed it',
      story: (it) => it.standIn('beta').start('r', { plan: { ...PLAN, sharing: { host: 'gamma', helpers: 'all' } } }),
      duties: [],
    },
    { why: 'keeps a follower whose machine is there', story: (it) => it.finish().follow('following'), duties: [] },
    {
      why: 'gets a follower when that machine is lost',
      story: (it) => leave(it.finish().follow('following'), 'alpha'),
      duties: ['beta: follow', 'gamma: follow'],
    },
    {
      why: 'gets a follower when its machine is lost before it could start one',
      story: (it) => leave(it.finish(), 'alpha'),
      duties: ['beta: follow', 'gamma: follow'],
    },
    {
      why: 'gets no follower after the user has stopped following',
      story: (it) => leave(it.finish().follow('stopped'), 'alpha'),
      duties: [],
    },
  ])('$why', ({ duties, story }) => {
    const swarm = new Swarm();
    story(swarm);
    expect(swarm.duties()).toEqual(duties);
  });

  test.each([
    { why: 'restarts the follower that it has lost', instanceId: 'alpha', state: 'following', duty: 'follow' },
    { why: 'does not restart one that the user has stopped', instanceId: 'alpha', state: 'stopped', duty: undefined },
    { why: 'leaves the follower of another machine alone', instanceId: 'beta', state: 'following', duty: undefined },
  ] as const)('has a machine that returns and $why', ({ duty, instanceId, state }) => {
    const { machine } = new Swarm().finish().follow(state);
    const [run] = machine.runs.values();
    const candidate = { follower: 'alpha', hasLostProcess: true, hasStarted: false, instanceId };
    expect(run && successionOf(machine, run, candidate)?.duty).toBe(duty);
  });
});

describe('take-run', () => {
  test('admits one stand-in, fences the former host, and survives a snapshot', () => {
    const swarm = new Swarm().loseHost();
    const [former, first, second] = [swarm.held, swarm.take('beta'), swarm.take('gamma')];
    swarm.ok(first);
    expect([swarm.code(second), swarm.code({ kind: 'renew-run', ...former })]).toEqual(['STALE_FENCE', 'STALE_FENCE']);
    expect(swarm.run('r').sharing).toMatchObject({ host: 'beta', standsInFor: 'alpha', isHostLost: false });
    expect(restored([...iterated(swarm.machine.capture())]).describeRuns('r')).toEqual([swarm.run('r')]);
  });

  test.each([
    { why: 'the host has responded', command: 'renew-run' },
    { why: 'the user has stopped the run', command: 'stop-run' },
    { why: 'the user has cancelled the run', command: 'cancel-run' },
    { why: 'the user has paused the run', command: 'pause' },
  ] as const)('is refused if $why since the member decided', ({ command: kind }) => {
    const swarm = new Swarm().loseHost();
    const take = swarm.take('beta');
    swarm.ok(kind === 'pause' || kind === 'cancel-run' ? { kind, runId: 'r', reason: 'no' } : { kind, ...swarm.held });
    expect(swarm.code(take)).toBe('STALE_FENCE');
  });

  test('is refused before the tasks are submitted', () => {
    const swarm = new Swarm({ tasks: [] }).loseHost();
    expect(swarm.code(swarm.take('beta'))).toBe('WRONG_STATE');
  });

  test('gives the run back to its starting machine while the stand-in is alive', () => {
    const swarm = new Swarm().standIn('beta');
    swarm.ok(swarm.take('alpha'));
    expect(swarm.run('r').sharing).toEqual({ host: 'alpha', helpers: 'all', isHostLost: false, isHelped: true });
  });
});

test.each([
  { why: 'known once it has named its machine', id: 'alpha', isKnown: true },
  { why: 'unknown before it registers', id: 'absent', isKnown: false },
  { why: 'unknown while its registration lacks the machine', id: 'early', isKnown: false },
])('the duty of an instance is $why', ({ id, isKnown }) => {
  const swarm = new Swarm();
  swarm.register('early', { capabilities: [WORKTREE_WORK] });
  expect(isSuccessionKnown(swarm.machine, id)).toBe(isKnown);
});
