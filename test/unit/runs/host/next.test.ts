import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { begin, next } from '#runs/host/machine/next.ts';
import type { Alarm, HostOrigin, HostRole, HostStep, HostStepEnd } from '#runs/host/machine/state.ts';

const held = { runId: 'r', fence: 5 };
const CUT_OFF = new SwarmError('TIMEOUT', 'no response');
const NO_QUORUM = new SwarmError('NO_QUORUM', 'no quorum');
const ENDED = new SwarmError('WRONG_STATE', 'run r has finished');
const INTERRUPTED = { kind: 'interrupted' } as const;
const REPLACED = { kind: 'replaced' } as const;
const OBSTRUCTED = { kind: 'obstructed', reason: 'outage' } as const;

const WORK = 'start queue watch';
const found = (run: object) => ({ run: { id: 'r', endedAt: null, fence: 5, ...run } });
const standIn = (standsInFor: string) => ({ fence: 9, sharing: { standsInFor } });

interface Row {
  readonly why: string;
  readonly role: HostRole;
  readonly origin?: HostOrigin;
  readonly duty?: 'deliver';
  /** The alarms that come during the first step of each kind. */
  readonly alarms?: Partial<Record<HostStep['kind'], readonly Alarm[]>>;
  /** The error of the first step of each kind, or what replaces fields of its usual value. */
  readonly results?: Partial<Record<HostStep['kind'], object>>;
  /** The steps, each followed by its interruptions, and the code of the final error or `report`. */
  readonly steps: string;
}

function play({ alarms = {}, duty, origin, results = {}, role }: Row): string {
  const usual: Partial<Record<HostStep['kind'], object>> = {
    start: { held, isShared: role !== 'local' },
    close: { isComplete: true, isStoppedByOther: false, run: { fence: 5, state: 'running' }, tasks: [] },
    land: { isInterrupted: false },
    explain: { isCheckoutGone: false },
    awaitLog: found({}),
  };
  const start: HostOrigin = origin ?? (role === 'stand-in' ? { kind: 'takeover', fence: 3 } : { kind: 'new' });
  let { state, step } = begin({ machine: 'laptop', origin: start, role, runName: 'r' }, duty ?? 'host');
  const [words, seen] = [[] as string[], new Set<string>()];
  while (step.kind !== 'end') {
    const isFirst = !seen.has(step.kind);
    seen.add(step.kind);
    words.push(nameOf(step));
    for (const alarm of (isFirst && alarms[step.kind]) || []) {
      const interrupted = next(state, alarm);
      state = interrupted.state;
      words.push(`(${interrupted.step.kind})`);
    }
    const given = isFirst ? results[step.kind] : undefined;
    const value = { ...usual[step.kind], ...given };
    const result = given instanceof Error ? { kind: 'failed', error: given } : { kind: step.kind, value };
    ({ state, step } = next(state, result as HostStepEnd));
  }
  const { outcome } = step;
  return `${words.join(' ')}: ${outcome.kind === 'report' ? 'report' : (outcome.error as SwarmError).code}`;
}

function nameOf(step: HostStep): string {
  if (step.kind === 'finish') return step.command ?? 'finish';
  return step.kind === 'land' && step.isHalted ? 'land-halted' : step.kind;
}

test.each<Row>([
  { why: 'a complete run lands and finishes', role: 'local', steps: `${WORK} close land finish-run shutDown: report` },
  {
    why: 'a stand-in finishes the run as the first host would',
    role: 'stand-in',
    steps: 'start queue watch close land finish-run shutDown: report',
  },
  {
    why: 'an interrupt gives the tasks a grace period',
    role: 'shared',
    alarms: { watch: [INTERRUPTED] },
    results: { close: { isComplete: false } },
    steps: `${WORK} (abort) drain close land finish shutDown: report`,
  },
  {
    why: 'an interrupted landing leaves the run to a resume',
    role: 'local',
    results: { land: { isInterrupted: true } },
    steps: `${WORK} close land stop-run shutDown: report`,
  },
  {
    why: 'a cancelled run delivers nothing',
    role: 'local',
    results: { close: { isComplete: false, run: { fence: 5, state: 'cancelled' } } },
    steps: `${WORK} close land-halted finish shutDown: report`,
  },
  {
    why: 'only the first obstacle counts',
    role: 'stand-in',
    alarms: { watch: [OBSTRUCTED, OBSTRUCTED] },
    steps: 'start queue watch (abort) (none) drain close land finish-run shutDown: report',
  },
  {
    why: 'a signal makes a stand-in leave without pausing the run',
    role: 'stand-in',
    alarms: { watch: [INTERRUPTED] },
    steps: 'start queue watch (dismiss) shutDown: STOPPED',
  },
  {
    why: 'a stand-in that cannot renew its lease leaves',
    role: 'stand-in',
    alarms: { watch: [{ kind: 'cut-off' }] },
    steps: 'start queue watch (dismiss) shutDown: STOPPED',
  },
  {
    why: 'the host of a user that cannot renew its lease stays',
    role: 'shared',
    alarms: { watch: [{ kind: 'cut-off' }] },
    steps: `${WORK} (none) close land finish-run shutDown: report`,
  },
  {
    why: 'a local run stops with its host',
    role: 'local',
    results: { watch: CUT_OFF },
    steps: `${WORK} explain abandon shutDown: TIMEOUT`,
  },
  {
    why: 'a run that the log is too old to share is local',
    role: 'shared',
    alarms: { watch: [REPLACED] },
    results: { start: { isShared: false }, watch: CUT_OFF },
    steps: `${WORK} (none) explain abandon shutDown: TIMEOUT`,
  },
  {
    why: 'a host that was cut off takes its run back',
    role: 'shared',
    results: { watch: CUT_OFF },
    steps: `${WORK} explain shutDown awaitLog ${WORK} close land finish-run shutDown: report`,
  },
  {
    why: 'a log that stays silent leaves the first error',
    role: 'shared',
    results: { watch: CUT_OFF, awaitLog: NO_QUORUM },
    steps: `${WORK} explain shutDown awaitLog: TIMEOUT`,
  },
  {
    why: 'an interrupted host does not return',
    role: 'shared',
    alarms: { shutDown: [INTERRUPTED] },
    results: { watch: CUT_OFF },
    steps: `${WORK} explain shutDown (abort): TIMEOUT`,
  },
  {
    why: 'a host whose own instances have failed does not wait for the network',
    role: 'shared',
    alarms: { watch: [{ kind: 'swarm-failed', error: NO_QUORUM }] },
    results: { watch: NO_QUORUM },
    steps: `${WORK} (fail) explain shutDown: NO_QUORUM`,
  },
  {
    why: 'a host delivers what its stand-in has finished',
    role: 'shared',
    alarms: { watch: [REPLACED] },
    results: { awaitLog: found({ ...standIn('laptop'), endedAt: 1 }) },
    steps: `${WORK} (dismiss) shutDown awaitLog deliver: report`,
  },
  {
    why: 'a host takes back a backlog that its stand-in has stopped, to land the finished part',
    role: 'shared',
    alarms: { watch: [REPLACED] },
    results: { awaitLog: found({ fence: 9, sharing: { standsInFor: 'laptop', awaitsStarter: true }, endedAt: 1 }) },
    steps: `${WORK} (dismiss) shutDown awaitLog ${WORK} close land finish-run shutDown: report`,
  },
  {
    why: 'a host that is replaced while it lands does not finish the run',
    role: 'shared',
    alarms: { land: [REPLACED] },
    results: { awaitLog: found(standIn('desktop')) },
    steps: `${WORK} close land (dismiss) shutDown awaitLog: ALREADY_RUNNING`,
  },
  {
    why: 'a host that finds another fence after closing does not land',
    role: 'shared',
    results: { close: { run: { fence: 9 } }, awaitLog: found({ fence: 9 }) },
    steps: `${WORK} close shutDown awaitLog: ALREADY_RUNNING`,
  },
  {
    why: 'a resume that comes just after a stand-in has finished delivers',
    role: 'shared',
    origin: { kind: 'resumed' },
    results: { start: ENDED, awaitLog: found({ ...standIn('laptop'), endedAt: 1 }) },
    steps: 'start shutDown awaitLog deliver: report',
  },
  {
    why: 'a new run that does not reach the log is not lost',
    role: 'shared',
    results: { start: CUT_OFF },
    steps: 'start shutDown: TIMEOUT',
  },
  {
    why: 'a failed stand-in leaves the run to the next member',
    role: 'stand-in',
    results: { queue: ENDED },
    steps: 'start queue explain shutDown: WRONG_STATE',
  },
  {
    why: 'a stand-in that fails after an obstacle stops the run, which the next member could not continue either',
    role: 'stand-in',
    alarms: { queue: [OBSTRUCTED] },
    results: { queue: CUT_OFF },
    steps: 'start queue (abort) explain abandon shutDown: TIMEOUT',
  },
  {
    why: 'a shared run that a user has stopped through the log delivers nothing',
    role: 'shared',
    results: {
      close: { isComplete: false, isStoppedByOther: true, run: { fence: 5, state: 'interrupted', sharing: {} } },
    },
    steps: `${WORK} close land-halted finish shutDown: report`,
  },
  {
    why: 'a resume that comes just after the host of a user has finished delivers nothing',
    role: 'shared',
    origin: { kind: 'resumed' },
    results: { start: ENDED, awaitLog: found({ endedAt: 1 }) },
    steps: 'start shutDown awaitLog: WRONG_STATE',
  },
  {
    why: 'a returning machine delivers without workers',
    role: 'shared',
    origin: { kind: 'takeover', fence: 9 },
    duty: 'deliver',
    results: { find: found({ endedAt: 1 }) },
    steps: 'find deliver: report',
  },
])('$why', (row) => {
  expect(play(row)).toBe(row.steps);
});
