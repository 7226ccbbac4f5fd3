import { expect, test } from 'vitest';
import { outageReason } from '#base/errors/reasons.ts';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { MAX_INCIDENTS } from '#domain/run/incidents.ts';
import type { Incident } from '#domain/run/run-record.ts';
import { leaseOf, PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { iterated, restored } from '../../../support/domain/log.ts';
import { MergeLog } from '../../../support/domain/merge-log.ts';
import { PLAN } from '../../../support/domain/run-log.ts';

const DOWN = outageReason({ cause: 'network', detail: 'origin is down' });
const cause = 'network: origin is down';
const MINUTE = 60_000;

/** A shared run on `alpha` with the tasks `a` and `b`. Times are minutes from its start. */
class Night extends MergeLog {
  constructor(level = RULE_LEVELS.incidents) {
    super('a', 'b');
    this.ok({ kind: 'raise-level', level });
    this.start('r', { plan: { ...PLAN, sharing: { host: 'alpha', helpers: 'all' } } });
    this.holder = this.take('holder');
    this.register('worker', { account: 'claude@alpha', capabilities: [PROMPT_WORK, WORKTREE_WORK] });
    this.at = 0;
  }

  get hosted() {
    return { runId: 'r', fence: this.run('r').fence };
  }

  on(minute: number): this {
    this.at = minute * MINUTE;
    return this;
  }

  wait(name: string, waitsFor = DOWN): this {
    this.ok({ kind: 'report-phase', ...this.held(name), phase: 'working', waitsFor });
    return this;
  }

  /** Both tasks meet the hold. */
  hold(code: string, until: number): this {
    const taskIds = ['r/a', 'r/b'];
    this.ok({ kind: 'assign', assignments: taskIds.map((taskId) => ({ taskId, instanceId: 'worker' })) });
    const hold = { code, until: until * MINUTE, reason: 'no' };
    for (const taskId of taskIds) this.ok({ kind: 'release', taskId, fence: leaseOf(this.task(taskId))?.fence, hold });
    return this;
  }

  replaceHost(host: string): this {
    this.ok({ kind: 'expire-run', ...this.hosted, renewedAt: this.machine.runs.get('r')?.renewedAt ?? 0 });
    this.ok({ kind: 'take-run', ...this.hosted, host, helpers: 'all', ...(host !== 'alpha' && { isStandIn: true }) });
    return this;
  }
}

const outage = (at: number, until?: number): Incident => ({
  ...{ kind: 'outage', at: at * MINUTE, cause },
  ...(until !== undefined && { until: until * MINUTE }),
});
const limit = (at: number, until: number): Incident => ({
  ...{ kind: 'limit', account: 'claude@alpha' },
  ...{ at: at * MINUTE, until: until * MINUTE },
});

test.each<{ why: string; story(night: Night): unknown; incidents?: readonly Incident[] }>([
  { why: 'a wait for something else is none', story: (it) => it.wait('a', 'waiting for a free agent') },
  { why: 'an outage that lasts has no end', story: (it) => it.on(1).wait('a'), incidents: [outage(1)] },
  {
    why: 'tasks that wait together have one outage',
    story: (it) => it.on(1).wait('a').on(5).wait('b').on(6).wait('a', '').on(9).wait('b', ''),
    incidents: [outage(1, 9)],
  },
  {
    why: 'a short gap does not divide an outage, and a long one does',
    story: (it) => it.on(1).wait('a').on(2).wait('a', '').on(2.5).wait('a').on(3).wait('a', '').on(9).wait('a'),
    incidents: [outage(1, 3), outage(9)],
  },
  {
    why: 'the outage of the merge queue counts',
    story: (it) => it.on(1).ok({ kind: 'report-queue', ...it.holder, waitsFor: DOWN }),
    incidents: [outage(1)],
  },
  {
    why: 'the outage of the host ends when the run stops',
    story(it) {
      it.on(1).ok({ kind: 'report-run', ...it.hosted, reason: DOWN });
      it.on(4).ok({ kind: 'stop-run', ...it.hosted });
    },
    incidents: [outage(1, 4)],
  },
  {
    why: 'a limit counts once until it resets',
    story: (it) => it.on(1).hold('USAGE_LIMIT', 60).on(90).hold('USAGE_LIMIT', 300),
    incidents: [limit(1, 60), limit(90, 300)],
  },
  {
    why: 'an expired login counts once',
    story: (it) => it.on(1).hold('LOGIN', 2).on(30).hold('LOGIN', 31),
    incidents: [{ kind: 'login', at: MINUTE, account: 'claude@alpha' }],
  },
  {
    why: 'a takeover stays after the starting machine has returned',
    story: (it) => it.on(1).replaceHost('beta').on(2).replaceHost('alpha'),
    incidents: [
      { kind: 'takeover', at: MINUTE, from: 'alpha', to: 'beta' },
      { kind: 'takeover', at: 2 * MINUTE, from: 'beta', to: 'alpha' },
    ],
  },
  { why: 'a host that restarts on its machine is no takeover', story: (it) => it.replaceHost('alpha') },
])('$why', ({ incidents, story }) => {
  const night = new Night();
  story(night);
  expect(night.run('r').incidents).toEqual(incidents);
  expect(restored([...iterated(night.machine.capture())]).describeRuns('r')).toEqual([night.run('r')]);
});

test('many outages do not displace the incidents of other kinds', () => {
  const night = new Night().replaceHost('beta');
  for (let hour = 0; hour <= MAX_INCIDENTS; hour += 1)
    night
      .on(60 * hour)
      .wait('a')
      .wait('a', '');
  const [first, second, ...rest] = night.run('r').incidents ?? [];
  expect([first?.kind, second, rest.length]).toEqual(['takeover', outage(60, 60), MAX_INCIDENTS - 1]);
});

test('a swarm with members of an earlier release keeps none', () => {
  const night = new Night(RULE_LEVELS.incidents - 1).hold('USAGE_LIMIT', 1).on(9).wait('a').replaceHost('beta');
  expect(night.run('r')).not.toHaveProperty('incidents');
});
