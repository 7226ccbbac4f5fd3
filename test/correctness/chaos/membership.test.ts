import { expect, test } from 'vitest';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { allGone, eventually, kill, openProject } from '../../support/process/harness.ts';
import { expectEachCompletedOnce, readHistory } from '../../support/process/history.ts';
import { change, idsOf, lifeOf, withOneVoter } from '../../support/process/members.ts';
import { keepBusy } from '../../support/process/steady-work.ts';
import { allCompleted, coordinatorOf, nextLife } from '../../support/process/swarm-view.ts';

/** Kills one node after the other; each must be back, and the work go on, before it is the next one's turn. */
async function restartEach(folder: SwarmFolder, goesOn: () => Promise<void>): Promise<void> {
  for (const id of idsOf(folder)) {
    const former = await lifeOf(folder, id);
    kill(former.pid, 'SIGKILL');
    await nextLife(folder, former);
    await coordinatorOf(folder);
    await goesOn();
  }
}

test('a swarm grows 1, 3, 5 and shrinks to 3, replaces its coordinator, restarts every node, and loses nothing', async () => {
  const project = openProject();
  const { folder, first, others } = await withOneVoter(project, 5);
  const [b = '', c = '', d = '', e = ''] = others;
  const work = keepBusy(folder);
  await work.goesOn();

  expect(await change(project, 'promote', b, c)).toEqual({ voters: [first, b, c].sort(), learners: [d, e] });
  await work.goesOn();

  const replaced = await lifeOf(folder, first);
  expect(await change(project, 'replace', first, d)).toEqual({ voters: [b, c, d], learners: [e] });
  await coordinatorOf(folder, replaced);
  await work.goesOn();
  await eventually('the process of the former coordinator to end', () => !project.processes().includes(replaced.pid));

  const back = await change(project, 'add', first, '--voter');
  expect(back).toEqual({ voters: [first, b, c, d].sort(), learners: [e] });
  expect((await lifeOf(folder, first)).life).not.toBe(replaced.life);
  expect(await change(project, 'promote', e)).toMatchObject({ voters: [first, b, c, d, e].sort() });
  await work.goesOn();

  await restartEach(folder, () => work.goesOn());
  expect(await change(project, 'demote', b, c)).toEqual({ voters: [first, d, e].sort(), learners: [b, c] });
  await work.goesOn();
  await work.stop();

  const ids = await allCompleted(folder);
  expect(ids).toEqual(expect.arrayContaining([...work.acknowledged]));
  expect(await project.run(['verify', '--quick'])).toMatchObject({ exitCode: 0, stderr: '' });
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0, stderr: '' });
  await allGone(project);
  expectEachCompletedOnce(await readHistory(folder, { voters: [first, d, e] }), ids);
});
