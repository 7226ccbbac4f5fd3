/** Reverts, follow-ups and landings of one run in several orders. The target must never gain work that is reverted. */
import { expect, test } from 'vitest';
import { landEndedRun } from '#runs/act/land-ended.ts';
import { startRevert } from '#runs/act/revert.ts';
import { planRevert } from '#runs/act/revert-plan.ts';
import { revertedText } from '#views/run-result.ts';
import { addFollowUp } from '../../../support/runs/follow-up.ts';
import { write } from '../../../support/worktree/repository.ts';
import { endedRun } from './merged-run.ts';

/**
 * Plays `steps` on the unlanded run `r1`, whose tasks have each added a file with their name. `revert X` starts the run `X`, and
 * `follow` the run `more`. `land X` lands a run, and `refuse X` expects that to fail. `move` commits to the target.
 */
async function play(steps: string) {
  const run = await endedRun({
    tasks: { a: { files: { a: 'a' } }, b: { files: { b: 'b' } }, c: { files: { c: 'c' } } },
  });
  const hosting = await run.hosting(({ worktree }) => {
    write(worktree.path, { more: 'more' });
    return 'written';
  });
  const { project } = hosting;
  const ids = new Map([['r1', 'r1']]);
  const land = async (name: string) => landEndedRun(await project.run(ids.get(name)), {});
  const actions = {
    revert: async (id) => ids.set(id, (await startRevert(project, await planRevert(project, `r1/${id}`))).runId),
    follow: async () => ids.set('more', (await addFollowUp(project, { task: 'r1/a', text: 'More.' })).runId),
    land,
    refuse: (name) => expect(land(name)).rejects.toThrow(/still has r1\/.*the revert: raft-manager land revert-/s),
    move: (name = 'mine') => run.commit({ [name]: '' }),
    block: (name) => write(run.repository.top, { [name]: 'edited' }),
  };
  for (const [action, name] of steps.split(', ').map((step) => step.split(' '))) {
    await actions[action](name);
    await hosting.idle();
  }
  return { ids, land, project, run, first: async () => (await (await project.run('r1')).read()).run };
}

test.each([
  {
    why: 'a follow-up builds on the reverts',
    steps: 'revert b, revert c, follow, refuse r1, refuse b, land more',
    files: 'a more',
  },
  {
    why: 'an earlier follow-up waits for the revert, while the target moves',
    steps: 'follow, revert b, refuse more, move, land b, move other, land more, land r1',
    files: 'a c mine more other',
  },
  {
    why: 'a follow-up lies between two reverts',
    steps: 'revert b, follow, revert c, refuse more, move, land c, land more',
    files: 'a mine more',
  },
  {
    why: 'the revert has landed before the follow-up',
    steps: 'revert b, move, land b, follow, land more',
    files: 'a c mine more',
  },
])('reverted work does not land if $why', { timeout: 120_000 }, async ({ files, steps }) => {
  const { first, run } = await play(steps);
  expect(run.files().filter((file) => file !== 'base.txt')).toEqual(files.split(' '));
  expect(await first()).toMatchObject({ result: { into: 'main' }, reverted: { isDelivered: true } });
});

test('a revert that fails to land is pending until the command that is shown has landed it', {
  timeout: 120_000,
}, async () => {
  const { first, ids, land, project, run } = await play('land r1, block b, revert b');
  const advice = `has not been delivered; to deliver it: raft-manager land ${ids.get('b')}`;
  expect(revertedText(await first())).toBe(`the revert of b ${advice}`);
  expect((await project.tasks()).filter(({ revertedBy }) => revertedBy)).toEqual([]);
  await expect(planRevert(project, 'r1/b')).rejects.toThrow(advice);

  run.git('checkout', '--', 'b');
  await land('b');
  expect([revertedText(await first()), run.files()]).toEqual([
    `b reverted in run ${ids.get('b')}`,
    ['a', 'base.txt', 'c'],
  ]);
});
