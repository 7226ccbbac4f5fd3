import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { noTasks, type TaskJson } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { stagesOf } from '#runs/prepare/plan.ts';
import { historyLines, previewLines, runTable } from '#surfaces/cli/view/runs.ts';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
import { describeRun } from '#views/history.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

const VIEW = { command: 'rm', now: RUN.createdAt + 300_000 };
const USAGE = { ...NO_USAGE, turns: 2, inputTokens: 100, costMicros: 1_500_000 };
const IN_GIT = { base: 'c'.repeat(40), branch: 'raft/release/result' };
const NO_RESULT = { into: null, pullRequest: null, error: null };
const MERGED: TaskJson = { ...TASK, merged: true, verified: true, commit: 'b8da8c332caf0001' };

const shown = (run: Partial<RunJson>, ...tasks: readonly TaskJson[]): readonly string[] =>
  historyLines(describeRun({ run: { ...RUN, ...run }, tasks }), VIEW);

test('the list says how far each run is, and where its result went', () => {
  const runs: readonly Partial<RunJson>[] = [
    { id: 'a', state: 'running', counts: { ...noTasks(), completed: 1, queued: 2 }, usage: USAGE, ...IN_GIT },
    { id: 'b', ...IN_GIT },
    { id: 'c', ...IN_GIT, result: { ...NO_RESULT, into: 'main' } },
    { id: 'd', ...IN_GIT, result: { ...NO_RESULT, pullRequest: 'https://example.com/pull/7' } },
    { id: 'e' },
  ];
  const rows = runs.map((run) => ({ ...RUN, ...run }));
  expect(runTable(rows, VIEW)).toEqual([
    'RUN  STATE     DONE   COST    AGE  RESULT',
    'a    running    1/3  $1.50  5 min  -',
    'b    finished   1/1      -  5 min  not landed',
    'c    finished   1/1      -  5 min  merged into main',
    'd    finished   1/1      -  5 min  https://example.com/pull/7',
    'e    finished   1/1      -  5 min  -',
  ]);
});

test("a run is shown with each task's summary, changes, commit, cost and verify result", () => {
  const diffstat = { files: 2, insertions: 40, deletions: 3 };
  const task = { ...MERGED, diffstat, usage: USAGE, isPrompt: true, output: 'Packed\n\u001B[2Jit.' };
  const result = { ...NO_RESULT, error: 'main was not updated: it has diverged' };
  expect(shown({ ...IN_GIT, usage: USAGE, into: 'main', result }, task)).toEqual([
    'run       release',
    'state     finished',
    'file      /plans/release.yaml',
    'started   1970-01-01T00:00:10.000Z, finished after 12s',
    'tasks     1 completed',
    'usage     2 turns, 100 tokens, $1.50',
    'branch    raft/release/result, from cccccccccccc',
    'into      main',
    'result    main was not updated: it has diverged',
    '',
    'TASK  STATE      VERIFY  COMMIT    CHANGES          COST  SUMMARY',
    'pack  completed  passed  b8da8c33  2 files +40 -3  $1.50  Packed it.',
    '',
    'next steps',
    '  land  rm land release',
  ]);
});

test.each<{ why: string; run: Partial<RunJson>; task?: TaskJson; commands: readonly string[] }>([
  { why: 'running', run: { state: 'running' }, commands: ['runs watch release', 'stop release'] },
  {
    why: 'paused',
    run: { state: 'running', paused: 'freeze' },
    commands: ['swarm resume --run release', 'runs watch release', 'stop release'],
  },
  {
    why: 'in need of review',
    run: { state: 'needs-review', counts: { ...noTasks(), parked: 1 } },
    commands: ['review --run release', 'runs resume release', 'runs cancel release'],
  },
  {
    why: 'out of budget, where resuming alone would not help',
    run: { state: 'interrupted', budget: { maxTokens: null, maxCostUsd: 1, exhausted: '$1.00 of $1.00' } },
    commands: ['runs resume release --budget-usd AMOUNT', 'runs cancel release'],
  },
  { why: 'cancelled after a merge', run: { state: 'cancelled' }, commands: ['land release'] },
  { why: 'finished without a merge', run: {}, task: TASK, commands: [] },
  { why: 'landed', run: { result: { ...NO_RESULT, into: 'main' } }, commands: [] },
])('the next steps of a run that is $why', ({ commands, run, task = MERGED }) => {
  const lines = shown({ ...IN_GIT, ...run }, task);
  expect(lines.flatMap((line) => /^ {2}\w+ +rm (.*)/.exec(line)?.[1] ?? [])).toEqual(commands);
});

test('a dry run lists the tasks in the order in which they can start', () => {
  const log = new RunLog();
  log.submit({ id: 'test', prompt: 'Test it.\nAll of it.', dependsOn: ['build'] }, { id: 'build', run: 'make' });
  const tasks = [...log.machine.tasks.values()].map(({ spec }) => spec);
  expect(previewLines({ tasks, stages: stagesOf(tasks), base: null, into: null }, { file: 'a/plan.yaml' })).toEqual([
    'STAGE  TASK   AFTER  WORKSPACE  VERIFY  WORK',
    '    1  build  -      shared     -       make',
    '    2  test   build  shared     -       Test it. …',
    '',
    'plan.yaml is valid (2 tasks); nothing was started',
  ]);
});

test('an agent that reports nothing has an unknown cost, and one short line of its output', () => {
  const task = { ...TASK, isPrompt: true, usage: NO_USAGE, output: `reading\n${'done '.repeat(40)}\n` };
  expect(shown({}, task).at(-1)).toMatch(/^pack {2}completed {2}unknown {2}done.{67}…$/);
  expect(describeRun({ run: RUN, tasks: [task] })).toMatchObject({ costUsd: null, tasks: [{ costUsd: null }] });
});

test('a landed run names the setup to run, and not its deleted branch', () => {
  const run = { ...RUN, ...IN_GIT, result: { ...NO_RESULT, into: 'main', setup: 'npm ci' } };
  const { data, text } = runAnswer({ run, tasks: [MERGED], cursor: 0 }, []);
  for (const view of [shown(run, MERGED).join('\n'), text, JSON.stringify(data)]) {
    expect(view).toMatch(/run setup .* of main:.*npm ci/s);
    expect(view).not.toContain(IN_GIT.branch);
  }
});
