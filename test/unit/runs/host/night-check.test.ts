import { expect, test } from 'vitest';
import type { NodeId } from '#base/values/ids.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { READINESS_NAMESPACE } from '#domain/run/succession.ts';
import { nightWarning, type Readiness } from '#runs/host/night-check.ts';
import { reportWrites } from '#runs/host/stand-in-reporter.ts';
import type { RunSettings } from '#runs/record/settings.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { answerOf } from '#swarm/server/queries.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

const UNTRUSTED = { to: 'host', reason: 'no trust' } as const;
const OTHER_LOGIN = { to: 'pull-request', reason: 'another login' } as const;
const pullRequest = { remote: 'origin', base: 'main' };

interface Evening {
  readonly why: string;
  /** By machine. Null: it has reported only for an earlier run. */
  readonly members: Readonly<Record<string, Pick<Readiness, 'obstacle'> | null>>;
  readonly branch?: string;
  readonly warning?: RegExp;
}

test.each<Evening>([
  { why: 'nothing without other machines', members: {} },
  { why: 'nothing if one member is ready', members: { beta: { obstacle: UNTRUSTED }, gamma: {} } },
  { why: 'nothing if one is ready and another is silent', members: { beta: {}, gamma: null } },
  {
    why: 'what it knows, and who is silent',
    members: { beta: { obstacle: OTHER_LOGIN }, gamma: null },
    warning: /no other one is known to be ready to replace it: another login; gamma has not reported$/,
  },
  { why: 'that all are silent', members: { beta: null }, warning: /replace it: beta has not reported$/ },
  {
    why: 'that no member can host the run',
    members: { beta: { obstacle: UNTRUSTED } },
    warning: /no other one will check and finish the run: no trust$/,
  },
  {
    why: 'that no member can open the pull request, with the reason of each',
    members: { beta: { obstacle: UNTRUSTED }, gamma: { obstacle: OTHER_LOGIN } },
    warning: /no other one will open or follow the pull request: no trust; another login$/,
  },
  { why: 'nothing for a repair', members: { beta: { obstacle: UNTRUSTED } }, branch: 'topic' },
])('the start of a shared run says $why', async ({ branch, members, warning }) => {
  const log = new RunLog();
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  const { fence } = log.start('r', { plan: { ...PLAN, sharing: { host: 'alpha', helpers: 'all' } } });
  log.register('alpha', { machine: 'alpha' });
  for (const [machine, report] of Object.entries(members)) {
    log.register(machine, { machine, isJoined: true });
    const value = JSON.stringify({
      machine,
      ...(report === null ? { fence: 1, obstacle: UNTRUSTED } : { fence, ...report }),
    });
    log.ok({ kind: 'record', writes: [{ namespace: READINESS_NAMESPACE, key: machine, value }] });
  }
  const query: TaskClient['query'] = async (asked) =>
    answerOf(asked as never, { machine: log.machine, node: undefined as never }) as never;
  const settings = { follow: true, worktrees: { pullRequest: { ...pullRequest, branch } } } as RunSettings;
  const said = await nightWarning({ query }, log.run('r'), {
    settings,
    signal: new AbortController().signal,
    timeoutMs: 0,
  });
  expect(said).toEqual(warning && expect.stringMatching(warning));
});

test('a member keeps a report for each run that is running', () => {
  const log = new RunLog();
  const start = (name: string) => {
    const held = log.start(name);
    const member = { id: 'beta-1.5' as NodeId, machine: log.machine };
    log.ok({ kind: 'record', writes: reportWrites(member, { fence: held.fence, machine: 'beta' }) });
    return held;
  };
  const reported = () => [...log.machine.records.values()].map(({ value }) => JSON.parse(value).fence);
  const [first, second] = [start('first'), start('second')];
  expect(reported()).toEqual([first.fence, second.fence]);
  for (const kind of ['close-run', 'finish-run'] as const) log.ok({ kind, ...first });
  const third = start('third');
  expect(reported()).toEqual([second.fence, third.fence]);
});
