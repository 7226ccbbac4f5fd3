import { expect, test } from 'vitest';
import { collectFindings } from '#domain/findings/collect.ts';
import { creationOptions } from '#integrations/gitlab/options.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { type RunReport, reportJson } from '#runs/host/report.ts';
import { agendaLines } from '#surfaces/cli/view/agenda.ts';
import { runPage } from '#surfaces/cli/view/run-page.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { historyLines } from '#surfaces/cli/view/runs.ts';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
import { describeRun } from '#views/history.ts';
import { TASK } from '../../support/domain/ended-task.ts';
import { type FindingCounts, nightRun } from '../../support/domain/night-run.ts';
import { ShownQueue } from '../../support/domain/shown-queue.ts';

const VIEW = { command: 'raft-manager', now: 0, hasNewPlan: false };
const NIGHT = nightRun(4);
const WORK = { goal: NIGHT.run.goal, tasks: NIGHT.tasks, verify: [] };

/** `run` prints an empty line before the summary, and the path of `--report` after it. */
const MAX_LINES = 40 - 2;

const summaryOf = (report: RunReport) => reportLines(report, { ...VIEW, rows: 200 });

test.each<{ why: string; counts?: FindingCounts }>([
  { why: 'of every kind' },
  { why: 'that no one has classified', counts: [[40, { is: 'suspected', summary: 'Odd' }]] },
  { why: 'that are all repaired', counts: [[40, { is: 'repaired', kind: 'regression', summary: 'Slow' }]] },
])('the summary of 32 tickets in 4 or 32 tasks, with 40 findings $why, fits 40 lines of 120 columns', ({ counts }) => {
  for (const report of [nightRun(4, counts), nightRun(32, counts)]) {
    const lines = summaryOf(report);
    expect(collectFindings(report.tasks)).toHaveLength(40);
    expect(lines.length).toBeLessThanOrEqual(MAX_LINES);
    expect(lines.filter((line) => line.length > 120 || line.includes('\n'))).toEqual([]);
    expect(lines.join('\n')).toMatch(/tasks into main.*\$\d.*"raft-manager runs show plan-0101-2200"/s);
  }
});

test('notices of the merge queue and grants do not make the summary longer, and "runs show" has them', () => {
  const notices = Array.from({ length: 20 }, (_, at) => `notice ${at}`);
  const queue = { ...new ShownQueue('a').run('plan').queue, notices };
  const run = { ...NIGHT.run, queue, grantedCommands: notices.map((_, at) => `make ${at}`) };
  const report = { ...NIGHT, run, landing: { ...NIGHT.landing, lines: [...notices, 'merged'] } } as RunReport;
  expect(summaryOf(report).length).toBeLessThanOrEqual(MAX_LINES);
  expect(summaryOf(report)).toContain('merged');
  expect(historyLines(describeRun(report), VIEW).join('\n')).toMatch(/make 19.*notice 0/s);
});

test.each([
  { kind: 'regression', severity: 'low' },
  { kind: 'defect', severity: 'high' },
  { kind: 'older-fault', severity: 'high' },
  { kind: 'behavior-change', severity: 'low' },
] as const)('the summary lists every open $kind of $severity severity', (rating) => {
  const lines = summaryOf(nightRun(4, [[40, { ...rating, summary: 'Broken' }]]));
  expect(lines.filter((line) => line.includes('Broken'))).toHaveLength(40);
});

const SURFACES = {
  summary: () => summaryOf(NIGHT).join('\n'),
  mcp: () => runAnswer({ ...NIGHT, cursor: 1 }, []).text,
  'runs show': () => historyLines(describeRun(NIGHT), VIEW).join('\n'),
  page: () => runPage({ ...NIGHT, name: 'plan' }),
  github: () => bodyOf(WORK, 'acme/app'),
  gitlab: () => creationOptions(WORK, 'main').join(),
};

test.each(Object.entries(SURFACES))('%s answers the questions in order', (name, render) => {
  const text = render().toLowerCase();
  const places = [
    'goal met: 32 of 32 criteria, but with 2 regressions and 5 defects',
    ...['still wrong', 'regression, low', 'defect, high', 'the stream may stay open'],
    ...['changes for existing users', 'serious older faults', 'verified 4 tasks', '1 task had a partial review'],
    ...['7 findings repaired', '2 findings not reported again', '9 minor older faults'],
  ].map((words) => text.indexOf(words));
  expect(places).toEqual(places.filter((at) => at >= 0).sort((a, b) => a - b));
  expect(text).not.toContain('approved by the reviewer');
  for (const detail of ['head omits', 'node try-0.js', 'reproduced by routing-0 (second pass) on 5f3a9c1e5f3a'])
    expect(text.includes(detail), detail).toBe(name !== 'summary' && name !== 'mcp');
});

test('a pull request folds the details', () => {
  const body = bodyOf({ ...WORK, tasks: nightRun(32).tasks }, 'acme/app');
  expect(body).toContain('bodies above 32 GB');
  expect(body.replace(/<details>.*?<\/details>/gs, '')).not.toMatch(/try-0|HEAD|Uploads|Forged|ticket-1|GB/);
});

test('what needs the user precedes the findings', () => {
  const tasks = [...NIGHT.tasks, { ...TASK, state: 'parked', reason: 'Which port?' } as const];
  const report = { ...NIGHT, run: { ...NIGHT.run, state: 'needs-review' }, tasks } as const;
  for (const text of [
    summaryOf(report).join('\n'),
    runAnswer({ ...report, cursor: 1 }, []).text,
    runPage({ ...report, name: 'plan' }),
    bodyOf({ ...WORK, tasks }, 'acme/app'),
  ])
    expect(text).toMatch(/Which port\?.*still wrong/is);
});

test('JSON has the records, and "status" counts the open ones', () => {
  const findings = collectFindings(NIGHT.tasks);
  for (const json of [reportJson(NIGHT), describeRun(NIGHT)]) expect(json).toMatchObject({ findings });
  expect(agendaLines({ runs: [NIGHT.run], waiting: [], findings }, VIEW).join('\n')).toContain(
    'open in run plan-0101-2200: 2 regressions, 5 defects, 3 unclassified findings, 5 behavior changes and 11 older faults (3 not reproduced); see',
  );
});
