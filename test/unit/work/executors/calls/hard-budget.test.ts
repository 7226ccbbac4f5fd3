import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { type HardBudget, withinHardBudget, withReserve } from '#work/executors/calls/hard-budget.ts';
import type { Execution } from '#work/executors/port.ts';
import { ReserveLog } from '../../../../support/domain/reserve-log.ts';

test.each([
  { why: 'stops a coder', scope: (budget: HardBudget) => budget, isSuspended: true },
  { why: 'lets the division of finished work continue', scope: withReserve, isSuspended: undefined },
])('the reserve $why, and a client gets the whole limit', async ({ isSuspended, scope }) => {
  const log = new ReserveLog({ maxCostMicros: 1200, hardBudget: true });
  log.work('a');
  const budget = { changes: new EventTarget(), left: () => log.machine.hardBudgetLeft('r', log.task('r/b')) };
  const execute = async ({ hardCostMicros, signal }: Execution) => {
    expect(hardCostMicros).toBe(1200);
    log.spend('b', 900);
    budget.changes.dispatchEvent(new Event('budget'));
    return { outcome: signal.aborted ? 'cancelled' : 'completed', exitCode: 0, output: '', durationMs: 0 } as const;
  };
  const call = { budget: { spent: NO_USAGE }, signal: new AbortController().signal } as Execution;
  expect((await withinHardBudget({ execute }, scope(budget)).execute(call)).isSuspended).toBe(isSuspended);
});
