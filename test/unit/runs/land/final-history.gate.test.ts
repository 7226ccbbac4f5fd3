import { expect, test } from 'vitest';
import { commandFor } from '#domain/task/decision.ts';
import { isRevert } from '#domain/task/reverts.ts';
import { describeAnswer } from '#runs/act/item-follow-up.ts';
import { awaitRevert, startRevert } from '#runs/act/revert.ts';
import { planRevert } from '#runs/act/revert-plan.ts';
import { selectWork } from '#runs/act/revert-target.ts';
import { revertSpec } from '#runs/act/revert-task.ts';
import { readNamedPatch } from '#runs/inspect/task-patch.ts';
import { Project } from '#runs/project/project.ts';
import { historyLines } from '#surfaces/cli/view/runs.ts';
import { describeRun } from '#views/history.ts';
import { installHooks } from '../../../support/worktree/message-hooks.ts';
import { addRemote } from '../../../support/worktree/queue.ts';
import { read } from '../../../support/worktree/repository.ts';
import { signCommits } from '../../../support/worktree/signer.ts';
import { type FoldedNight, foldedNight, type NightPlan } from './folded-night.ts';
import { RESULT } from './merged-run.ts';

/** i1 needs a repair, i2 stays unmet although it is repaired, and i3 and i4 are right at once. */
const MIXED: NightPlan = { tasks: { a: ['i1', 'i2', 'i3'], b: ['i4'] }, repaired: ['i1', 'i2'], unmet: ['i2'] };
const FOLDED = ['feat: add a sound i1, +i1 sound', 'feat: add i3, +i3 added', 'feat: add i4, +i4 added'];

/** The commits that the log names for the items that are done. */
async function listNamedCommits({ run }: FoldedNight) {
  const { items } = (await run.store.run()).goal;
  return items.flatMap(({ commits, state }) => (state === 'done' ? commits.map(({ commit }) => commit) : []));
}

test('each item lands as one signed commit of the judged files, and the removed work stays reachable', async () => {
  const night = await foldedNight({
    ...MIXED,
    before: (repository) => {
      installHooks(repository, { 'commit-msg': 'echo "Change-Id: I$(git hash-object "$1")" >>"$1"' });
      signCommits(repository);
    },
  });
  const { git, store } = night.run;
  const observe = (ref: string) => [
    git('rev-parse', `${ref}^{tree}`),
    read(night.run.repository.folder, 'verified'),
    night.judged.length,
    git('log', '--reverse', '--format=%(trailers:key=Change-Id)', `${night.run.base}..${ref}`).split('\n', 1),
  ];
  let judged: unknown;
  const printed = await night.host(() => {
    judged = observe(RESULT);
  });
  expect([night.history(), observe('main')], printed).toEqual([FOLDED, judged]);
  expect(git('log', '--format=raw', 'main~3..main').match(/^gpgsig/gm)).toHaveLength(3);
  const helpers = git('log', '-1', '--format=%(trailers:key=Assisted-by,valueonly)', 'main~2');
  expect(helpers.split('\n').sort()).toEqual(['feat: add', 'fix: repair']);
  expect(await listNamedCommits(night)).toEqual(git('rev-list', '--reverse', 'main~3..main').split('\n'));
  expect((await store.run()).goal).toMatchObject({ check: { commit: git('rev-parse', 'main') } });

  git('reflog', 'expire', '--expire=now', '--all');
  git('gc', '--quiet', '--prune=now');
  const { project } = await night.run.hosting(() => ({ failed: 'no agent is needed' }));
  const added = async (name: string) =>
    (await readNamedPatch(project, name, { destination: 'other' })).text.match(/^\+i.*/gm);
  expect([await added('i1'), await added('a'), await added('i2')]).toEqual([
    ['+i1 sound', '+i1 sound'],
    ['+i1 sound', '+i3 added', '+i1 sound', '+i3 added'],
    ['+i2 added', '+i2 added', '+i2 sound', '+i2 sound'],
  ]);
  await expect(planRevert(project, 'repair')).rejects.toThrow(/folded into the commit of i1.*task revert r1\/i1$/);
  const run = await project.run('r1');
  const item = run.record.goal.items[1];
  const { prompt } = await describeAnswer({ first: run, item, run }, 'Try again.');
  const shown = prompt.match(/(?<=^git ).*/gm).map((command) => git(...command.split(' ')));
  expect(shown.join('\n').match(/^\+i.*/gm)).toEqual(['+i2 added', '+i2 added', '+i2 sound', '+i2 sound']);
});

test.each<{ why: string; plan?: Partial<NightPlan>; isLate?: true }>([
  { why: 'before the check' },
  { why: 'after the last verdict, when `land` is needed', isLate: true },
  {
    why: 'in a run with a remote, which also keeps the removed work',
    plan: { before: (repository) => addRemote(repository) && { remote: 'origin' } },
  },
])('the items follow a commit that the user has made $why', async ({ isLate, plan }) => {
  const night = await foldedNight({ ...MIXED, ...plan });
  const { git } = night.run;
  const commit = () => night.run.commit({ 'user.txt': '' });
  if (!isLate) commit();
  const printed = await night.host(isLate && commit);
  if (isLate) await night.run.land();
  expect(night.history(), printed).toEqual(['user', ...FOLDED]);
  expect(await listNamedCommits(night)).toEqual(git('rev-list', '--reverse', 'main~3..main').split('\n'));
  expect(git('ls-remote', plan ? 'origin' : '.', 'refs/raft-removed/r1/*').split('\n')).toEqual([expect.any(String)]);
});

test('a part that has landed is not rewritten with the rest', async () => {
  const night = await foldedNight({ ...MIXED, held: ['b'] });
  const { git, swarm } = night.run;
  const printed = await night.host();
  expect(night.history(), printed).toEqual(FOLDED.slice(0, 2));
  const landed = git('rev-parse', 'main');
  night.run.resume();
  await swarm.execute(commandFor('r1/b', { choice: 'approve' }, 'user'));
  await swarm.settled();
  const again = await night.host();
  expect([night.history(), git('rev-parse', 'main^')], again).toEqual([
    [...FOLDED.slice(0, 2), 'feat: add i4'],
    landed,
  ]);
});

test('an item of a commit that could not be divided is shown and reverted only with its task', async () => {
  const night = await foldedNight({ tasks: { a: ['i1', 'i2'] }, isShared: true });
  await night.host();
  const { context, project } = await night.run.hosting(() => ({ failed: 'nothing runs' }));
  const warnings: string[] = [];
  await readNamedPatch(new Project({ ...context, warn: (text) => warnings.push(text) }), 'i1', {
    destination: 'other',
  });
  expect(warnings).toEqual([expect.stringContaining('include those of i2')]);
  await expect(planRevert(project, 'i1')).rejects.toThrow(
    /shares commit \w+ with i2.*run: raft-manager task revert r1\/a/,
  );
});

test('a commit from which a coder has removed an item has a message for the items that stay', async () => {
  const night = await foldedNight({ tasks: { a: ['i1', 'i2'] }, unmet: ['i2'], isShared: true });
  const printed = await night.host();
  expect([night.history(), night.run.files()], printed).toEqual([
    ['feat: add i1, +i1 added'],
    ['base.txt', 'i1', 'notes.md'],
  ]);
  expect(night.run.git('log', '-1', '--format=%B', 'main')).not.toContain('i2');
});

test.each([
  { why: 'one that is needed takes the other along', unmet: ['i1'], kept: ['groundwork', 'i3'] },
  { why: 'the last takes the groundwork along', unmet: ['i1', 'i3'], kept: [] },
])('of the items that are taken out, $why', async ({ kept, unmet }) => {
  const night = await foldedNight({ tasks: { a: ['i1', 'i2', 'i3'], b: ['i4', 'i5'] }, needs: { i2: 'i1' }, unmet });
  const printed = await night.host();
  const subjects = night.history().map((commit) => /add (\w+)/.exec(commit)[1]);
  expect(subjects, printed).toEqual([...kept, 'groundwork', 'i4', 'i5']);
  expect(night.run.files().includes('a-base')).toBe(kept.length > 0);
  expect((await night.run.store.run()).goal.items[1]).toMatchObject({
    state: 'unmet',
    takenOutBy: 'take-out',
    reason: 'It needs i1, which was taken out.',
  });
});

test('groundwork leaves the history with the second of two items that are taken out and reverted', async () => {
  const night = await foldedNight({ tasks: { a: ['i1', 'i2'], b: ['i3', 'i4'] }, needs: {}, unmet: ['i1'] });
  const { run } = night;
  const printed = await night.host(async () => {
    const [record, tasks] = [
      await run.store.run(),
      (await run.store.tasks()).map((task) => ({ ...task, id: `r1/${task.id}` })),
    ];
    if (tasks.some(isRevert)) return;
    const target = selectWork({ run: { record }, item: record.goal.items[1] }, tasks);
    const commits = target.commits.map(({ commit }) => commit).reverse();
    const reverted = { ...target, commits, spec: await run.store.spec('a'), subject: 'Revert' };
    await run.work(revertSpec(reverted, { hasAgent: true, taken: new Set() }), () => ({ outcome: 'failed' }));
    await night.settle();
  });
  expect(night.history(), printed).toEqual([
    'feat: add groundwork',
    'feat: add i3, +i3 added',
    'feat: add i4, +i4 added',
  ]);
});

test('a host that dies when the fold is in the log is followed by one that lands it', async () => {
  const night = await foldedNight(MIXED);
  const beforeClose = () => night.settle();
  await expect(night.run.host({ beforeClose, crashAfter: 'decide-merge' })).rejects.toThrow('crashed');
  const judged = [...night.judged];
  night.run.resume();
  await (await night.run.lander()).recover();
  const printed = await night.host();
  expect([night.history(), night.judged], printed).toEqual([FOLDED, judged]);
});

test('git reverts an item whose neighbours have added the next lines, and a task with a revert for each item', async () => {
  const night = await foldedNight({ tasks: { a: ['i1', 'i2', 'i3'], b: ['i4'] }, into: null });
  const { git } = night.run;
  await night.settle();
  night.run.finish();
  night.run.commit({ 'user.txt': '' });
  await night.run.land({ into: 'main' });
  const [i1, i2, i3] = await listNamedCommits(night);
  const hosting = await night.run.hosting(() => ({ failed: 'git makes these reverts' }));
  for (const name of ['i2', 'a']) {
    const started = await startRevert(hosting.project, await planRevert(hosting.project, name));
    await hosting.idle();
    expect(await awaitRevert(hosting.project, started)).toMatchObject({ branch: 'main', error: null });
  }
  expect(night.history().slice(-3)).toEqual([2, 3, 1].map((n) => `Revert "feat: add i${n}", -i${n} added`));
  expect(git('log', '--reverse', '--format=%b', 'main').match(/(?<=reverts commit )\w+/g)).toEqual([i2, i3, i1]);
  expect(git('show', 'main:notes.md')).toBe('notes\ni4 added');
});

test('`land` folds a run that has ended without a target', async () => {
  const night = await foldedNight({ ...MIXED, into: null });
  await night.settle();
  night.run.finish();
  await night.run.land({ into: 'main' });
  expect(night.history()).toEqual(FOLDED);
});

test('`land` knows a folded history that the user has rebased and amended', async () => {
  const night = await foldedNight({ ...MIXED, into: null });
  const { git } = night.run;
  await night.settle();
  night.run.finish();
  await night.run.land({ into: 'main' });
  git('mv', 'i4', 'renamed');
  git('commit', '--quiet', '--amend', '--no-edit');
  const amended = git('rev-parse', 'main');
  expect([(await night.run.land()).lines, git('rev-parse', 'main')]).toEqual([['already merged into main'], amended]);
});

test('commits that a branch of the user has are not rewritten, and the user is told', async () => {
  const night = await foldedNight(MIXED);
  let held = '';
  const printed = await night.host(() => {
    night.run.git('branch', 'mine', RESULT);
    held = night.run.git('rev-parse', 'mine');
  });
  expect([night.run.git('rev-parse', 'main'), printed]).toEqual([
    held,
    expect.stringContaining('your branches or tags'),
  ]);
});

test('if the key has been locked since the commits were signed, they land as they are, with a note', async () => {
  const night = await foldedNight({ ...MIXED, before: (repository) => void signCommits(repository) });
  const printed = await night.host(() => night.run.git('config', 'gpg.program', 'false'));
  expect(printed).toMatch(/^the history keeps its repairs and removals as commits of their own: they are signed/);
  expect(night.history().slice(-2)).toEqual([
    'Revert "fix: repair i2", -i2 sound, +i2 added',
    'Revert "feat: add i2", -i2 added',
  ]);
});

test.each<{ why: string; plan?: Partial<NightPlan> }>([
  { why: 'items' },
  { why: 'merge', plan: { worktree: { history: 'merge' } } },
])(
  'with the history $why, a night that finishes nothing moves no branch and needs no second tester',
  async ({ plan }) => {
    const night = await foldedNight({ tasks: { a: ['i1'], b: ['i2'] }, unmet: ['i1', 'i2'], ...plan });
    const user = night.run.commit({ 'user.txt': '' });
    expect(await night.host()).toBe('nothing was finished: the result changes no file, so nothing is delivered');
    expect([night.run.git('rev-parse', 'main'), night.judged]).toEqual([user, ['i1 i2']]);
    await night.run.land();
    expect(night.run.git('rev-parse', 'main')).toBe(user);
    const { project } = await night.run.hosting(() => ({ failed: 'no agent is needed' }));
    const shown = historyLines(describeRun(await (await project.run('r1')).read()), {
      command: 'raft-manager',
      now: 0,
    });
    expect(shown.join('\n')).not.toMatch(/land anyway|earlier result/);
  },
);
