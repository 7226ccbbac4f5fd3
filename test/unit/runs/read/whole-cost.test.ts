import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import type { RunJson } from '#domain/run/run.ts';
import { NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { costWithoutRun } from '#runs/follow/night.ts';
import { reportJson } from '#runs/host/report.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { wholeCostOf } from '#runs/read/whole-cost.ts';
import { encodeJournal, NO_TRIES, type RepairRound } from '#runs/record/follow-journal.ts';
import { summaryOf } from '#surfaces/api/run-handle.ts';
import { entryOf } from '#surfaces/board/run-list.ts';
import { runPage } from '#surfaces/cli/view/run-page.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { historyLines, runTable } from '#surfaces/cli/view/runs.ts';
import { listAnswer } from '#surfaces/mcp/run-view.ts';
import { describeRun } from '#views/history.ts';
import { wholeCostText } from '#views/whole-cost.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';

const usd = (dollars: number): Usage => ({ ...NO_USAGE, turns: 1, inputTokens: 100, costMicros: dollars * 1e6 });
const planned = (planning: Usage): Partial<RunJson> => ({ settings: JSON.stringify({ format: 1, planning }) });
const repair = (usage: Usage): RepairRound['used'] => ({ tokens: 100, costMicros: usage.costMicros, usage });

function repaired(...repairs: readonly RepairRound['used'][]): Partial<RunJson> {
  const rounds = repairs.map((used) => ({ runKey: 'k', head: 'h', items: [], used }));
  const budget = { maxTokens: null, maxCostMicros: null, hardBudget: false };
  const rest = { pullRequestId: 'PR_1', bots: [], sharesBudget: false, answers: {}, tries: NO_TRIES };
  return { follower: { version: 1, journal: encodeJournal({ ...rest, budget, rounds }) } };
}

test.each<{ why: string; run: Partial<RunJson>; costUsd: number | null; text: string | undefined }>([
  { why: 'the tasks alone need no total', run: {}, costUsd: 4, text: undefined },
  { why: 'planning is added', run: planned(usd(1)), costUsd: 5, text: '$5.00, with $1.00 for planning' },
  {
    why: 'all repairs are added, also those that an earlier release has recorded',
    run: repaired(repair(usd(1)), { tokens: 100, costMicros: 2e6 }),
    costUsd: 7,
    text: '$7.00, with $3.00 for repairs',
  },
  {
    why: 'a planner without a price is not free',
    run: planned(usd(0)),
    costUsd: null,
    text: 'at least $4.00, with 100 tokens for planning',
  },
  {
    why: 'tasks without a price are not free',
    run: { ...planned(usd(1)), usage: usd(0) },
    costUsd: null,
    text: 'at least $1.00, with $1.00 for planning',
  },
  {
    why: 'a record of a newer release does not hide the run',
    run: { settings: '{"format": 2}', follower: { version: 1, journal: '{"format": 2}' } },
    costUsd: 4,
    text: undefined,
  },
])('the whole cost of a run: $why', ({ costUsd, run, text }) => {
  const cost = wholeCostOf({ ...RUN, usage: usd(4), ...run });
  expect([cost.total.costUsd, wholeCostText(cost)]).toEqual([costUsd, text]);
});

test('all surfaces show the same total, and their other fields stay those of the tasks', () => {
  const usage = usd(4);
  const run = { ...RUN, usage, ...planned(usd(1)), ...repaired(repair(usd(2))) };
  const tasks = [{ ...TASK, usage }];
  const report = { run, tasks, swarm: 's', coordinator: null, term: 1, elections: 1, durationMs: 1, exhausted: null };
  const view = { command: 'rm', now: RUN.createdAt };
  const text = '$7.00, with $1.00 for planning and $2.00 for repairs';
  const wholeCost = { planning: { costUsd: 1 }, repairs: { costUsd: 2 }, total: { costUsd: 7, usage: { turns: 3 } } };

  for (const json of [publicRun(run), reportJson(report), summaryOf(run)])
    expect(json).toMatchObject({ usage, wholeCost });
  expect(reportLines(report, view)).toContain(`total ${text}`);
  expect(historyLines(describeRun(report), view)).toContain(`total     ${text}`);
  expect(runTable([run], view)[1]).toContain('$7.00');
  expect(runPage({ ...report, name: 'plan.yaml' })).toContain(text);
  expect(listAnswer([run])).toMatchObject({
    data: { runs: [{ cost: '$4.00', wholeCost: text }] },
    text: expect.stringContaining(text),
  });
  expect(entryOf(run, undefined)).toMatchObject({
    costUsd: 4,
    wholeCost: { costUsd: 7, planning: { costUsd: 1 }, repairs: { costUsd: 2 } },
  });
});

test.each([
  { why: 'has only repaired', repairs: usd(2), details: {}, text: '$2.00, with $2.00 for repairs' },
  {
    why: 'has a planner that only asks',
    repairs: usd(2),
    details: { usage: { ...usd(1) } },
    text: '$3.00, with $1.00 for planning and $2.00 for repairs',
  },
  { why: 'has done nothing', repairs: NO_USAGE, details: {}, text: undefined },
])('the cost of a night without a run that $why', ({ details, repairs, text }) => {
  const cost = costWithoutRun({ pulls: [], usage: repairs }, new SwarmError('PLANNING_FAILED', 'no plan', details));
  expect(cost && wholeCostText(cost)).toBe(text);
});
