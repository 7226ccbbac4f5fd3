import { expect, test } from 'vitest';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { RunJson } from '#domain/run/run.ts';
import { markReverted, revertSourceOf } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { laterRevertsAmong } from '#runs/read/later-reverts.ts';
import { entryOf } from '#surfaces/board/run-list.ts';
import { agendaLines } from '#surfaces/cli/view/agenda.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { historyLines, runTable } from '#surfaces/cli/view/runs.ts';
import { listAnswer, runAnswer } from '#surfaces/mcp/run-view.ts';
import { describeRun } from '#views/history.ts';
import { RUN } from '../../../support/domain/ended-task.ts';
import { mergedTask } from '../../../support/domain/evidence.ts';

const VIEW = { command: 'raft-manager', now: RUN.createdAt, hasNewPlan: false };
const LANDED = { into: 'main', pullRequest: null, error: null };
const GOAL: GoalJson = {
  ...{ text: null, title: null, status: 'met', assumptions: [], rounds: 0, acceptedBy: null },
  criteria: [{ id: 'c', text: 'It packs.', status: 'met', evidence: '' }],
  check: { commit: 'c', tree: 't', task: 'check' },
};
const FIRST: RunJson = { ...RUN, id: 'r0', base: 'base', branch: 'raft/r0/result', goal: GOAL, result: LANDED };
const PACK = mergedTask('pack', {}, { runId: 'r0', result: { status: 'done', summary: '', concerns: ['Slow.'] } });

const revertOf = (task: TaskJson, runId: string, merged = true): TaskJson =>
  mergedTask(`revert-${task.id}`, {}, { runId, merged, source: revertSourceOf(task) });
const REVERT = revertOf(PACK, 'r1');

/** The first run as readers get it, after one later run for each of `reverts`. */
async function readAfter(reverts: readonly TaskJson[], result: RunJson['result'] = LANDED, lastResult = result) {
  const log = { tasks: async (id?: string) => [PACK, ...reverts].filter(({ runId }) => runId === id) };
  const settings = JSON.stringify({ revertsIn: FIRST.key });
  const later = reverts.map((_, at) => {
    const own = at === reverts.length - 1 ? lastResult : result;
    return { ...RUN, id: `r${at + 1}`, key: `k${at}`, createdAt: RUN.createdAt + at + 1, settings, result: own };
  });
  const first = { log, run: { ...FIRST, result } };
  const run = await laterRevertsAmong([...later.toReversed().map((one) => ({ log, run: one })), first])(first);
  return { run, tasks: markReverted([PACK], run.reverted?.tasks) };
}

test.each([
  { why: 'a merged revert counts', reverts: [REVERT], by: 'r1/revert-pack' },
  { why: 'an unmerged one does not', reverts: [revertOf(PACK, 'r1', false)] },
  { why: 'nor does one that was reverted', reverts: [REVERT, revertOf(REVERT, 'r2')] },
])('$why', async ({ by, reverts }) => {
  const { run, tasks } = await readAfter(reverts);
  expect([tasks[0]?.revertedBy, run.reverted?.tasks[0]?.by]).toEqual([by, by]);
});

test('a task stays reverted until the run that restores it has landed', async () => {
  const reverts = [REVERT, revertOf(REVERT, 'r2')];
  const { run } = await readAfter(reverts, LANDED, null);
  expect(run.reverted).toEqual({ tasks: [{ id: 'pack', by: 'r1/revert-pack' }], run: 'r1', isDelivered: true });
  expect((await readAfter(reverts, null)).run.reverted).toBeUndefined();
});

test('a later run restores a task that was reverted in its own run', () => {
  const tasks = markReverted([PACK, revertOf(PACK, 'r0')], [{ id: 'revert-pack', by: 'r1/undo' }]);
  expect(tasks.map(({ revertedBy }) => revertedBy)).toEqual([undefined, 'r1/undo']);
});

test('lists flag a revert by the run itself, whose result can still land', () => {
  const counts = { ...FIRST.counts, completed: 2 };
  const run = { ...FIRST, counts, result: null, revertedTasks: [{ id: 'pack', by: 'r0/revert-pack' }] };
  expect(runTable([run], VIEW).join('\n')).toContain('1 task reverted; goal met, not landed');
  expect(listAnswer([run]).text).toContain('1 reverted');
  expect(entryOf(run, undefined)).toMatchObject({ reverted: 'pack reverted', actions: ['land'] });
});

test('each reverted task is named with the run that has reverted it', () => {
  const revertedTasks = ['r0', 'r2', 'r1'].map((run, at) => ({ id: `t${at}`, by: `${run}/revert` }));
  const reverted = { tasks: revertedTasks.slice(1), run: 'r2', isDelivered: false };
  expect(entryOf({ ...FIRST, reverted, revertedTasks }, undefined).reverted).toBe(
    't0 reverted; t1 reverted in run r2; t2 reverted in run r1; run r2 has not landed',
  );
});

test('lists do not give the goal as met after a revert by a later run', async () => {
  const { run } = await readAfter([REVERT]);
  expect(entryOf(run, undefined).goalStatus).toBe('unchecked');
  expect(listAnswer([run]).data).toMatchObject({ runs: [{ goalStatus: 'unchecked' }] });
});

test('no report of a run with a reverted task says that its goal is met, or has the concerns of that task', async () => {
  const { run, tasks } = await readAfter([REVERT]);
  for (const text of [
    historyLines(describeRun({ run, tasks }), VIEW).join('\n'),
    reportLines({ run, tasks, durationMs: 1 }, VIEW).join('\n'),
    agendaLines({ runs: [run], waiting: [] }, VIEW).join('\n'),
    runAnswer({ run, tasks, cursor: 1 }, []).text,
    bodyOf({ goal: run.goal, tasks, verify: [] }, 'acme/app'),
  ]) {
    expect(text).toContain('reverted');
    expect(text).not.toMatch(/goal met|Slow/);
  }
});

test.each([undefined, { lines: [] }])('the whole report says that a revert has not landed, with %j', (landing) => {
  const revertedTasks = [{ id: 'pack', by: 'r0/revert-pack' }];
  const run = { ...FIRST, proposal: { commit: 'earlier' }, result: null, revertedTasks };
  const tasks = [
    { ...PACK, isLanded: true },
    { ...revertOf(PACK, 'r0'), finishedIndex: 9 },
  ];
  expect(reportLines({ run, tasks, durationMs: 1, landing }, VIEW).join('\n')).toContain(
    'the revert of pack has not been delivered',
  );
});

test('a result that still has a reverted task is not offered for landing', async () => {
  const { run, tasks } = await readAfter([REVERT], null);
  const lines = [
    ...historyLines(describeRun({ run, tasks }), VIEW),
    ...agendaLines({ runs: [run], waiting: [] }, VIEW),
  ];
  expect(lines.join('\n')).toContain('pack reverted in run r1, which has not landed');
  expect(lines.join('\n')).not.toContain('land r0');
});
