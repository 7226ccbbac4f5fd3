import { describe, expect, test } from 'vitest';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { runPlan } from '#index.ts';
import { landEndedRun } from '#runs/act/land-ended.ts';
import { awaitRevert, type Revert, startRevert } from '#runs/act/revert.ts';
import { planRevert } from '#runs/act/revert-plan.ts';
import { revertSpec } from '#runs/act/revert-task.ts';
import { continuedRuns } from '#runs/result/result-work.ts';
import type { Hosting } from '#surfaces/api/run-hosting.ts';
import type { Work } from '#surfaces/api/work.ts';
import { WHOLE } from '#work/worktree/record/task-commits.ts';
import { findCommitsToRevert } from '#work/worktree/result/revert.ts';
import { commitIn } from '../../../support/worktree/landing.ts';
import { read, TestRepository, write } from '../../../support/worktree/repository.ts';
import type { Script } from '../../work/attempt/worktree-swarm.ts';
import { endedRun, type MergedRun, mergedRun, onFeature, RESULT } from './merged-run.ts';

const noAgent = (): never => {
  throw new Error('git makes this revert');
};

async function revert(hosting: Hosting, name: string): Promise<Revert> {
  const started = await startRevert(hosting.project, await planRevert(hosting.project, name));
  await hosting.idle();
  return awaitRevert(hosting.project, started);
}

describe('in a run that has ended', () => {
  test('a landed task is reverted in a further run, which lands', async () => {
    const tasks = {
      a: { files: { 'a.test.js': "test('parses', () => {});\n" }, subject: 'Add $(touch oops)' },
      b: { files: { b: '' }, dependsOn: ['a'] },
      c: { files: { c: '' }, dependsOn: ['b'] },
      d: { files: { d: '' } },
    };
    const run = await endedRun({ tasks });
    await run.land();
    run.commit({ 'later.txt': '' });
    const hosting = await run.hosting(noAgent);
    const reverted = await revert(hosting, 'a');
    expect(reverted).toMatchObject({
      reverts: 'r1/a',
      isNewRun: true,
      state: 'completed',
      branch: 'main',
      error: null,
    });
    expect(reverted.dependents).toEqual(['r1/b', 'r1/c'].map((id) => ({ id, state: 'completed' })));
    expect([run.files(), run.git('status', '--porcelain')]).toEqual([['b', 'base.txt', 'c', 'd', 'later.txt'], '']);
    const message = run.git('log', '-1', '--format=%B', reverted.commit ?? '');
    expect(message).toMatch(/^Revert "Add \$\(touch oops\)"\n\nThis reverts commit \w{40}\.\n\nRaft-Task: /);
    await expect(revert(hosting, 'a')).rejects.toThrow(`already reverted by ${reverted.taskId}`);
    const first = await (await hosting.project.run('r1')).read();
    expect(first.run.reverted).toEqual({
      tasks: [{ id: 'a', by: reverted.taskId }],
      run: reverted.runId,
      isDelivered: true,
    });
    expect(first.run.revertedTasks).toEqual(first.run.reverted?.tasks);
    expect(first.tasks.flatMap(({ id, revertedBy }) => (revertedBy ? id : []))).toEqual(['a']);
  });

  test.each([
    { why: 'has no changes', id: 'empty', refusal: 'it has merged no changes' },
    { why: 'does not exist', id: 'missing', refusal: 'task missing does not exist' },
  ])('a task that $why cannot be reverted', async ({ id, refusal }) => {
    const run = await mergedRun({ tasks: {} });
    const { log } = run.swarm;
    log.submit('r1/empty');
    log.ok({ kind: 'complete', taskId: 'r1/empty', fence: log.claim('r1/empty') });
    run.finish();
    await expect(revert(await run.hosting(noAgent), id)).rejects.toThrow(refusal);
  });

  test('reverts build on each other, and land with the work but without the base of the first run', async () => {
    const tasks = { a: { files: { a: '' } }, b: { files: { b: '' } }, c: { files: { c: '' } } };
    const run = await endedRun({ before: onFeature, tasks });
    const hosting = await run.hosting(noAgent);
    const first = await hosting.project.run((await revert(hosting, 'a')).runId ?? '');
    // Release 0.3.0 did not store which run is continued.
    const settings = first.record.settings.replace('"continues"', '"unknown"');
    expect(await continuedRuns(hosting.context, { ...first.record, settings })).toEqual(['r1']);

    const { branch, next, runId } = await revert(hosting, 'b');
    expect(next).toContain(`land ${runId}`);
    expect([run.files(branch), run.files()]).toEqual([['base.txt', 'c', 'wip.txt'], ['base.txt']]);
    await landEndedRun(await hosting.project.run(runId ?? ''), { into: 'main' });
    expect(run.files()).toEqual(['base.txt', 'c']);
    expect((await hosting.project.run(first.id)).record.reverted).toEqual({ tasks: [], run: runId, isDelivered: true });
  });

  test.each([[[]], [['-x']]])('a commit that the user has picked %j before the landing is reverted', async (flags) => {
    const run = await endedRun({ tasks: { a: { files: { a: '' } }, b: { files: { b: '' } } } });
    run.git('cherry-pick', ...flags, RESULT);
    await run.land();
    expect(await revert(await run.hosting(noAgent), 'b')).toMatchObject({ branch: 'main', error: null });
    expect(run.files()).toEqual(['a', 'base.txt']);
  });

  test('a program reverts all commits of a task with `history: merge`', async () => {
    const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
    const { folder, git, top } = repository;
    const called: string[] = [];
    const executor: Work = ({ taskId, worktree }) => {
      const path = worktree?.path ?? '/nonexistent';
      called.push(taskId);
      commitIn(repository, path, { [`${taskId}.first`]: '' });
      write(path, { [taskId]: '' });
      return 'written';
    };
    const tasks = [
      { id: 'a', prompt: 'Write.' },
      { id: 'b', prompt: 'Write.', dependsOn: ['a'] },
    ];
    const options = {
      cwd: top,
      dir: `${folder}/.raft-manager`,
      agents: 1,
      executor,
      into: 'main',
      history: 'merge',
    } as const;
    const run = await runPlan({ workspace: 'worktree', tasks }, options);
    await run.result();
    expect(await run.revert('a')).toMatchObject({ branch: 'main', dependents: ['b'] });
    expect([git('ls-tree', '--name-only', 'main'), called]).toEqual(['b\nb.first\nbase.txt', ['a', 'b']]);
    expect(git('log', '-1', '--format=%s', 'main')).toMatch(/^Merge task revert-a: "Revert "/);
    await expect(run.revert('a')).rejects.toMatchObject({ code: 'WRONG_STATE' });
  });
});

describe('in a running run', () => {
  const CONFLICTING = { a: { files: { 'base.txt': 'a\n' } }, b: { files: { 'base.txt': 'b\n' } } };

  /** Without `agent`, the revert is a command. `base`: the user's latest commit. */
  async function revertIn(
    run: MergedRun,
    id: string,
    { agent, ...worktree }: { agent?: Script } & Partial<WorktreeSpec> = {},
  ) {
    const [task, spec] = [(await run.store.tasks()).find((one) => one.id === id), await run.store.spec(id)];
    if (task?.commit == null || spec?.worktree === undefined) throw new Error(`${id} is not merged`);
    const found = await findCommitsToRevert(run.repository.place, [
      { taskId: id, commit: task.commit, part: WHOLE, worktree: spec.worktree },
    ]);
    const reverted = { ...found, items: [], task, spec: { ...spec, worktree: { ...spec.worktree, ...worktree } } };
    await run.work(revertSpec(reverted, { hasAgent: agent !== undefined, taken: new Set() }), agent ?? noAgent);
    return (await run.store.tasks()).at(-1);
  }

  test('a revert that fails verify is parked if there is no agent', async () => {
    const run = await mergedRun({ verify: 'test -e b.txt' });
    expect(await revertIn(run, 'b')).toMatchObject({
      state: 'parked',
      reason: expect.stringMatching(/test -e b.txt" failed/),
    });
  });

  test('a revert that conflicts is parked if there is no agent, and can be retried after the later revert', async () => {
    const run = await mergedRun({ tasks: CONFLICTING });
    const reason = expect.stringMatching(/^the revert conflicts.*base\.txt/);
    expect(await revertIn(run, 'a')).toMatchObject({ state: 'parked', reason });
    await revertIn(run, 'b', { base: run.commit({ 'later.txt': '' }) });
    await run.swarm.execute({ kind: 'retry', taskId: 'r1/revert-a' });
    expect(await run.swarm.settled()).toMatchObject({ 'revert-a': { merged: true } });
    expect(run.git('diff', '--name-only', 'main', RESULT)).toBe('');
  });

  test('an agent gets a revert that conflicts, until no markers remain', async () => {
    const run = await mergedRun({ tasks: CONFLICTING });
    const agent: Script = ({ cwd }, round) => {
      if (round > 1) write(cwd, { 'base.txt': 'resolved\n' });
      return 'Resolved.';
    };
    await revertIn(run, 'a', { agent });
    expect(run.swarm.told.get('revert-a')?.join()).toMatch(/conflicts with later work.*markers remain/s);
    expect(run.git('log', '-1', '--format=%s', RESULT)).toBe('Revert "Add a"');
    expect(run.git('show', `${RESULT}:base.txt`)).toBe('resolved');
  });

  test('an agent is told of the earlier commits that a conflict has kept git from reverting', async () => {
    const run = await mergedRun({
      tasks: { first: { files: { x: '' } }, other: { files: { y: '' } }, ...CONFLICTING },
    });
    const [first] = await run.store.tasks();
    const agent: Script = ({ cwd }) => {
      write(cwd, { 'base.txt': 'resolved\n' });
      return 'Resolved.';
    };
    const commitOf = async (id: string) => (await run.store.tasks()).find((task) => task.id === id).commit;
    const worktree = {
      ...(await run.store.spec('a')).worktree,
      reverts: await commitOf('a'),
      revertsAlso: [first.commit],
    };
    await run.work({ id: 'revert', title: 'Revert', prompt: 'Revert.', worktree }, agent);
    expect(run.swarm.told.get('revert')[0]).toContain(`undo their changes by editing the files: ${first.commit}\n`);
  });

  const reviewsIn = (run: MergedRun, id: string) => run.swarm.log.task(`r1/${id}`).reviews?.length ?? 0;

  test('a revert that git has made alone is not reviewed', async () => {
    const run = await mergedRun();
    expect(await revertIn(run, 'a', { agent: noAgent, review: {} })).toMatchObject({ merged: true });
    expect([reviewsIn(run, 'revert-a'), run.swarm.calls]).toEqual([0, []]);
  });

  test.each([
    { why: 'conflicts', plan: { tasks: CONFLICTING } },
    { why: 'fails verify', plan: { verify: 'test -e a.txt || grep -q repaired base.txt' } },
  ])('a revert that $why is reviewed after its agent has changed it', async ({ plan }) => {
    const run = await mergedRun(plan);
    const agent: Script = ({ consultation, cwd }) => {
      if (consultation !== undefined) return { structured: { verdict: 'approve', summary: 'fine', comments: [] } };
      write(cwd, { 'base.txt': 'repaired\n' });
      return 'Repaired.';
    };
    expect(await revertIn(run, 'a', { agent, review: {} })).toMatchObject({ merged: true });
    expect(reviewsIn(run, 'revert-a')).toBe(1);
  });

  /** A run in which `a` and then `b` have added an entry to `log.md`, whose merge driver is `name`. */
  function withDriver({ command, name }: { name: string; command?: string }, entriesOfB: string): Promise<MergedRun> {
    const before = (repository: TestRepository): undefined => {
      if (command !== undefined) repository.git('config', `merge.${name}.driver`, command);
      repository.commit({ '.gitattributes': `log.md merge=${name}\n`, 'log.md': 'old\n' });
    };
    return mergedRun({
      before,
      tasks: { a: { files: { 'log.md': 'old\na\n' } }, b: { files: { 'log.md': entriesOfB } } },
    });
  }

  test('an agent gets the conflict that `merge=union` would hide, and its work is reviewed', async () => {
    const run = await withDriver({ name: 'union' }, 'old\na and b\n');
    const agent: Script = ({ consultation, cwd }) => {
      if (consultation !== undefined) return { structured: { verdict: 'approve', summary: 'fine', comments: [] } };
      expect(read(cwd, 'log.md')).toBe('old\n<<<<<<< ours\na and b\n||||||| base\na\n=======\n>>>>>>> theirs\n');
      write(cwd, { 'log.md': 'old\nb\n' });
      return 'Resolved.';
    };
    await revertIn(run, 'a', { agent, review: {} });
    expect([run.git('show', `${RESULT}:log.md`), reviewsIn(run, 'revert-a')]).toEqual(['old\nb', 1]);
  });

  test.each([
    { why: 'keeps our side', name: 'ours', command: 'true', log: 'old\na and b\n' },
    { why: 'keeps our side of a binary file', name: 'ours', command: 'true', log: 'b\0' },
    { why: 'forbids every merge', name: 'never', command: 'false', log: 'b\nold\na\n' },
  ])('a revert conflicts under a driver that $why', async ({ log, ...driver }) => {
    const reason = expect.stringMatching(/^the revert conflicts.*Files: log\.md$/);
    expect(await revertIn(await withDriver(driver, log), 'a')).toMatchObject({ state: 'parked', reason });
  });

  test.each([
    { why: 'replace with the earlier file', name: 'Take.theirs', command: 'cp %B %A', log: 'b\nold\na\n' },
    { why: 'leave beside its neighbour', name: 'union', log: 'old\na\nb\n' },
  ])('git alone reverts a line that a driver would $why', async ({ log, ...driver }) => {
    const run = await withDriver(driver, log);
    await revertIn(run, 'a', { agent: noAgent, review: {} });
    expect([run.git('show', `${RESULT}:log.md`), run.swarm.calls]).toEqual([log.replace('a\n', '').trim(), []]);
  });

  test('a later attempt submits the revert of an earlier one without an agent or a reviewer', async () => {
    const run = await mergedRun();
    const { log } = run.swarm;
    run.swarm.beforeCommand = (command) => {
      if (command.kind !== 'enqueue') return;
      run.swarm.beforeCommand = () => undefined;
      const { phase } = log.task(command.taskId);
      const renewedAt = 'lease' in phase ? phase.lease.renewedAt : 0;
      log.ok({ kind: 'expire', taskId: command.taskId, fence: command.fence, renewedAt });
    };
    expect(await revertIn(run, 'a', { agent: noAgent, review: {} })).toMatchObject({ merged: true, attempts: 2 });
    expect([reviewsIn(run, 'revert-a'), run.swarm.calls]).toEqual([0, []]);
    expect(run.git('log', '-1', '--format=%s', RESULT)).toBe('Revert "Add a"');
  });

  test('a revert is made by git even if new commits of the user conflict with the result', async () => {
    const run = await mergedRun({ tasks: { a: CONFLICTING.a, b: { files: { b: '' } } } });
    await revertIn(run, 'b', { agent: noAgent, base: run.commit({ 'base.txt': 'by the user\n' }) });
    expect([run.files(RESULT), run.git('show', `${RESULT}:base.txt`), run.swarm.calls]).toEqual([
      ['base.txt'],
      'a',
      [],
    ]);
  });
});
