import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { GoalCheck, GoalJson } from '#domain/goal/goal.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { bodyOf, titleOf } from '#integrations/pull-request/description.ts';
import { hasSucceeded, outcomeOf, type RunReport, reportJson } from '#runs/host/report.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { summaryOf as summaryOfRun } from '#surfaces/api/run-handle.ts';
import { entryOf } from '#surfaces/board/run-list.ts';
import { agendaLines } from '#surfaces/cli/view/agenda.ts';
import { decidedLines, listedLines } from '#surfaces/cli/view/review.ts';
import { runLine } from '#surfaces/cli/view/run-lines.ts';
import { runPage } from '#surfaces/cli/view/run-page.ts';
import { endEvents } from '#surfaces/cli/view/run-progress.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { historyLines, runTable } from '#surfaces/cli/view/runs.ts';
import { recordLines } from '#surfaces/cli/view/task-record.ts';
import { listAnswer } from '#surfaces/mcp/run-view.ts';
import { describeRun } from '#views/history.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { markupText, nodesOf } from '../../../support/markdown.ts';

const VIEW = { command: 'raft-manager', now: RUN.createdAt, hasNewPlan: false };
const MET = { id: 'starts', text: 'It starts.', status: 'met', evidence: 'exit 0' } as const;
const UNMET = { id: 'greets', text: 'It greets.', status: 'unmet', evidence: '$ cli\n\u001B[2J<usage>' } as const;
const FOUND = { commit: 'c', tree: 't', uncovered: ['Colours.'], resolvedConcerns: ['pack#2'] };
const GOAL: GoalJson = {
  text: null,
  title: 'Greet',
  status: 'unmet',
  criteria: [MET, UNMET],
  assumptions: ['English.'],
  check: { ...FOUND, task: 'check' },
  rounds: 1,
  acceptedBy: null,
};
const LIMITS = { timeoutMs: null, model: null, maxTurns: null, maxTokens: null, maxCostUsd: null };
const DETAIL: TaskDetail = { ...TASK, ...LIMITS, runId: RUN.id, prompt: 'Work.', run: null, worktree: null };
const WORK: TaskDetail = {
  ...DETAIL,
  merged: true,
  verified: true,
  result: { status: 'done', summary: '', concerns: ['Slow.', 'Resolved.'] },
};
const CHECK: TaskDetail = {
  ...DETAIL,
  id: 'check',
  role: 'tester',
  reason: 'greets is unmet',
  result: { status: 'no-change', summary: 'Ran it.', check: { ...FOUND, criteria: [MET, UNMET] } },
};
const REPLAN: TaskJson = { ...TASK, id: 'replan', role: 'planner', reason: 'added connect' };
const TASKS = [WORK, CHECK, REPLAN];

function reportOf(goal: GoalJson, tasks: readonly TaskJson[] = TASKS): RunReport {
  const swarm = { swarm: 'release', coordinator: null, term: 1, elections: 1 };
  return { ...swarm, run: { ...RUN, goal }, tasks, durationMs: 12_000, exhausted: null };
}

function testerWith(check: Omit<GoalCheck, 'criteria'>): TaskJson {
  return { ...CHECK, result: { status: 'done', summary: '', check: { ...check, criteria: [MET] } } };
}

test('a remaining defect leads the report of a run that succeeds, and each problem is shown once', () => {
  const concerns = ['No default.', 'Slow.', 'Takes long.'];
  const defects = [{ summary: 'Greets nobody.', evidence: '$ cli', concerns: ['pack#1'] }];
  const check = { ...FOUND, task: 'check', resolvedConcerns: [], defects, confirmedConcerns: [['pack#2', 'pack#3']] };
  const work: TaskJson = { ...WORK, result: { status: 'done', summary: '', concerns } };
  const repair: TaskJson = { ...work, id: 'fix', state: 'cancelled', abandoned: true, branch: 'kept', reason: 'broke' };
  const report = reportOf({ ...GOAL, status: 'met', criteria: [MET], check }, [work, testerWith(check), repair]);
  const text = reportLines(report, { ...VIEW, rows: 40 }).join('\n');
  expect(text).toContain('criteria, but with 1 defect');
  expect(text).toContain('fix: broke; its work is kept on kept, or uncommitted in its worktree');
  expect(text.match(/\[.*/g)).toEqual(['[defect] Greets nobody.', '[unclassified] Slow.', '[unclassified] Colours.']);
  expect(reportJson(report).findings[2]).toMatchObject({ id: 'pack#3', state: { is: 'duplicate', of: 'pack#2' } });
  expect(hasSucceeded(report)).toBe(true);
});

test('a goal is not called met while a defect is being repaired', () => {
  const log = new GoalLog();
  log.work('a');
  log.findDefect();
  const shown = () =>
    historyLines(describeRun({ run: log.run('r'), tasks: log.machine.tasksOfRun('r').map(toJson) }), VIEW);
  expect(shown()[0]).toBe('goal in repair: the last check met 5 of 5 criteria, and found 1 defect');
  expect(shown().join('\n')).toContain('while a repair is in progress\n  - [defect] check#1: No default.');
  log.propose('fix');
  log.work('fix');
  expect(shown()[0]).toMatch(/^goal in repair/);
  log.check(0);
  expect(shown()[0]).toBe('goal met: 5 of 5 criteria');
  expect(runTable([log.run('r')], VIEW)[1]).toContain(' 2/2 ');
});

test('a report that exceeds the screen counts the met criteria, and keeps the defect', () => {
  const criteria = Array.from({ length: 8 }, (_, at) => ({ ...MET, id: `c${at}` }));
  const check = { ...FOUND, task: 'check', defects: [{ summary: 'Greets nobody.', evidence: '$ cli' }] };
  const lines = reportLines(reportOf({ ...GOAL, status: 'met', criteria, check }, [WORK, testerWith(check)]), {
    ...VIEW,
    rows: 24,
  });
  expect(lines.length).toBeLessThan(24);
  expect(lines.join('\n')).toMatch(/8 of 8 criteria.*Greets nobody.*next: raft-manager runs show release$/s);
  expect(lines.join('\n')).not.toContain(MET.text);
});

test('the final report and "runs show" have all details, and show no failed check as a pass', () => {
  const report = reportOf(GOAL);
  for (const lines of [reportLines(report, VIEW), historyLines(describeRun(report), VIEW)]) {
    expect(lines.join('\n')).toContain('goal: Greet\ngoal not met: 1 of 2 criteria met\n');
    expect(lines.slice(lines.indexOf('criteria not met')).slice(1, 23)).toEqual([
      ...['  - [unmet] greets: It greets.', '      $ cli', '      <usage>', '', 'still wrong'],
      ...['  - [unclassified] check#1: Colours.', '    reproduced by check (tester) on c'],
      ...['  - [suspected] pack#1: Slow.', '    suspected by pack (coder)', '', '1 finding refuted'],
      ...['  - [unclassified] pack#2: Resolved.', '    refuted by check (tester) on c; raised by pack (coder)', ''],
      ...['1 criterion met', '  - [met] starts: It starts.', '      exit 0', ''],
      ...['1 assumption', '  - English.', '', '1 decision of the planner'],
    ]);
    expect(lines).toContain('  - replan: added connect');
    expect(lines.join('\n')).toMatch(/^check +completed \(unmet\)/m);
    expect(lines.join('\n')).not.toMatch(/not verified|no change/);
  }
});

test('a narrow terminal gets whole words of a report, and the whole result in the list of runs', () => {
  const criteria = [{ ...MET, text: 'It starts without any arguments. '.repeat(4).trim() }];
  const report = reportOf({ ...GOAL, status: 'met', title: 'Greet users in their language', criteria });
  const result = { into: 'main', pullRequest: null, error: null };
  const run = { ...report.run, id: 'plan-1231-1337', result };
  const view = { ...VIEW, columns: 80 };
  for (const lines of [reportLines(report, view), historyLines(describeRun(report), view)])
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  expect(runTable([run], view).slice(1)).toEqual([
    expect.stringMatching(/ goal met, merged into main$/),
    '  Greet users in their language',
  ]);
});

test('JSON, the API, the board and MCP count only the work of a run', () => {
  const run = { ...RUN, counts: { ...RUN.counts, completed: 4 }, workCounts: { ...RUN.counts, completed: 3 } };
  expect(entryOf(run, undefined)).toMatchObject({ total: 3, completed: 3 });
  expect(listAnswer([run]).data.runs).toMatchObject([{ counts: '3 completed' }]);
  for (const shown of [publicRun(run), summaryOfRun(run)]) {
    expect(shown.counts.completed).toBe(3);
    expect(shown).not.toHaveProperty('workCounts');
  }
});

test('the page, JSON, the list of runs and the record of a task have the same facts', () => {
  const report = reportOf(GOAL);
  expect(runPage({ ...report, name: 'plan' })).toMatch(
    /<h1>Greet<.*"bad"><strong>goal not met.*&lt;usage&gt;.*Slow.*Tasks/s,
  );
  for (const json of [reportJson(report), describeRun(report)])
    expect(json).toMatchObject({ goal: GOAL, findings: [{ id: 'pack#1' }, { id: 'pack#2' }, { id: 'check#1' }] });
  expect(runTable([report.run], VIEW)[1]).toMatch(/goal unmet +Greet$/);
  expect(recordLines(CHECK).join('\n')).toMatch(/\[unmet\] greets: It greets\.\n +\$ cli/);
  expect(recordLines(WORK).join('\n')).toMatch(/open findings\n.*pack#1: Slow/);
});

test.each<{ why: string; goal: Partial<GoalJson>; succeeds: boolean }>([
  { why: 'met: 1 of 1 criteria', goal: { status: 'met', criteria: [MET] }, succeeds: true },
  { why: 'not met: 1 of 2 criteria met', goal: {}, succeeds: false },
  { why: 'not checked', goal: { status: 'unchecked', check: null }, succeeds: false },
  { why: 'not checked: an earlier result met 1 of 2 criteria', goal: { status: 'unchecked' }, succeeds: false },
  { why: 'not checked: the tester is off', goal: { status: 'off' }, succeeds: true },
  { why: 'accepted by ann: not checked', goal: { status: 'accepted', acceptedBy: 'ann', check: null }, succeeds: true },
])('the outcome of completed tasks whose goal is $why', ({ goal, succeeds, why }) => {
  const report = reportOf({ ...GOAL, ...goal });
  expect([outcomeOf(report), hasSucceeded(report)]).toEqual([`goal ${why}; 1 completed in 12s`, succeeds]);
});

test('the log says what a check has found and what a planner has changed', () => {
  const lines = [CHECK, REPLAN].flatMap(endEvents).map(runLine);
  expect(lines.join('\n')).toMatch(/^unmet +check .*: greets is unmet$.*^completed +replan .*: added connect$/ms);
});

test('a run without a goal reports its concerns', () => {
  expect(reportLines({ run: RUN, tasks: [WORK], durationMs: 0 }, VIEW)).toContain('  - [suspected] pack#1: Slow.');
});

test.each<TaskDetail>([
  { ...CHECK, state: 'parked' },
  { ...DETAIL, id: 'check', role: 'tester', state: 'failed' },
])('a $state check is shown with its criteria and the command for each option', (check) => {
  const run = { ...RUN, goal: GOAL, state: 'needs-review' } as const;
  const report = { ...reportOf(GOAL, [check]), run };
  for (const lines of [
    reportLines(report, VIEW),
    historyLines(describeRun(report), VIEW),
    agendaLines({ runs: [run], waiting: [{ ...check, id: 'release/check' }] }, VIEW),
    listedLines({ ...check, runGoal: GOAL }, undefined),
  ]) {
    expect(lines.join('\n')).toContain('greets: It greets.');
    expect(
      lines
        .join('\n')
        .match(/(?<=raft-manager ).*/g)
        ?.slice(0, 5),
    ).toEqual([
      'review approve release/check',
      'task answer release/check TEXT',
      'task add --in release --prompt TEXT',
      'review retry release/check',
      'task drop release/check',
    ]);
  }
  expect(decidedLines(check, { choice: 'approve' }, { dependents: [], work: undefined })[0]).toContain('as it is');
});

test('a finished run with an open goal is not called ready to land', () => {
  const runs = [{ ...RUN, base: 'base', goal: GOAL }];
  expect(agendaLines({ runs, waiting: [] }, VIEW).join('\n')).toMatch(
    /did not land: goal not met.*runs show release$/s,
  );
});

test('a pull request starts with the goal, and an update keeps the text of users', () => {
  const tasks = [WORK, { ...CHECK, state: 'parked' as const }];
  const describe = (goal?: GoalJson, before?: string) => bodyOf({ goal, tasks, verify: [] }, 'acme/app', before);
  const added = '\n### Goal\nMine.';
  expect(titleOf(tasks, GOAL)).toBe('Greet');
  expect(describe(GOAL)).toMatch(
    /^<!--.*\n### Goal\nGreet\n\ngoal not met.*\n\n### Criteria not met\n- \*\*unmet\*\* `greets`/,
  );
  expect(describe(GOAL)).not.toMatch(/Not included|Resolved.*### Tasks/s);
  for (const before of [describe(), describe(GOAL).replaceAll('\n', '\r\n')])
    expect(describe(GOAL, before + added)).toBe(describe(GOAL) + added);
});

function bodySaying(text: string, count: number, before = ''): string {
  const texts = Array.from({ length: count }, (_, at) => `${text}x${at}`);
  const criteria = texts.map((one) => ({ ...UNMET, text: one, evidence: one }));
  const tasks = [{ ...WORK, result: { status: 'done' as const, summary: '', concerns: texts } }];
  return bodyOf(
    { goal: { ...GOAL, title: `${text}x`, criteria, assumptions: texts }, tasks, verify: [] },
    'a/b',
    before,
  );
}

test("the largest goal fits GitHub's limit with all its criteria", () => {
  expect(bodySaying('a'.repeat(2_000), 50).match(/\*\*unmet\*\*/g)).toHaveLength(50);
  expect(bodySaying('*'.repeat(2_000), 50, 'n'.repeat(63_000)).length).toBeLessThanOrEqual(65_536);
});

test('no text of a goal changes the structure of a pull request', async () => {
  const structureOf = (text: string) => nodesOf(bodySaying(text, 1)).map(({ type }) => type);
  await fc.assert(
    fc.property(markupText, (text) => void expect(structureOf(text)).toEqual(structureOf(''))),
    { numRuns: 30 },
  );
});
