/** The landing with which the starting machine delivers what a stand-in has finished. */
import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { landEndedRun } from '#runs/act/land-ended.ts';
import { landOnce } from '#runs/land/land-once.ts';
import { landingOf } from '#runs/land/landing-outcome.ts';
import { keepsTarget } from '#runs/prepare/continuation.ts';
import { addFollowUp } from '../../../support/runs/follow-up.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type MergedRun, mergedRun, onFeature, type Plan, RESULT } from './merged-run.ts';

const CRITERION = { id: 'c1', text: 'It works.' };

/** A run that has finished with its goal met, and has not landed. */
async function checkedRun(plan: Plan = {}): Promise<MergedRun> {
  const run = await mergedRun({ goal: { criteria: [CRITERION], assumptions: [], tester: {} }, ...plan });
  const { log } = run.swarm;
  log.submit({ id: 'r1/check', prompt: 'Check', role: { name: 'tester' }, worktree: run.worktree() });
  log.register('tester', { runKey: 'r1', capabilities: [PROMPT_WORK, WORKTREE_WORK] });
  const { assigned } = log.ok({ kind: 'assign', assignments: [{ taskId: 'r1/check', instanceId: 'tester' }] });
  const commit = run.git('rev-parse', RESULT);
  const criteria = [{ ...CRITERION, status: 'met', evidence: 'ran it' }];
  const check = { commit, tree: commit, criteria, uncovered: [], resolvedConcerns: [] };
  log.ok({
    kind: 'complete',
    taskId: 'r1/check',
    fence: assigned[0]?.fence,
    result: { status: 'done', summary: '', check },
  });
  run.finish();
  return run;
}

/** A run that has finished after its check was dropped. */
async function uncheckedRun(): Promise<MergedRun> {
  const run = await mergedRun({ goal: { criteria: [CRITERION], assumptions: [], tester: {} } });
  run.swarm.log.submit({ id: 'r1/check', prompt: 'Check', role: { name: 'tester' }, worktree: run.worktree() });
  run.swarm.log.ok({ kind: 'cancel', taskId: 'r1/check' });
  run.finish();
  return run;
}

const landUnasked = async (run: MergedRun) => landingOf(await landOnce(run.context, run.store, { by: 'returned' }));

function commitOnResult(run: MergedRun): void {
  run.git('switch', '--quiet', RESULT);
  run.commit({ 'user.txt': '' });
  run.git('switch', '--quiet', 'main');
}

test.each<{ why: string; plan?: Plan; change(run: MergedRun): unknown }>([
  { why: 'the target has moved', change: (run) => run.commit({ 'user.txt': '' }) },
  { why: 'the user has added to the result', change: commitOnResult },
  {
    why: 'the target lacks a commit with which the goal was met',
    plan: { before: onFeature },
    change: () => undefined,
  },
])('a result stays as it was checked if $why, until the user lands it', async ({ change, plan }) => {
  const run = await checkedRun(plan);
  change(run);
  const before = run.git('rev-parse', 'main', RESULT);
  expect((await landUnasked(run)).lines.slice(-2)).toEqual([
    expect.stringMatching(/main was not updated: the goal was met in \w{12}, but the target or the result has changed/),
    'to land it without checking the goal again: raft-manager land r1',
  ]);
  expect(run.git('rev-parse', 'main', RESULT)).toBe(before);
  expect((await run.land()).lines).toContainEqual(expect.stringMatching(/^warning: the goal was met in/));
  expect(run.files()).toContain('b.txt');
});

test('a host that was replaced during its landing does not land a run that was cancelled since', async () => {
  const run = await mergedRun();
  const lander = await run.lander();
  run.swarm.log.ok({ kind: 'close-run', ...run.resume() });
  run.resume();
  run.swarm.log.ok({ kind: 'cancel-run', runId: 'r1' });
  expect(landingOf(await lander.cleanUp(await lander.land('complete'), 'complete')).lines.slice(-2)).toEqual([
    `merged 2 of 2 tasks into ${RESULT}, but main was not updated: the run was cancelled`,
    'to land the merged work: raft-manager land r1',
  ]);
  expect(run.history()).toEqual([]);
  expect(await run.land()).toMatchObject({ into: 'main' });
});

test.each<{ why: string; ended(): Promise<MergedRun>; kind: string }>([
  { why: 'an open goal', ended: uncheckedRun, kind: 'goal-open' },
  { why: 'a goal that was met before the target moved', ended: checkedRun, kind: 'goal-outdated' },
])('a replaced host does not land a run that has ended with $why', async ({ ended, kind }) => {
  const run = await ended();
  run.commit({ 'user.txt': '' });
  expect(await (await run.lander()).land('complete')).toMatchObject({ refusal: { kind } });
  expect(run.history()).toEqual(['user']);
});

test('the commit that was checked lands', async () => {
  const run = await checkedRun();
  expect(await landUnasked(run)).toMatchObject({ into: 'main' });
});

test('an error before the landing begins is recorded for the user', async () => {
  const run = await checkedRun();
  await expect(landOnce(run.context, run.store, { into: RESULT, by: 'returned' })).rejects.toThrow('result itself');
  expect((await run.store.run()).result?.error).toContain('result itself');
});

test('a result without a goal lands on a target that has moved', async () => {
  const run = await mergedRun();
  run.finish();
  run.commit({ 'user.txt': '' });
  await landUnasked(run);
  expect(run.history()).toEqual(['user', 'a', 'b']);
});

test('a result that the user has updated and landed in another clone lands here too', async () => {
  const run = await checkedRun();
  const pulled = run.commit({ 'user.txt': '' });
  await run.land();
  run.git('reset', '--quiet', '--hard', pulled);
  await landUnasked(run);
  expect(run.history()).toEqual(['user', 'a', 'b']);
});

const STAND_IN = { sharing: { host: 'beta', standsInFor: 'alpha' } };
const AS_PULL_REQUEST: Plan = { before: () => ({ pullRequest: { remote: 'origin', base: 'main' } }) };

test.each<{ why: string; plan?: Plan; differs?: object; keeps: boolean }>([
  { why: 'its host could not land it', keeps: false },
  { why: 'a stand-in has finished it', differs: STAND_IN, keeps: false },
  { why: 'it has landed', differs: { result: { into: 'main' } }, keeps: true },
  { why: 'a stand-in could not open its pull request', plan: AS_PULL_REQUEST, differs: STAND_IN, keeps: true },
  {
    why: 'the user has opened a pull request, and follows it',
    differs: { follow: { state: 'following' } },
    keeps: true,
  },
])('a later run keeps the target of a run that has met its goal if $why: $keeps', async ({ differs, keeps, plan }) => {
  const run = await checkedRun(plan);
  expect(keepsTarget(run.context, { ...(await run.store.run()), ...differs } as RunJson)).toBe(keeps);
});

test('a follow-up leaves a result that has not landed to the user, and prints the command', async () => {
  const run = await checkedRun();
  run.commit({ 'user.txt': '' });
  const hosting = await run.hosting(({ worktree }) => {
    write(worktree?.path ?? '/nonexistent', { 'more.txt': '' });
    return 'done';
  });
  const { runId, warnings } = await addFollowUp(hosting.project, { task: 'r1/a', text: 'More.' });
  expect(warnings).toEqual([expect.stringMatching(`^main will not be updated: .* land ${runId} --into main$`)]);
  await hosting.idle();
  expect(run.history()).toEqual(['user']);
  await landEndedRun(await hosting.project.run(runId ?? ''), { into: 'main' });
  expect(run.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'more.txt', 'user.txt']);
});
