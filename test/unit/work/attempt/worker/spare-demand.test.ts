import { expect, test } from 'vitest';
import { spareDemand } from '#work/attempt/worker/spare-demand.ts';
import { MergeLog } from '../../../../support/domain/merge-log.ts';

// The tasks a and b have started. `c<a`: c depends on a.
test.each([
  { why: 'all tasks have started', waiting: [], usable: 0, needed: 0 },
  { why: 'one task waits for an agent', waiting: ['c'], usable: 1, needed: 1 },
  { why: 'more tasks wait than there are agents', waiting: ['c', 'd', 'e'], usable: 2, needed: 2 },
  { why: 'the end of a chain can recycle its start', waiting: ['c<a', 'd<c'], usable: 2, needed: 1 },
  { why: 'a task in the merge queue will leave one', waiting: ['c', 'd'], merging: ['a'], usable: 2, needed: 1 },
  { why: 'another machine may get the task', waiting: ['c'], remote: 'origin', usable: 1, needed: 0 },
])('two agents keep $usable spares and prepare $needed: $why', ({ merging = [], needed, remote, usable, waiting }) => {
  const log = new MergeLog();
  for (const name of ['a', 'b']) {
    log.addWorker(`agent-${name}`, 1);
    log.add(name, { remote });
    log.ok({ kind: 'report-phase', ...log.held(name), phase: 'working' });
  }
  for (const [name = '', ...dependencies] of waiting.map((task) => task.split('<'))) {
    log.add(name, { remote }, { dependsOn: dependencies.map((id) => `r/${id}`) });
  }
  log.enqueue(...merging);
  expect(spareDemand(log.machine, log.task('r/b'))).toEqual({
    usable,
    needed,
    hasUnstarted: waiting.length > 0,
    isIdle: false,
  });
});
