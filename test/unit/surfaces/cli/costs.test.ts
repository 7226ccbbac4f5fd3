import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { locateProject, swarmFolder } from '#base/state/state-layout.ts';
import type { Spending } from '#domain/run/spending.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { costColumns } from '#surfaces/cli/view/costs.ts';
import { table } from '#surfaces/cli/view/table.ts';
import { saveRunCosts, storedRunCosts } from '#swarm/data-dir/run-costs.ts';
import { costRows, costUsdOf, totalOf } from '#views/cost-rows.ts';

const MONDAY = new Date(2026, 11, 21, 23, 59).getTime();
const TUESDAY = new Date(2026, 11, 22, 0, 1).getTime();

const spent = (task: string, changes: Partial<Spending> & { readonly micros: number }): Spending => {
  const { micros, ...rest } = changes;
  const unpriced = micros === 0 ? { unpricedTokens: 100 } : {};
  const usage = { ...NO_USAGE, turns: 1, inputTokens: 100, costMicros: micros, ...unpriced };
  return { task, agent: 'a-1', model: 'large', at: MONDAY, usage, ...rest };
};

const COSTS = [
  { swarm: 'run-1', spending: [spent('build', { micros: 1_000_000 }), spent('test', { agent: 'a-2', micros: 0 })] },
  { swarm: 'run-2', spending: [spent('build', { at: TUESDAY, model: null, micros: 3_000_000 })] },
];

test.each([
  {
    by: 'day',
    rows: [
      'DAY                   COST  TOKENS  TURNS',
      '2026-12-21  at least $1.00     200      2',
      '2026-12-22           $3.00     100      1',
    ],
  },
  {
    by: 'agent',
    rows: ['AGENT     COST  TOKENS  TURNS', 'a-1      $4.00     200      2', 'a-2    unknown     100      1'],
  },
  {
    by: 'model',
    rows: [
      'MODEL              COST  TOKENS  TURNS',
      'unknown           $3.00     100      1',
      'large    at least $1.00     200      2',
    ],
  },
  {
    by: 'task',
    rows: [
      'TASK   RUN       COST  TOKENS  TURNS',
      'build  run-2    $3.00     100      1',
      'build  run-1    $1.00     100      1',
      'test   run-1  unknown     100      1',
    ],
  },
] as const)('costs are added up by $by, and an unknown price is never 0', ({ by, rows }) => {
  expect(table(costRows(COSTS, by), costColumns(by))).toEqual(rows);
});

test('a total with an unknown part is no number', () => {
  expect(costUsdOf(totalOf(COSTS))).toBeNull();
  expect(costUsdOf(totalOf(COSTS.slice(1)))).toBe(3);
});

test('what has been used at an unknown time is of no day', () => {
  const unknown = [{ swarm: 'run-1', spending: [spent('build', { at: null, micros: 1 })] }];
  expect(costRows(unknown, 'day')).toMatchObject([{ name: null }]);
});

test('what a run has used is stored, and read unless a log has it', () => {
  const state = mkdtempSync(join(tmpdir(), 'raft-manager-costs-'));
  onTestFinished(() => rmSync(state, { recursive: true }));
  const project = locateProject(state, {}, state);
  const run = swarmFolder(join(project.runs, '20261223T100000Z-1'));
  const spending = [spent('build', { micros: 5 })];
  saveRunCosts(run, []);
  expect(readdirSync(state)).toEqual([]);
  saveRunCosts(run, spending);
  expect(storedRunCosts(project, new Set())).toEqual([{ run: '20261223T100000Z-1', spending }]);
  expect(storedRunCosts(project, new Set(['20261223T100000Z-1']))).toEqual([]);
});
