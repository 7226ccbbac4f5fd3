import { describe } from 'vitest';
import { testRandomSeeds } from './random-seeds.ts';

const REQUIRED_EVENTS = [
  'attempts',
  'attempts that continue',
  'reservations of attempts',
  'attempts in runs',
  'calls repeated after an outage',
  'runs finished',
  'runs cancelled',
  'runs interrupted',
  'runs needs-review',
  'run add ok',
  'run close WRONG_STATE',
  'run linger STALE_FENCE',
  'run pause ok',
  'run budget ok',
  'run die ok',
  'run delete ok',
  'run add after the end WRONG_STATE',
  'decide-merge',
  'reject-merge',
  'clock jumps',
  'snapshots installed',
  'submit ok',
  'look ok',
  'claim ok',
  'reserve ok',
  'weigh ok',
  'snapshot ok',
  'count ok',
  'automate ok',
  'crash',
  'partition',
  'pause',
  'failed-disk',
  'graceful-stop',
  'terms with a leader',
];

describe('whole instances under random faults', () => {
  testRandomSeeds(40, REQUIRED_EVENTS, { instances: true });
});
