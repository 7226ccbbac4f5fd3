/** The landing of a backlog in several parts. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { addRemote } from '../../../support/worktree/queue.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type BacklogPlan, type BacklogRun, backlogRun } from './backlog-run.ts';
import { type MergedRun, onFeature, RESULT } from './merged-run.ts';
import { proposed } from './proposed-backlog.ts';

const RESUME = 'raft-manager runs resume r1';
const AS_MERGES: BacklogPlan = { worktree: { history: 'merge' } };

const reset = (run: MergedRun) => run.git('reset', '--quiet', '--hard', run.base);
const revert = (run: MergedRun) => run.git('revert', '--no-edit', 'main');

function amend({ git }: MergedRun): void {
  git('mv', 'a.txt', 'amended.txt');
  git('commit', '--quiet', '--amend', '--no-edit');
}

function squash(run: MergedRun): void {
  run.git('reset', '--quiet', '--soft', run.base);
  run.commit({ 'a.txt': 'edited\n' });
}

const withRemote =
  (settings: object): BacklogPlan['before'] =>
  (repository) => {
    addRemote(repository);
    return settings;
  };

const branchesOf = (run: MergedRun) => run.refs().filter((ref) => ref.startsWith('refs/heads/raft/'));

test('each part lands once with its setup, and the branches stay until the last has', async () => {
  const files = { a: { 'package.json': '{}' }, b: { 'package-lock.json': '{}' } };
  const backlog = await backlogRun({ files, worktree: { setup: 'true' } });
  const { run } = backlog;
  run.commit({ 'before.txt': '' });
  expect((await backlog.host()).lines).toEqual([
    'merged 1 of 2 tasks into main: the finished part has landed, and the rest follows when it is done',
    'dependency files changed; run setup at the top of your checkout of main:',
    '  true',
  ]);
  expect(branchesOf(run)).toContain('refs/heads/raft/r1/task/b');
  expect((await backlog.resume()).lines).toEqual([
    'an earlier part of the run has landed on main',
    'nothing was merged since',
  ]);
  run.commit({ 'between.txt': '' });
  expect(await backlog.resume('approve')).toMatchObject({ into: 'main', setup: 'true' });
  expect(run.history()).toEqual(['user', 'a', 'user', 'b']);
  expect([backlog.judged, branchesOf(run)]).toEqual([['item-a', 'item-b'], []]);
});

test.each<{ why: string; plan?: BacklogPlan; change(run: MergedRun): unknown; files: string }>([
  { why: 'reset it away', change: reset, files: 'b.txt' },
  {
    why: 'reverted it, and its verify fails',
    plan: { verify: { a: 'test -f a.txt' } },
    change: revert,
    files: 'b.txt',
  },
  { why: 'amended it', change: amend, files: 'amended.txt b.txt' },
  { why: 'squashed and edited it', change: squash, files: 'a.txt b.txt' },
  { why: 'reset its merge commit away', plan: AS_MERGES, change: reset, files: 'b.txt' },
  {
    why: 'amended it, in a run with a remote',
    plan: { before: withRemote({ remote: 'origin' }) },
    change: amend,
    files: 'amended.txt b.txt',
  },
])('the rest lands without the first part if the user has $why', async ({ change, files, plan }) => {
  const backlog = await backlogRun(plan);
  const { run } = backlog;
  await backlog.host();
  change(run);
  const before = run.history();
  const { into, lines } = await backlog.resume('approve');
  expect([into, backlog.files()], lines.join('\n')).toEqual(['main', files]);
  expect(await backlog.outcomes()).toBe(files === 'b.txt' ? 'reverted done' : 'done done');
  expect(new Set(run.history().slice(before.length))).toEqual(new Set(['b']));
  expect([backlog.judged, branchesOf(run)]).toEqual([['item-a', 'item-b'], []]);
});

test.each<{ why: string; plan?: BacklogPlan }>([{ why: 'linear' }, { why: 'merge', plan: AS_MERGES }])(
  'tasks that have waited bring back neither a base that was left out nor a part that was removed: $why',
  async ({ plan }) => {
    const backlog = await backlogRun({ ...plan, before: onFeature, waiting: ['b', 'c'] });
    const { git } = backlog.run;
    git('switch', '--quiet', 'main');
    const start = backlog.run.commit({ 'user.txt': '' });
    await backlog.host();
    git('reset', '--quiet', '--hard', start);
    expect([(await backlog.resume('approve')).lines.join('\n'), backlog.files()]).toEqual([
      expect.stringContaining('the rest follows'),
      'b.txt user.txt',
    ]);
    const { lines } = await backlog.resume('approve', 'c');
    expect(backlog.files(), lines.join('\n')).toBe('b.txt c.txt user.txt');
  },
);

test('the rest does not land if it needs a part that was removed, unless the user asks for both', async () => {
  const backlog = await backlogRun({ verify: { b: 'test -f a.txt' } });
  await backlog.host();
  reset(backlog.run);
  expect((await backlog.resume('approve')).lines).toContainEqual(
    expect.stringMatching(/land r1 --into main --with-base$/),
  );
  expect(backlog.files()).toBe('');
  await backlog.run.land({ withBase: true });
  expect(backlog.files()).toBe('a.txt b.txt');
});

describe('a part that cannot land', () => {
  test('lands with the printed resume, without another tester', async () => {
    const backlog = await backlogRun();
    const { top } = backlog.run.repository;
    write(top, { 'a.txt': 'mine' });
    expect((await backlog.host()).lines.at(-1)).toBe(
      `commit, stash (with -u) or move these files, then run: ${RESUME}`,
    );
    rmSync(join(top, 'a.txt'));
    await backlog.resume();
    expect([backlog.files(), backlog.judged]).toEqual(['a.txt', ['item-a']]);
  });

  test('waits for the task that resolves its conflict, and counts as landed after a merge by hand', async () => {
    const backlog = await backlogRun();
    const { run } = backlog;
    run.commit({ 'a.txt': 'user\n' });
    expect((await backlog.host({ agent: () => '' })).lines.join('\n')).toMatch(
      /and task land is.*task drop \S+\/land$/s,
    );
    run.git('merge', '--quiet', '--no-edit', '--strategy-option=ours', RESULT);
    expect((await backlog.resume('drop', 'land')).record).toMatchObject({ part: { into: 'main' } });
  });

  test('says that advice for an ended run needs a cancel first', async () => {
    const backlog = await backlogRun({ before: onFeature, verify: { a: 'test -f wip.txt' } });
    const { lines } = await backlog.host();
    expect(lines[1]).toBe('first finish the run, or give up its remaining tasks: raft-manager runs cancel r1');
  });

  test('says why if no tester has judged it', async () => {
    const { run } = await backlogRun();
    expect((await run.host()).lines[0]).toMatch(/main was not updated: the goal was not checked$/);
  });

  test('is left to the starting machine by a stand-in', async () => {
    const backlog = await backlogRun();
    expect((await backlog.host({ isStandIn: true })).lines.at(-1)).toBe(`to land it now from any clone: ${RESUME}`);
    expect(backlog.files()).toBe('');
  });
});

test('a part that has reached the target just before a crash is not judged again', async () => {
  const backlog = await backlogRun();
  const { swarm } = backlog.run;
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'land-run') throw new Error('crashed');
  };
  await expect(backlog.host()).rejects.toThrow('crashed');
  swarm.beforeCommand = () => undefined;
  expect([backlog.files(), (await backlog.run.store.run()).landedPart]).toEqual(['a.txt', undefined]);
  await backlog.resume('approve');
  expect([backlog.run.history(), backlog.judged]).toEqual([
    ['a', 'b'],
    ['item-a', 'item-b'],
  ]);
});

test.each<{ why: string; end(backlog: BacklogRun): ReturnType<BacklogRun['host']> }>([
  { why: 'drops the rest', end: (backlog) => backlog.resume('drop') },
  {
    why: 'cancels the run, and lands it',
    end: ({ run }) => {
      run.swarm.log.ok({ kind: 'cancel-run', runId: 'r1' });
      return run.land();
    },
  },
])('nothing more lands if the user resets the first part away and $why', async ({ end }) => {
  const backlog = await backlogRun();
  await backlog.host();
  reset(backlog.run);
  expect((await end(backlog)).lines.at(-1)).toBe(
    'the finished part has landed on main, and nothing else is left to land',
  );
  expect([backlog.files(), (await backlog.run.store.run()).result?.into]).toEqual(['', 'main']);
  expect(await backlog.outcomes()).toBe('reverted unmet');
});

test('an item that the user restores on the target is done again', async () => {
  const backlog = await backlogRun();
  await backlog.host();
  for (const outcomes of ['reverted pending', 'done pending']) {
    revert(backlog.run);
    await backlog.resume();
    expect(await backlog.outcomes()).toBe(outcomes);
  }
});

describe('after the pull request of the first part is squashed', () => {
  test('the next one has only the rest, as it was judged', async () => {
    const { backlog, closes, maintainer } = await proposed({ files: { b: { 'a.txt': 'a and b\n' } } });
    maintainer('squash');
    expect((await backlog.resume('approve')).lines.at(-1)).toMatch(/^opened pull request/);
    const checked = (await backlog.run.store.run()).goal?.check?.commit;
    expect(maintainer(`git rev-parse ${checked} ${checked}^`)).toBe(maintainer(`git rev-parse origin/${RESULT} main`));
    expect([backlog.judged, closes()]).toEqual([['item-a', 'item-b'], ['Closes #2']]);
  });

  test('none is opened if the rest is dropped', async () => {
    const { backlog, maintainer } = await proposed();
    maintainer('squash; revert');
    expect((await backlog.resume('drop')).lines.at(-1)).toMatch(/is merged, and has all the work$/);
  });
});

test("the rest joins a reviewer's commit on the pull request, and is judged with it", async () => {
  const { backlog, changes, maintainer } = await proposed();
  maintainer('review; echo >note.txt; save');
  await backlog.resume('approve');
  const checked = (await backlog.run.store.run()).goal?.check?.commit;
  expect([changes(), checked]).toEqual(['A a.txt A b.txt A note.txt', maintainer(`git rev-parse origin/${RESULT}`)]);
});
